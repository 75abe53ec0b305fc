package child

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// initName is the name of the init process in ps. A program that doesn't call Main refuses initFlag as an unknown flag.
	initName, initFlag = "pentad-init", "--as-init"
	controlFD          = 3
	// leftoverGrace is how long the processes that a program leaves behind have between SIGTERM and SIGKILL.
	leftoverGrace = 5 * time.Second
	// killEvery is the pause between two rounds of SIGKILL. Each round makes orphans of the next generation.
	killEvery = 10 * time.Millisecond
	// cannotStart is a shell's status for a command that it can't execute.
	cannotStart = 126
)

// Main returns at once, unless Start has started this process. Then it runs the init process, and never returns.
func Main() {
	if len(os.Args) < 2 || os.Args[0] != initName || os.Args[1] != initFlag {
		return
	}

	status, err := runInit(os.Args[2:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "pentad:", err)
		status = cannotStart
	}
	os.Exit(status)
}

func runInit(command []string) (status int, err error) {
	// Capabilities belong to a thread, and the program's Pdeathsig follows the thread that has started it.
	runtime.LockOSThread()
	if err := prepareInit(); err != nil || len(command) == 0 {
		return 0, err
	}

	// systemd may signal all processes of a unit. Ignoring these signals instead would be inherited.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGPIPE)
	exits := make(chan os.Signal, 1)
	signal.Notify(exits, syscall.SIGCHLD)

	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return 0, err
	}

	debug.FreeOSMemory() // the executable's packages have left garbage, and this process allocates too little to collect it
	return supervise(cmd.Process, exits), nil
}

func prepareInit() error {
	syscall.CloseOnExec(controlFD)
	_ = os.WriteFile("/proc/self/comm", []byte(initName), 0)

	// With its own /proc, the program finds its processes under the ids that it knows. Containers may forbid that mount.
	if os.Getpid() == 1 && unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "") == nil {
		_ = unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
	}

	return errors.Join(
		unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_LOWER, unix.CAP_SYS_ADMIN, 0, 0),
		unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0),
	)
}

// supervise returns the program's exit status when no process is left.
func supervise(program *os.Process, exits <-chan os.Signal) (status int) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		control, number := os.NewFile(controlFD, "control"), make([]byte, 1)
		for _, err := control.Read(number); err == nil; _, err = control.Read(number) {
			_ = program.Signal(syscall.Signal(number[0])) // it fails only after the end
		}
	}()

	var kill <-chan time.Time
	for orphaned := closed; ; {
		select {
		case <-exits:
		case <-orphaned:
			orphaned, kill = nil, time.After(0)
		case <-kill:
			signalChildren(syscall.SIGKILL)
			kill = time.After(killEvery)
		}

		ended, more := reap(program.Pid, &status)
		if !more {
			return status
		}
		if ended && kill == nil {
			signalChildren(syscall.SIGTERM)
			kill = time.After(leftoverGrace)
		}
	}
}

// reap collects the children that have exited. ended says that the program was one of them, and more that others still run.
func reap(program int, status *int) (ended, more bool) {
	for {
		var wait syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &wait, syscall.WNOHANG, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil || pid == 0:
			return ended, err == nil
		case pid == program:
			*status, ended = exitStatus(wait), true
		}
	}
}

// signalChildren signals this process's own children. Their ids can't be reused meanwhile, because only this goroutine collects them.
func signalChildren(signal syscall.Signal) {
	if os.Getpid() == 1 {
		_ = syscall.Kill(-1, signal) // for process 1, these are the other processes of its namespace
		return
	}

	self := strconv.Itoa(os.Getpid())
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		// The state and the parent follow the name, which is in parentheses and may contain anything. See proc_pid_stat(5).
		stat, _ := os.ReadFile(file)
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) < 2 || string(fields[1]) != self {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file))); err == nil {
			_ = syscall.Kill(pid, signal)
		}
	}
}
