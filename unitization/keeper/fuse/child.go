package fuse

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// build is a program with its configuration. The fuse keeps the program's file open, so it can start the same keeper again after an upgrade has
// replaced that file.
type build struct {
	program *os.File
	config  []byte
}

func (b *build) close() {
	if b != nil {
		_ = b.program.Close()
	}
}

// programPath returns the path by which this program was started. It keeps symbolic links, because an upgrade may change their target.
func programPath() (string, error) {
	if path, err := exec.LookPath(os.Args[0]); err == nil && resolve(path) == resolve(self) {
		return filepath.Abs(path)
	}
	return os.Executable()
}

// takeListeners returns the sockets that a service manager has passed (sd_listen_fds(3)), and the environment that names them. Each keeper
// gets both, and the server gets neither.
func takeListeners() (sockets []*os.File, env []string) {
	env = os.Environ()
	// The keeper refuses a number that doesn't fit the names.
	if n, err := strconv.Atoi(os.Getenv("LISTEN_FDS")); err == nil && n == strings.Count(os.Getenv("LISTEN_FDNAMES"), ":")+1 {
		for fd := firstFD; fd < firstFD+n; fd++ {
			closeOnExec(fd)
			sockets = append(sockets, os.NewFile(uintptr(fd), "listener"))
		}
	}
	for _, name := range []string{"LISTEN_FDS", "LISTEN_FDNAMES", "LISTEN_PID"} {
		_ = os.Unsetenv(name)
	}
	return sockets, env
}

// startTied starts a command that has a signal for its parent's death. The kernel sends that signal when the starting thread ends, so that
// thread stays until the command has ended. The channel then gets the result of Wait.
func startTied(cmd *exec.Cmd) (<-chan error, error) {
	started, ended := make(chan error), make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		if started <- err; err == nil {
			ended <- cmd.Wait()
		}
	}()
	return ended, <-started
}

// child is a keeper's process, as the fuse sees it.
type child struct {
	*build
	process  *os.Process
	replaces bool
	news     chan News
	// inCharge says that the keeper may control the server. At most one living keeper has it.
	inCharge atomic.Bool
	killed   atomic.Pointer[error]
	// gone is closed when the process has ended, and none of its calls still runs. reason then says why. It is nil for the status 0.
	gone   chan struct{}
	reason error

	replying sync.Mutex
	replies  *os.File

	// Only the supervisor's loop uses the fields below. waits is the ID of the keeper's call of TakeOver, and ready the time of its Ready.
	waits uint64
	ready time.Time
	timer *time.Timer
}

// spawn starts a keeper with this process's command line.
func (s *supervisor) spawn(b *build, replaces bool) (*child, error) {
	calls, theirCalls, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirCalls.Close()
	theirReplies, replies, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, calls.Close())
	}
	defer theirReplies.Close()
	fd := firstFD + len(s.sockets)
	cmd := &exec.Cmd{
		Path: fmt.Sprint("/proc/self/fd/", fd+2), Args: os.Args, Env: append(slices.Clip(s.env), fmt.Sprint(pipesVariable, "=", fd)),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		ExtraFiles: append(slices.Clip(s.sockets), theirCalls, theirReplies, b.program), SysProcAttr: childAttributes(false),
	}
	ended, err := startTied(cmd)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", s.program, err), calls.Close(), replies.Close())
	}
	c := &child{build: b, process: cmd.Process, replaces: replaces, news: make(chan News, 16), gone: make(chan struct{}), replies: replies}
	c.limit(startLimit, "start")
	s.workers.Go(func() {
		ctx, cancel := context.WithCancel(context.Background())
		var serving sync.WaitGroup
		serving.Go(func() { s.serve(ctx, c, calls) })
		c.reason = <-ended
		cancel()
		endSession(cmd.Process.Pid)
		_ = replies.Close()
		if !c.inCharge.Load() { // an unknown program may have passed the pipe on; a keeper's last calls must be read
			_ = calls.Close()
		}
		serving.Wait()
		_ = calls.Close()
		if killed := c.killed.Load(); killed != nil {
			c.reason = *killed
		}
		close(c.gone)
	})
	return c, nil
}

// ended returns the channel gone, or nil for no child.
func (c *child) ended() <-chan struct{} {
	if c == nil {
		return nil
	}
	return c.gone
}

func (c *child) kill(reason error) {
	if c != nil {
		c.killed.CompareAndSwap(nil, &reason)
		_ = c.process.Kill()
	}
}

// limit kills the keeper after some time. It replaces an earlier limit.
func (c *child) limit(d time.Duration, verb string) {
	if c.timer != nil {
		c.timer.Stop()
	}
	c.timer = time.AfterFunc(d, func() { c.kill(fmt.Errorf("the keeper did not %s within %s", verb, d.Round(time.Millisecond))) })
}

// tell passes news on, unless the keeper has stopped reading them.
func (c *child) tell(news News) {
	select {
	case c.news <- news:
	default:
	}
}

// endSession kills the programs that a dead keeper has left in its session. A copy would otherwise hold the token file's lock for hours, and delay
// a fence. That lock also covers a program that hangs in the kernel, so endSession gives up after haltGrace.
func endSession(id int) {
	for began, found := time.Now(), true; found && time.Since(began) < haltGrace; {
		found = false
		for _, name := range names("/proc") {
			if pid, err := strconv.Atoi(name); err == nil && inSession(pid, id) {
				found = true
				signalIf(pid, syscall.SIGKILL, func() bool { return inSession(pid, id) })
			}
		}
		if found {
			time.Sleep(5 * time.Millisecond)
		}
	}
}
