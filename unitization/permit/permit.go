// Package permit defines the right to accept writes: which process has it, for which shards and stores, and until when on its own
// clock. A guard requests it from its relay, a store from its agent, and relays and agents from a server. The time of a permit
// counts from its request, and a process passes on only the remaining time of its own permit. The package is pure: clocks are
// passed in, and package stream does the communication. See DESIGN.md.
package permit

import (
	"time"

	"pentad.dev/pentad/unitization/permit/permitpb"
)

// Longest is the longest time for which a permit may be valid. An intent may not declare a longer one.
const Longest = time.Minute

// Default is how long a permit is valid if the holder belongs to no unitization.
const Default = 5 * time.Second

// Permit is an answer with the time of its request. It is immutable, and exists only in memory (rule 6 of ownership).
type Permit struct {
	// Asked is the time of the request on the holder's own clock.
	Asked Instant
	// Holds is how long the permit is valid, counted from Asked. With 0 it gives no right, only information: the peer has no valid
	// permit itself.
	Holds time.Duration
	// Revision is the intent revision of Maps and Stores.
	Revision uint64
	// Maps contains whole ownership maps, which are valid by the rules of permit.proto. They are shared, and must not be changed.
	Maps []*permitpb.Map
	// Stores says which member of a store may accept writes. Only agents and stores get it.
	Stores []*permitpb.StorePermit
	// KeysReserved says that a Unitization in Maps reserves keys for load tests. Only guards get it.
	KeysReserved bool
}

// Left returns the remaining time of the permit. The permit has ended if it is 0 or less. For a nil permit it is 0.
func (p *Permit) Left(now Instant) time.Duration {
	if p == nil {
		return 0
	}
	return p.Holds - now.Sub(p.Asked)
}

// sameAs reports whether both permits have the same content, apart from their times. The epoch identifies the content of a map.
func (p *Permit) sameAs(q *Permit) bool {
	if p == nil || q == nil || len(p.Maps) != len(q.Maps) || len(p.Stores) != len(q.Stores) {
		return false
	}
	for i, m := range p.Maps {
		n := q.Maps[i]
		if m.GetUnitization() != n.GetUnitization() || m.GetEpoch() != n.GetEpoch() || m.GetKeep() != n.GetKeep() {
			return false
		}
	}
	for i, s := range p.Stores {
		o := q.Stores[i]
		if s.GetStore() != o.GetStore() || s.GetPrimary() != o.GetPrimary() || s.GetToken() != o.GetToken() {
			return false
		}
	}
	return true
}
