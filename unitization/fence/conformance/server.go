package conformance

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"

	"pentad.dev/pentad/unitization/fence"
)

// Server is a plain fence.Server for tests. It has no fuse, and doesn't restart a server that ends.
type Server struct {
	// Command starts the server, and Log is the file that gets its output.
	Command []string
	Log     string
	// Prepare is the driver's Prepare.
	Prepare func(context.Context) (fence.Launch, error)

	mu      sync.Mutex
	launch  fence.Launch
	process *os.Process
	// ended is closed when the process and all its children have ended.
	ended chan struct{}
}

// Start implements fence.Server.
func (s *Server) Start(ctx context.Context) error {
	if s.PID() != 0 {
		return nil
	}
	launch, err := s.Prepare(ctx)
	if err != nil {
		return err
	}
	log, err := os.OpenFile(s.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	// All children of the server inherit the pipe, so it ends when the last one has ended.
	alive, inherited, err := os.Pipe()
	if err != nil {
		return err
	}
	defer inherited.Close()
	cmd := exec.Command(s.Command[0], slices.Concat(s.Command[1:], launch.Args)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles, cmd.SysProcAttr = "/", log, log, []*os.File{inherited}, endsWithParent(launch.Halt)
	if err := cmd.Start(); err != nil {
		return errors.Join(err, alive.Close())
	}
	ended := make(chan struct{})
	s.mu.Lock()
	s.launch, s.process, s.ended = launch, cmd.Process, ended
	s.mu.Unlock()
	go func() {
		defer close(ended)
		_ = cmd.Wait() // a signal ends most servers here
		_, _ = io.Copy(io.Discard, alive)
		_ = alive.Close()
	}()
	return nil
}

// Stop implements fence.Server.
func (s *Server) Stop(ctx context.Context, signal syscall.Signal) error {
	s.mu.Lock()
	process, ended := s.process, s.ended
	s.mu.Unlock()
	if process == nil {
		return nil
	}
	if err := process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// PID implements fence.Server.
func (s *Server) PID() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process == nil {
		return 0
	}
	select {
	case <-s.ended:
		return 0
	default:
		return s.process.Pid
	}
}

// Launch returns what Prepare returned at the last start.
func (s *Server) Launch() fence.Launch {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.launch
}

// Halt ends the server at once, as the end of a permit does.
func (s *Server) Halt(ctx context.Context) error { return s.Stop(ctx, s.Launch().Halt) }
