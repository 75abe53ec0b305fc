package system

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/windows"
)

// OutOfSockets reports whether a dial failed because this machine had no socket or source port left.
func OutOfSockets(err error) bool {
	return errors.Is(err, windows.WSAEMFILE) || errors.Is(err, windows.WSAENOBUFS) || errors.Is(err, windows.WSAEADDRINUSE)
}

// EnableEscapes makes a terminal interpret escape sequences, and reports whether it does.
func EnableEscapes(terminal *os.File) bool {
	console := windows.Handle(terminal.Fd())

	var mode uint32
	if windows.GetConsoleMode(console, &mode) != nil {
		return false
	}
	return windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}

// Kernel returns the name of the kernel.
func Kernel() string { return "Windows" }

// SinceBoot reads a monotonic clock that all processes of the machine share.
func SinceBoot() time.Duration { return windows.DurationSinceBoot() }

// PassedSignals returns nil, because Windows has no such signals.
func PassedSignals() []os.Signal { return nil }
