//go:build linux && e2e

package clusters

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

// queryStore prints what the database at PENTAD_STORE says.
func queryStore() error {
	conn, err := net.Dial("tcp", os.Getenv("PENTAD_STORE"))
	if err != nil {
		return err
	}
	defer conn.Close()

	_, err = io.Copy(os.Stdout, conn)
	return err
}

func writeOnce(client *http.Client, url string) error {
	request, _ := http.NewRequest(http.MethodPost, url, nil)
	request.Header.Set("X-Pentad-Shard", "0")
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, text)
	}
	return err
}

// writeTo sends writes to a URL all the time: some with a new connection each, and some over one that stays open. It serves how many it
// has sent, and how many of each sort have failed.
func writeTo(url string) error {
	var sent, fresh, kept atomic.Int64
	for _, failed := range []*atomic.Int64{&fresh, &kept} {
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: failed == &fresh}, Timeout: time.Minute}
		go func() {
			for range time.Tick(100 * time.Millisecond) {
				if err := writeOnce(client, url); err != nil {
					log.Printf("kept connection %t: %v", failed == &kept, err)
					failed.Add(1)
				}
				sent.Add(1)
			}
		}()
	}

	return http.ListenAndServe(":"+httpPort, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, sent.Load(), fresh.Load(), kept.Load())
	}))
}
