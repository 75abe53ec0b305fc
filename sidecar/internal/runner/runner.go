// Package runner runs a program whenever it is its turn, and stops it in time (OWN-27, OWN-30). See the sidecar's DESIGN.md.
package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar/internal/child"
	"pentad.dev/pentad/unitization/guard"
)

const (
	// lookEvery is the longest pause between two looks at the facts. lookSoon replaces it while a program is being stopped.
	lookEvery, lookSoon = 250 * time.Millisecond, 5 * time.Millisecond
	// tryEvery is the shortest pause between two attempts to take a lease.
	tryEvery = 400 * time.Millisecond
	// skipAfter is how long a scheduled run waits to learn whether it is its turn. It is below cron's shortest period.
	skipAfter = 45 * time.Second
	// releaseWithin limits the report of a run's end.
	releaseWithin = 3 * time.Second
)

// ErrInterrupted means that a scheduled run has not begun or not finished, for a reason other than its own.
var ErrInterrupted = errors.New("the job did not run to its end")

// Web is the part that serves requests for the program.
type Web interface {
	// Wait says that the program doesn't run. holder is the address of the instance that runs it instead, or empty.
	Wait(holder string)
	// Started says that the program has started, and Exited that it has ended without being asked to.
	Started()
	Exited()
	// Pause keeps new requests from the program, or lets them pass again.
	Pause(paused bool)
	// Busy reports whether requests are in progress.
	Busy() bool
	// Leave makes callers use other instances. It returns when all requests have ended, or ctx has.
	Leave(ctx context.Context)
}

// Config describes a program and when it runs.
type Config struct {
	Program child.Spec
	// Guard is nil if the program always runs. Otherwise it runs only while the guard's cell is active.
	Guard *guard.Guard
	// Tokens notices that the stores have moved on without this cell. It is required with Guard.
	Tokens *Tokens
	// Candidate is set if only one instance of the unit may run the program. It needs Guard.
	Candidate *joblease.Candidate
	// Skip makes Run return instead of waiting for a turn, and after one turn.
	Skip bool
	// AwaitOwn makes Skip wait while the lease names this instance. Kubernetes repeats a run that was killed, and that has left its lease.
	AwaitOwn bool
	// Once makes Run return after one turn, for which it waits without a limit.
	Once bool
	// StopTimeout is the time between SIGTERM and SIGKILL.
	StopTimeout time.Duration
	// Web is nil if the program takes no requests.
	Web Web
	// Signals are passed on to the program.
	Signals <-chan os.Signal
	Log     *slog.Logger
}

// Runner runs one program.
type Runner struct {
	cfg    Config
	tenure *guard.Tenure
	// timer kills this process, and so the program, if the Runner is too late to do that.
	timer system.KillTimer
	// permit is the limit from the last permit, with isolation Stop. longest is the longest time that a permit has had left.
	permit  limit
	longest time.Duration
	state   atomic.Pointer[string]
	since   atomic.Pointer[time.Time]
}

// New checks that the program can be run in the way that the configuration asks for.
func New(cfg Config) (*Runner, error) {
	if _, err := exec.LookPath(cfg.Program.Command[0]); err != nil {
		return nil, process.Usagef("the command after --: %w", err)
	}
	if cfg.Web == nil {
		cfg.Web = noWeb{}
	}

	r := &Runner{cfg: cfg}
	r.note("starting")
	if cfg.Guard == nil {
		return r, nil
	}

	if os.Getpid() == 1 {
		return nil, process.Usagef("pentad run is process 1, which no timer can end: start it below an init process, as docker run --init does")
	}
	if r.cfg.Program.Isolate = cfg.Candidate != nil && !cfg.Program.Contained; r.cfg.Program.Isolate {
		if err := child.CheckIsolation(); err != nil {
			return nil, process.Usagef("single can't guarantee that the program ends in time: %w: allow unprivileged user namespaces, "+
				"or give pentad run CAP_SYS_ADMIN, which it doesn't pass on", err)
		}
	}

	var err error
	r.tenure = cfg.Guard.NewTenure()
	r.timer, err = system.NewKillTimer()
	return r, err
}

// State says in a few words whether the program runs, and why not.
func (r *Runner) State() string { return *r.state.Load() }

// Since returns when the program was started. It is zero unless the program runs, and has not been asked to stop.
func (r *Runner) Since() time.Time { return *cmp.Or(r.since.Load(), &time.Time{}) }

// oneTurn reports whether the program is a job, whose exit status must say whether it has done its work.
func (r *Runner) oneTurn() bool { return r.cfg.Skip || r.cfg.Once }

// note records the state, and reports whether it has changed.
func (r *Runner) note(state string) bool {
	before := r.state.Swap(&state)
	return before == nil || *before != state
}

