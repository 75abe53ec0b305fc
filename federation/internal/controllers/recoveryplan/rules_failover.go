package recoveryplan

import (
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/recovery"
)

// failoverPatience is how long after its start a trigger waits for the failover of a store.
const failoverPatience = 2 * time.Minute

// consentingPairs returns the pairs that lose one member with a plan's place, and may then go on with the other.
func consentingPairs(e recovery.Estate, p *v1alpha1.RecoveryPlan) (names []string) {
	place := p.Spec.Evacuate.Centers(e.Lookup)

	for s := range e.Lookup.Stores() {
		if !changecontrol.MayGoAlone(e.Lookup, e.Incarnation, s) {
			continue
		}
		if m := s.Spec.Members; slices.Contains(place, m[0].Center) != slices.Contains(place, m[1].Center) {
			names = append(names, s.Name)
		}
	}
	return names
}

// isFailover reports whether a Switchover is the last one that the failover of a store has created.
func isFailover(lookup v1alpha1.Lookup, sw *v1alpha1.Switchover) bool {
	return slices.ContainsFunc(sw.Status.StorePlan, func(move v1alpha1.PlannedStore) bool {
		s, ok := lookup.Store(move.Store)
		return ok && s.Status.Failover != nil && s.Status.Failover.Switchover == sw.Name
	})
}

// enters reports whether a Switchover opens a primary in a plan's place.
func enters(lookup v1alpha1.Lookup, p *v1alpha1.RecoveryPlan, sw *v1alpha1.Switchover) bool {
	place := p.Spec.Evacuate.Centers(lookup)
	return slices.ContainsFunc(sw.Status.StorePlan, func(move v1alpha1.PlannedStore) bool { return slices.Contains(place, move.ToPrimary) })
}

// awaitedFailover returns the name of a failover that should end before the trigger makes its plan, or an empty string.
func (r *round) awaitedFailover() string {
	for sw := range v1alpha1.List[*v1alpha1.Switchover](r.Lookup) {
		recent := sw.Status.Phase.Running() && r.now.Sub(sw.CreationTimestamp.Time) < failoverPatience
		if recent && isFailover(r.Lookup, sw) && !enters(r.Lookup, r.RecoveryPlan, sw) {
			return sw.Name
		}
	}
	return ""
}
