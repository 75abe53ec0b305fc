package fuse

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process/planted"
)

const (
	// self is the running program, even if an upgrade has replaced its file.
	self = "/proc/self/exe"
	// processName is the name of the timer process in ps.
	processName = "pentad-timer"
	// fuseFlag makes the program a timer process. A program that doesn't call Main refuses it as an unknown flag.
	fuseFlag            = "--as-fuse"
	brokenProcessOneArg = "brokenProcessOne"
)

// firstFD is the file descriptor of the first entry in exec.Cmd.ExtraFiles.
const firstFD = 3

// The files that a timer process inherits.
const (
	requestsFD = firstFD + iota
	answersFD
	lockFD
)

// Main returns at once, unless a Fuse has started this process. Then it runs the timer process, and never returns.
func Main() {
	if len(os.Args) < 2 || os.Args[0] != processName || os.Args[1] != fuseFlag {
		return
	}
	if err := serve(); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", processName, err)
	}
	// The kernel now sends the server its halt signal.
	os.Exit(1)
}

// serve carries out requests until the fuse ends.
func serve() error {
	if os.Getpid() == 1 && !planted.Fault(slices.Contains(os.Args, brokenProcessOneArg)).Active() {
		return errors.New("the timer process must not be process 1, because the kernel would ignore its timer")
	}
	// The kernel sends the halt signal when the thread that started the server ends. This thread ends only with the process.
	runtime.LockOSThread()
	for _, fd := range []int{requestsFD, answersFD, lockFD} {
		closeOnExec(fd)
	}
	_ = os.WriteFile("/proc/self/comm", []byte(processName), 0)
	timer, err := system.NewKillTimer()
	if err != nil {
		return err
	}
	requests := json.NewDecoder(os.NewFile(requestsFD, "requests"))
	p := launcher{answers: json.NewEncoder(os.NewFile(answersFD, "answers"))}
	for {
		var req request
		if err := requests.Decode(&req); errors.Is(err, io.EOF) {
			return errors.New("the fuse has ended, so the server is halted")
		} else if err != nil {
			return fmt.Errorf("read the fuse's request: %w", err)
		}
		if err := timer.Set(req.Deadline); err != nil {
			return err
		}
		p.handle(req)
	}
}

// launcher is the state of the timer process.
type launcher struct {
	// mu makes sure that the answer to a launch is sent before the server's end is reported.
	mu      sync.Mutex
	answers *json.Encoder
	server  *os.Process
}

func (p *launcher) handle(req request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var a answer
	switch {
	case req.Launch != nil:
		if err := p.start(req.Launch); err != nil {
			a.Error = err.Error()
		} else {
			a.PID = p.server.Pid
		}
	case req.Signal != 0 && p.server != nil:
		_ = p.server.Signal(req.Signal) // fails only if the server has ended
	}
	_ = p.answers.Encode(a) // if the fuse has ended, the next read shows it
}

func (p *launcher) start(l *launch) error {
	held, err := lockFile(l.Lock)
	if err != nil {
		return err
	}
	defer held.Close()
	cmd := &exec.Cmd{Path: l.Path, Args: l.Args, Stdout: os.Stdout, Stderr: os.Stderr, ExtraFiles: []*os.File{held}, SysProcAttr: serverAttributes(l.Halt)}
	if err := cmd.Start(); err != nil {
		return err
	}
	p.server = cmd.Process
	go func() {
		debug.FreeOSMemory() // the program's packages have left garbage, and this process allocates too little to collect it
		a := answer{Exited: true}
		if err := cmd.Wait(); err != nil {
			a.Error = err.Error()
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		_ = p.answers.Encode(a)
	}()
	return nil
}
