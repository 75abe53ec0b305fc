package fuse

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// PIDFile is the file in the keeper's directory that has the id of the keeper's own process. It is missing between two keepers.
const PIDFile = "keeper.pid"

// held is what the fuse keeps from one keeper to the next.
type held struct {
	// folder is empty before the first Attach. fuse is nil then, and also if something else manages the server.
	folder string
	fuse   *Fuse
	// last is the newest run of the server, or nil.
	last     *serverRun
	timer    time.Duration
	note     Note
	stopping bool
}

func (h held) pid() int {
	if h.fuse == nil {
		return 0
	}
	return h.fuse.PID()
}

func (h held) armed() bool { return h.timer != 0 && h.pid() != 0 }

func (s *supervisor) state() held {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held
}

func (s *supervisor) change(f func(*held)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.held)
}

// serve carries out a keeper's calls in their order. Only those that wait run beside later ones. ctx ends with the keeper's process.
func (s *supervisor) serve(ctx context.Context, c *child, calls io.Reader) {
	var waiting sync.WaitGroup
	defer waiting.Wait()
	var cancels sync.Map
	for decoder := json.NewDecoder(calls); ; {
		var q call
		if err := decoder.Decode(&q); err != nil {
			if !errors.Is(err, io.EOF) && ctx.Err() == nil {
				c.kill(fmt.Errorf("read the keeper's call: %w", err))
			}
			return
		}
		switch q.Op {
		case opFail:
			c.kill(q.Failure.err())
			return
		case opTakeOver, opReady:
			select {
			case s.progress <- progress{c, q}:
			case <-ctx.Done():
			}
		case opCancel:
			if cancel, ok := cancels.Load(q.ID); ok {
				cancel.(context.CancelFunc)()
			}
		case opNews, opWait, opVerify, opStop:
			ctx, cancel := context.WithCancel(ctx)
			cancels.Store(q.ID, cancel)
			waiting.Go(func() {
				defer cancel()
				defer cancels.Delete(q.ID)
				r, err := s.carryOut(ctx, c, q)
				c.reply(q.ID, r, err)
			})
		default:
			r, err := s.carryOut(ctx, c, q)
			c.reply(q.ID, r, err)
		}
	}
}

func (c *child) reply(id uint64, r reply, err error) {
	if id == 0 {
		return
	}
	r.ID, r.Failure = id, failureOf(err)
	c.replying.Lock()
	defer c.replying.Unlock()
	_ = json.NewEncoder(c.replies).Encode(r) // fails only if the keeper has ended
}

func (s *supervisor) carryOut(ctx context.Context, c *child, q call) (r reply, err error) {
	switch h := s.state(); {
	case q.Op == opHello:
		r.Welcome = Welcome{Version: version, Config: c.config, Replaces: c.replaces, PID: h.pid(), Armed: h.armed(), Note: h.note}
	case !c.inCharge.Load():
		err = fmt.Errorf("the call %q comes from a keeper that has not taken over", q.Op)
	case q.Op == opAttach:
		return s.attach(c, q)
	case q.Op == opRemember:
		s.change(func(h *held) { h.note = q.Note })
	case q.Op == opNews:
		select {
		case r.News = <-c.news:
		case <-ctx.Done():
			err = ctx.Err()
		}
	case h.fuse == nil:
		err = fmt.Errorf("the call %q needs a fuse that runs the server", q.Op)
	case q.Op == opSet:
		s.change(func(h *held) { h.timer = q.Timer })
		err = h.fuse.set(q.Timer)
	case q.Op == opStart && h.stopping:
		err = errStopping
	case q.Op == opStart:
		r.PID, err = s.startServer(h.fuse, q)
	case q.Op == opWait && h.last != nil:
		select {
		case <-h.last.done:
			r.Stopped, err = h.last.exit.Stopped, h.last.exit.Err
		case <-ctx.Done():
			err = ctx.Err()
		}
	case q.Op == opVerify:
		err = h.fuse.Verify(ctx)
	case q.Op == opStop:
		if server := h.fuse.current.Load(); server != nil && server.pid == q.PID {
			err = h.fuse.stop(ctx, server, q.Signal)
		}
	default:
		err = fmt.Errorf("the call %q is not valid in version %d of the fuse's protocol", q.Op, version)
	}
	return r, err
}

func (s *supervisor) attach(c *child, q call) (_ reply, err error) {
	h := s.state()
	if h.folder == "" && q.DataDir != "" {
		if h.fuse, err = New(Config{Folder: q.Folder, DataDir: q.DataDir, Halt: q.Signal}); err != nil {
			return reply{}, err
		}
	}
	s.change(func(now *held) { now.folder, now.fuse = q.Folder, h.fuse })
	// A keeper must also start on a full or slow disk, so the file is neither required nor synced.
	if err := os.WriteFile(filepath.Join(q.Folder, PIDFile), fmt.Appendln(nil, c.process.Pid), 0o644); err != nil {
		s.log.Warn("can't write the keeper's process id", "error", err)
	}
	r := reply{Note: h.note, Timer: h.timer, PID: h.pid()}
	if r.PID == 0 && h.last != nil {
		<-h.last.done
		r.Expired = errors.Is(h.last.exit.Err, ErrExpired)
	}
	return r, nil
}

func (s *supervisor) removePIDFile() {
	if folder := s.state().folder; folder != "" {
		_ = os.Remove(filepath.Join(folder, PIDFile))
	}
}

func (s *supervisor) startServer(f *Fuse, q call) (pid int, err error) {
	pid, exit, err := f.start(q.Command, q.Signal)
	if err != nil {
		return 0, err
	}
	run := &serverRun{pid: pid, done: make(chan struct{})}
	s.change(func(h *held) { h.last = run })
	s.workers.Go(func() {
		run.exit = <-exit
		close(run.done)
	})
	return pid, nil
}
