package guard

import (
	"slices"
	"time"
)

// Standing describes the guard's cell as a whole.
type Standing struct {
	// Known says that the guard has an ownership map. Without one, the other fields are zero.
	Known bool
	// Active says that the guard admits writes for at least one shard.
	Active bool
	// Frozen says that the cell isn't active because of a switchover, after which it may be.
	Frozen bool
	// Expired says that the cell isn't active only because its permit has ended, or because the guard is stopping.
	Expired bool
	// Keep says that the unit has isolation Keep.
	Keep bool
	// Left is the remaining time of an active cell's permit. With Keep, it may be negative.
	Left time.Duration
}

// Tenure counts a program as one write in progress for as long as it runs. So a freeze that takes the last shards from the cell waits
// for the program's end. A freeze of other shards waits only for the next call of Renew. A Tenure is not safe for concurrent use.
type Tenure struct {
	guard *Guard
	write Decision
}

// NewTenure returns a Tenure that counts nothing yet.
func (g *Guard) NewTenure() *Tenure { return &Tenure{guard: g} }

// Renew counts the program if the cell is active. Otherwise an earlier count stays until Release. Call it after each signal of Changed.
func (t *Tenure) Renew() Standing {
	s := t.guard.state.Load()
	if s.own == nil {
		return Standing{}
	}
	t.guard.noteKeyless(&s.marks)

	now := Standing{Known: true, Keep: s.own.keep}
	for i := range s.own.spans {
		d := Decision{Shard: s.own.spans[i].from}
		if t.guard.admit(&d, s); d.Reason == "" {
			t.write.Release()
			t.write = d
			return Standing{Known: true, Active: true, Keep: s.own.keep, Left: d.Left}
		}
		now.Frozen = now.Frozen || d.Reason == Frozen
		now.Expired = now.Expired || d.Reason == NoPermit
	}
	return now
}

// Release says that the program doesn't run.
func (t *Tenure) Release() { t.write.Release() }

// TakesWrites reports whether a cell takes the writes of at least one shard, according to the guard's map.
func (g *Guard) TakesWrites(cell string) bool {
	m := g.state.Load().own
	return m != nil && slices.ContainsFunc(m.spans, func(sp span) bool { return !sp.frozen && slices.Contains(sp.cells, cell) })
}
