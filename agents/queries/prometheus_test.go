package queries

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/suite"
)

const scrapeConfig = `
global: {scrape_interval: 1s}
scrape_configs: [{job_name: shop, static_configs: [{targets: [%q]}]}]
`

func TestARealPrometheusAnswersAsTheOtherTestsAssume(t *testing.T) {
	suite.Need(t, suite.Command("prometheus", "prometheus"))
	shop := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		fmt.Fprint(w, "paid{center=\"hz-a\"} 98\npaid{center=\"sh-a\"} 50\n")
		for i := range 2000 {
			fmt.Fprintf(w, "many{n=\"%d\"} 1\n", i)
		}
	})
	dir, address := t.TempDir(), loopback.Address(t)
	config := write(t, filepath.Join(dir, "prometheus.yml"), fmt.Sprintf(scrapeConfig, strings.TrimPrefix(shop.Config.URL, "http://")))
	server := exec.CommandContext(t.Context(), "prometheus", "--config.file", config, "--storage.tsdb.path", dir, "--web.listen-address", address)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the context has killed it
	r := runnerOf(&Config{URL: "http://" + address, Allow: ownMachine})
	for deadline := time.Now().Add(2 * time.Minute); one(t, r, "up").GetValue() != 1; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("Prometheus has scraped nothing: %v", one(t, r, "up"))
		}
	}
	for query, want := range map[string]float64{`paid{center="$center"} / 100`: 0.98, "scalar(sum(paid))": 148, "sum(none) or vector(0)": 0} {
		if got := one(t, r, query); got.GetValue() != want || got.GetError() != "" {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
	for query, want := range map[string]string{
		"none": "no series", "paid": "2 series", "many": "more than 65536 bytes", "0 / 0": "returned NaN", "sum(paid) / 0": "returned +Inf",
		"paid[1m]": "a range of values", `"text"`: "a string", "sum(": "parse error",
	} {
		wantError(t, one(t, r, query), want)
	}
}
