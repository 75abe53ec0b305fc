package guard

import (
	"time"

	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/route"
)

// Decision is a guard's decision on one request. If Reason is empty, the request is admitted.
type Decision struct {
	Reason Reason
	// Read says that the request only reads. Such requests are admitted without a permit.
	Read bool
	// Marked says that the request has the mark of a load test.
	Marked      bool
	Unitization string
	Shard       int
	// Since is the epoch of the shard's range, or 0 if it is unknown.
	Since uint64
	// Unit owns the shard. Cell takes its writes. If the request is admitted, it is the guard's own cell.
	Unit, Cell string
	// Left is the remaining time of the permit at the decision. It is negative if the permit had ended and the unit accepts writes
	// nevertheless (isolation Keep).
	Left time.Duration

	guard *Guard
	count *count
	// keep says that the write is admitted with isolation Keep.
	keep bool
	// noShard says that Shard means nothing: the request is a read that has none, or that came before the first map.
	noShard bool
	// detail explains the reason.
	detail string
}

// Check decides on one request to the service. method is the gRPC path, and shards are all values of HeaderShard. An admitted write
// is in progress until Release, which the caller must call. Check takes less than 100 ns and allocates nothing. It sees no key,
// so its writes keep the guard out of load tests: see AdmitMessage.
func (g *Guard) Check(method string, shards []string) (d Decision) {
	s := g.state.Load()
	g.decide(&d, s, s.methods.Read(method) || g.cfg.broken.has(brokenUndeclaredReads), &Request{Shards: shards})
	d.accept()
	return d
}

// accept adds an admitted write to the load of its shard. A load test is no demand.
func (d *Decision) accept() {
	if d.count != nil && !d.Marked {
		d.count.accepted.Add(1)
	}
}

// Release ends a write.
func (d *Decision) Release() {
	if d.count != nil {
		d.guard.release(d.count, d.Shard)
		d.count = nil
	}
}

// decide fills in an empty decision. It uses a pointer because a Decision is too large to copy for each request.
func (g *Guard) decide(d *Decision, s *state, read bool, r *Request) {
	m, shards := s.own, r.Shards
	d.Read, d.noShard = read, read && (m == nil || len(shards) == 0 && len(m.index) > 1)
	d.Marked = r.Mark != ""
	if d.Reason, d.detail = g.checkMark(&s.marks, read, r); d.Reason != "" {
		d.Shard = -1
		return
	}
	if m == nil {
		if !read {
			d.Reason, d.detail = NoPermit, "the guard has not received the ownership map of the service yet"
		}
		return
	}
	d.Unitization = m.unitization
	shard, ok := m.shard(shards, read)
	switch {
	case !ok && g.cfg.broken.has(brokenFirstShard):
		shard, _ = route.ParseShard(shards[0], len(m.index))
	case !ok:
		d.Reason, d.Shard, d.detail = BadShard, -1, m.badShard(shards)
		return
	}
	d.Shard = shard
	if read {
		return
	}
	if g.admit(d, s); d.Reason != "" {
		return
	}
	if d.Reason, d.detail = g.checkWrite(&s.marks, d.Unit, r); d.Reason != "" {
		d.Cell = ""
		d.Release()
	}
}

// shard parses the shard, which must have exactly one canonical value. The header may be missing if there is only one shard, or if
// the request only reads.
func (m *owned) shard(values []string, read bool) (int, bool) {
	switch len(values) {
	case 0:
		return 0, read || len(m.index) == 1
	case 1:
		shard, err := route.ParseShard(values[0], len(m.index))
		return shard, err == nil
	}
	return 0, false
}

// admit decides on a write. It counts the write first and then loads the state again. If another goroutine replaced the state in
// between, that goroutine reads the count either before the write is counted, and then this load returns the new state, or
// afterwards, and then it sees the write.
func (g *Guard) admit(d *Decision, s *state) {
	m, shard := s.own, d.Shard
	sp := &m.spans[m.index[shard]]
	if !sp.open || s.draining {
		g.refuse(d, s, sp)
		return
	}
	if g.cfg.paused != nil {
		g.cfg.paused()
	}
	c := &m.counts[shard]
	c.flight.Add(1)
	if again := g.state.Load(); again != s && !g.cfg.broken.has(brokenCountsAfterCheck) {
		s, m = again, again.own
		if m == nil || shard >= len(m.counts) || &m.counts[shard] != c {
			g.release(c, shard)
			d.Reason, d.detail = NoPermit, "the service is moving to another unitization"
			return
		}
		if sp = &m.spans[m.index[shard]]; !sp.open || s.draining {
			g.release(c, shard)
			g.refuse(d, s, sp)
			return
		}
	}
	left := g.left(sp, g.cfg.Clock.Now())
	keep := m.keep && !g.cfg.broken.has(brokenKeepStops)
	if left <= 0 && !keep && !g.cfg.broken.has(brokenForever) {
		g.release(c, shard)
		g.refuse(d, s, sp)
		return
	}
	d.pass(sp, left)
	d.guard, d.count, d.keep = g, c, m.keep
}

func (d *Decision) pass(sp *span, left time.Duration) {
	d.Since, d.Unit, d.Cell, d.Left = sp.since, sp.unit, sp.cell, left
}

// left returns the remaining time of the span's permit.
func (g *Guard) left(sp *span, now permit.Instant) time.Duration {
	if g.cfg.broken.has(brokenMonotonicOnly) {
		return sp.term.holds - now.Waited(sp.term.asked)
	}
	return sp.term.left(now)
}

// release ends a write. If a freeze may have waited for it, the guard sends a request to the relay at once.
func (g *Guard) release(c *count, shard int) {
	if c.flight.Add(-1) > 0 {
		return
	}
	s := g.state.Load()
	if g.closing.Load() && s.own != nil && shard < len(s.own.index) && s.own.spans[s.own.index[shard]].left {
		g.wake()
	}
	if s.draining {
		poke(g.idle)
	}
}

// refuse sets the reason for a refusal.
func (g *Guard) refuse(d *Decision, s *state, sp *span) {
	d.Since, d.Unit = sp.since, sp.unit
	switch {
	case sp.frozen:
		d.Reason, d.detail = Frozen, "the shard is moving"
	case !sp.open:
		d.Reason, d.Cell, d.detail = WrongCell, g.elsewhere(sp, d.Shard), "another cell takes the writes of this shard"
	case s.draining:
		d.Reason, d.detail = NoPermit, "the instance is about to stop"
	default:
		d.Reason, d.detail = NoPermit, "the permit has ended, and no relay has given another one"
	}
}

// Load calls each with the number of writes that every shard of the service's Unitization has accepted since the start. The load
// reports of xDS can't contain shards (rule 20 of xDS).
func (g *Guard) Load(each func(shard int, accepted uint64)) {
	if m := g.state.Load().own; m != nil {
		for shard := range m.counts {
			if n := m.counts[shard].accepted.Load(); n > 0 {
				each(shard, n)
			}
		}
	}
}

// still decides again on a write that was admitted, without counting it again.
func (g *Guard) still(shard int, now permit.Instant) (d Decision) {
	s := g.state.Load()
	if s.own == nil || shard < 0 || shard >= len(s.own.index) {
		d.Reason, d.detail = NoPermit, "the guard has not received the ownership map of the service"
		return d
	}
	d.Unitization, d.Shard = s.own.unitization, shard
	sp := &s.own.spans[s.own.index[shard]]
	left := g.left(sp, now)
	if !sp.open || s.draining || left <= 0 && !s.own.keep {
		g.refuse(&d, s, sp)
		return d
	}
	d.pass(sp, left)
	return d
}
