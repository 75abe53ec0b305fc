package fuse

import (
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func supported() error { return nil }

// bootTime reads CLOCK_BOOTTIME, which goes on while the machine is suspended.
func bootTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // fails only for an unknown clock
	return time.Duration(now.Nano())
}

// timer is a POSIX timer that sends SIGKILL to its process. That signal also ends a stopped process.
type timer int32

func newTimer() (timer, error) {
	// This is struct sigevent, which has 64 bytes. notify stays 0, which is SIGEV_SIGNAL.
	event := struct {
		value          uintptr
		signal, notify int32
		_              [56]byte
	}{value: 0, signal: int32(unix.SIGKILL), notify: 0}
	var t timer
	if _, _, errno := unix.Syscall(unix.SYS_TIMER_CREATE, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&t))); errno != 0 {
		return 0, fmt.Errorf("create a timer: %w", errno)
	}
	return t, nil
}

// set makes the timer fire at a time on CLOCK_BOOTTIME. 0 stops it.
func (t timer) set(at time.Duration) error {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at))}
	if _, _, errno := unix.Syscall6(unix.SYS_TIMER_SETTIME, uintptr(t), unix.TIMER_ABSTIME, uintptr(unsafe.Pointer(&spec)), 0, 0, 0); errno != 0 {
		return fmt.Errorf("set the timer: %w", errno)
	}
	return nil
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
