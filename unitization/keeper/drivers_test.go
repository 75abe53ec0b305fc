package keeper

import (
	"context"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// donor is a driver that reports CheckCopy once on request.
type donor struct {
	*life
	asks *atomic.Bool
}

func (d donor) Inspect(ctx context.Context, task fence.Task) fence.Evidence {
	if d.asks.Swap(false) {
		return fence.Evidence{Checks: []fence.Check{{Name: fence.CheckCopy, Light: fence.Yellow}}}
	}
	return d.life.Inspect(ctx, task)
}

func TestPrimaryRepeatsOpenForACopy(t *testing.T) {
	var asks atomic.Bool
	var calls atomic.Int32
	onMachine(t, "a", func(w *machine) {
		w.wrap = func(l *life) fence.Database { return donor{l, &asks} }
		w.before = func(_ context.Context, action fence.Action, _ fence.Step) error {
			if action == fence.Open {
				calls.Add(1)
			}
			return nil
		}
	}, func(s scene) {
		s.obeys(fence.Order{Store: "orders", Action: fence.Open, Member: "a"})
		asks.Store(true)
		time.Sleep(time.Minute)
		if s.wantOpen(true); calls.Load() != 2 {
			s.t.Errorf("got %d calls of Open, want 2", calls.Load())
		}
	})
}

type stopper struct{ fence.Database }

func (stopper) PrepareStop(context.Context) syscall.Signal { return syscall.SIGTERM }

// signalled is a running server that records how it is stopped.
type signalled struct {
	supervisor
	got syscall.Signal
}

func (*signalled) PID() int { return 1 }

func (s *signalled) Stop(_ context.Context, signal syscall.Signal) error {
	s.got = signal
	return nil
}

func TestStopperChoosesTheSignal(t *testing.T) {
	running := &signalled{}
	s := &server{fuse: running, launch: fence.Launch{Shutdown: syscall.SIGKILL}}
	if err := s.shutDown(t.Context(), stopper{}); err != nil || running.got != syscall.SIGTERM {
		t.Errorf("got %v and the error %v, want SIGTERM", running.got, err)
	}
}
