package mysql

import (
	"slices"

	"pentad.dev/pentad/unitization/fence"
)

// epoch is a row of the table pentad.token: the time in which one member was the primary.
type epoch struct {
	token uint64
	// fork is the member's position before it wrote the row.
	fork position
}

// history says which transactions a member has.
type history struct {
	serverID uint32
	// lineage is the time at which the table pentad.token was created.
	lineage string
	// epochs are sorted by token. The first has the token 0.
	epochs []epoch
	// state has the last transaction that the member got from each server in each domain.
	state []gtid
}

func (h history) at() position { return latest(h.state) }

func (h history) token() uint64 {
	if len(h.epochs) == 0 {
		return 0
	}
	return h.epochs[len(h.epochs)-1].token
}

func (h history) position() fence.Position {
	return fence.Position{Epoch: h.token(), Index: h.at().index()}
}

func (h history) find(token uint64) int {
	return slices.IndexFunc(h.epochs, func(e epoch) bool { return e.token == token })
}

// missingAt returns a function that reports whether another member lacks one of this member's transactions.
//
// Sequence numbers alone prove nothing, because two primaries use the same numbers after a fork. So the two histories agree only until one
// of them leaves their last common epoch. The servers' ids also reveal writes that an administrator made at a replica.
func (h history) missingAt(other history) func(gtid) bool {
	limits := []position{other.at()}
	for i, e := range slices.Backward(h.epochs) {
		j := other.find(e.token)
		if j < 0 {
			continue
		}
		if i+1 < len(h.epochs) {
			limits = append(limits, h.epochs[i+1].fork)
		}
		if j+1 < len(other.epochs) {
			limits = append(limits, other.epochs[j+1].fork)
		}
		break
	}
	return func(g gtid) bool {
		if slices.ContainsFunc(limits, func(p position) bool { return !p.has(g) }) {
			return true
		}
		known := false
		for _, o := range other.state {
			if o.domain == g.domain && o.server == g.server {
				if o.sequence >= g.sequence {
					return false
				}
				known = true
			}
		}
		// A member that began as a copy may not know the servers that wrote before that copy.
		return known || g.server == h.serverID
	}
}

// within reports whether another member has all transactions of this one.
func (h history) within(other history) bool {
	return !slices.ContainsFunc(h.at().list(), h.missingAt(other))
}

// stateAt returns the state of a copy that ends at a position. The last transaction of each domain comes last, as gtid_binlog_state requires.
func (h history) stateAt(end position) (state []gtid) {
	type writer struct{ domain, server uint32 }
	last := map[writer]gtid{}
	for _, g := range h.state {
		if w := (writer{g.domain, g.server}); g.sequence > last[w].sequence {
			last[w] = g
		}
	}
	for _, g := range h.state {
		w := writer{g.domain, g.server}
		if last[w] == g && g.sequence < end[g.domain].sequence && g.server != end[g.domain].server && !slices.Contains(state, g) {
			state = append(state, g)
		}
	}
	return append(state, end.list()...)
}
