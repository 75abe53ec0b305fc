package v1alpha1

import (
	"fmt"
	"slices"
)

// NeedsAllMembers reports whether the loss of any one member stops the writes of a store with several members.
func (s *StoreSpec) NeedsAllMembers() bool {
	return len(s.Members) > 1 && s.AcknowledgementsNeeded() == len(s.Members)-1
}

// CanRunWithoutStandby reports whether a Disaster may name the store in spec.withoutStandby.
func (s *StoreSpec) CanRunWithoutStandby() bool {
	return s.Replication == ReplicationSynchronous && s.HasKeepers() && s.Driver() != DriverQuorum
}

// storeWarnings warns about a store that survives no failure by itself, and about an edit that takes effect later. old may be nil.
func storeWarnings(store, old *Store) (all []string) {
	spec := &store.Spec
	if spec.Failover != nil && (old == nil || old.Spec.FailoverHash() != spec.FailoverHash()) {
		all = append(all, "spec.failover: no failover runs until you approve these terms with `pentad store arm "+store.Name+"`")
	}
	if spec.NeedsAllMembers() && (spec.Failover == nil || !spec.Failover.WithoutStandby) {
		remedy := "add a member"
		if spec.CanRunWithoutStandby() {
			remedy += ", or be ready to go on with a Disaster that has spec.withoutStandby (docs/guides/connect/stores/pairs.md)"
		}
		all = append(all, fmt.Sprintf("spec.replication: each commit needs all %d members, so writes stop when any one fails: %s", len(spec.Members), remedy))
	}
	if spec.ElasticMember != nil && spec.Replication == ReplicationSynchronous && (old == nil || old.Status.Token == "") {
		all = append(all, "spec.elasticMember: until the first switchover, the primary keeps your synchronous_standby_names: "+
			"make sure that it has no *, or the elastic member acknowledges commits that a Disaster loses")
	}
	if old != nil && spec.CanRunWithoutStandby() && (old.Spec.Replication != spec.Replication || !slices.Equal(centers(old), centers(store))) {
		all = append(all, "spec: a Disaster may lose acknowledged writes until the standbys have caught up: see `pentad store show "+store.Name+"`")
	}
	return all
}

// StoresLeftBehind warns about each store whose primary is in the evacuated place, but which the evacuation doesn't move.
func StoresLeftBehind(spec *SwitchoverSpec, lookup Lookup) (all []string) {
	if spec.Evacuate == nil {
		return nil
	}
	moved := map[string]bool{}
	for _, s := range spec.Stores {
		moved[s.Store] = true
	}
	for u := range lookup.Unitizations() {
		for _, unit := range u.Spec.Units {
			for _, name := range unit.AllStores() {
				moved[name] = true
			}
		}
	}
	for s := range lookup.Stores() {
		at, ok := lookup.Center(s.Status.Primary)
		if ok && !moved[s.Name] && (at.Name == spec.Evacuate.Center || at.Spec.Region == spec.Evacuate.Region) {
			all = append(all, fmt.Sprintf("spec.evacuate: store %q has its primary in %s and stays there, because no unit uses it: "+
				"add it to spec.stores, or run `pentad store move %[1]s --to CENTER`", s.Name, at.Name))
		}
	}
	return all
}
