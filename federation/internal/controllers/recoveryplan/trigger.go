package recoveryplan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/recovery"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// wasReady is the condition that keeps Ready from before a silence. It is in the status because the leader may die with the place.
	wasReady = "ReadyAtLastContact"
	// triggerLabel has the action of the trigger that created a Recovery.
	triggerLabel = "pentad.dev/trigger"
)

// trigger fires the trigger or withdraws its proposal, and returns a message.
func (r *round) trigger() string {
	t, place := r.Spec.Trigger, r.Spec.Evacuate.Place()
	// The time of a condition is rounded down to a second.
	if c := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady); t != nil && c != nil && r.silence.heard &&
		r.silence.lastSign.After(c.LastTransitionTime.Add(time.Second)) {
		v1alpha1.SetReported(r.RecoveryPlan, metav1.Condition{Type: wasReady, Status: c.Status, Reason: c.Reason, Message: c.Message}, r.now)
	}
	switch {
	case r.Status.Fired != nil:
		return r.followFiring()
	case t == nil || r.Status.Approval == nil:
		return ""
	case r.silence.doubt != "":
		return "the trigger can't fire, because " + r.silence.doubt
	case r.silence.heard:
		return "the trigger is armed"
	}
	if why := r.handled(); why != "" {
		return place + " is silent, but " + why
	}
	if due := latest(r.silence.from, r.Status.Approval.At.Time).Add(t.SilentFor.Duration + reconnects); r.silence.until.Before(due) {
		return fmt.Sprintf("%s is silent, and the trigger fires at %s", place, shown(due))
	}
	if name := r.awaitedFailover(); name != "" {
		return place + " is silent, and the trigger waits for the end of switchover " + name
	}
	return r.fire()
}

// lastOfPlace returns the last run that left or regained the whole place, or nil.
func (r *round) lastOfPlace() *v1alpha1.Recovery {
	return lastRun(r.Lookup, func(o *v1alpha1.Recovery) bool {
		return o.Status.Evacuate == r.Spec.Evacuate || slices.Contains(o.Status.Centers, r.Spec.Evacuate.Center)
	})
}

// handled says why the place needs no further Disaster, or returns an empty string.
func (r *round) handled() string {
	switch o := r.lastOfPlace(); {
	case o == nil || o.Spec.Failback || o.Spec.Mode == v1alpha1.SwitchoverDrill:
	case o.Spec.Mode == v1alpha1.SwitchoverDisaster && o.Status.Phase.Running():
		return "recovery " + o.Name + " is leaving it"
	case o.Status.Phase == v1alpha1.RecoveryDone && !moves(r.draft(v1alpha1.SwitchoverDisaster, false)):
		return "recovery " + o.Name + " has left it"
	}
	return ""
}

func (r *round) fire() string {
	t := r.Spec.Trigger
	evidence := fmt.Sprintf("a majority of the voters had no contact with %s for %s", r.Spec.Evacuate.Place(), t.SilentFor.Duration)
	o := r.create(r.Name+r.now.UTC().Format("-trigger-20060102-150405"), v1alpha1.RecoverySpec{Mode: v1alpha1.SwitchoverDisaster, Reason: evidence})
	o.Spec.WithoutStandby = consentingPairs(r.Estate, r.RecoveryPlan)
	f := &v1alpha1.TriggerRecord{At: metav1.NewMicroTime(r.now), Recovery: o.Name, Action: t.Action, Message: evidence}
	if !r.silence.lastSign.IsZero() {
		f.LastSignOfLife = &metav1.MicroTime{Time: r.silence.lastSign}
	}
	why := cmp.Or(needsPerson(r.Estate, r.RecoveryPlan, r.draft(v1alpha1.SwitchoverDisaster, false), r.now), r.refusal)
	if last := r.lastOfPlace(); last != nil && last.Status.Phase == v1alpha1.RecoveryAborted && last.Status.EndedAt.After(r.silence.lastSign) {
		why = "recovery " + last.Name + " was aborted during the silence"
	}
	if t.Action == v1alpha1.TriggerRun && why != "" {
		f.Action, f.Message = v1alpha1.TriggerPropose, shift.Shorten(evidence+". A person must decide, because "+why)
	}
	o.Labels, r.Status.Fired = map[string]string{triggerLabel: string(f.Action)}, f
	return f.Message
}

// needsPerson says why a trigger may not approve a planned Disaster, or returns an empty string.
func needsPerson(e recovery.Estate, p *v1alpha1.RecoveryPlan, o *v1alpha1.Recovery, now time.Time) string {
	for _, s := range o.Status.Steps {
		if s.Problem != "" {
			return "step " + s.Name + " has no plan: " + s.Problem
		}
		for _, move := range s.StorePlan {
			switch store, _ := e.Lookup.Store(move.Store); {
			case move.Primary == move.ToPrimary && v1alpha1.EstateLevel(e.Lookup) >= v1alpha1.FailoverLevel && store.Status.Unproven == "":
				// A primary that stays loses nothing, and reports its own fence.
			case !e.Ownership.Stores[move.Store].Guaranteed():
				return "store " + move.Store + " may lose acknowledged writes"
			case !store.Spec.HoldsPermit && store.Spec.Driver() != v1alpha1.DriverQuorum:
				return "store " + move.Store + " holds no permit, so its old primary may still take writes"
			case !store.ClosesUnreached():
				return "the primary of store " + move.Store + " is not known to close by itself, so it may still take writes"
			}
		}
	}
	for other := range v1alpha1.List[*v1alpha1.Recovery](e.Lookup) {
		if other.Spec.Mode == v1alpha1.SwitchoverDisaster && other.Status.Phase.Running() {
			return "the Disaster " + other.Name + " is running"
		}
	}
	for sw := range v1alpha1.List[*v1alpha1.Switchover](e.Lookup) {
		if isFailover(e.Lookup, sw) && enters(e.Lookup, p, sw) { // the run aborts or supersedes it
			continue
		}
		if state := e.Ownership.Switchovers[sw.Name]; sw.Spec.Mode == v1alpha1.SwitchoverDisaster && state != nil && state.Phase.Running() {
			return "switchover " + sw.Name + " is running as a Disaster"
		}
	}
	return cmp.Or(paused(e.Lookup, now), unless(meta.FindStatusCondition(p.Status.Conditions, wasReady), "the plan was not Ready before the silence"))
}

// followFiring withdraws a proposal whose reason is gone. Nothing has moved then, so the trigger may fire again.
func (r *round) followFiring() string {
	f := r.Status.Fired
	if proposal(r.Lookup, f) == nil {
		return fmt.Sprintf("the trigger created recovery %s, and fires again only after %s", f.Recovery, r.arm())
	}
	why := r.handled()
	if r.silence.heard {
		why = "it is in contact again"
	}
	if why == "" {
		return fmt.Sprintf("review the proposed Disaster with `pentad recovery approve %s`: %s", f.Recovery, f.Message)
	}
	r.Status.Fired = nil
	return fmt.Sprintf("the trigger withdrew its proposal to leave %s, because %s", r.Spec.Evacuate.Place(), why)
}

// proposal returns the Disaster of a firing while it waits for approval, and otherwise nil.
func proposal(lookup v1alpha1.Lookup, f *v1alpha1.TriggerRecord) *v1alpha1.Recovery {
	if f != nil {
		if o, ok := v1alpha1.Get[*v1alpha1.Recovery](lookup, f.Recovery); ok && o.Status.Phase == v1alpha1.RecoveryPlanned {
			return o
		}
	}
	return nil
}
