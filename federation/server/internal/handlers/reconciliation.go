package handlers

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/internal/routes"
)

// reconciliationPage answers from this server's replica and its feeds.
func (s *Switchovers) reconciliationPage(w http.ResponseWriter, _ *http.Request) {
	routes.Answer(w, s.reconciliation())
}

// reconciliation lists what a restored estate waits for, as far as this server knows.
func (s *Switchovers) reconciliation() answers.Reconciliation {
	state := s.Machine.View().Ownership()
	told := answers.Reconciliation{Waiting: append([]string{}, state.Reconciling()...)}
	if state.Restored == nil {
		return told
	}
	for _, name := range slices.Sorted(maps.Keys(state.Restored.Recoveries)) {
		store := state.Stores[name]
		if store.Order == nil {
			continue
		}
		for _, member := range store.Members {
			if store.Order.Member != "" && store.Order.Member != member {
				continue
			}
			if said := s.memberProblem(name, member, store.Order); said != "" {
				told.Details = append(told.Details, fmt.Sprintf("store %s, member %s: %s", name, member, said))
			}
		}
	}
	return told
}
