package guard

import (
	"fmt"
	"time"

	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/route"
)

// This file is for writers in other processes. They go on if the guard dies, and then a freeze waits only for the end of the permit. So
// they never get more time than the permit has left.

// Usable returns the part of a permit that another process may count on. Its clock isn't corrected for slewing, which may be 8.3 %.
func Usable(left time.Duration) time.Duration { return left - left/10 }

// Admit decides on a write that another process finishes within a limit. It is like Check, but also refuses the write if the permit ends
// before the limit.
func (g *Guard) Admit(shards []string, limit time.Duration) Decision {
	return g.AdmitWrite(Request{Shards: shards}, limit)
}

// AdmitWrite is Admit for a write whose key and mark are known.
func (g *Guard) AdmitWrite(r Request, limit time.Duration) (d Decision) {
	g.decide(&d, g.state.Load(), false, &r)
	if d.Reason == "" && Usable(d.Left) < limit && !d.keep {
		d.Release()
		d.Reason, d.Cell = NoPermit, ""
		d.detail = fmt.Sprintf("the permit ends in %s, and a write may take %s", Usable(d.Left).Round(time.Millisecond), limit)
	}
	d.accept()
	g.tell(&d, "")
	return d
}

// AdmitRead decides on a read by its key and mark.
func (g *Guard) AdmitRead(r Request) (d Decision) {
	r.Shards = nil
	g.decide(&d, g.state.Load(), true, &r)
	g.tell(&d, "")
	return d
}

// Keys describes the keys of the service. It is zero without rules. The channel of Reads reports changes.
func (g *Guard) Keys() route.Rules { return g.state.Load().keys }

// Reads returns the declared reads of the service, and a channel that is closed when they may have changed. bound is false until the guard
// has rules that name its service.
func (g *Guard) Reads() (reads []string, bound bool, changed <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	methods := g.state.Load().methods
	return methods.Entries(), methods != nil, g.newRules
}

// keptFor is the least time that a Lease gets with isolation Keep, where the end of the permit stops nothing.
const keptFor = 3 * time.Second

// Lease holds shards for a job. Each counts as a write in progress, until it is released or its time has ended. A Lease is not safe for
// concurrent use.
type Lease struct {
	// ChecksMarks says that the job keeps test data out of real stores, as with AdmitMessage. Other jobs keep the guard out of load tests.
	ChecksMarks bool

	guard *Guard
	held  map[*count]hold
}

type hold struct {
	shard int
	from  permit.Instant
	lasts time.Duration
}

func (h hold) left(now permit.Instant) time.Duration { return h.lasts - now.Waited(h.from) }

// NewLease returns a Lease without shards.
func (g *Guard) NewLease() *Lease { return &Lease{guard: g, held: map[*count]hold{}} }

// Renew returns the shards that the job may write, and for how long from any moment before the call. It also returns those that the lease
// still holds, but that the job must stop.
func (l *Lease) Renew() (shards, stop []int, holds time.Duration) {
	shards, stop = []int{}, []int{}
	s := l.guard.state.Load()
	if s.own == nil {
		return shards, stop, 0
	}
	if !l.ChecksMarks {
		l.guard.noteKeyless(&s.marks)
	}
	for shard := range s.own.counts {
		c, d := &s.own.counts[shard], Decision{Shard: shard}
		before, held := l.held[c]
		if l.guard.admit(&d, s); d.Reason != "" {
			if held {
				stop = append(stop, shard)
			}
			continue
		}
		if d.keep {
			d.Left = max(d.Left, keptFor)
		}
		if len(shards) == 0 || d.Left < holds {
			holds = d.Left
		}
		now := l.guard.cfg.Clock.Now()
		if held {
			d.Release() // it is counted already
			d.Left = max(d.Left, before.left(now))
		}
		shards, l.held[c] = append(shards, shard), hold{shard, now, d.Left}
	}
	return shards, stop, Usable(holds)
}

// Release gives up the shards that the job has stopped, and those whose time has ended. It returns how many remain.
func (l *Lease) Release(stopped map[int]bool) int {
	now := l.guard.cfg.Clock.Now()
	for c, h := range l.held {
		if stopped[h.shard] || h.left(now) <= 0 {
			delete(l.held, c)
			l.guard.release(c, h.shard)
		}
	}
	return len(l.held)
}

// Storeless reports whether the unit of the guard's cell is known to have no Store. No fence then stops a writer that ignores its deadline.
func (g *Guard) Storeless() bool { return g.state.Load().storeless }
