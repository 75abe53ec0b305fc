package guard

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/unitization/shed"
)

// This file keeps requests waiting through a switchover (OWN-28). A request that waits is not in flight, and no handler has seen it.

const (
	// maxHeld and maxHeldBytes limit the requests that wait, and their bodies.
	maxHeld, maxHeldBytes = 2000, 64 << 20
	// releasedPerSecond and releasedAtOnce keep the requests that have waited from reaching a cold program together.
	releasedPerSecond, releasedAtOnce = 1000, 20
)

// waitingRoom counts the requests that a guard holds.
type waitingRoom struct {
	exit *rate.Limiter
	// total counts all requests that have waited.
	total atomic.Uint64

	mu    sync.Mutex
	count int
	bytes int64
	// changed is closed when a decision may have changed. It is nil while nobody waits for that.
	changed chan struct{}
}

func (w *waitingRoom) enter(size int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.count == maxHeld || w.bytes+size > maxHeldBytes {
		return false
	}
	w.count++
	w.bytes += size
	w.total.Add(1)
	return true
}

func (w *waitingRoom) leave(size int64) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.count--
	w.bytes -= size
}

// Held returns the number of requests that wait.
func (g *Guard) Held() int {
	g.room.mu.Lock()
	defer g.room.mu.Unlock()
	return g.room.count
}

// Changed returns a channel that is closed at the next permit, the next rules, or the next call of Recheck.
func (g *Guard) Changed() <-chan struct{} {
	g.room.mu.Lock()
	defer g.room.mu.Unlock()

	if g.room.changed == nil {
		g.room.changed = make(chan struct{})
	}
	return g.room.changed
}

// Recheck decides again on the requests that wait. Call it when the result of Config.Ready has changed.
func (g *Guard) Recheck() {
	g.room.mu.Lock()
	defer g.room.mu.Unlock()

	if g.room.changed != nil {
		close(g.room.changed)
		g.room.changed = nil
	}
}

// decideNow decides on a request to a handler. While the workload is not ready, a read is sent away like a write, because the program may
// run only in the active cell.
func (g *Guard) decideNow(read bool, r *Request) (d Decision) {
	var unready error
	if g.cfg.Ready != nil {
		unready = g.cfg.Ready()
	}

	s := g.state.Load()
	if read && unready != nil && s.own != nil {
		_, hasShard := s.own.shard(r.Shards, false)
		read = !hasShard
	}

	g.decide(&d, s, read, r)
	if d.Reason == "" && unready != nil {
		d.Release()
		d.Reason, d.Cell, d.detail = NotReady, "", unready.Error()
	}
	return d
}

// holds returns how long a request with this decision may wait. It is 0 if the decision stands.
func (g *Guard) holds(d *Decision) time.Duration {
	if s := g.state.Load(); !s.draining && (d.Reason == Frozen || d.Reason == NotReady) {
		return s.hold
	}
	return 0
}

// holdUntil returns when a request stops waiting. It leaves a caller with a deadline the time to get the refusal, which says that nothing
// was done. timeout is the caller's limit from a header, or 0.
func holdUntil(ctx context.Context, limit, timeout time.Duration) time.Time {
	if deadline, ok := ctx.Deadline(); ok && (timeout == 0 || time.Until(deadline) < timeout) {
		timeout = max(time.Until(deadline), 1)
	}
	if timeout > 0 {
		limit = min(limit, timeout-timeout/5)
	}
	return time.Now().Add(limit)
}

// hold returns the first decision that doesn't make the request wait, or the last refusal. The request must be in the waiting room.
func (g *Guard) hold(caller context.Context, until time.Time, refused Decision, read bool, r *Request) Decision {
	shed.Release(caller) // or the requests that wait would take the places of those for other shards
	ctx, cancel := context.WithDeadline(caller, until)
	defer cancel()

	for hadTurn := false; caller.Err() == nil; {
		changed := g.Changed()
		d := g.decideNow(read, r)

		switch waits := g.holds(&d) > 0; {
		case !waits && hadTurn:
			return d
		case !waits:
			d.Release()
			_ = g.room.exit.Wait(ctx) // a request at the end of its time goes first
			hadTurn = true
		default:
			refused, hadTurn = d, false
			select {
			case <-changed:
			case <-ctx.Done():
				return d
			}
		}
	}
	return refused
}

// holdCall decides on a unary gRPC call. Its message is in memory already.
func (g *Guard) holdCall(ctx context.Context, read bool, r *Request, message any) Decision {
	d := g.decideNow(read, r)
	limit := g.holds(&d)
	if limit == 0 {
		return d
	}

	var bytes int64
	if m, ok := message.(proto.Message); ok {
		bytes = int64(proto.Size(m))
	}
	if !g.room.enter(bytes) {
		return d
	}
	defer g.room.leave(bytes)
	return g.hold(ctx, holdUntil(ctx, limit, 0), d, read, r)
}
