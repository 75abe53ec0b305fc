package runner

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/control/joblease"
	"pentad.dev/pentad/sidecar/internal/child"
)

// ending says how a turn has ended.
type ending struct {
	status int
	// cause is why the program was stopped. It is empty if the program has ended by itself.
	cause string
	// killed says that it has ignored SIGTERM for too long.
	killed bool
}

// turn is one run of the program.
type turn struct {
	*Runner
	ending
	lease   *joblease.Run
	program *child.Process
	stop    stopping
	// refused says why the servers don't renew the lease, and left that no caller uses this instance any more.
	refused atomic.Pointer[string]
	left    atomic.Bool
}

// runTurn starts the program, and returns when all its processes have ended.
func (r *Runner) runTurn(ctx context.Context, lease *joblease.Run) (_ ending, err error) {
	t := &turn{Runner: r, lease: lease, stop: stopping{timeout: r.cfg.StopTimeout}}

	now := t.facts(ctx)
	if cause := now.cause(); cause != "" {
		return ending{cause: cause}, nil
	}
	if err := t.arm(now.limit); err != nil {
		return ending{}, err
	}
	if lease != nil && lease.Interrupted != "" {
		r.cfg.Log.Warn("the previous run has not reported its end, so its work may be unfinished", "instance", lease.Interrupted)
	}
	if t.program, err = child.Start(r.cfg.Program); err != nil {
		return ending{}, fmt.Errorf("start %s: %w", r.cfg.Program.Command[0], err)
	}

	r.since.Store(new(time.Now()))
	defer r.since.Store(nil)

	r.note("running")
	r.cfg.Log.Info("started the program", "command", r.cfg.Program.Command[0])
	r.cfg.Web.Started()

	// The lease and the requests must go on while the program stops.
	helping, stopHelpers := context.WithCancel(context.WithoutCancel(ctx))
	var helpers sync.WaitGroup
	helpers.Go(func() { t.keepLease(helping) })
	helpers.Go(func() { t.leaveAfter(ctx, helping) })

	t.watch(ctx)
	stopHelpers()
	helpers.Wait()
	return t.ending, nil
}

func (t *turn) keepLease(ctx context.Context) {
	if t.lease == nil {
		return
	}
	if err := t.lease.Keep(ctx); err != nil {
		t.refused.Store(new("the servers don't renew its lease: " + err.Error()))
	}
}

// leaveAfter sends callers elsewhere when asked ends.
func (t *turn) leaveAfter(asked, ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-asked.Done():
	}

	ctx, cancel := context.WithTimeout(ctx, t.cfg.StopTimeout)
	defer cancel()
	t.cfg.Web.Leave(ctx)
	t.left.Store(true)
}

func (t *turn) facts(ctx context.Context) facts {
	f := t.look(t.lease)
	f.leaving = ctx.Err() != nil
	if why := t.refused.Load(); why != nil {
		f.lost = *why
	}
	return f
}

func (t *turn) work() work {
	return work{
		writes:   t.cfg.Guard != nil && t.cfg.Guard.InFlight() > 1, // the program itself is one
		requests: t.cfg.Web.Busy(),
		callers:  !t.left.Load(),
	}
}

func (t *turn) arm(l limit) error {
	if t.cfg.Guard == nil {
		return nil
	}
	return t.timer.Set(l.timer())
}

// watch follows the facts until the program has ended.
func (t *turn) watch(ctx context.Context) {
	for asked := ctx.Done(); ; {
		var changed <-chan struct{}
		if t.cfg.Guard != nil {
			changed = t.cfg.Guard.Changed()
		}

		now := t.facts(ctx)
		_ = t.arm(now.limit) // if it fails, the earlier time stays
		for t.stop.advance(now, t.work()) {
			t.enter(now)
		}

		pause := lookEvery
		if t.stop.stage != running {
			pause = lookSoon
		} else if now.limit.end != 0 {
			pause = min(pause, now.limit.end-now.limit.notice-now.now)
		}

		select {
		case <-t.program.Done():
			t.ended()
			return
		case signal := <-t.cfg.Signals:
			t.program.Signal(signal.(syscall.Signal))
		case <-asked:
			asked = nil
		case <-changed:
		case <-time.After(pause):
		}
	}
}

// enter does what a new stage needs.
func (t *turn) enter(now facts) {
	switch t.stop.stage {
	case running:
		t.note("running")
		t.cfg.Web.Pause(false)
	case draining:
		t.note("finishing its requests, because " + now.cause())
		t.cfg.Web.Pause(!now.leaving)
	case terminated:
		t.cause = now.cause()
		t.since.Store(nil)
		t.note("stopping, because " + t.cause)
		t.cfg.Web.Pause(true)
		t.program.Signal(syscall.SIGTERM)
		t.cfg.Log.Info("stopping the program", "reason", t.cause)
	case killed:
		t.killed = true
		t.program.Kill()
		t.cfg.Log.Warn("killed the program, because it has not exited in time after SIGTERM", "stopTimeout", t.cfg.StopTimeout)
	}
}

func (t *turn) ended() {
	t.status = t.program.Status()
	t.cfg.Log.Info("the program has exited", "status", t.status)

	if t.cause == "" {
		t.cfg.Web.Exited()
		return
	}
	t.cfg.Web.Wait("")
	if t.status == 128+int(syscall.SIGTERM) {
		t.status = 0 // it has done what it was asked to, and systemd would take that status for a failure
	}
}
