// Package adoption translates between a Store and the record of what was observed at its members. The replicated state
// machine uses it, so it must stay pure.
package adoption

import (
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// Event returns the event that a Store causes from v1alpha1.AdoptionLevel on.
func Event(store *v1alpha1.Store) switchover.AdoptStore {
	event := switchover.AdoptStore{
		Store:    store.Name,
		Version:  store.SpecVersion(),
		Keepers:  store.Spec.HasKeepers(),
		Provable: store.Spec.CanRunWithoutStandby(),
	}
	if elastic := store.Spec.ElasticMember; elastic != nil {
		event.Elastic = elastic.Center
	}
	return event
}

// Unproven returns the status.unproven of a store.
func Unproven(s *switchover.Store) v1alpha1.StoreUnproven {
	switch {
	case !s.PrimaryKnown():
		return v1alpha1.UnprovenPrimary
	case s.Adoption != nil && s.HoldsPermit && !s.PermitCloses():
		return v1alpha1.UnprovenPermit
	}
	return ""
}
