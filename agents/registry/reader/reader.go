package reader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/agents/vm"
	"pentad.dev/pentad/process/backoff"
)

// Reader is the source of one Registry. Its methods may be called at the same time, but only one Run may be active.
type Reader struct {
	cfg     Config
	mapping *mapping
	// latest is the current or last Run.
	latest atomic.Pointer[run]
	reopen chan struct{}
}

var _ source.Source = (*Reader)(nil)

// New returns a Reader. It doesn't connect yet.
func New(cfg Config) (*Reader, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("registry %s: %w", cfg.Name, err)
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Lookup == nil {
		cfg.Lookup = net.DefaultResolver.LookupNetIP
	}
	m, err := newMapping(cfg)
	return &Reader{cfg: cfg, mapping: m, reopen: make(chan struct{}, 1)}, err
}

// Reopen makes the reader call Config.Open again, for example because the credentials have changed. The old client goes on until the new
// one has read the whole registry (rule 17). Reopen doesn't wait.
func (r *Reader) Reopen() { signal(r.reopen) }

// Status returns the current state. Its cost grows with the number of services.
func (r *Reader) Status() Status {
	run := r.latest.Load()
	if run == nil {
		return Status{}
	}
	run.mu.Lock()
	defer run.mu.Unlock()
	return run.status()
}

// run is the state of one Run.
type run struct {
	cfg     Config
	ctx     context.Context
	checker *vm.Checker
	running sync.WaitGroup
	// wake asks for a step.
	wake chan struct{}
	// lookups has a value for each running lookup.
	lookups chan struct{}

	mu   sync.Mutex
	core *core
	// current is the session in use. next will replace it after its first whole answer, and may be nil.
	current, next *session
	// live is the watch that the core is connected to, or nil.
	live   *watch
	checks map[target]context.CancelFunc
	// reported is the last problem that went to the sink.
	reported error
}

// Run implements source.Source. It retries until ctx ends, and returns earlier only if out refuses a change.
func (r *Reader) Run(ctx context.Context, out source.Sink) error {
	ctx, cancel := context.WithCancel(ctx)
	run := &run{
		cfg: r.cfg, ctx: ctx, checker: vm.NewChecker(r.cfg.Log), wake: make(chan struct{}, 1),
		core: newCore(r.cfg, r.mapping, jitter), checks: map[target]context.CancelFunc{}, lookups: make(chan struct{}, maxLookups),
	}
	defer run.running.Wait()
	defer cancel()
	if last, err := out.Last(ctx); err == nil {
		run.core.resume(last)
	} else if ctx.Err() == nil {
		r.cfg.Log.Warn("starting without the endpoints from before the agent's start", "registry", r.cfg.Name, "error", err)
	}
	select {
	case <-r.reopen: // the first client has the current credentials anyway
	default:
	}
	run.change(run.open)
	r.latest.Store(run)
	for {
		next, err := run.step(out)
		if err != nil {
			return err
		}
		var due <-chan time.Time
		if !next.IsZero() {
			due = time.After(time.Until(next))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-r.reopen:
			run.change(run.open)
		case <-run.wake:
		case <-due:
		}
	}
}

// change runs f under the lock, and asks for a step. Changes that arrive while a step is delivered go into the next step together. So
// batches grow with the load, and a single change never waits.
func (r *run) change(f func()) {
	r.mu.Lock()
	defer signal(r.wake)
	defer r.mu.Unlock()
	f()
}

// step runs a step of the core and delivers its changes. It returns the time of the next step.
func (r *run) step(out source.Sink) (time.Time, error) {
	r.mu.Lock()
	did, err := r.core.step(time.Now())
	for _, q := range did.questions {
		r.live.questions <- q // the channel has room for all open questions
	}
	for _, c := range did.checks {
		r.applyCheck(c)
	}
	for _, name := range did.lookups {
		r.running.Go(func() { r.resolve(name) })
	}
	trouble := r.trouble()
	news := fmt.Sprint(trouble) != fmt.Sprint(r.reported)
	r.reported = trouble
	r.mu.Unlock()

	switch {
	case err != nil:
	case did.whole:
		err = out.Replace(did.changes)
	case len(did.changes) > 0:
		err = out.Apply(did.changes)
	}
	if err != nil {
		return time.Time{}, err
	}
	if did.whole && !news {
		out.Problem(trouble) // an earlier Run may have left a problem
	}
	if news && r.ctx.Err() == nil {
		if trouble != nil {
			r.cfg.Log.Warn("the registry has a problem; its last content stays in force", "registry", r.cfg.Name, "error", trouble)
		} else {
			r.cfg.Log.Info("the registry is read without a problem again", "registry", r.cfg.Name)
		}
		out.Problem(trouble)
	}
	return did.next, nil
}

// trouble returns the most important problem, or nil. The caller holds the lock.
func (r *run) trouble() error {
	err := cmp.Or(r.current.failed, r.current.problem, r.core.unanswered, r.core.hostsProblem())
	if r.next != nil && r.next.failed != nil {
		// The cause is not wrapped: the registry is lost only if the client in use says so.
		renewal := errors.New("the new credentials are not in use yet: " + r.next.failed.Error())
		if err == nil {
			return problem{renewal}
		}
		err = fmt.Errorf("%w; %w", err, renewal)
	}
	if err == nil {
		return nil
	}
	return problem{err}
}

func (r *run) status() Status {
	status := r.core.status()
	status.Problem = r.reported
	return status
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// jitter returns between half of a pause and one and a half, so that many agents don't retry at once (REG-16).
func jitter(pause time.Duration) time.Duration { return backoff.Jitter(pause, 0.5, 1.5) }
