package relay

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

// guardSilence is how long a guard counts as running after its last request. Its open stream proves nothing, because it may hang.
const guardSilence = 4 * stream.RenewEvery

// guardedCells remembers in which cells guards ask for permits. The zero value is ready to use. It is safe for concurrent use.
type guardedCells struct {
	mu    sync.Mutex
	asked map[string]time.Time
}

// list returns the cells with a running guard, sorted.
func (g *guardedCells) list() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.asked, func(_ string, at time.Time) bool { return time.Since(at) > guardSilence })
	return slices.Sorted(maps.Keys(g.asked))
}

func (g *guardedCells) note(cells []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.asked == nil {
		g.asked = map[string]time.Time{}
	}
	for _, cell := range cells {
		g.asked[cell] = time.Now()
	}
}

// guardLease notes each request of a guard.
type guardLease struct {
	permit.Lease
	permits *permits
	open    *permitpb.Open
}

// Answer implements permit.Lease.
func (l guardLease) Answer(ctx context.Context, ask *permitpb.Ask) (*permitpb.Answer, error) {
	l.permits.guarded.note(l.open.GetCells())
	l.permits.abilities.note(l.open, ask)
	return l.Lease.Answer(ctx, ask)
}

// Close implements permit.Lease.
func (l guardLease) Close() {
	l.permits.abilities.forget(l.open)
	l.Lease.Close()
}
