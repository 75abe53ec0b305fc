package serve

import (
	"fmt"
	"slices"
)

// Refusal says that a data plane lacks the present version of some resources, because it has rejected them or can't receive them.
type Refusal struct {
	Node string
	// Type is the short name of their type, such as RDS.
	Type string
	// Names has the first ten of the resources, sorted. It is empty if the data plane hasn't said which ones it rejects.
	Names []string
	// Message is the reason. If it comes from the data plane, it may be any text.
	Message string
}

// Refusals returns the refusals that still hold, those of the oldest stream first.
func (s *Server) Refusals() (all []Refusal) {
	for _, st := range s.sorted() {
		st.mu.Lock()
		if st.core != nil {
			all = append(all, st.core.refusals(st.node)...)
		}
		st.mu.Unlock()
	}
	return all
}

// refusals returns the refusals of a stream. One holds until the client accepts the resources that it has blamed, or no longer gets them.
// If it has blamed none, it holds until the next ACK of that type.
func (s *core) refusals(node string) (all []Refusal) {
	for _, sub := range s.order {
		if sub.tooLarge {
			all = append(all, Refusal{Node: node, Type: sub.kind.label, Message: fmt.Sprintf("it requests more than the %d bytes that fit into a response", s.cfg.MaxBytes)})
		}
		if len(sub.denied) == 0 || sub.kind.whole && !sub.refused {
			continue
		}
		var names []string
		for name, blamed := range sub.denied {
			if blamed {
				names = append(names, name)
			}
		}
		if slices.Sort(names); sub.refused || len(names) > 0 {
			all = append(all, Refusal{node, sub.kind.label, names[:min(len(names), shownNames)], sub.nack.Message})
		}
	}
	return all
}
