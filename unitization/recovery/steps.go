package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// maxCreated is the most objects that one entry of the log may create.
	maxCreated = 64
	// patience is how long a red precheck may last before the run asks for a person. A new leader may lack reports at first.
	patience = 10 * time.Second
	// openEnded stands for no end, in objects that need one.
	openEnded = 365 * 24 * time.Hour
)

// observe returns the phase and the message of a running step.
func (r *round) observe(s *step) (v1alpha1.StepPhase, string) {
	switch kind := s.Type(); {
	case kind == v1alpha1.StepSwitchover && s.Object == "":
		return r.startSwitchover(s)
	case kind == v1alpha1.StepSwitchover:
		return r.followSwitchover(s)
	case kind == v1alpha1.StepDrain:
		return r.followDrain()
	case kind == v1alpha1.StepShift && r.spec.Failback:
		return r.followReturn(s)
	case kind == v1alpha1.StepShift && s.Object == "":
		return r.startShift(s)
	case kind == v1alpha1.StepShift:
		return r.followShift(s)
	case kind == v1alpha1.StepScale && r.spec.Failback:
		return v1alpha1.StepDone, "the scaling has ended"
	case kind == v1alpha1.StepApproval:
		asks := cmp.Or(s.Approval.Message, "a person must approve")
		r.held = fmt.Sprintf("step %s: %s. Run `pentad recovery approve %s --step %[1]s`", s.Name, asks, r.name)
		return v1alpha1.StepRunning, asks
	}
	seen := r.seen.Observe(r.object, s)
	s.Cluster, s.Services = seen.Cluster, seen.Services
	return seen.Phase, seen.Message
}

const changedMoves = reason.MovesChangedText

// startSwitchover plans the step again, and creates its Switchover if that moves exactly what was approved.
func (r *round) startSwitchover(s *step) (v1alpha1.StepPhase, string) {
	if !r.mayBegin(s) {
		return v1alpha1.StepRunning, changedMoves
	}
	in := scopeOf(r.estate.World, *s)
	for i := 0; &r.Steps[i] != s; i++ {
		if earlier := &r.Steps[i]; !finished(earlier) && in.meetsStep(earlier) {
			return v1alpha1.StepRunning, "it waits for step " + earlier.Name + ", which moves the same Unitizations or stores"
		}
	}
	spec, plan, problem := r.planStep(r.estate, s)
	shards, stores := shown(plan)
	if empty := len(shards)+len(stores) == 0; empty || !sameMoves(s, shards, stores) {
		for _, sw := range r.running() {
			if sw.Name != s.Supersedes && in.meets(sw.Plan) {
				return v1alpha1.StepRunning, "switchover " + sw.Name + " must end first: " + r.estate.Ownership.Waiting(sw.Name)
			}
		}
		switch {
		case problem != "":
			return v1alpha1.StepFailed, problem
		case empty:
			return v1alpha1.StepDone, switchover.NothingToMove
		}
		r.stale = s
		return v1alpha1.StepRunning, changedMoves
	}
	if red := r.seen.Precheck(r.draft(spec, s)); red != "" && !r.ignoresPrecheck(s) {
		if r.disaster() || r.seen.Now.Sub(s.StartedAt.Time) >= patience {
			r.held = fmt.Sprintf("the precheck of step %s is red: %.1000s. Correct that, or run "+
				"`pentad recovery retry %s --step %[1]s --ignore-precheck --reason TEXT`", s.Name, red, r.name)
		}
		return v1alpha1.StepRunning, "the precheck is red: " + red
	}
	limit := s.TimeLimit() + time.Second // a deadline has whole seconds
	if r.disaster() {
		limit = openEnded // a rollback would give the shards back to the dead place
	}
	spec.Deadline = new(metav1.NewTime(r.seen.Now.Add(limit)))
	return create(r, s, r.switchover(spec))
}

// Draft returns the Switchover that a step would start, with the step's plan, for a precheck.
func Draft(e Estate, o *v1alpha1.Recovery, s *v1alpha1.StepStatus) *v1alpha1.Switchover {
	r := runOf(e, o)
	spec, _, _ := r.planStep(e, s)
	return r.draft(spec, s)
}

func (r *run) draft(spec v1alpha1.SwitchoverSpec, s *step) *v1alpha1.Switchover {
	sw := r.switchover(spec)
	sw.Status = v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhasePlanned, Plan: s.Plan, StorePlan: s.StorePlan}
	return sw
}

func (r *run) switchover(spec v1alpha1.SwitchoverSpec) *v1alpha1.Switchover {
	sw := &v1alpha1.Switchover{Spec: spec}
	if r.disaster() {
		sw.Annotations = map[string]string{CommandAnnotation: Command(r.spec)}
	}
	return sw
}

