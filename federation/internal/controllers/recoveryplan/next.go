package recoveryplan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/recovery"
	"pentad.dev/pentad/unitization/shift"
)

// seen is what the leader knows besides the replicated state.
type seen struct {
	now     time.Time
	silence silence
	// checks is the verdict of spec.drill.checks during a drill, and lastKnown is when it was last good or bad.
	checks    shift.Verdict
	lastKnown time.Time
	// precheck returns the red checks of a planned Switchover, or an empty string.
	precheck func(*v1alpha1.Switchover) string
	// refusal is why the state machine refused the last proposal.
	refusal string
}

// round is one decision about a plan. It does no I/O and reads no clock.
type round struct {
	*v1alpha1.RecoveryPlan
	recovery.Estate
	seen
	created []v1alpha1.Object
}

// next returns the status that follows p's, which may be the same, and at most one Recovery to create with it. It doesn't change p.
func next(e recovery.Estate, p *v1alpha1.RecoveryPlan, s seen) (*v1alpha1.RecoveryPlanStatus, []v1alpha1.Object) {
	r := &round{RecoveryPlan: &v1alpha1.RecoveryPlan{ObjectMeta: p.ObjectMeta, Spec: p.Spec, Status: *p.Status.DeepCopy()}, Estate: e, seen: s}
	fired := r.Status.Fired
	if r.Status.Incarnation != e.Incarnation || !changecontrol.Stands(e.Lookup, p) {
		r.Status.Approval = nil
	}
	said := []string{r.trigger()}
	if r.Status.Fired == fired { // a firing or a withdrawal is a step of its own
		said = append(said, r.drill())
	}
	if r.Status.Approval == nil && (r.Spec.Drill != nil || r.Spec.Trigger != nil) {
		said = append(said, "nothing runs by itself until this spec is approved with "+r.arm())
	}
	r.Status.Message = shift.Shorten(strings.Join(slices.DeleteFunc(said, func(s string) bool { return s == "" }), "; "))
	return &r.Status, r.created
}

func (r *round) arm() string { return "`pentad recovery arm " + r.Name + "`" }

// draft plans a run without creating it.
func (r *round) draft(mode v1alpha1.SwitchoverMode, failback bool) *v1alpha1.Recovery {
	spec := v1alpha1.RecoverySpec{Plan: r.Name, Mode: mode, Failback: failback}
	if mode == v1alpha1.SwitchoverDisaster {
		spec.WithoutStandby = consentingPairs(r.Estate, r.RecoveryPlan)
	}
	return &v1alpha1.Recovery{Spec: spec, Status: recovery.Plan(r.Estate, &r.Spec, &spec)}
}

func (r *round) create(name string, spec v1alpha1.RecoverySpec) *v1alpha1.Recovery {
	spec.Plan, spec.Reason = r.Name, fmt.Sprintf("%.256s", spec.Reason) // at most 1024 bytes
	o := &v1alpha1.Recovery{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}
	r.created = append(r.created, o)
	return o
}

// lastRun returns the Recovery that was approved last among those that match, or nil.
func lastRun(lookup v1alpha1.Lookup, matches func(*v1alpha1.Recovery) bool) (last *v1alpha1.Recovery) {
	for o := range v1alpha1.List[*v1alpha1.Recovery](lookup) {
		if at := o.Status.StartedAt; at != nil && (last == nil || last.Status.StartedAt.Before(at)) && matches(o) {
			last = o
		}
	}
	return last
}

func moves(o *v1alpha1.Recovery) bool {
	return slices.ContainsFunc(o.Status.Steps, func(s v1alpha1.StepStatus) bool { return len(s.Plan)+len(s.StorePlan) > 0 || s.Problem != "" })
}

// paused returns a message naming the user who paused the controllers. It is empty if they aren't paused.
func paused(lookup v1alpha1.Lookup, now time.Time) string {
	estate, _ := v1alpha1.Get[*v1alpha1.Estate](lookup, v1alpha1.EstateName)
	if pause, ok := v1alpha1.PausedAt(estate, now); ok {
		return pause.By + " has paused the controllers"
	}
	return ""
}

// unless describes a condition that is not True. Otherwise it returns an empty string.
func unless(c *metav1.Condition, what string) string {
	switch {
	case c == nil:
		return what + ": it has not been checked"
	case c.Status != metav1.ConditionTrue:
		return what + ": " + c.Message
	}
	return ""
}

func shown(t time.Time) string { return t.UTC().Format(time.RFC3339) }
