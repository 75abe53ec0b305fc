package feed

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
)

// succession decides which of several peers is used, nearest first. A peer enters when its connection is established.
// It may start when no nearer peer has entered that accepts every feed. It must stop when a nearer peer has every feed.
// So a peer that comes back takes over before the other one stops. And a peer that refuses a feed, such as a server
// with a wrong clock, doesn't keep it from the others.
type succession struct {
	mu      sync.Mutex
	places  []place
	changed chan struct{}
}

// place is the state of a peer.
type place uint8

const (
	placeDisconnected place = iota // not connected
	placeRefusing                  // connected, but refuses a feed, or its answer is overdue
	placeConnected                 // connected
	placeComplete                  // connected, and has taken over every feed
)

func newSuccession(n int) *succession {
	return &succession{places: make([]place, n), changed: make(chan struct{})}
}

// grace is how long a peer waits for each nearer one to connect before it enters.
const grace = 20 * time.Millisecond

// enter waits for the turn of a connected peer. The returned context is cancelled when the turn ends, and the
// returned function ends it early. The context is nil if the connection was lost meanwhile, or if ctx is done.
func (s *succession) enter(ctx context.Context, rank int, conn *grpc.ClientConn) (context.Context, func()) {
	pause := time.NewTimer(time.Duration(rank) * grace)
	defer pause.Stop()
	select {
	case <-ctx.Done():
		return nil, nil
	case <-pause.C:
	}
	s.set(rank, placeConnected)
	lost, stop := context.WithCancel(ctx)
	defer stop()
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		if conn.WaitForStateChange(lost, connectivity.Ready) {
			stop()
		}
	}()
	turn := s.await(lost, func() bool { return !s.nearer(rank, placeConnected) })
	stop()
	<-gone
	if !turn || ctx.Err() != nil {
		s.set(rank, placeDisconnected)
		return nil, nil
	}
	sctx, cancel := context.WithCancelCause(ctx)
	over := make(chan struct{})
	go func() {
		defer close(over)
		if s.await(sctx, func() bool { return s.nearer(rank, placeComplete) }) {
			cancel(errNotNeeded)
		}
	}()
	return sctx, func() {
		cancel(nil)
		<-over
		s.set(rank, placeDisconnected)
	}
}

func (s *succession) isComplete(rank int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.places[rank] == placeComplete
}

func (s *succession) set(rank int, to place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.places[rank] != to {
		s.places[rank] = to
		close(s.changed)
		s.changed = make(chan struct{})
	}
}

// nearer reports whether any nearer peer than rank has reached a state. The caller holds the lock.
func (s *succession) nearer(rank int, least place) bool {
	return slices.ContainsFunc(s.places[:rank], func(p place) bool { return p >= least })
}

// await waits until a condition holds. It returns false if ctx is done first.
func (s *succession) await(ctx context.Context, condition func() bool) bool {
	for {
		s.mu.Lock()
		holds, changed := condition(), s.changed
		s.mu.Unlock()
		if holds {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}
