package send

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	vegeta "github.com/tsenart/vegeta/v12/lib"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"pentad.dev/pentad/internal/foundation/mark"
	"pentad.dev/pentad/internal/tooling/loadtest/report"
)

var credential = mark.NewCredential()

// load returns 60 requests in two steps, for a new server.
func load(t testing.TB, secure bool, handler http.HandlerFunc, r Request) Config {
	server := httptest.NewUnstartedServer(handler)
	t.Cleanup(server.Close)
	c := Config{
		Schedule: Schedule{Rates: []float64{80, 160}, Hold: time.Second / 4}, Requests: []Request{r}, Credential: credential,
		KeyHeaders: []string{"x-user"}, Keys: [][]string{{"t+1"}, {"t+2"}}, Timeout: time.Minute, Roots: x509.NewCertPool(),
	}
	if server.EnableHTTP2 = secure; secure {
		server.StartTLS()
		c.Roots.AddCert(server.Certificate())
	} else {
		server.Config.Protocols = &http.Protocols{}
		server.Config.Protocols.SetHTTP1(true)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
	}
	address, _ := url.Parse(server.URL)
	c.Gateways = []*url.URL{address}
	return c
}

// whole returns a sender that skips no request.
func whole(c Config, start time.Time) *Sender {
	c.Start = start
	s := New(c)
	s.first = 0
	return s
}

func sendAll(t *testing.T, c Config) *report.Sent {
	t.Helper()
	s := whole(c, time.Now())
	if err := s.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s.Take()
}

func TestHTTPRequestsCarryTheMarkAndTheKey(t *testing.T) {
	for _, secure := range []bool{false, true} {
		sent := sendAll(t, load(t, secure, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			key := r.Header.Get("x-user")
			got := fmt.Sprintln(r.Method, r.Host, r.URL.Path, r.URL.Query().Get("user"), r.Header.Get("cookie"), string(body), r.Header.Get(mark.Header))
			if want := fmt.Sprintln("PUT example.com /cart", key, "u="+key, key, credential); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			if key == "t+1" {
				http.Redirect(w, r, "/not-followed", http.StatusFound)
				return
			}
			w.Header().Set(reasonHeader, credential)
			w.WriteHeader(http.StatusForbidden)
		}, Request{AllowRedirect: true, Method: "PUT", Host: "example.com", Path: "/cart?user={key}", Headers: map[string]string{"cookie": "u={key}"}, Body: "{key}"}))
		if sent.Ended != 60 || sent.ErrorPercent != 50 || sent.Error != "HTTP 403 (credential)" {
			t.Errorf("TLS %v: got %+v", secure, sent)
		}
	}
}

func TestGRPCRequestsCarryTheMarkAndTheKey(t *testing.T) {
	server, states := grpc.NewServer(), health.NewServer()
	states.SetServingStatus("t+1", healthpb.HealthCheckResponse_SERVING)
	healthpb.RegisterHealthServer(server, states)
	for _, secure := range []bool{false, true} {
		sent := sendAll(t, load(t, secure, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get(mark.Header) != credential || r.Header.Get("x-user") == "" || r.Host != "example.com" {
				t.Errorf("got %s with %v", r.Host, r.Header)
			}
			server.ServeHTTP(w, r)
		}, Request{Host: "example.com", GRPC: "grpc.health.v1.Health/Check", Body: `{"service": "{key}"}`}))
		if sent.Ended != 60 || sent.ErrorPercent != 50 || sent.Error != "gRPC NotFound" {
			t.Errorf("TLS %v: got %+v", secure, sent)
		}
	}
}

func TestAServerWithAnotherNameGetsNoCredential(t *testing.T) {
	for _, r := range []Request{{Host: "other.test", Path: "/"}, {Host: "other.test", GRPC: "a.B/C"}} {
		c := load(t, true, func(http.ResponseWriter, *http.Request) { t.Error("a request arrived") }, r)
		c.Rates = []float64{4}
		if sent := sendAll(t, c); !strings.Contains(sent.Error, "certificate") {
			t.Errorf("got %+v", sent)
		}
	}
}

func TestRequestsDontWaitForEarlierAnswers(t *testing.T) {
	var all sync.WaitGroup
	all.Add(60)
	sent := sendAll(t, load(t, false, func(http.ResponseWriter, *http.Request) { all.Done(); all.Wait() }, Request{Path: "/"}))
	if sent.Ended != 60 || sent.ErrorPercent != 0 {
		t.Errorf("got %+v", sent)
	}
}

func TestLatencyCountsFromWhenARequestWasDue(t *testing.T) {
	start := time.Now()
	s := whole(Config{Schedule: Schedule{Rates: []float64{10, 20}, Hold: time.Second}}, start)
	s.count(&vegeta.Result{Seq: 20, Timestamp: start.Add(2 * time.Second), Latency: time.Second})
	if sent := s.Take(); sent.MeanMillis != 1500 || sent.LateMillis != 500 {
		t.Errorf("got %+v", sent)
	}
	if got := s.config.next(start.Add(1500 * time.Millisecond)); got != 20 {
		t.Errorf("a sender that joins after 1.5 s begins with request %d, want 20", got)
	}
}

func TestAStalledSenderSendsNoBurst(t *testing.T) {
	c := load(t, false, func(http.ResponseWriter, *http.Request) { t.Error("a request arrived") }, Request{Path: "/"})
	if err := whole(c, time.Now().Add(-time.Minute)).Run(t.Context()); !errors.Is(err, ErrBehind) {
		t.Errorf("got %v, want %v", err, ErrBehind)
	}
}

func TestCancellingEndsALongPause(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var got atomic.Int64
	c := load(t, false, func(http.ResponseWriter, *http.Request) { got.Add(1); cancel() }, Request{Path: "/"})
	c.Rates, c.Hold = []float64{0.001}, time.Hour
	if err := whole(c, time.Now()).Run(ctx); err != nil || got.Load() != 1 {
		t.Errorf("got %d requests and %v", got.Load(), err)
	}
}

func TestARedirectToALoginPageIsAnError(t *testing.T) {
	for status, want := range map[int]float64{http.StatusFound: 100, http.StatusPermanentRedirect: 100, http.StatusNotModified: 0} {
		sent := sendAll(t, load(t, false, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/login", status) }, Request{Path: "/"}))
		if sent.ErrorPercent != want || strings.Contains(sent.Error, "allowRedirect") != (want > 0) {
			t.Errorf("status %d: got %+v, want %v %% errors", status, sent, want)
		}
	}
}
