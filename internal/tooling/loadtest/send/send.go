// Package send sends marked requests at a fixed arrival rate. Vegeta starts them, with as many workers as the rate needs.
package send

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	vegeta "github.com/tsenart/vegeta/v12/lib"
	"google.golang.org/protobuf/reflect/protoregistry"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/tooling/loadtest/report"
	"pentad.dev/pentad/process/backoff"
)

const (
	maxInFlight = 10_000
	// maxDials keeps a short stall from opening thousands of connections, which would slow the generator and the gateway further.
	maxDials = 32
	// maxLate limits the burst with which a stalled generator would catch up.
	maxLate = 2 * time.Second
	// maxErrors is the most different errors that a tally counts apart.
	maxErrors = 100
)

// ErrBehind means that the generator is at its own limit.
var ErrBehind = errors.New("the generator couldn't keep the rate")

// Config describes the load. It needs a gateway, a valid request, the credential and a row of keys.
type Config struct {
	Schedule
	Gateways   []*url.URL
	Requests   []Request
	Credential string
	// Keys has a row for each test user, with a key for each of KeyHeaders. The first of a row replaces Placeholder.
	KeyHeaders []string
	Keys       [][]string
	Timeout    time.Duration
	// Roots and Descriptors may be nil.
	Roots       *x509.CertPool
	Descriptors *protoregistry.Files
}

// Sender sends one schedule. Its methods are safe for concurrent use.
type Sender struct {
	config Config
	// first is the number of the first request, so that a late sender begins in the present step.
	first uint64
	begun atomic.Uint64

	mu    sync.Mutex
	tally tally
}

type tally struct {
	since         time.Time
	begunBefore   uint64
	ended, failed float64
	late          time.Duration
	latencies     vegeta.LatencyMetrics
	errors        map[string]int
}

// New returns a sender for the requests that are due from now on.
func New(config Config) *Sender {
	return &Sender{config: config, first: config.next(time.Now()), tally: tally{since: config.Start, errors: map[string]int{}}}
}

// Run sends until the schedule or ctx ends, or fails with ErrBehind. It then waits for the requests in flight, at most for the timeout.
func (s *Sender) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	d := &driver{Sender: s, ctx: ctx, fail: cancel, firstKey: rand.Uint64N(uint64(len(s.config.Keys)))}
	for _, gateway := range s.config.Gateways {
		for _, r := range s.config.Requests {
			c := s.config.newCaller(gateway, r, d.dial)
			defer c.close()
			d.callers = append(d.callers, slices.Repeat([]*caller{c}, cmp.Or(r.Weight, 1))...)
		}
	}
	attacker := vegeta.NewAttacker(vegeta.Client(&http.Client{Transport: d}), vegeta.MaxWorkers(maxInFlight))
	for result := range attacker.Attack(func(*vegeta.Target) error { return nil }, d, 0, "") {
		if ctx.Err() == nil { // the end of a test cancels calls
			s.count(result)
		}
	}
	if err := context.Cause(ctx); errors.Is(err, ErrBehind) {
		return err
	}
	return nil
}

func (s *Sender) count(result *vegeta.Result) {
	due, _ := s.config.due(s.first + result.Seq)
	late := max(0, result.Timestamp.Sub(due))
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.tally
	t.ended++
	t.late += late
	t.latencies.Add(late + result.Latency)
	if result.Error != "" {
		t.failed++
		if len(t.errors) < maxErrors || t.errors[result.Error] > 0 {
			t.errors[result.Error]++
		}
	}
}

// Take returns the figures of the requests that have ended since its last call.
func (s *Sender) Take() *report.Sent {
	s.mu.Lock()
	t, begun := s.tally, s.begun.Load()
	s.tally = tally{since: time.Now(), begunBefore: begun, errors: map[string]int{}}
	s.mu.Unlock()

	sent := &report.Sent{Quality: report.Quality{Ended: t.ended, Backlog: max(0, float64(begun-t.begunBefore)-t.ended)}}
	millis := func(d time.Duration) float64 { return 1000 * d.Seconds() }
	sent.BacklogMillis = millis(time.Since(t.since)) * sent.Backlog / max(1, sent.Backlog+t.ended)
	if t.ended == 0 {
		return sent
	}
	sent.ErrorPercent, sent.LateMillis = 100*t.failed/t.ended, millis(t.late)/t.ended
	sent.Timed, sent.MeanMillis = true, millis(t.latencies.Total)/t.ended
	sent.P50Millis, sent.P99Millis = millis(t.latencies.Quantile(0.5)), millis(t.latencies.Quantile(0.99))
	for text, n := range t.errors {
		if n > t.errors[sent.Error] {
			sent.Error = text
		}
	}
	return sent
}

// driver is Vegeta's pacer and transport for one run.
type driver struct {
	*Sender
	ctx      context.Context
	fail     context.CancelCauseFunc
	callers  []*caller // each as often as its weight
	firstKey uint64
	dials    atomic.Int32
}

func (d *driver) dial(address string) (net.Conn, error) {
	d.dials.Add(1)
	defer d.dials.Add(-1)
	return (&net.Dialer{Timeout: d.config.Timeout}).DialContext(d.ctx, "tcp", address)
}

// Pace implements vegeta.Pacer. It waits for long pauses itself, because nothing interrupts Vegeta's sleep.
func (d *driver) Pace(_ time.Duration, hits uint64) (wait time.Duration, stop bool) {
	for d.dials.Load() >= maxDials { // this wait counts as lateness
		time.Sleep(100 * time.Microsecond)
	}
	due, more := d.config.due(d.first + hits)
	switch wait = time.Until(due); {
	case wait < -maxLate:
		d.fail(fmt.Errorf("%w: it lacks CPU time, can't connect, or has %d requests in flight; check the gateways, or let more commands join", ErrBehind, maxInFlight))
	case wait > 10*time.Millisecond:
		backoff.Sleep(d.ctx, wait)
		wait = 0
	case wait > 0: // waking up for each request would cost more CPU time than sending it
		wait = max(wait, time.Millisecond)
	}
	return wait, !more || d.ctx.Err() != nil
}

// Rate implements vegeta.Pacer.
func (d *driver) Rate(elapsed time.Duration) float64 {
	return d.config.Rates[min(int(elapsed/d.config.Hold), len(d.config.Rates)-1)]
}

// RoundTrip sends the next request. Vegeta's own request is empty, because building each request twice would cost CPU time.
func (d *driver) RoundTrip(*http.Request) (*http.Response, error) {
	if err := d.ctx.Err(); err != nil {
		return nil, err
	}
	keys := d.config.Keys[(d.firstKey+d.begun.Add(1))%uint64(len(d.config.Keys))]
	err := d.callers[rand.IntN(len(d.callers))].call(d.ctx, keys)
	if err == nil {
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	}
	if system.OutOfSockets(err) {
		d.fail(fmt.Errorf("%w: %w; raise this machine's limits, or let more commands join", ErrBehind, err))
	}
	return &http.Response{StatusCode: http.StatusBadGateway, Status: d.config.describe(err), Body: http.NoBody}, nil
}
