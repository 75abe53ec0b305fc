package guard

import (
	"context"
	"maps"
	"slices"

	"pentad.dev/pentad/unitization/permit"
)

// holder implements permit.Holder, Waker, Releaser and Tester for the guard's stream.
type holder struct{ g *Guard }

func (h holder) Granted(p *permit.Permit) { h.g.granted(p) }
func (h holder) Closed() []uint64         { return h.g.closed() }
func (h holder) Rendered() uint64         { return 0 }
func (h holder) Wakes() <-chan struct{}   { return h.g.wakes }
func (h holder) Released() bool           { return h.g.state.Load().draining && h.g.InFlight() == 0 }

func (g *Guard) granted(p *permit.Permit) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.state.Load()
	s := *before
	s.all = maps.Clone(before.all)
	if s.all == nil {
		s.all = map[string]*owned{}
	}
	now := g.cfg.Clock.Now()
	t := &term{asked: p.Asked, holds: p.Holds, revision: p.Revision}
	if g.cfg.broken.has(brokenCountsFromAnswer) {
		t.asked = now
	}
	s.permit, s.needsRules = t, p.KeysReserved
	for _, m := range p.Maps {
		next, err := g.merge(s.all[m.GetUnitization()], m, t, now)
		if err != nil {
			g.cfg.Log.Error("ignored an invalid ownership map in a permit", "unitization", m.GetUnitization(), "error", err)
			continue
		}
		s.all[m.GetUnitization()] = next
	}
	g.replace(&s)
	g.tellDoors(now)
	if s.hold > 0 && s.own != nil && (before.own == nil || before.own.epoch != s.own.epoch) {
		g.endFrozenStreams(s.own)
	}
	// From now on, no write can begin that the new maps forbid. So a count of zero is an acknowledgement.
	g.closing.Store(true)
	for _, freeze := range g.drained() {
		if !slices.Contains(g.reported, freeze) {
			g.wake()
			break
		}
	}
}

// closed returns the freezes for the next request.
func (g *Guard) closed() []uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closing.Store(true)
	g.reported = g.drained()
	return g.reported
}

// drained returns, in order, the freezes for which this guard refuses writes and has none in progress (rule 6). A freeze may close
// several ranges, also in several maps. It is drained when all of them are.
func (g *Guard) drained() []uint64 {
	flights := map[uint64]int64{}
	for _, m := range g.state.Load().all {
		for i := range m.spans {
			if sp := &m.spans[i]; sp.left {
				flights[sp.since] += m.flights(sp)
			}
		}
	}
	var freezes []uint64
	busy := false
	for _, freeze := range slices.Sorted(maps.Keys(flights)) {
		if flights[freeze] == 0 || g.cfg.broken.has(brokenClosedWithFlights) {
			freezes = append(freezes, freeze)
		} else {
			busy = true
		}
	}
	// closing was set before the counts were read. So a write that ends after its count was read sees it.
	if !busy {
		g.closing.Store(false)
	}
	return freezes
}

// wake makes the stream send a request at once.
func (g *Guard) wake() { poke(g.wakes) }

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// watchDoors reports ranges to the observer that close because their permit ends. No decision depends on it.
func (g *Guard) watchDoors(ctx context.Context) {
	if g.cfg.Observer == nil {
		return
	}
	defer g.ending.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.ending.C:
			g.mu.Lock()
			g.tellDoors(g.cfg.Clock.Now())
			g.mu.Unlock()
		}
	}
}
