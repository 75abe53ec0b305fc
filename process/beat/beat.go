// Package beat has tickers that tick together, at multiples of their period on the system's clock.
//
// An idle server has a hundred periodic jobs, such as the heartbeats of its streams. Waking a sleeping process costs more than
// most of these jobs do, so they share their moments. The heartbeats of different clusters then also arrive close together, and a
// server forwards several in one message. Nothing else depends on the clock: if it is wrong or is set, the period stays the same.
//
// Don't use it for messages from data planes or sidecars. There are thousands of them, and they would all send at once.
package beat

import (
	"sync"
	"time"
)

// Ticker is like time.Ticker, except that its first tick may come before a whole period has passed.
type Ticker struct {
	// C delivers the ticks. A slow reader finds one tick waiting, and the others are dropped.
	C <-chan struct{}

	mu    sync.Mutex
	timer *time.Timer // nil after Stop
}

// Every starts a Ticker. Tickers share wake-ups if one's period is a multiple of the other's. The period must be positive.
func Every(period time.Duration) *Ticker {
	if period <= 0 {
		panic("beat: the period must be positive")
	}
	now := time.Now()
	origin := now.Add(-now.Sub(now.Truncate(period))) // unlike Truncate, Add keeps the monotonic reading
	untilNext := func() time.Duration { return period - time.Since(origin)%period }
	ticks := make(chan struct{}, 1)
	t := &Ticker{C: ticks}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(untilNext(), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.timer == nil {
			return
		}
		t.timer.Reset(untilNext())
		select {
		case ticks <- struct{}{}:
		default:
		}
	})
	return t
}

// Stop ends the ticks. A ticker that isn't stopped runs for ever.
func (t *Ticker) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}
