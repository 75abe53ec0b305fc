package fuse

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var errNoFuse = errors.New("the fuse has ended")

// Parent is the fuse, as its keeper sees it. Start, Stop, Verify, PID, Set and Disarm work as those of a Fuse, but of this package's errors
// they return only ErrExpired. A Parent is safe for concurrent use, and lasts as long as the process.
type Parent struct {
	sending sync.Mutex
	calls   *json.Encoder
	lastID  atomic.Uint64
	// waiting has a chan reply for the ID of each open call.
	waiting sync.Map
	// gone is closed when the fuse has ended. The kernel then kills this process.
	gone    chan struct{}
	current atomic.Pointer[serverRun]
}

// serverRun is one run of the server. done is closed when all its processes have ended, and exit then says why.
type serverRun struct {
	pid  int
	done chan struct{}
	exit Exit
}

// State is what the previous keeper has left. It is zero for the first one.
type State struct {
	Note Note
	// Deadline is the last one that was set, or zero if the fuse is disarmed.
	Deadline time.Time
	// Exit is nil unless a server runs. It is like the channel that Start returns.
	Exit <-chan Exit
	// Expired says that no server runs, because the timer has ended the last one.
	Expired bool
}

// Connect returns the fuse that has started this process as its keeper, or nil if none has. Call it once, before any program is started.
func Connect() *Parent {
	fd, err := strconv.Atoi(os.Getenv(pipesVariable))
	if err != nil {
		return nil
	}
	_ = os.Unsetenv(pipesVariable)
	for i := range 3 {
		closeOnExec(fd + i)
	}
	_ = os.WriteFile("/proc/self/comm", []byte("pentad-keeper"), 0)
	return newParent(os.NewFile(uintptr(fd), "calls"), os.NewFile(uintptr(fd+1), "replies"))
}

func newParent(calls io.Writer, replies io.Reader) *Parent {
	p := &Parent{calls: json.NewEncoder(calls), gone: make(chan struct{})}
	go func() {
		defer close(p.gone)
		for decoder := json.NewDecoder(replies); ; {
			var r reply
			if decoder.Decode(&r) != nil {
				return
			}
			if caller, ok := p.waiting.LoadAndDelete(r.ID); ok {
				caller.(chan reply) <- r
			}
		}
	}()
	return p
}

func (p *Parent) send(c call) {
	p.sending.Lock()
	defer p.sending.Unlock()
	_ = p.calls.Encode(c) // fails only if the fuse has ended
}

// call waits for the fuse's reply. When ctx ends, it asks the fuse to reply now.
func (p *Parent) call(ctx context.Context, c call) (reply, error) {
	c.ID = p.lastID.Add(1)
	replied := make(chan reply, 1)
	p.waiting.Store(c.ID, replied)
	p.send(c)
	defer context.AfterFunc(ctx, func() { p.send(call{ID: c.ID, Op: opCancel}) })()
	select {
	case r := <-replied:
		return r, r.Failure.err()
	case <-p.gone:
		return reply{}, errNoFuse
	}
}

// Hello is the first call. It fails if the fuse speaks a version of the protocol that this build doesn't.
func (p *Parent) Hello() (Welcome, error) {
	r, err := p.call(context.Background(), call{Op: opHello})
	if err == nil {
		err = checkVersion(r.Welcome.Version, version)
	}
	return r.Welcome, err
}

func checkVersion(fuse, keeper int) error {
	if fuse != keeper {
		return fmt.Errorf("the running fuse speaks version %d of its protocol, and the new keeper version %d: this build needs a restart instead of a reload",
			fuse, keeper)
	}
	return nil
}

// TakeOver returns when the previous keeper has ended, and its programs were killed. fixed has the settings that only a restart may change, by
// name. If one differs from the first keeper's, TakeOver fails, and the previous keeper goes on.
func (p *Parent) TakeOver(fixed map[string]string) error {
	_, err := p.call(context.Background(), call{Op: opTakeOver, Version: version, Fixed: fixed})
	return err
}

// Attach follows TakeOver. For the first keeper, the fuse calls New with Folder, DataDir and Halt. Without a DataDir, it runs no server.
func (p *Parent) Attach(cfg Config) (State, error) {
	r, err := p.call(context.Background(), call{Op: opAttach, Folder: cfg.Folder, DataDir: cfg.DataDir, Signal: cfg.Halt})
	s := State{Note: r.Note, Expired: r.Expired}
	if r.Timer != 0 {
		s.Deadline = time.Now().Add(r.Timer + Early - bootTime())
	}
	if r.PID != 0 {
		s.Exit = p.watch(r.PID)
	}
	return s, err
}

// Ready says that the keeper has started. If it exits with status 0 afterwards, the fuse stops too.
func (p *Parent) Ready() { p.send(call{Op: opReady}) }

// Fail makes the fuse kill this keeper, and report the reason. The server goes on. Fail returns only if the fuse has ended.
func (p *Parent) Fail(reason error) {
	p.send(call{Op: opFail, Failure: failureOf(reason)})
	<-p.gone
}

// News waits for the next message to the keeper.
func (p *Parent) News(ctx context.Context) (News, error) {
	r, err := p.call(ctx, call{Op: opNews})
	return r.News, err
}

// Remember replaces the note. It doesn't wait for the fuse, but the next keeper gets the note even if this one is killed right afterwards.
func (p *Parent) Remember(note Note) { p.send(call{Op: opRemember, Note: note}) }

// Set is Fuse.Set.
func (p *Parent) Set(deadline time.Time) error {
	_, err := p.call(context.Background(), call{Op: opSet, Timer: timerFor(deadline)})
	return err
}

// Disarm is Fuse.Disarm.
func (p *Parent) Disarm() error {
	_, err := p.call(context.Background(), call{Op: opSet})
	return err
}

// Start is Fuse.Start. Call it only while PID returns 0.
func (p *Parent) Start(argv []string, halt syscall.Signal) (<-chan Exit, error) {
	r, err := p.call(context.Background(), call{Op: opStart, Command: argv, Signal: halt})
	if err != nil {
		return nil, err
	}
	return p.watch(r.PID), nil
}

func (p *Parent) watch(pid int) <-chan Exit {
	run, exit := &serverRun{pid: pid, done: make(chan struct{})}, make(chan Exit, 1)
	p.current.Store(run)
	go func() {
		r, err := p.call(context.Background(), call{Op: opWait})
		if errors.Is(err, errNoFuse) { // that doesn't prove the server's end
			return
		}
		p.current.Store(nil)
		close(run.done)
		exit <- Exit{Stopped: r.Stopped, Err: err}
	}()
	return exit
}

// PID is Fuse.PID.
func (p *Parent) PID() int {
	if run := p.current.Load(); run != nil {
		return run.pid
	}
	return 0
}

// Verify is Fuse.Verify.
func (p *Parent) Verify(ctx context.Context) error {
	_, err := p.call(ctx, call{Op: opVerify})
	return err
}

// Stop is Fuse.Stop. If the keeper dies meanwhile, the fuse halts the server.
func (p *Parent) Stop(ctx context.Context, signal syscall.Signal) error {
	run := p.current.Load()
	if run == nil {
		return nil
	}
	if _, err := p.call(ctx, call{Op: opStop, PID: run.pid, Signal: signal}); err != nil {
		return err
	}
	select {
	case <-run.done:
		return nil
	case <-p.gone:
		return errNoFuse
	}
}