// ignoresPrecheck reports whether the last decision about a step, or about the whole run, has accepted red checks.
func (r *run) ignoresPrecheck(s *step) bool {
	for _, d := range slices.Backward(r.Decisions) {
		if d.Step == "" || d.Step == s.Name {
			return d.IgnorePrecheck
		}
	}
	return false
}

// create adds the object of a step to the round, under the first free name. A refusal doesn't say which object caused it. So after one, a round
// creates a single object, and a second refusal fails that step alone.
func create[O v1alpha1.Object](r *round, s *step, object O) (v1alpha1.StepPhase, string) {
	switch {
	case r.seen.Refusals > 1:
		r.seen.Refusals = -1
		return v1alpha1.StepFailed, r.seen.Refusal
	case r.seen.Refusals < 0, r.seen.Refusals == 1 && len(r.created) > 0, len(r.created) == maxCreated:
		return v1alpha1.StepRunning, s.Message
	}
	for n, taken := s.Attempt, true; taken; n++ {
		s.Object = fmt.Sprintf("%s-%s-%d", r.name, s.Name, n)
		_, taken = v1alpha1.Get[O](r.estate.Lookup, s.Object)
		taken = taken || r.recordOf(s.Object) != nil
	}
	object.SetName(s.Object)
	r.created, s.InForce = append(r.created, object), s.Shift != nil
	return v1alpha1.StepRunning, s.Object + " has begun"
}

func (r *round) followSwitchover(s *step) (v1alpha1.StepPhase, string) {
	sw, name := r.estate.Ownership.Switchovers[s.Object], "switchover "+s.Object
	switch {
	case sw == nil:
		return v1alpha1.StepFailed, name + " was deleted, so its result is unknown"
	case sw.Phase == switchover.PhaseDone:
		return v1alpha1.StepDone, cmp.Or(sw.Message, name+" is done")
	case sw.Phase.Ended():
		return v1alpha1.StepFailed, fmt.Sprintf("%s is %s: %s", name, sw.Phase, sw.Message)
	}
	return v1alpha1.StepRunning, fmt.Sprintf("%s is %s: %s", name, sw.Phase, r.estate.Ownership.Waiting(s.Object))
}

func (r *round) followDrain() (v1alpha1.StepPhase, string) {
	for _, name := range r.Centers {
		switch c, ok := r.estate.World.Centers[name]; {
		case ok && c.Drained && r.spec.Failback:
			return v1alpha1.StepFailed, "an operator has drained center " + name + ": if that is over, run `pentad center undrain " + name + "`"
		case ok && !c.Drained && !r.spec.Failback:
			return v1alpha1.StepFailed, "an operator has undrained center " + name
		}
	}
	if r.spec.Failback {
		return v1alpha1.StepDone, "undrained " + few(r.Centers)
	}
	return v1alpha1.StepDone, "drained " + few(r.Centers)
}

func (r *round) startShift(s *step) (v1alpha1.StepPhase, string) {
	if !r.mayBegin(s) {
		return v1alpha1.StepRunning, changedMoves
	}
	declared := s.Shift.DeepCopy()
	return create(r, s, &v1alpha1.TrafficShift{Spec: v1alpha1.TrafficShiftSpec{
		End:      r.seen.Now.Add(openEnded).UTC().Format(time.RFC3339),
		Services: declared.Services, Weights: declared.Weights, Ramp: declared.Ramp, Checks: declared.Checks,
	}})
}

func (r *round) followShift(s *step) (v1alpha1.StepPhase, string) {
	o, ok := v1alpha1.Get[*v1alpha1.TrafficShift](r.estate.Lookup, s.Object)
	if !ok {
		return v1alpha1.StepFailed, "traffic shift " + s.Object + " was deleted"
	}
	switch o.Status.Phase {
	case v1alpha1.ShiftInForce:
		return v1alpha1.StepDone, describeShift(o)
	case v1alpha1.ShiftScheduled, v1alpha1.ShiftPreparing, v1alpha1.ShiftRamping:
		return v1alpha1.StepRunning, describeShift(o)
	}
	return v1alpha1.StepFailed, describeShift(o)
}

// followReturn waits for the end of the shifts that this step has started in earlier runs of the plan.
func (r *round) followReturn(s *step) (v1alpha1.StepPhase, string) {
	for other := range v1alpha1.List[*v1alpha1.Recovery](r.estate.Lookup) {
		if out := other.Status.Step(s.Name); out != nil && other.Spec.Plan == r.spec.Plan {
			if o, ok := v1alpha1.Get[*v1alpha1.TrafficShift](r.estate.Lookup, out.Object); ok && !o.Status.Phase.Ended() {
				return v1alpha1.StepRunning, describeShift(o)
			}
		}
	}
	return v1alpha1.StepDone, "the traffic shift has ended"
}

func describeShift(o *v1alpha1.TrafficShift) string {
	return fmt.Sprintf("traffic shift %s is %s: %s", o.Name, o.Status.Phase, o.Status.Message)
}
