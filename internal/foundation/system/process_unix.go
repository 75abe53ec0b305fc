//go:build unix

package system

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The signals that pause and resume a process.
const (
	SIGSTOP = syscall.SIGSTOP
	SIGCONT = syscall.SIGCONT
)

// Kill sends a signal to a process, or to a process group if pid is negative.
func Kill(pid int, signal syscall.Signal) error { return syscall.Kill(pid, signal) }

// InGroup returns the attributes of a child that joins a process group. With the group 0, the child leads a new one.
func InGroup(group int) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true, Pgid: group} }

// AsUser returns the attributes of a child that runs as a user. With nil, the child has the user of this process.
func AsUser(user *User) *syscall.SysProcAttr {
	if user == nil {
		return &syscall.SysProcAttr{}
	}
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(user.UID), Gid: uint32(user.GID)}}
}

// Become changes the user and the supplementary groups of this process, which must be root.
func Become(user User, groups ...int) error {
	// Only root may change groups, so the user changes last.
	if err := errors.Join(syscall.Setgroups(groups), syscall.Setgid(user.GID)); err != nil {
		return err
	}
	return syscall.Setuid(user.UID)
}

// OpenFilesLimit returns how many files this process may open, and how far it may raise that limit.
func OpenFilesLimit() (soft, hard uint64, err error) {
	var limit syscall.Rlimit
	err = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return limit.Cur, limit.Max, err
}

// OutOfSockets reports whether a dial failed because this machine had no file descriptor or source port left.
func OutOfSockets(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.EADDRNOTAVAIL)
}

// EnableEscapes makes a terminal interpret escape sequences, and reports whether it does.
func EnableEscapes(*os.File) bool { return os.Getenv("TERM") != "dumb" }

// Kernel returns the name and the release of the kernel, or an empty string.
func Kernel() string {
	var name unix.Utsname
	if unix.Uname(&name) != nil {
		return ""
	}
	return unix.ByteSliceToString(name.Sysname[:]) + " " + unix.ByteSliceToString(name.Release[:])
}

// SinceBoot reads a monotonic clock that all processes of the machine share, and that continues while the machine sleeps.
func SinceBoot() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(bootClock, &now); err != nil {
		panic("the time since boot can't be read: " + err.Error()) // every kernel that Go supports has the clock
	}
	return time.Duration(now.Nano())
}

// PassedSignals returns the signals that a supervisor passes on to its program. They don't include those that ask for a stop.
func PassedSignals() []os.Signal {
	return []os.Signal{syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2}
}
