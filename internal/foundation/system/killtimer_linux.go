package system

import (
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// KillTimer is a POSIX timer that sends SIGKILL to this process. That signal also ends a process that is stopped or hangs. The kernel
// drops it if this is process 1.
type KillTimer int32

// NewKillTimer returns a timer that is not set.
func NewKillTimer() (KillTimer, error) {
	// This is struct sigevent, which has 64 bytes. notify stays 0, which is SIGEV_SIGNAL.
	event := struct {
		value          uintptr
		signal, notify int32
		_              [56]byte
	}{value: 0, signal: int32(unix.SIGKILL), notify: 0}

	var t KillTimer
	_, _, errno := unix.Syscall(unix.SYS_TIMER_CREATE, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&event)), uintptr(unsafe.Pointer(&t)))
	if errno != 0 {
		return 0, fmt.Errorf("create a timer: %w", errno)
	}
	return t, nil
}

// Set makes the timer fire at a time on the clock of SinceBoot. 0 stops it.
func (t KillTimer) Set(at time.Duration) error {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at))}
	_, _, errno := unix.Syscall6(unix.SYS_TIMER_SETTIME, uintptr(t), unix.TIMER_ABSTIME, uintptr(unsafe.Pointer(&spec)), 0, 0, 0)
	if errno != 0 {
		return fmt.Errorf("set the timer: %w", errno)
	}
	return nil
}