// Run returns the program's exit status when it has ended by itself, or after ctx has ended. With Skip, it returns 0 if this instance
// should not run the program.
func (r *Runner) Run(ctx context.Context) (status int, err error) {
	for {
		lease, mine, err := r.awaitTurn(ctx)
		if !mine {
			return 0, err
		}

		end, err := r.runTurn(ctx, lease)
		r.endTurn(ctx, lease, end.killed || r.oneTurn() && end.cause != "")

		switch {
		case err != nil:
			return 0, err
		case r.oneTurn() && end.cause != "":
			return 0, fmt.Errorf("%w: it was stopped because %s", ErrInterrupted, end.cause)
		case end.cause == "" || ctx.Err() != nil:
			return end.status, nil
		}
	}
}

// awaitTurn reports true when the program may start. lease is nil without a Candidate.
func (r *Runner) awaitTurn(ctx context.Context) (lease *joblease.Run, mine bool, err error) {
	if r.cfg.Guard == nil {
		return nil, true, nil
	}

	began, tried := time.Now(), time.Time{}
	for ctx.Err() == nil {
		changed := r.cfg.Guard.Changed()
		now := r.look(nil)
		r.tenure.Release()

		why, holder := now.cause(), ""
		switch {
		case why == "" && r.cfg.Candidate == nil:
			return nil, true, nil
		case why == "" && time.Since(tried) >= tryEvery:
			tried = time.Now()
			if lease, err = r.cfg.Candidate.Try(ctx); lease != nil {
				return lease, true, nil
			}
			fallthrough
		case why == "":
			why, holder = r.whoHasLease(err)
		}

		taken := errors.Is(err, joblease.ErrTaken) && (!r.awaitsOwn() || time.Since(began) > skipAfter)
		if r.cfg.Skip && (now.standby || taken) {
			r.cfg.Log.Info("skipping this run", "reason", why)
			return nil, false, nil
		}
		if r.cfg.Skip && time.Since(began) > skipAfter {
			return nil, false, fmt.Errorf("%w: it has waited %s to begin, because %s", ErrInterrupted, skipAfter, why)
		}
		if r.note("waiting, because " + why) {
			r.cfg.Log.Info("the program waits for its turn", "reason", why)
		}
		if !now.unknown {
			r.cfg.Web.Wait(holder)
		}

		select {
		case <-ctx.Done():
		case <-changed:
		case <-r.cfg.Signals: // there is no program to get it
		case <-time.After(lookEvery):
		}
	}

	if r.oneTurn() {
		return nil, false, fmt.Errorf("%w: pentad run was asked to stop before the job began", ErrInterrupted)
	}

	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.cfg.StopTimeout)
	defer cancel()
	r.cfg.Web.Leave(leaving)
	return nil, false, nil
}

// awaitsOwn reports whether a scheduled run should wait for the end of the run before it.
func (r *Runner) awaitsOwn() bool {
	c := r.cfg.Candidate
	return r.cfg.AwaitOwn && c.Seen().GetInstance() == c.Instance && c.Seen().GetCell() == c.Cell
}

// whoHasLease explains the last attempt to take the lease. address is where the holder takes requests, or empty.
func (r *Runner) whoHasLease(attempt error) (why, address string) {
	seen := r.cfg.Candidate.Seen()

	// Just after a move, the holder may be in the old cell. It would refuse a request that a gateway has followed to this cell already.
	if seen.GetSession() != "" && seen.GetAddress() != r.cfg.Candidate.Address && r.cfg.Guard.TakesWrites(seen.GetCell()) {
		address = seen.GetAddress()
	}

	if attempt != nil {
		return "it has no lease: " + attempt.Error(), address
	}
	return fmt.Sprintf("instance %s in cell %s has the lease", seen.GetInstance(), seen.GetCell()), address
}

// endTurn tells a successor that it may start. All processes of the program must have ended.
func (r *Runner) endTurn(ctx context.Context, lease *joblease.Run, interrupted bool) {
	if r.cfg.Guard == nil {
		return
	}
	_ = r.timer.Set(0) // it fails only for an invalid timer
	r.tenure.Release()

	if lease == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWithin)
	defer cancel()
	if err := lease.Release(ctx, interrupted); err != nil {
		r.cfg.Log.Warn("can't report the program's end, so a successor waits until the lease has expired", "error", err)
	}
}

// noWeb is the Web of a program that takes no requests.
type noWeb struct{}

func (noWeb) Wait(string)           {}
func (noWeb) Started()              {}
func (noWeb) Exited()               {}
func (noWeb) Pause(bool)            {}
func (noWeb) Busy() bool            { return false }
func (noWeb) Leave(context.Context) {}
