package readiness

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/adoption"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/unitization/recovery"
	"pentad.dev/pentad/unitization/switchover"
)

// Unproven returns the stores that declare more than was observed, with the triggers that can't run because of them. It
// applies the observations to a copy of the state, so it also predicts the effect of v1alpha1.AdoptionLevel.
func Unproven(e recovery.Estate, observed []switchover.MemberObserved) (all []checkup.Unproven) {
	state := e.Ownership
	for s := range e.Lookup.Stores() {
		state, _ = state.Apply(adoption.Event(s))
	}
	for _, o := range observed {
		state, _ = state.Apply(o)
	}

	triggers := triggersByStore(e)
	for s := range e.Lookup.Stores() {
		owned := state.Stores[s.Name]
		predicted := *s
		predicted.Status.Unproven = adoption.Unproven(owned)

		finding, remedy := stores.Unproven(&predicted)
		if finding == "" && owned.AwaitsConfirmation() {
			finding = owned.Degraded
			remedy = "correct the checks replication and role: see `pentad store show " + s.Name + "`"
		}
		if finding == "" {
			continue
		}

		all = append(all, checkup.Unproven{
			Store:    s.Name,
			Finding:  finding,
			Remedy:   remedy,
			Triggers: triggers[s.Name],
			Pending:  e.Ownership.Stores[s.Name].Adoption == nil,
		})
	}
	return all
}

// triggersByStore returns the plans with the trigger action Run, by the stores that their Disaster would close.
func triggersByStore(e recovery.Estate) map[string][]string {
	plans := map[string][]string{}
	for plan := range v1alpha1.List[*v1alpha1.RecoveryPlan](e.Lookup) {
		if t := plan.Spec.Trigger; t == nil || t.Action != v1alpha1.TriggerRun {
			continue
		}

		spec := disaster(e.Lookup, plan)
		for _, step := range recovery.Plan(e, &plan.Spec, &spec).Steps {
			for _, move := range step.StorePlan {
				if !slices.Contains(plans[move.Store], plan.Name) {
					plans[move.Store] = append(plans[move.Store], plan.Name)
				}
			}
		}
	}
	return plans
}
