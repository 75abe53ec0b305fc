package shed

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestEachImportanceWaitsForItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last Event
		l, _ := fullLimiter(t, Config{Observer: func(e Event) { last = e }})
		for importance, want := range map[Importance]time.Duration{1: 500, 2: 200, 3: 100, 4: 50, Stress: 0} {
			_, err := l.Acquire(t.Context(), "m", importance)
			if _, ok := errors.AsType[*Refusal](err); !ok || !last.Refused || last.Importance != importance || last.Waited != want*time.Millisecond {
				t.Errorf("importance %s: got %v and %+v, want a refusal after %d ms", importance, err, last, want)
			}
		}
	})
}

func TestAWaiterThatLeavesFreesItsPlaceInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, running := fullLimiter(t, Config{MaxWaiting: 1})
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := l.Acquire(ctx, "m", 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want the error of the context", err)
		}
		time.AfterFunc(time.Millisecond, running.Done)
		if _, err := l.Acquire(t.Context(), "m", 1); err != nil {
			t.Errorf("the next request got %v", err)
		}
		if got, want := l.Stats().ByImportance[1], (Counts{Admitted: 2, Held: 2}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestNoPlaceIsLostWhenCallersLeaveAtAnyMoment(t *testing.T) {
	l := newLimiter(t, Config{InitialLimit: 2, MaxWaiting: 8})
	var wg sync.WaitGroup
	for seed := range uint64(16) {
		wg.Go(func() {
			random := rand.New(rand.NewPCG(seed, 3))
			for range 200 {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.IntN(300))*time.Microsecond)
				if ticket, err := l.Acquire(ctx, "m", Importance(random.IntN(7))); err == nil {
					time.Sleep(time.Duration(random.IntN(50)) * time.Microsecond)
					ticket.Done()
					ticket.Release() // it must do nothing
				}
				cancel()
			}
		})
	}
	wg.Wait()
	if got := l.Stats(); got.InFlight != 0 || got.Waiting != 0 {
		t.Errorf("got %+v, want no requests", got)
	}
}

func TestIgnoredRequestsTeachTheLimitNothing(t *testing.T) {
	l := newLimiter(t, Config{})
	conn := dial(t, serve(t, func(ctx context.Context) error { IgnoreLatency(ctx); return nil }, limited(l)))
	if err := call(t.Context(), conn); err != nil {
		t.Fatal(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if got := len(l.gate.methods.known); got != 0 || l.gate.inFlight != 0 {
		t.Errorf("got %d measured methods and %d in flight, want none", got, l.gate.inFlight)
	}
}

func TestMetricsShowTheCountsByImportance(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	l, _ := fullLimiter(t, Config{Metrics: registry, Service: "orders", Name: "orders-1", Importance: 4})
	_, _ = l.Acquire(t.Context(), "m", 1)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if value := m.GetCounter().GetValue() + m.GetGauge().GetValue(); value != 0 {
				got = append(got, fmt.Sprint(strings.TrimPrefix(family.GetName(), "pentad_shed_"), " ", m.GetLabel()[1].GetValue(), " ", value))
			}
		}
	}
	if want := "[admitted_total 4 1 held_total 4 1 in_flight orders 1 limit orders 1 refused_total 4 1]"; fmt.Sprint(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnInvalidConfigurationIsRefusedByField(t *testing.T) {
	for want, cfg := range map[string]Config{
		"importance: 5":          {Importance: 5},
		"initialLimit: -1":       {InitialLimit: -1},
		"maxWaiting: 1000001":    {MaxWaiting: mostWaiting + 1},
		`exempt: "PUT /x"`:       {Exempt: []string{"PUT /x"}},
		"exempt: it has 257":     {Exempt: make([]string, 257)},
		`metrics of service "\x`: {Metrics: prometheus.NewRegistry(), Service: "\xff"},
	} {
		if _, err := New(cfg); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestHTTPRequestsForOneHandlerHaveOneName(t *testing.T) {
	for path, want := range map[string]string{
		"/":                           "GET /",
		"/v1/orders/7/items":          "GET /v1/orders/*/items",
		"/a/b/c/d/e/f/g":              "GET /a/b/c/d/e/f",
		"/" + strings.Repeat("x", 33): "GET /*",
	} {
		if got := requestName("GET", path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

// checkHeaders checks what the package makes of any text in a request.
func checkHeaders(t *testing.T, text string) {
	want := max(1, map[string]Importance{"2": 2, "3": 3, "4": 4}[text])
	if got, twice := ParseImportance([]string{text}), ParseImportance([]string{text, text}); got != want || twice != 1 {
		t.Fatalf("%q: got importance %s, and %s for two values; want %s and 1", text, got, twice, want)
	}
	if name := requestName(text, text); len(name) > (maxSegments+1)*(maxSegment+1) {
		t.Fatalf("%q: the name has %d bytes", text, len(name))
	}
}

func TestRandomHeadersGiveAValidImportanceAndAShortName(t *testing.T) {
	const alphabet = "012345 +-,/?va\xff"
	random := rand.New(rand.NewPCG(1, 4))
	for range 5000 {
		text := make([]byte, random.IntN(1<<random.IntN(10)))
		for i := range text {
			text[i] = alphabet[random.IntN(len(alphabet))]
		}
		checkHeaders(t, string(text))
	}
}

func FuzzHeaders(f *testing.F) {
	f.Add("2")
	f.Add("/v1/orders/7?full")
	f.Fuzz(checkHeaders)
}
