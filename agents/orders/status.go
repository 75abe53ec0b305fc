package orders

import (
	"cmp"
	"maps"
	"slices"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/unitization/fence"
)

// Status is the state of Orders for operators.
type Status struct {
	// Servers are the servers that the orders come from.
	Servers []feed.PeerStatus `json:"servers"`
	Members []MemberStatus    `json:"members"`
	// Problems are the errors of records that can't be used.
	Problems []string `json:"problems,omitempty"`
}

// MemberStatus is the state of a member in this cluster.
type MemberStatus struct {
	Store  string `json:"store"`
	Member string `json:"member"`
	// Order is the order in force; empty: none.
	Order string `json:"order,omitempty"`
	// Concerned says that the order is for this member.
	Concerned bool `json:"concerned"`
	// Progress describes the step that the member's keeper is working on.
	Progress string `json:"progress,omitempty"`
	// Report is the last report about the member.
	Report fence.Report `json:"report"`
}

// Status may be called from any goroutine.
func (o *Orders) Status() Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := Status{Servers: o.cfg.Intent.Status()}
	for _, m := range o.members {
		s.Members = append(s.Members, m.status())
	}
	slices.SortFunc(s.Members, func(a, b MemberStatus) int { return cmp.Compare(a.Store, b.Store) })
	for _, what := range slices.Sorted(maps.Keys(o.problems)) {
		s.Problems = append(s.Problems, what+": "+o.problems[what])
	}
	return s
}
