package fuse

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func supported() error { return nil }

// bootTime reads CLOCK_BOOTTIME, which goes on while the machine is suspended.
func bootTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // fails only for an unknown clock
	return time.Duration(now.Nano())
}

// childAttributes ends a keeper or a timer process with the fuse. Each has a session of its own, so a terminal's signals reach only the fuse.
func childAttributes(brokenProcessOne bool) *syscall.SysProcAttr {
	attributes := &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	if brokenProcessOne {
		attributes.Cloneflags, attributes.Pdeathsig = syscall.CLONE_NEWPID, 0
	}
	return attributes
}

func serverAttributes(halt syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: halt}
}

// openProgram opens a file only to execute it, which needs no right to read it.
func openProgram(path string) (*os.File, error) { return os.OpenFile(path, unix.O_PATH, 0) }

func hasCapabilities(path string) bool {
	size, err := unix.Getxattr(path, "security.capability", nil)
	return err == nil && size > 0
}

func closeOnExec(fd int) { syscall.CloseOnExec(fd) }

func sessionOf(pid int) (int, error) { return unix.Getsid(pid) }
