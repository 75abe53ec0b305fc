package readiness

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/recovery"
)

// disaster returns the Recovery that an operator would need after the death of a plan's place.
func disaster(lookup v1alpha1.Lookup, plan *v1alpha1.RecoveryPlan) v1alpha1.RecoverySpec {
	spec, centers := v1alpha1.RecoverySpec{Plan: plan.Name, Mode: v1alpha1.SwitchoverDisaster}, plan.Spec.Evacuate.Centers(lookup)
	for s := range lookup.Stores() {
		s = s.InForce()
		left := slices.DeleteFunc(slices.Clone(s.Spec.Members), func(m v1alpha1.StoreMember) bool { return slices.Contains(centers, m.Center) })
		if len(left) > 0 && len(left) <= s.Spec.AcknowledgementsNeeded() && s.Spec.CanRunWithoutStandby() {
			spec.WithoutStandby = append(spec.WithoutStandby, s.Name)
		}
		spec.AcceptDataLoss = spec.AcceptDataLoss || slices.Contains(centers, s.Status.Primary) && mayLose(s, spec)
	}
	return spec
}

// planDisaster returns the spec of disaster, and its run. A Disaster also closes and reopens a store whose primary survives if its unit
// moves. Below level 6, or if that primary was never seen open, the planner then asks for acceptDataLoss too.
func planDisaster(e recovery.Estate, plan *v1alpha1.RecoveryPlan) (v1alpha1.RecoverySpec, v1alpha1.RecoveryStatus) {
	spec := disaster(e.Lookup, plan)
	run := recovery.Plan(e, &plan.Spec, &spec)
	if spec.AcceptDataLoss || unplanned(run) == 0 {
		return spec, run
	}

	accepting := spec
	accepting.AcceptDataLoss = true
	if better := recovery.Plan(e, &plan.Spec, &accepting); unplanned(better) < unplanned(run) {
		return accepting, better
	}

	return spec, run
}

// unplanned counts the steps that have no plan.
func unplanned(run v1alpha1.RecoveryStatus) (n int) {
	for _, s := range run.Steps {
		if s.Problem != "" {
			n++
		}
	}
	return n
}

// mayLose reports whether the survivors may lack writes that the primary has acknowledged. Either member of a pair has them all.
func mayLose(s *v1alpha1.Store, spec v1alpha1.RecoverySpec) bool {
	return s.Spec.Replication != v1alpha1.ReplicationSynchronous || s.Status.Degraded != "" ||
		len(s.InForce().Spec.Members) > 2 && slices.Contains(spec.WithoutStandby, s.Name)
}

// Advice says how to leave some dead centers with a plan, and what that leaves behind, in the words of recovery.LeftBehind. dead is sorted, and
// has only centers with clusters. The advice is empty if no plan for exactly these centers would move anything.
func Advice(e recovery.Estate, dead []string) (advice string, left []string) {
	matches := func(place v1alpha1.Evacuation) bool {
		return slices.Equal(dead, slices.DeleteFunc(place.Centers(e.Lookup), func(center string) bool {
			_, ok := e.Lookup.ClusterIn(center)
			return !ok
		}))
	}
	for o := range v1alpha1.List[*v1alpha1.Recovery](e.Lookup) {
		switch {
		case o.Spec.Mode != v1alpha1.SwitchoverDisaster || o.Status.Phase.Ended() || !matches(o.Status.Evacuate):
		case o.Status.Phase.Running():
			return caveat("a Disaster has begun: see `pentad recovery explain "+o.Name+"`", recovery.LeftBehind(e, &o.Status))
		case lacksStandby(e.Lookup, o): // the run would be held
		case unplanned(o.Status) == 0:
			advice, left = caveat("to move them, run `pentad recovery approve "+o.Name+"`", recovery.LeftBehind(e, &o.Status))
		}
	}
	for plan := range v1alpha1.List[*v1alpha1.RecoveryPlan](e.Lookup) {
		if advice != "" && len(left) == 0 || !matches(plan.Spec.Evacuate) {
			continue
		}
		spec, run := planDisaster(e, plan)
		moves := slices.ContainsFunc(run.Steps, func(s v1alpha1.StepStatus) bool { return len(s.Plan)+len(s.StorePlan) > 0 })
		if rest := recovery.LeftBehind(e, &run); moves && (advice == "" || len(rest) < len(left)) {
			advice, left = caveat("to move them, run `"+recovery.Command(&spec)+"`", rest)
		}
	}
	return advice, left
}

// lacksStandby reports whether a proposed Disaster would leave a store with too few members, and may not go on without them.
func lacksStandby(lookup v1alpha1.Lookup, o *v1alpha1.Recovery) bool {
	needed := disaster(lookup, &v1alpha1.RecoveryPlan{Spec: v1alpha1.RecoveryPlanSpec{Evacuate: o.Status.Evacuate}})
	return slices.ContainsFunc(needed.WithoutStandby, func(store string) bool { return !slices.Contains(o.Spec.WithoutStandby, store) })
}

func caveat(advice string, left []string) (string, []string) {
	if len(left) > 0 {
		advice += "; its plan doesn't move " + few(left)
	}
	return advice, left
}
