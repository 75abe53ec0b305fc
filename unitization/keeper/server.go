package keeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// supervisor is the part of a fuse.Fuse or a fuse.Parent that runs the server.
type supervisor interface {
	timer
	Start(argv []string, halt syscall.Signal) (<-chan fuse.Exit, error)
	Verify(context.Context) error
	Stop(context.Context, syscall.Signal) error
	PID() int
}

// server is the database's process under the fuse. It is a fence.Server.
type server struct {
	fuse    supervisor
	command []string
	permits *permits
	// prepare is the driver's Prepare.
	prepare func(context.Context) (fence.Launch, error)
	// ended is called when the newest run has ended. started is the time of its start.
	ended func(started time.Time, exit fuse.Exit)

	// starting is held during Start, and guards stopped.
	starting sync.Mutex
	stopped  bool
	waiters  sync.WaitGroup

	mu     sync.Mutex
	launch fence.Launch
	runs   uint64
}

// Start implements fence.Server.
func (s *server) Start(ctx context.Context) error {
	s.starting.Lock()
	defer s.starting.Unlock()
	if s.stopped {
		return errors.New("the keeper is ending")
	}
	if s.PID() != 0 {
		return nil
	}
	launch, err := s.prepare(ctx)
	if err != nil {
		return err
	}
	if err := s.permits.disarm(); err != nil { // the server starts closed
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	started := time.Now()
	exit, err := s.fuse.Start(slices.Concat(s.command, launch.Args), launch.Halt)
	if err != nil {
		return err
	}
	s.watch(launch, started, exit)
	return nil
}

// resume takes over a server that the previous keeper has started.
func (s *server) resume(launch fence.Launch, exit <-chan fuse.Exit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watch(launch, time.Time{}, exit)
}

// watch records a run, and reports its end. The caller holds s.mu.
func (s *server) watch(launch fence.Launch, started time.Time, exit <-chan fuse.Exit) {
	s.launch = launch
	s.runs++
	run := s.runs
	s.waiters.Go(func() {
		if how := <-exit; s.starts() == run {
			s.ended(started, how)
		}
	})
}

// Stop implements fence.Server.
func (s *server) Stop(ctx context.Context, signal syscall.Signal) error {
	return s.fuse.Stop(ctx, signal)
}

// PID implements fence.Server.
func (s *server) PID() int { return s.fuse.PID() }

// starts returns how often the server was started.
func (s *server) starts() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.runs
}

func (s *server) signals() fence.Launch {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.launch
}

// halt ends all commits at once.
func (s *server) halt(ctx context.Context) error { return s.Stop(ctx, s.signals().Halt) }

// shutDown stops the server cleanly, and for good.
func (s *server) shutDown(ctx context.Context, db fence.Database) error {
	s.starting.Lock()
	s.stopped = true
	s.starting.Unlock()
	signal := s.signals().Shutdown
	if stopper, ok := db.(fence.Stopper); ok && s.PID() != 0 {
		signal = stopper.PrepareStop(ctx)
	}
	if err := s.Stop(ctx, signal); err != nil {
		return fmt.Errorf("stop the database: %w", err)
	}
	s.waiters.Wait()
	return nil
}
