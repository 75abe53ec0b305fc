package events

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/events/eventspb"
)

// Of returns the events for one change of an object at a revision. For a switchover these are its phases, for a kind with Progress its
// steps, and for every other kind the conditions that changed. Before is nil if the change created the object. Then only conditions that
// aren't met are events.
func Of(before, after v1alpha1.Object, revision uint64) []*eventspb.Event {
	about := func(e *eventspb.Event) *eventspb.Event {
		e.Kind, e.Name, e.Uid, e.Revision = v1alpha1.KindOf(after), after.GetName(), string(after.GetUID()), revision
		return e
	}
	var all []*eventspb.Event
	if now, ok := after.(*v1alpha1.Switchover); ok {
		phases := now.Status.History
		if was, ok := before.(*v1alpha1.Switchover); ok {
			phases = phases[min(len(was.Status.History), len(phases)):]
		}
		for _, p := range phases { // one change may add several phases
			all = append(all, about(phaseEvent(p.Phase, &now.Status)))
		}
		return all
	}
	if now, own := v1alpha1.ProgressOf(after); own {
		if was, _ := v1alpha1.ProgressOf(before); was != now {
			all = append(all, about(&eventspb.Event{Warning: now.Warning, Reason: now.Phase, Message: cmp.Or(now.Message, now.Phase)}))
		}
		return all
	}
	var had []metav1.Condition
	if before != nil {
		had = v1alpha1.Conditions(before)
	}
	// Ready repeats other conditions. So it comes last, and counts only if its reason wasn't reported yet.
	conditions := slices.SortedStableFunc(slices.Values(v1alpha1.Conditions(after)), func(a, b metav1.Condition) int {
		return cmp.Compare(rank(a), rank(b))
	})
	for _, c := range conditions {
		met := c.Status == metav1.ConditionTrue
		if c.Type == v1alpha1.ConditionExpired || c.Type == v1alpha1.ConditionWithdrawalsHeld {
			met = !met // these conditions are true if there is a problem
		}
		was := meta.FindStatusCondition(had, c.Type)
		same := was != nil && was.Status == c.Status && was.Reason == c.Reason && was.Message == c.Message
		named := slices.ContainsFunc(all, func(e *eventspb.Event) bool { return e.GetReason() == c.Reason })
		if same || was == nil && met || c.Type == v1alpha1.ConditionReady && named {
			continue
		}
		all = append(all, about(&eventspb.Event{
			Warning: !met && c.Type != v1alpha1.ConditionReady, Reason: c.Reason, Message: cmp.Or(c.Message, c.Type),
		}))
	}
	return all
}

func rank(c metav1.Condition) int {
	if c.Type == v1alpha1.ConditionReady {
		return 1
	}
	return 0
}

// phaseMessages describes each phase. It is used if the status has no message.
var phaseMessages = map[v1alpha1.SwitchoverPhase]string{
	v1alpha1.PhasePlanned:    "the plan waits for approval",
	v1alpha1.PhaseApproved:   "the plan is approved, and relays learn the new cells",
	v1alpha1.PhaseFrozen:     "the moving shards accept only reads",
	v1alpha1.PhaseFencing:    "the old primaries are being closed",
	v1alpha1.PhaseCatchingUp: "the new primaries copy the latest writes",
	v1alpha1.PhaseCaughtUp:   "the new primaries have all writes",
	v1alpha1.PhaseCommitted:  "the new owners are committed, and the switchover can no longer be aborted",
	v1alpha1.PhasePromoted:   "the new primaries are promoted, but not open yet",
	v1alpha1.PhaseOpened:     "writes go to the new owners, and their stores are ordered to open",
	v1alpha1.PhaseDone:       "everything has moved, and the data planes use the new routes",
	v1alpha1.PhaseAborted:    "the switchover was rolled back",
	v1alpha1.PhaseSuperseded: "another switchover replaced this one",
}

func phaseEvent(phase v1alpha1.SwitchoverPhase, status *v1alpha1.SwitchoverStatus) *eventspb.Event {
	message := ""
	if phase == status.Phase {
		message = status.Message
	}
	return &eventspb.Event{
		Warning: phase == v1alpha1.PhaseAborted || phase == v1alpha1.PhaseSuperseded || phase == v1alpha1.PhaseDone && message != "",
		Reason:  string(phase), Message: cmp.Or(message, phaseMessages[phase], string(phase)),
	}
}
