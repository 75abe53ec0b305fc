package recoveryplan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/schedule"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/recovery"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// beginWithin is how late a drill may begin.
	beginWithin = 10 * time.Minute
	// unknownFor is how long a drill goes on while its checks have no result.
	unknownFor = time.Minute
)

func drilling(p *v1alpha1.RecoveryPlan) bool {
	return p.Status.LastDrill != nil && p.Status.LastDrill.Result == v1alpha1.DrillRunning
}

// drill moves the present drill and the schedule on, and returns a message.
func (r *round) drill() (message string) {
	s, was := &r.Status, drilling(r.RecoveryPlan)
	if d := s.LastDrill; was {
		result, text := r.advance(d)
		if d.Result, d.Message = result, shift.Shorten(text); result != v1alpha1.DrillRunning {
			d.EndedAt = &metav1.Time{Time: r.now}
		}
		if result == v1alpha1.DrillPassed {
			s.LastPassed = d.EndedAt
		}
	}
	switch {
	case s.Approval == nil || r.Spec.Drill == nil:
		s.NextDrill = nil
	case s.NextDrill == nil:
		message = r.schedule(s.Approval.At.Time)
	case r.now.Before(s.NextDrill.Time) || drilling(r.RecoveryPlan):
	case was:
		s.LastDrill.Message += ". The drill of " + shown(s.NextDrill.Time) + " was skipped, because this one had not ended"
		message = r.schedule(r.now)
	default:
		s.LastDrill = &v1alpha1.DrillRecord{Due: *s.NextDrill, Result: v1alpha1.DrillRunning, Message: "it is due"}
		if r.now.Sub(s.NextDrill.Time) > beginWithin {
			s.LastDrill.Result, s.LastDrill.EndedAt = v1alpha1.DrillSkipped, &metav1.Time{Time: r.now}
			s.LastDrill.Message = "no leader could start it within 10 minutes"
		}
		message = r.schedule(r.now.Add(-beginWithin))
	}
	if d := s.LastDrill; d != nil && message == "" {
		message = fmt.Sprintf("the drill of %s is %s: %s", shown(d.Due.Time), d.Result, d.Message)
	}
	return message
}

// schedule sets the next drill, always after the last one. It returns an error message, or an empty string.
func (r *round) schedule(after time.Time) string {
	if d := r.Status.LastDrill; d != nil {
		after = latest(after, d.Due.Time)
	}
	at, err := schedule.Next(r.Spec.Drill, after)
	if err != nil {
		r.Status.NextDrill = nil
		return "no drill is scheduled: " + err.Error()
	}
	r.Status.NextDrill = &metav1.Time{Time: at}
	return ""
}

// advance returns the result and the message of a drill that has not ended.
func (r *round) advance(d *v1alpha1.DrillRecord) (v1alpha1.DrillResult, string) {
	if d.Recovery == "" {
		return r.begin(d)
	}
	byHand := "`pentad recovery failback " + r.Name + "`"
	name := cmp.Or(d.Failback, d.Recovery)
	o, exists := v1alpha1.Get[*v1alpha1.Recovery](r.Lookup, name)
	if !exists || o.Status.StartedAt == nil {
		return v1alpha1.DrillFailed, "recovery " + name + " was deleted: return with " + byHand
	}
	if d.Failback != "" && o.Status.Phase == v1alpha1.RecoveryDone {
		return r.conclude(d)
	}
	if why := interrupted(r.Estate, o); why != "" {
		return v1alpha1.DrillFailed, why + ". Pentad starts no failback: if one is needed, run " + byHand
	}
	progress := fmt.Sprintf("recovery %s is %s", name, o.Status.Phase)
	if d.Failback != "" {
		return v1alpha1.DrillRunning, "it returns: " + progress
	}
	d.Stopped = cmp.Or(d.Stopped, shift.Shorten(r.stop(o)))
	switch stay := cmp.Or(r.Spec.Drill, &v1alpha1.RecoveryDrill{Stay: &metav1.Duration{}}).Stay.Duration; {
	case r.Status.Approval == nil:
		return v1alpha1.DrillRunning, "its failback has lost the approval: run " + r.arm() + ", or " + byHand
	case r.refusal != "":
		return v1alpha1.DrillRunning, "its failback was refused: " + r.refusal
	case d.Stopped != "":
	case o.Status.Phase != v1alpha1.RecoveryDone:
		return v1alpha1.DrillRunning, "it leaves: " + progress
	case r.now.Before(o.Status.EndedAt.Add(stay)):
		return v1alpha1.DrillRunning, "it stays away until " + shown(o.Status.EndedAt.Add(stay))
	case r.checks.Is != shift.Good:
		return v1alpha1.DrillRunning, "it waits for a result of its checks"
	}
	d.Failback = d.Recovery + "-back"
	r.create(d.Failback, v1alpha1.RecoverySpec{Mode: v1alpha1.SwitchoverDrill, Failback: true, Reason: cmp.Or(d.Stopped, "the drill's stay is over")})
	return v1alpha1.DrillRunning, "it returns"
}

