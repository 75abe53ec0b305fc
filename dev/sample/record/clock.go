package record

import (
	"time"

	"pentad.dev/pentad/internal/foundation/system"
)

// Time is the time since boot in nanoseconds. It is the same for all processes of a machine, monotonic, and continues during suspend.
type Time int64

// Now reads the clock.
func Now() Time { return Time(system.SinceBoot()) }

// Add returns t plus d.
func (t Time) Add(d time.Duration) Time { return t + Time(d) }

// Sub returns the time from u to t.
func (t Time) Sub(u Time) time.Duration { return time.Duration(t - u) }
