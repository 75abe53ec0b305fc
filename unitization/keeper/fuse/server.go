package fuse

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"pentad.dev/pentad/process/backoff"
)

// server is one run of a server, as the fuse sees it.
type server struct {
	*launch
	pid     int
	remote  *remote
	stopped atomic.Bool
	// done is closed when all processes of the server have ended.
	done chan struct{}
}

// supervise watches a server that has just started. The caller holds f.mu.
func (f *Fuse) supervise(l *launch, pid int) <-chan Exit {
	s := &server{launch: l, pid: pid, remote: f.remote, done: make(chan struct{})}
	f.current.Store(s)
	exit := make(chan Exit, 1)
	f.workers.Go(func() {
		err := s.wait()
		f.current.Store(nil)
		close(s.done)
		exit <- Exit{Stopped: s.stopped.Load(), Err: err}
	})
	if !f.cfg.brokenAnyCommand.Active() && !f.cfg.brokenProcessOne.Active() {
		f.workers.Go(func() { _ = s.verify(context.Background()) })
	}
	return exit
}

// wait returns the reason for the server's end, when none of its processes is left.
func (s *server) wait() (reason error) {
	// If the main process has ended, its children get no time: a PostgreSQL backend would go on to commit.
	first := syscall.SIGKILL
	select {
	case status := <-s.remote.exits:
		if status != "" {
			reason = fmt.Errorf("%s has ended: %s", s.Args[0], status)
		}
	case <-s.remote.done:
		first, reason = s.Halt, fmt.Errorf("%s was halted: %w", s.Args[0], s.remote.reason)
	}
	// There is no limit. While a process of the old server lives, no new server may start.
	for endHolders(context.Background(), s.Lock, first) != nil {
		time.Sleep(time.Second)
	}
	return reason
}

// verify is Fuse.Verify for this server. It halts a server that fails the check.
func (s *server) verify(ctx context.Context) error {
	retry := backoff.Backoff{First: 10 * time.Millisecond, Longest: time.Second}
	for {
		delay := retry.Next()
		// The search for children reads all of /proc. Most servers listen before it would begin.
		listens, err := checkProcess(s.Args[0], s.pid, s.Lock, delay > 200*time.Millisecond)
		if err != nil {
			s.remote.kill(err)
			return err
		}
		if listens && !s.remote.ended() {
			return nil
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return fmt.Errorf("%s (process %d) doesn't listen on a socket yet; if it is a script, it must start the server with exec: %w",
				s.Args[0], s.pid, context.Cause(ctx))
		case <-s.done:
			if s.remote.ended() && errors.Is(s.remote.reason, ErrCommand) {
				return s.remote.reason
			}
			return ErrNoServer
		}
	}
}
