//go:build !linux

package child

import (
	"errors"
	"syscall"
)

// Process exists only on Linux.
type Process struct{}

// Main returns at once.
func Main() {}

// Contain returns false.
func Contain() (bool, error) { return false, nil }

// CheckIsolation returns ErrNoIsolation.
func CheckIsolation() error { return ErrNoIsolation }

// Start returns errors.ErrUnsupported.
func Start(Spec) (*Process, error) { return nil, errors.ErrUnsupported }

// Signal does nothing.
func (*Process) Signal(syscall.Signal) {}

// Kill does nothing.
func (*Process) Kill() {}

// Done returns nil.
func (*Process) Done() <-chan struct{} { return nil }

// Status returns 0.
func (*Process) Status() int { return 0 }
