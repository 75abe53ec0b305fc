package fuse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/planted"
)

// Early is how long before a deadline the timer fires, so that the server has ended by the deadline (rule 14 of stores).
const Early = 250 * time.Millisecond

var (
	// ErrExpired means that the deadline has passed. No server starts until Set or Disarm is called.
	ErrExpired = errors.New("the permit has run out")
	// ErrCommand means that the fuse could not end the server that this command starts. The operator must change the command.
	ErrCommand = errors.New("the command can't run under a fuse")
	// ErrNoServer means that no server runs.
	ErrNoServer = errors.New("the server doesn't run")
)

// The lock files in Config.Folder. They are held by the process that calls New, by the timer process, and by the server.
const (
	keeperLock = "keeper.lock"
	fuseLock   = "fuse.lock"
	serverLock = "server.lock"
)

// Config configures a Fuse.
type Config struct {
	// Folder is the keeper's own folder, and must exist. The Fuse keeps its lock files there.
	Folder string
	// DataDir is the database's data folder. The Fuse only locks it. It may be missing, or be replaced while no server runs.
	DataDir string
	// Halt is the signal for the processes that an earlier keeper has left. The default is SIGQUIT. Those that remain get SIGKILL.
	Halt syscall.Signal
	// Stdout and Stderr get the server's output. The defaults are this process's own.
	Stdout, Stderr *os.File

	// brokenAnyCommand accepts commands whose servers outlive the fuse.
	brokenAnyCommand planted.Fault
	// brokenProcessOne runs the fuse as process 1 of a PID namespace.
	brokenProcessOne planted.Fault
}

// Validate returns an error if a field is missing.
func (c Config) Validate() error {
	return errors.Join(process.Required("Folder", c.Folder), process.Required("DataDir", c.DataDir))
}

// Exit says why a server has ended.
type Exit struct {
	// Stopped says that Stop or Close was called for the server.
	Stopped bool
	// Err is nil if the server exited with status 0. It wraps ErrExpired if the timer ended the server, and ErrCommand if the Fuse ended it
	// because of its command.
	Err error
}

// Fuse runs one server at a time. It is safe for concurrent use.
type Fuse struct {
	cfg     Config
	keeper  *os.File
	workers sync.WaitGroup

	// mu is held during a call to the timer process, so that deadlines reach it in order.
	mu       sync.Mutex
	data     *os.File
	remote   *remote       // nil before the first start
	deadline time.Duration // on CLOCK_BOOTTIME, or 0 if the Fuse is disarmed
	closed   bool

	current atomic.Pointer[server] // nil while no process of a server lives
}

// New returns a disarmed Fuse without a server. If another keeper uses the folder or the data folder, the error is a process.UsageError. If
// an earlier keeper with this folder has left a server, New ends it, and returns when all its processes have ended.
func New(cfg Config) (_ *Fuse, err error) {
	if err := errors.Join(supported(), cfg.Validate()); err != nil {
		return nil, err
	}
	if cfg.Halt == 0 {
		cfg.Halt = syscall.SIGQUIT
	}
	if cfg.Stdout == nil {
		cfg.Stdout = os.Stdout
	}
	if cfg.Stderr == nil {
		cfg.Stderr = os.Stderr
	}
	f := &Fuse{cfg: cfg}
	if f.keeper, err = lockFile(f.path(keeperLock)); errors.Is(err, errLocked) {
		return nil, inUse("folder", cfg.Folder, f.path(keeperLock))
	} else if err != nil {
		return nil, &process.UsageError{Err: err}
	}
	defer func() {
		if err != nil {
			f.Close()
		}
	}()
	ctx, cancel := context.WithTimeout(context.Background(), endLimit)
	defer cancel()
	if err := endHolders(ctx, f.path(fuseLock), syscall.SIGKILL); err != nil {
		return nil, fmt.Errorf("end the fuse of an earlier keeper: %w", err)
	}
	if err := endHolders(ctx, f.path(serverLock), cfg.Halt); err != nil {
		return nil, fmt.Errorf("end the server of an earlier keeper: %w", err)
	}
	return f, f.lockData()
}

func (f *Fuse) path(name string) string { return filepath.Join(f.cfg.Folder, name) }

// lockData locks the folder that is at DataDir now. The lock is on the folder itself, so it also holds against another path to the folder.
func (f *Fuse) lockData() error {
	dir, err := os.Open(f.cfg.DataDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return process.Usagef("data folder: %w", err)
	}
	if f.data != nil && sameFile(f.data, dir) {
		return dir.Close()
	}
	if err := lock(dir); errors.Is(err, errLocked) {
		return inUse("data folder", f.cfg.DataDir, f.cfg.DataDir)
	} else if err != nil {
		return err
	}
	unlock(f.data)
	f.data = dir
	return nil
}

// Start starts a server. halt is the signal that ends all its commits at once. The channel gets one value, when the server and all its child
// processes have ended. Start fails if a server still runs.
//
// The deadline also holds for the new server. If it has passed, Start returns ErrExpired. Call Disarm first, once it is certain that the
// server starts closed and that nothing is about to open it.
func (f *Fuse) Start(argv []string, halt syscall.Signal) (<-chan Exit, error) {
	_, exit, err := f.start(argv, halt)
	return exit, err
}

