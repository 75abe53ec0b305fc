package recoveryplan

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/recovery"
)

func estate(v contract.View) recovery.Estate {
	return recovery.Estate{World: v.World(), Ownership: v.Ownership(), Lookup: v.Lookup(), Incarnation: v.Incarnation()}
}

func approved(v contract.View, p *v1alpha1.RecoveryPlan) bool {
	return p.Status.Approval.Covers(p.Status.PlanHash) && p.Status.Incarnation == v.Incarnation() && changecontrol.Stands(v.Lookup(), p)
}

// admit ends the standing approval and the conditions when the spec changes.
func admit(_ contract.View, p, _ *v1alpha1.RecoveryPlan, _ time.Time) field.ErrorList {
	s := &p.Status
	if hash := p.Spec.Hash(); hash != s.PlanHash {
		s.PlanHash, s.Approval, s.NextDrill, s.Conditions, s.Message = hash, nil, nil, nil, ""
	}
	s.ObservedGeneration = p.Generation
	return nil
}

// act gives or ends the standing approval.
func act(v contract.View, p *v1alpha1.RecoveryPlan, a contract.Action) field.ErrorList {
	s, d := &p.Status, a.Body.(*v1alpha1.RecoveryDecision)
	spent := s.Fired != nil && proposal(v.Lookup(), s.Fired) == nil // a waiting proposal is kept, so that it can still be withdrawn
	switch {
	case d.Step != "":
		return field.ErrorList{field.Invalid(field.NewPath("step"), d.Step, "must be empty: a standing approval is for the whole plan")}
	case d.IgnorePrecheck:
		return field.ErrorList{field.Forbidden(field.NewPath("ignorePrecheck"), "is only for a Recovery: drills and triggers never ignore a precheck")}
	case a.Name == v1alpha1.RecoveryRevoke:
		s.Approval, s.NextDrill, s.Message = nil, nil, ""
	case d.PlanHash != s.PlanHash:
		return field.ErrorList{field.Invalid(field.NewPath("planHash"), d.PlanHash,
			"is not the hash of the present spec: review it with `pentad recovery arm "+p.Name+"`")}
	case spent || !approved(v, p):
		s.Approval, s.Incarnation = &v1alpha1.Approval{PlanHash: d.PlanHash, By: a.By, At: metav1.NewMicroTime(a.At)}, v.Incarnation()
		if s.Message = ""; spent {
			s.Fired = nil
		}
	}
	return nil
}

// step accepts the leader's status. A Recovery and its record in the status come in one entry, so a new leader neither repeats nor loses it.
func step(v contract.View, p *v1alpha1.RecoveryPlan, s contract.Step[*v1alpha1.RecoveryPlan]) field.ErrorList {
	old, next := &p.Status, &s.Proposed.Status
	recorded := slices.DeleteFunc(runs(next), func(name string) bool { return name == "" || slices.Contains(runs(old), name) })
	switch path := field.NewPath("status"); {
	case !slices.Equal(recorded, s.Owned):
		return field.ErrorList{field.Invalid(path, recorded, "must name exactly the Recoveries that the step creates")}
	case old.Fired != nil && next.Fired == nil && proposal(v.Lookup(), old.Fired) == nil:
		return field.ErrorList{field.Forbidden(path.Child("fired"), "only a proposal that waits can be withdrawn")}
	}
	old.NextDrill, old.LastDrill, old.LastPassed, old.Fired, old.Message = next.NextDrill, next.LastDrill, next.LastPassed, next.Fired, next.Message
	if !approved(v, p) {
		old.Approval = nil
	}
	for _, name := range []string{v1alpha1.ConditionReady, wasReady} {
		if c := meta.FindStatusCondition(next.Conditions, name); c != nil && next.ObservedGeneration == p.Generation {
			v1alpha1.SetReported(p, *c, s.At)
		}
	}
	return nil
}

func runs(s *v1alpha1.RecoveryPlanStatus) []string {
	d := cmp.Or(s.LastDrill, &v1alpha1.DrillRecord{})
	return []string{cmp.Or(s.Fired, &v1alpha1.TriggerRecord{}).Recovery, d.Recovery, d.Failback}
}

// own checks a new Recovery again, because other objects may have changed since the leader decided.
func own(v contract.View, p *v1alpha1.RecoveryPlan, owned v1alpha1.Object) (string, field.ErrorList) {
	o := owned.(*v1alpha1.Recovery)
	r := &round{RecoveryPlan: p, Estate: estate(v), seen: seen{now: o.CreationTimestamp.Time}}
	drills := o.Spec.Mode == v1alpha1.SwitchoverDrill && drilling(p)
	fires := o.Spec.Mode == v1alpha1.SwitchoverDisaster && p.Spec.Trigger != nil && p.Status.Fired == nil
	what, why := "drill", "the standing approval doesn't cover it"
	switch {
	case !approved(v, p) || o.Spec.Plan != p.Name || o.Spec.AcceptDataLoss || len(o.Spec.OldPrimaries) > 0:
	case len(o.Spec.WithoutStandby) > 0 && !slices.Equal(o.Spec.WithoutStandby, consentingPairs(r.Estate, p)):
	case drills && !o.Spec.Failback:
		why = r.busy()
	case drills:
		if out, ok := v1alpha1.Get[*v1alpha1.Recovery](r.Lookup, p.Status.LastDrill.Recovery); ok && out.Status.StartedAt != nil {
			why = interrupted(r.Estate, out)
		}
	case fires && o.Labels[triggerLabel] != string(v1alpha1.TriggerRun):
		return "", nil
	case fires && p.Spec.Trigger.Action == v1alpha1.TriggerRun:
		what, why = "trigger", needsPerson(r.Estate, p, o, r.now)
	}
	if why != "" {
		return "", field.ErrorList{field.Invalid(field.NewPath("recovery"), o.Name, why)}
	}
	return p.Status.Approval.By + " (" + what + ")", nil
}

// effects ends the proposal that a step withdraws.
func effects(v contract.View, p, old *v1alpha1.RecoveryPlan, at time.Time) (all contract.Effects) {
	if o := proposal(v.Lookup(), old.Status.Fired); o != nil && p.Status.Fired == nil {
		o = o.DeepCopy()
		o.Status.Phase, o.Status.Message, o.Status.EndedAt = v1alpha1.RecoveryAborted, p.Status.Message, &metav1.MicroTime{Time: at}
		all.Statuses = append(all.Statuses, o)
	}
	return all
}
