package trafficshift

import (
	"cmp"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/unitization/shift"
)

// stores returns what the server knows about the stores whose primaries a shift moves.
func (s *sampler) stores(view contract.View, o *v1alpha1.TrafficShift) map[string]shift.Store {
	if len(o.Status.StorePlan) == 0 {
		return nil
	}
	var reported map[string]shift.Store
	if s.cfg.Stores != nil {
		reported = s.cfg.Stores(view.Lookup(), o.Status.StorePlan)
	}
	all := map[string]shift.Store{}
	for _, p := range o.Status.StorePlan {
		found, known := reported[p.Store]
		if !known {
			const why = "this server has no findings of its keepers"
			found = shift.Store{Out: why, Back: why, Retire: why}
		}
		if store, ok := view.Lookup().Store(p.Store); ok { // it may have changed since the approval
			found.Elastic, found.Out = store.Spec.IsElastic(p.ToPrimary), cmp.Or(unfit(view.Lookup(), store, p.ToPrimary), found.Out)
		}
		all[p.Store] = found
	}
	return all
}

// nextSwitchover returns the spec of a shift's next switchover.
func nextSwitchover(v contract.View, o *v1alpha1.TrafficShift) v1alpha1.SwitchoverSpec {
	targets := map[string]string{}
	for _, p := range shift.Primaries(o, v.Ownership()) {
		targets[p.Store] = p.ToPrimary
	}
	return specWithPrimaries(v, nextMoves(o), targets)
}

// nextPlan returns the shards that a shift's next switchover would move, or why it would be refused.
func nextPlan(v contract.View, o *v1alpha1.TrafficShift) ([]v1alpha1.PlannedMove, string) {
	plan, errs := Plan(v, nextMoves(o))
	if o.Status.Shards.Moved != "" && len(shift.Primaries(o, v.Ownership())) > 0 {
		// Plan keeps each primary where it is, which a drained center doesn't allow.
		plan, _, errs = v.Plan(nextSwitchover(v, o))
	}
	if len(errs) > 0 {
		return nil, errs[0].ErrorBody()
	}
	return withoutKept(plan), ""
}