func (r *round) begin(d *v1alpha1.DrillRecord) (v1alpha1.DrillResult, string) {
	switch {
	case r.Status.Approval == nil || r.Spec.Drill == nil || r.Status.Approval.At.After(d.Due.Time):
		return v1alpha1.DrillSkipped, "its approval ended before it began"
	case r.now.Sub(d.Due.Time) > beginWithin:
		return v1alpha1.DrillSkipped, "10 minutes have passed, and " + d.Message
	}
	if why := cmp.Or(r.busy(), r.unhealthy(), r.refusal); why != "" {
		return v1alpha1.DrillRunning, "it can't begin, because " + why
	}
	d.Recovery = r.Name + d.Due.UTC().Format("-drill-20060102-1504")
	r.create(d.Recovery, v1alpha1.RecoverySpec{Mode: v1alpha1.SwitchoverDrill, Reason: "the drill of " + shown(d.Due.Time)})
	return v1alpha1.DrillRunning, "it leaves"
}

// busy says what in the replicated state keeps a drill from beginning, or returns an empty string.
func (r *round) busy() string {
	if freeze := changecontrol.Frozen(r.Lookup, r.RecoveryPlan, r.now); freeze != nil {
		return freeze.String()
	}
	for p := range v1alpha1.List[*v1alpha1.RecoveryPlan](r.Lookup) {
		if drilling(p) && p.Status.LastDrill.Recovery != "" {
			return "plan " + p.Name + " is in a drill"
		}
	}
	for o := range v1alpha1.List[*v1alpha1.Recovery](r.Lookup) {
		if o.Status.Phase.Running() || slices.ContainsFunc(o.Status.Steps, func(s v1alpha1.StepStatus) bool { return s.InForce }) {
			return "recovery " + o.Name + " is running, or has a step in force"
		}
	}
	for sw := range v1alpha1.List[*v1alpha1.Switchover](r.Lookup) {
		if state := r.Ownership.Switchovers[sw.Name]; state != nil && state.Phase.Running() {
			return "switchover " + sw.Name + " is running"
		}
	}
	for o := range v1alpha1.List[*v1alpha1.TrafficShift](r.Lookup) {
		if o.Status.Phase.Running() {
			return "shift " + o.Name + " is running"
		}
	}
	for c := range r.Lookup.Centers() {
		if _, drained := c.Drained(); drained {
			return "center " + c.Name + " is drained"
		}
	}
	if moves(r.draft(v1alpha1.SwitchoverDrill, true)) {
		return "the plan's units or stores are not at their baseline"
	}
	return cmp.Or(paused(r.Lookup, r.now), unless(meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionReady), "the plan is not Ready"))
}

