package guard

import (
	"context"
	"errors"
	"sync"
	"time"
)

// ErrMoved is the cause with which the context of a stream ends when its shard leaves the guard's cells.
var ErrMoved = errors.New("pentad: the shard of this stream moves to another cell: open it again")

const (
	// sweepEvery is the time between two comparisons of the open streams with the map.
	sweepEvery = time.Second
	// sweepsAway is the number of sweeps in a row that must find a shard elsewhere. The pause lets callers get the new routes first.
	sweepsAway = 3
	// sweepsLate is for how many sweeps after a move new streams end too, because old routes have sent them. Later ones stay: their caller
	// has no relay, or reads from a City cell.
	sweepsLate = 30
)

// followers contains the open streams of a guard.
type followers struct {
	mu   sync.Mutex
	open map[*follower]struct{}
	// sweeps counts the sweeps. until has, for each shard, the count up to which a new stream belongs to the shard's owner.
	sweeps int
	until  []int
}

// streamKind says when a stream ends.
type streamKind int

const (
	// readingStream ends after the move.
	readingStream streamKind = iota
	// writingStream ends during the freeze, which would otherwise wait for its handler without end.
	writingStream
	// writingEvents is an event stream that answers a GET, and that isn't declared as a read. It ends like writingStream, or
	// with hold at once.
	writingEvents
	// writingSocket ends as soon as the guard would refuse a write, because the guard doesn't see its messages.
	writingSocket
)

func streamKindOf(read, socket bool) streamKind {
	switch {
	case read:
		return readingStream
	case socket:
		return writingSocket
	}
	return writingStream
}

type follower struct {
	shard, began, away int
	kind               streamKind
	end                context.CancelCauseFunc
}

// Follow returns a context that ends with the cause ErrMoved two to three seconds after the guard learns that a shard has moved from its cells
// to others. If ctx belongs to an admitted write, the time counts from the freeze. shards are all values of HeaderShard.
// Without a valid shard, only ctx and stop end it. The caller must call stop.
//
// Handler and StreamServerInterceptor do this for WebSockets, event streams and gRPC streams. Use it for other long responses.
func (g *Guard) Follow(ctx context.Context, shards []string) (_ context.Context, stop func()) {
	p, guarded := g.Permission(ctx)
	return g.follow(ctx, shards, streamKindOf(!guarded || p.Read, false))
}

func (g *Guard) follow(ctx context.Context, shards []string, kind streamKind) (_ context.Context, stop func()) {
	m := g.state.Load().own
	if m == nil {
		return context.WithCancel(ctx)
	}
	shard, ok := m.shard(shards, false)
	if !ok {
		return context.WithCancel(ctx)
	}
	ctx, end := context.WithCancelCause(ctx)
	all := &g.followers
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.open == nil {
		all.open = map[*follower]struct{}{}
	}
	f := &follower{shard: shard, began: all.sweeps, kind: kind, end: end}
	all.open[f] = struct{}{}
	all.note(m, shard)
	return ctx, func() {
		end(nil)
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.open, f)
	}
}

// note records whether a shard is in the guard's cells now. The caller must hold mu.
func (all *followers) note(m *owned, shard int) {
	if len(all.until) != len(m.index) {
		all.until = make([]int, len(m.index))
	}
	if sp := &m.spans[m.index[shard]]; sp.open || sp.frozen && sp.left {
		all.until[shard] = all.sweeps + sweepsLate
	}
}

// endFrozenStreams ends the WebSockets and event streams for which a freeze would wait. With hold, they need no pause: a caller that
// opens its stream again at once waits for the new owner.
func (g *Guard) endFrozenStreams(m *owned) {
	all := &g.followers
	all.mu.Lock()
	defer all.mu.Unlock()

	for f := range all.open {
		if (f.kind == writingEvents || f.kind == writingSocket) && f.shard < len(m.index) && m.spans[m.index[f.shard]].frozen {
			f.end(ErrMoved)
		}
	}
}

// sweepStreams sweeps until ctx ends.
func (g *Guard) sweepStreams(ctx context.Context) {
	for tick := time.Tick(sweepEvery); ; g.sweep() {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// sweep ends the streams that are due.
func (g *Guard) sweep() {
	m, all := g.state.Load().own, &g.followers
	if m == nil {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.sweeps++
	for shard := range m.index {
		all.note(m, shard)
	}
	for f := range all.open {
		if f.kind == writingSocket {
			if d := g.still(f.shard, g.cfg.Clock.Now()); d.Reason != "" {
				f.end(d.Refusal())
			}
		}
		if f.shard >= len(m.index) { // the service has changed its Unitization
			continue
		}
		if sp := &m.spans[m.index[f.shard]]; sp.open || sp.frozen && f.kind == readingStream || f.began >= all.until[f.shard] {
			f.away = 0
		} else if f.away++; f.away >= sweepsAway {
			f.end(ErrMoved)
		}
	}
}
