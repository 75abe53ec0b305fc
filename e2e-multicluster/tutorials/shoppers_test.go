//go:build linux && e2e

package tutorials

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	// orderEvery is the time between two orders. The two units take turns.
	orderEvery = 100 * time.Millisecond
	// The shoppers are every fifth user from firstShopper on, so ten belong to each unit.
	firstShopper, shopperCount = 1000, 20
)

// order is one request of a shopper.
type order struct {
	user        int
	sent, ended time.Time
	answer      string
	err         error
}

// shoppers order through the gateway at a steady rate, whether earlier requests wait or not. They repeat no request.
type shoppers struct {
	t       *testing.T
	gateway string
	stop    func()

	mu     sync.Mutex
	orders []order
}

func startShoppers(t *testing.T, gateway string) *shoppers {
	s := &shoppers{t: t, gateway: gateway}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(s.stop)

	running.Go(func() {
		for i, ticks := 0, time.Tick(orderEvery); ctx.Err() == nil; i++ {
			o := order{user: firstShopper + i%2*50 + i/2%10*5, sent: <-ticks}
			running.Go(func() {
				o.answer, o.err = s.call(http.MethodPost, "/orders", o.user)
				o.ended = time.Now()
				s.mu.Lock()
				defer s.mu.Unlock()
				s.orders = append(s.orders, o)
			})
		}
	})
	return s
}

func (s *shoppers) call(method, path string, user int) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, fmt.Sprintf("%s%s?user=%d", s.gateway, path, user), nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s", response.Status, response.Header.Get("x-pentad-reason"), body)
	}
	return string(body), err
}

func (s *shoppers) get(path string, user int) string {
	s.t.Helper()
	body, err := s.call(http.MethodGet, path, user)
	if err != nil {
		s.t.Fatalf("GET %s of user %d: %v", path, user, err)
	}
	return body
}

// checkNoneFailed checks the orders that were sent in a period. Call it after stop.
func (s *shoppers) checkNoneFailed(what string, from, to time.Time) {
	s.t.Helper()
	sent, failed, slowest := 0, 0, time.Duration(0)
	for _, o := range s.orders {
		if o.sent.Before(from) || o.sent.After(to) {
			continue
		}
		sent++
		slowest = max(slowest, o.ended.Sub(o.sent))
		if o.err == nil {
			continue
		}
		if failed++; failed <= 10 {
			s.t.Errorf("%s: the order of user %d at %s failed after %s: %v",
				what, o.user, o.sent.Format(time.StampMilli), o.ended.Sub(o.sent), o.err)
		}
	}

	s.t.Logf("%s: %d of %d orders failed, and the slowest took %s", what, failed, sent, slowest.Round(time.Millisecond))
	if sent == 0 {
		s.t.Errorf("%s: no order was sent", what)
	}
}

// checkNoneLost checks that the databases have each acknowledged order, and have given no number twice. Call it after stop.
func (s *shoppers) checkNoneLost() {
	s.t.Helper()
	stored := map[int]string{}
	for i := range shopperCount {
		user := firstShopper + 5*i
		stored[user] = s.get("/orders", user)
	}

	acknowledged := map[string]bool{}
	for _, o := range s.orders {
		if o.err != nil {
			continue
		}
		name, _, _ := strings.Cut(o.answer, " of user")
		key := fmt.Sprint(name, " in unit ", o.user%100/50+1)
		if acknowledged[key] || !strings.Contains(stored[o.user], name+",") {
			s.t.Errorf("an acknowledged order is lost: %s", o.answer)
		}
		acknowledged[key] = true
	}
	s.t.Logf("%d of %d orders were acknowledged", len(acknowledged), len(s.orders))
}

var runLine = regexp.MustCompile(`(?m)^run \d+ in (\S+) from (\S+) to (\S+),.*$`)

// checkNoOverlap checks that each run of a unit's job began after the end of all earlier ones, and that it ran in both cells.
func (s *shoppers) checkNoOverlap() {
	s.t.Helper()
	for _, user := range []int{7, 77} {
		runs := s.get("/invoices", user)
		s.t.Logf("the runs for user %d:\n%s", user, runs)

		cells, lastEnd := map[string]bool{}, ""
		for _, run := range runLine.FindAllStringSubmatch(runs, -1) {
			cell, began, ended := run[1], run[2], run[3] // the times are in UTC, and sort as text
			if began < lastEnd {
				s.t.Errorf("%q began before an earlier run ended at %s", run[0], lastEnd)
			}
			cells[cell], lastEnd = true, max(lastEnd, ended)
		}
		if len(cells) != 2 {
			s.t.Errorf("the job of user %d ran in %v, want two cells", user, cells)
		}
	}
}