// unhealthy says which observation keeps a drill from beginning, or returns an empty string.
func (r *round) unhealthy() string {
	switch {
	case r.silence.doubt != "":
		return r.silence.doubt
	case !r.silence.heard:
		return r.Spec.Evacuate.Place() + " is silent"
	case r.checks.Is != shift.Good:
		return "its checks are not good: " + r.checks.Why
	}
	o := r.draft(v1alpha1.SwitchoverDrill, false)
	for _, s := range o.Status.Steps {
		if s.Type() != v1alpha1.StepSwitchover {
			continue
		}
		if s.Problem != "" {
			return "step " + s.Name + " has no plan: " + s.Problem
		}
		sw := recovery.Draft(r.Estate, o, &s)
		sw.Status.Plan = nil // only the stores are checked, because an earlier step may be what starts the instances
		if why := r.precheck(sw); why != "" {
			return "step " + s.Name + " would fail: " + why
		}
	}
	return ""
}

// interrupted says who has taken over from a run of a drill, or returns an empty string. An automatic failback must not undo their work.
func interrupted(e recovery.Estate, o *v1alpha1.Recovery) string {
	switch last := lastRun(e.Lookup, func(*v1alpha1.Recovery) bool { return true }); {
	case o.Status.Incarnation != e.Incarnation:
		return "the estate was restored from a backup"
	case o.Status.Phase.Ended() && o.Status.Phase != v1alpha1.RecoveryDone:
		return "recovery " + o.Name + " has ended: " + o.Status.Message
	case o.Status.Phase.Ended() && last.Name != o.Name:
		return "recovery " + last.Name + " has taken over"
	}
	for sw := range v1alpha1.List[*v1alpha1.Switchover](e.Lookup) {
		foreign := len(sw.OwnerReferences) == 0 || isFailover(e.Lookup, sw)
		if h := sw.Status.History; !o.Spec.Failback && foreign && sw.Status.ApprovedBy != "" &&
			len(h) > 0 && h[len(h)-1].Time.After(o.Status.StartedAt.Time) {
			return sw.Status.ApprovedBy + " has started switchover " + sw.Name
		}
	}
	return ""
}

// stop says why a drill must return early, or returns an empty string.
func (r *round) stop(o *v1alpha1.Recovery) string {
	asks := slices.ContainsFunc(o.Status.Steps, func(s v1alpha1.StepStatus) bool { return s.Approval != nil && s.Phase == v1alpha1.StepRunning })
	switch {
	case r.checks.Is == shift.Bad:
		return "a check was bad: " + r.checks.Why
	case r.checks.Is != shift.Good && r.now.Sub(r.lastKnown) >= unknownFor:
		return "a check had no result for a minute: " + r.checks.Why
	case o.Status.Phase == v1alpha1.RecoveryHeld && !asks:
		return cmp.Or(flaw(o), "recovery "+o.Name+" was held: "+o.Status.Message)
	}
	return ""
}

// flaw names the first step of a run that failed or was skipped, or returns an empty string.
func flaw(o *v1alpha1.Recovery) string {
	for _, s := range o.Status.Steps {
		if s.Phase == v1alpha1.StepFailed || s.Phase == v1alpha1.StepSkipped {
			return fmt.Sprintf("step %s of recovery %s is %s: %s", s.Name, o.Name, s.Phase, s.Message)
		}
	}
	return ""
}

// conclude judges a drill whose failback is done.
func (r *round) conclude(d *v1alpha1.DrillRecord) (v1alpha1.DrillResult, string) {
	out, exists := v1alpha1.Get[*v1alpha1.Recovery](r.Lookup, d.Recovery)
	if !exists {
		return v1alpha1.DrillFailed, "its failback is done, but recovery " + d.Recovery + " was deleted"
	}
	back, _ := v1alpha1.Get[*v1alpha1.Recovery](r.Lookup, d.Failback)
	if why := cmp.Or(flaw(back), d.Stopped, flaw(out)); why != "" {
		return v1alpha1.DrillFailed, "its failback is done, but " + why
	}
	return v1alpha1.DrillPassed, fmt.Sprintf("it left %s and returned (RTO: %s, RPO: %s); see `pentad recovery report %s`",
		r.Spec.Evacuate.Place(), out.Status.Figures.RTO.Verdict, out.Status.Figures.RPO.Verdict, out.Name)
}
