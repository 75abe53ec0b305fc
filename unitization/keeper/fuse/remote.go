package fuse

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"
)

// answerLimit is how long the fuse waits for an answer before it kills the timer process.
const answerLimit = 10 * time.Second

// request is a message from the fuse to the timer process. Each request sets the timer first, and gets one answer.
type request struct {
	// Deadline is a time on CLOCK_BOOTTIME, so a request that is read late can't extend it. 0 stops the timer.
	Deadline time.Duration
	Launch   *launch        `json:",omitempty"`
	Signal   syscall.Signal `json:",omitempty"`
}

// launch says how the timer process starts a server.
type launch struct {
	Path string
	Args []string
	Halt syscall.Signal
	// Lock is the path of the file whose lock the server inherits.
	Lock string
}

// answer is a message from the timer process. If Exited is set, it answers no request, but reports the end of the server.
type answer struct {
	Exited bool   `json:",omitempty"`
	PID    int    `json:",omitempty"`
	Error  string `json:",omitempty"`
}

// remote is a timer process, as the fuse sees it.
type remote struct {
	cmd      *exec.Cmd
	requests *os.File
	// limit is answerLimit, except in tests.
	limit   time.Duration
	answers chan answer
	// exits gets the status of each server that ends. It is empty for the status 0.
	exits chan string
	// deadline is the last one that the process has confirmed, and asked the last one that it was sent.
	deadline, asked atomic.Int64
	killed          atomic.Pointer[error]
	// done is closed when the process has ended. reason then says why.
	done   chan struct{}
	reason error
}

func (f *Fuse) startRemote() (*remote, error) {
	held, err := lockFile(f.path(fuseLock))
	if err != nil {
		return nil, err
	}
	defer held.Close()
	theirRequests, requests, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirRequests.Close()
	answers, theirAnswers, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, requests.Close())
	}
	defer theirAnswers.Close()
	cmd := &exec.Cmd{
		Path: self, Args: []string{processName, fuseFlag},
		Stdout: f.cfg.Stdout, Stderr: f.cfg.Stderr,
		ExtraFiles:  []*os.File{theirRequests, theirAnswers, held},
		SysProcAttr: childAttributes(f.cfg.brokenProcessOne.Active()),
	}
	if f.cfg.brokenProcessOne.Active() {
		cmd.Args = append(cmd.Args, brokenProcessOneArg)
	}
	ended, err := startTied(cmd)
	if err != nil {
		return nil, errors.Join(err, requests.Close(), answers.Close())
	}
	r := &remote{cmd: cmd, requests: requests, limit: answerLimit, answers: make(chan answer, 1), exits: make(chan string, 1), done: make(chan struct{})}
	f.workers.Go(func() { r.read(answers, ended) })
	return r, nil
}

// read passes on the messages of the process until it ends.
func (r *remote) read(answers *os.File, ended <-chan error) {
	for decoder := json.NewDecoder(answers); ; {
		var a answer
		if decoder.Decode(&a) != nil {
			break
		}
		if a.Exited {
			r.exits <- a.Error
		} else {
			r.answers <- a
		}
	}
	_ = r.cmd.Process.Kill()
	status := <-ended
	_, _ = answers.Close(), r.requests.Close()
	switch killed := r.killed.Load(); {
	case killed != nil:
		r.reason = *killed
	case passed(time.Duration(r.deadline.Load())), passed(time.Duration(r.asked.Load())):
		r.reason = ErrExpired
	default:
		r.reason = fmt.Errorf("the timer (process %d) has ended: %v", r.cmd.Process.Pid, status)
	}
	close(r.done)
}

// call sends a request and waits for its answer. If the process doesn't answer, call kills it. Only one call may run at a time.
func (r *remote) call(req request) (answer, error) {
	if r.ended() {
		return answer{}, r.reason
	}
	watchdog := time.AfterFunc(r.limit, func() {
		r.kill(fmt.Errorf("the timer (process %d) did not answer within %s", r.cmd.Process.Pid, r.limit))
	})
	defer watchdog.Stop()
	r.asked.Store(int64(req.Deadline))
	_ = json.NewEncoder(r.requests).Encode(req) // fails only if the process has ended
	select {
	case <-r.done:
		return answer{}, r.reason
	case a := <-r.answers:
		r.deadline.Store(int64(req.Deadline))
		if a.Error != "" {
			return a, errors.New(a.Error)
		}
		return a, nil
	}
}

// kill ends the process, and so halts its server.
func (r *remote) kill(reason error) {
	r.killed.CompareAndSwap(nil, &reason)
	_ = r.cmd.Process.Kill()
}

func (r *remote) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}
