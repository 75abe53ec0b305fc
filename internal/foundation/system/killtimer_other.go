//go:build !linux

package system

import (
	"errors"
	"time"
)

// KillTimer exists only on Linux.
type KillTimer struct{}

// NewKillTimer returns errors.ErrUnsupported.
func NewKillTimer() (KillTimer, error) { return KillTimer{}, errors.ErrUnsupported }

// Set returns errors.ErrUnsupported.
func (KillTimer) Set(time.Duration) error { return errors.ErrUnsupported }
