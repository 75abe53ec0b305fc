// Package backoff computes the growing pauses of retry loops.
//
// The pauses themselves use no clock and no random numbers, so pure cores and simulations can use them. A loop that many processes run
// at once passes each pause through [Jitter].
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Backoff gives pauses that double from First up to Longest. It isn't safe for concurrent use.
type Backoff struct {
	First, Longest time.Duration
	last           time.Duration
}

// Next returns the pause before the next attempt. A caller may change First and Longest between calls.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(After(1, b.last, b.Longest), b.First), b.Longest)
	return b.last
}

// Reset makes First the next pause.
func (b *Backoff) Reset() { b.last = 0 }

// After returns the pause that follows n earlier pauses: first, doubled n times, and at most longest. It is for callers that count their
// failures anyway. It doesn't overflow, however large n is.
func After(n int, first, longest time.Duration) time.Duration {
	n = max(n, 0)
	if first > longest>>n {
		return longest
	}
	return first << n
}

// Jitter returns a random duration between low and high times the pause.
func Jitter(pause time.Duration, low, high float64) time.Duration {
	return time.Duration(float64(pause) * (low + (high-low)*rand.Float64()))
}

// Sleep waits for the pause and returns true, or returns false as soon as ctx ends.
func Sleep(ctx context.Context, pause time.Duration) bool {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