func (f *Fuse) start(argv []string, halt syscall.Signal) (pid int, _ <-chan Exit, _ error) {
	if len(argv) == 0 || halt == 0 {
		return 0, nil, errors.New("start the server: it needs a command and a halt signal")
	}
	path, err := f.program(argv)
	if err != nil {
		return 0, nil, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return 0, nil, errors.New("start the server: the fuse is closed")
	case f.current.Load() != nil:
		return 0, nil, fmt.Errorf("start the server: it still runs, as process %d", f.PID())
	case passed(f.deadline):
		return 0, nil, fmt.Errorf("start the server: %w", ErrExpired)
	}
	if err := f.lockData(); err != nil {
		return 0, nil, err
	}
	if f.remote == nil || f.remote.ended() {
		if f.remote, err = f.startRemote(); err != nil {
			return 0, nil, fmt.Errorf("start the timer process: %w", err)
		}
	}
	launch := &launch{Path: path, Args: argv, Halt: halt, Lock: f.path(serverLock)}
	answer, err := f.remote.call(request{Deadline: f.deadline, Launch: launch})
	if err != nil {
		if f.remote.ended() { // it may have started the server first
			ctx, cancel := context.WithTimeout(context.Background(), endLimit)
			defer cancel()
			err = errors.Join(err, endHolders(ctx, launch.Lock, halt))
		}
		return 0, nil, fmt.Errorf("start %s: %w", argv[0], err)
	}
	return answer.PID, f.supervise(launch, answer.PID), nil
}

// program returns the path of a command's program.
func (f *Fuse) program(argv []string) (string, error) {
	if f.cfg.brokenAnyCommand.Active() {
		return exec.LookPath(argv[0])
	}
	return checkProgram(argv[0])
}

// Set arms the fuse: the server has ended by the deadline, unless Set or Disarm is called again. The timer fires Early before the deadline, and
// at once if that time has passed. If Set returns nil, the timer is set. If it returns an error, the server is being halted.
func (f *Fuse) Set(deadline time.Time) error { return f.set(timerFor(deadline)) }

// timerFor returns the time on CLOCK_BOOTTIME at which the timer must fire for a deadline.
func timerFor(deadline time.Time) time.Duration {
	// The boot clock is read first, so that a pause of this process makes the timer earlier. Go's monotonic clock stops while the machine is
	// suspended, so the wall clock counts if it leaves less time.
	boot := bootTime()
	left := min(time.Until(deadline), time.Until(deadline.Round(0)), maxLeft)
	return max(boot+max(left, 0)-Early, 1)
}

// maxLeft keeps the sum of the boot clock and a deadline from overflowing.
const maxLeft = 100 * 365 * 24 * time.Hour

// Disarm stops the timer. Call it only while the server is closed, or if the store needs no permit.
func (f *Fuse) Disarm() error { return f.set(0) }

func (f *Fuse) set(deadline time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.deadline = deadline
	if f.remote == nil {
		return nil
	}
	// Without a server, the end of the timer process does no harm: Start replaces it.
	running := f.current.Load() != nil
	if _, err := f.remote.call(request{Deadline: deadline}); err != nil && running {
		return fmt.Errorf("set the fuse's timer: %w", err)
	}
	return nil
}

func passed(deadline time.Duration) bool { return deadline != 0 && deadline <= bootTime() }

// PID returns the id of the server's process. It returns 0 once that process and all its children have ended.
func (f *Fuse) PID() int {
	if s := f.current.Load(); s != nil {
		return s.pid
	}
	return 0
}

// Verify waits until the server listens on a socket, and checks that the end of the fuse would end it. Call it before the server is opened. It
// returns ErrCommand if the command has changed its user, or has started the server as a child. It returns ErrNoServer if no server runs.
func (f *Fuse) Verify(ctx context.Context) error {
	s := f.current.Load()
	if s == nil {
		return ErrNoServer
	}
	if f.cfg.brokenAnyCommand.Active() {
		return nil
	}
	return s.verify(ctx)
}

// Stop sends a signal to the server, and returns when it and all its child processes have ended. If the context ends first, Stop halts the
// server and returns an error. Without a server, it does nothing.
func (f *Fuse) Stop(ctx context.Context, signal syscall.Signal) error {
	s := f.current.Load()
	if s == nil {
		return nil
	}
	return f.stop(ctx, s, signal)
}

func (f *Fuse) stop(ctx context.Context, s *server, signal syscall.Signal) error {
	s.stopped.Store(true)
	// A timer process that is stopped would never report the server's end. The repeated calls find that out, and kill it.
	for ; ; signal = 0 {
		f.mu.Lock()
		if f.current.Load() == s {
			_, _ = s.remote.call(request{Deadline: f.deadline, Signal: signal})
		}
		f.mu.Unlock()
		select {
		case <-s.done:
			return nil
		case <-time.After(time.Second):
		case <-ctx.Done():
			if f.current.Load() != s { // the timer process may already run the next server
				return nil
			}
			s.remote.kill(errors.New("the server did not stop in time"))
			select {
			case <-s.done:
			case <-time.After(2 * haltGrace):
			}
			return fmt.Errorf("the server (process %d) did not stop in time, and was halted: %w", s.pid, context.Cause(ctx))
		}
	}
}

// Close halts the server if it still runs, ends the timer process, and releases the folders. For a clean stop, call Stop first.
func (f *Fuse) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	f.closed = true
	if s := f.current.Load(); s != nil {
		s.stopped.Store(true)
	}
	if f.remote != nil {
		f.remote.kill(errors.New("the keeper is ending"))
	}
	f.workers.Wait()
	unlock(f.data)
	unlock(f.keeper)
}
