package shed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/unitization/loadtest"
	"pentad.dev/pentad/unitization/route"
)

const (
	defaultInitialLimit = 16
	defaultMaxWaiting   = 10_000
	mostWaiting         = 1_000_000
	maxExempt           = 256
)

// Config configures a Limiter. The zero value is valid.
type Config struct {
	// Importance is the importance of the service, from 1 to 4. No request to the service, and no call that it causes, is more
	// important. With 0, it is 1.
	Importance Importance
	// Exempt lists up to 256 kinds of requests that are neither held nor measured, such as long polls and health checks. Entries have
	// the form of a Unitization's reads: GET /events/*, or /package.Service/Method. gRPC streams, WebSockets and the requests in
	// HealthChecks are always exempt.
	Exempt []string
	// InitialLimit is the limit until the first measurements. With 0, it is 16. Set it if an instance normally has many more requests
	// in flight, and gets its full load at once.
	InitialLimit int
	// MaxWaiting bounds the requests that wait. When they are that many, the least important one is refused. With 0, it is 10,000.
	MaxWaiting int
	// Observer is called for each request that is admitted or refused. Many goroutines call it at the same time, while the request
	// waits, so it must be fast. It may be nil.
	Observer func(Event)
	// Metrics may be nil. Service and Name become the labels service and guard, and must differ between the Limiters of one Registerer.
	Metrics       prometheus.Registerer
	Service, Name string
}

// HealthChecks returns the requests that are always exempt, in the form of Config.Exempt.
func HealthChecks() []string {
	return []string{"/grpc.health.v1.Health/*", "GET /healthz", "GET /livez", "GET /readyz"}
}

// Validate checks the configuration.
func (c Config) Validate() error {
	switch {
	case c.Importance < 0 || c.Importance > LeastImportant:
		return fmt.Errorf("shed.importance: %d: must be from 1 (most important) to 4", c.Importance)
	case c.InitialLimit < 0 || c.InitialLimit > MaxLimit:
		return fmt.Errorf("shed.initialLimit: %d: must be from 1 to %d", c.InitialLimit, MaxLimit)
	case c.MaxWaiting < 0 || c.MaxWaiting > mostWaiting:
		return fmt.Errorf("shed.maxWaiting: %d: must be from 1 to %d", c.MaxWaiting, mostWaiting)
	case len(c.Exempt) > maxExempt:
		return fmt.Errorf("shed.exempt: it has %d entries, but may have %d: combine them with *", len(c.Exempt), maxExempt)
	}
	_, err := c.exempt()
	return err
}

func (c Config) exempt() (*route.Methods, error) {
	exempt, err := route.CompileMethods(slices.Concat(HealthChecks(), c.Exempt))
	if bad, ok := errors.AsType[*route.MethodError](err); ok {
		return nil, fmt.Errorf("shed.exempt: %q: must be /package.Service/Method, /package.Service/*, or like GET /events/*", bad.Entry)
	}
	return exempt, err
}

// Event describes the decision on one request.
type Event struct {
	// At is the time on this machine.
	At         time.Time
	Method     string
	Importance Importance
	// Refused is false if the request was admitted.
	Refused bool
	// Waited is 0 if the request was not held.
	Waited time.Duration
}

// Limiter limits the requests in flight in one process. All ports and protocols of the process should share one Limiter. It is safe for
// concurrent use, and starts no goroutine.
type Limiter struct {
	cfg    Config
	exempt *route.Methods
	start  time.Time

	mu   sync.Mutex
	gate *gate
}

// New fails if the configuration is invalid, or if the metrics can't be registered.
func New(cfg Config) (*Limiter, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	l := &Limiter{cfg: cfg, start: time.Now()}
	l.exempt, _ = cfg.exempt() // Validate has checked it
	l.gate = newGate(cmp.Or(cfg.InitialLimit, defaultInitialLimit), cmp.Or(cfg.MaxWaiting, defaultMaxWaiting), faults{},
		func(r *request) { close(r.wake) })
	if cfg.Metrics != nil {
		if err := cfg.Metrics.Register(newCollector(l)); err != nil {
			return nil, fmt.Errorf("shed: metrics of service %q and name %q: %w", cfg.Service, cfg.Name, err)
		}
	}
	return l, nil
}

// Ticket is the place of an admitted request. The request is in flight until the first call of Done or Release.
type Ticket struct {
	limiter *Limiter
	request request
}

// Acquire waits for a place, for at most MaxWait. It is for protocols other than gRPC and HTTP. method names a kind of requests that
// cost about the same. The error is a *Refusal, or the error of ctx.
func (l *Limiter) Acquire(ctx context.Context, method string, importance Importance) (*Ticket, error) {
	t := &Ticket{limiter: l, request: request{importance: max(importance.clamped(), l.cfg.Importance), method: method}}
	r := &t.request
	l.mu.Lock()
	l.gate.arrive(l.now(), r)
	outcome := r.state
	if outcome == waiting {
		r.wake = make(chan struct{})
	}
	l.mu.Unlock()
	var waited time.Duration
	if outcome == waiting {
		if outcome = l.wait(ctx, r); outcome == ended {
			return nil, ctx.Err()
		}
		waited = l.now() - r.arrived
	}
	if l.cfg.Observer != nil {
		l.cfg.Observer(Event{At: time.Now(), Method: method, Importance: r.importance, Refused: outcome == refused, Waited: waited})
	}
	if outcome == refused {
		return nil, &Refusal{Importance: r.importance}
	}
	return t, nil
}

// wait returns admitted, refused, or ended if ctx has ended.
func (l *Limiter) wait(ctx context.Context, r *request) state {
	late := time.NewTimer(r.importance.patience())
	defer late.Stop()
	select {
	case <-r.wake:
	case <-late.C:
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case ctx.Err() == nil:
		l.gate.expire(l.now(), r)
	case r.state == waiting:
		l.gate.leave(l.now(), r)
	default: // it may have been admitted at the same moment
		l.gate.finish(l.now(), r, false)
	}
	return r.state
}

// now returns the time for the gate. Calls that pass it to the gate must hold mu, so that it never decreases.
func (l *Limiter) now() time.Duration { return time.Since(l.start) }

// Done frees the place, and counts the time since the admission as the request's latency. Call it when the work has ended, not when the
// caller has left.
func (t *Ticket) Done() { t.end(true) }

// Release frees the place without measuring the request.
func (t *Ticket) Release() { t.end(false) }

func (t *Ticket) end(measure bool) {
	l := t.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gate.finish(l.now(), &t.request, measure)
}

// importance returns the least important of the service, the request's header, and ctx. A marked request has Stress.
func (l *Limiter) importance(ctx context.Context, header []string) Importance {
	if loadtest.Marked(ctx) {
		return Stress
	}
	inContext, _ := ImportanceOf(ctx)
	return max(l.cfg.Importance, ParseImportance(header), inContext)
}
