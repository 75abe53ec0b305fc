package fuse

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// Init returns at once, unless this is process 1, as in a container. Then it starts the same command again as a child, and never returns. It
// passes signals on to the child, reaps orphans, and exits with the child's status. The kernel then kills all other processes of the
// container (rule 25 of stores).
//
// Call it before Supervise. The fuse can't reap orphans itself, because that would take the exit status of the processes that it waits for.
func Init() {
	if os.Getpid() != 1 {
		return
	}
	status, err := runAsInit()
	if err != nil {
		fmt.Fprintln(os.Stderr, "pentad: process 1:", err)
	}
	os.Exit(status)
}

func runAsInit() (status int, err error) {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	fuse, err := os.StartProcess(self, os.Args, &os.ProcAttr{
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr},
		Sys:   &syscall.SysProcAttr{Setsid: true}, // or it would get a terminal's signals twice
	})
	if err != nil {
		return 1, err
	}
	go func() {
		for s := range signals {
			_ = fuse.Signal(s)
		}
	}()
	for {
		var ended syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &ended, 0, nil); {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return 1, fmt.Errorf("wait for the fuse: %w", err)
		case pid == fuse.Pid && ended.Signaled():
			return 128 + int(ended.Signal()), fmt.Errorf("the fuse has ended: %s", ended.Signal())
		case pid == fuse.Pid:
			return ended.ExitStatus(), nil
		}
	}
}
