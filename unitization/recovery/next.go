package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/shift"
)

// approveWithin is how long an operator's Recovery can be approved. What it confirms about old primaries goes stale.
const approveWithin = time.Hour

// Seen is what the leader knows besides the replicated state. Its functions must be set.
type Seen struct {
	Now time.Time
	// Observe returns the present state of a running step of the type scale, hook, checks or rejoin.
	Observe func(*v1alpha1.Recovery, *v1alpha1.StepStatus) v1alpha1.StepState
	// Precheck returns the red checks of a planned Switchover, or an empty string.
	Precheck func(*v1alpha1.Switchover) string
	// NotServing describes a program that should serve after some moves and doesn't, or returns an empty string. It may be nil.
	NotServing func([]v1alpha1.PlannedMove) string
	// LastContact returns when the centers were last heard, or the zero time.
	LastContact func(centers []string) time.Time
	// Refusals counts the proposals that the state machine has refused in a row, and Refusal is its last reason.
	Refusals int
	Refusal  string
}

// round is one call of Next.
type round struct {
	*run
	object  *v1alpha1.Recovery
	seen    Seen
	created []v1alpha1.Object
	// stale is a step whose moves are no longer the approved ones.
	stale *step
	// held says what a person should do for a step that still runs.
	held string
}

// Next returns the status that follows o's, which may be the same, and the objects to create with it. It doesn't change o.
func Next(e Estate, o *v1alpha1.Recovery, seen Seen) (*v1alpha1.RecoveryStatus, []v1alpha1.Object) {
	o = o.DeepCopy()
	r, ended := &round{run: runOf(e, o), object: o, seen: seen}, o.Status.Phase.Ended()
	r.record()
	sign := r.Figures.LastSignOfLife
	switch why := obsolete(e, o, seen.Now); {
	case AwaitsSilence(o, seen.Now):
		r.noteLastSignOfLife()
	case ended:
	case why != "":
		r.end(v1alpha1.RecoveryAborted, why, seen.Now)
	case r.Phase == v1alpha1.RecoveryPlanned:
		notes, steps, hash := r.Notes, slices.Clone(r.Steps), r.PlanHash
		if r.replan(); r.PlanHash == hash { // Accept plans again only for another hash
			r.Notes, r.Steps = notes, steps
		}
	default:
		r.noteLastSignOfLife()
		r.advance()
		r.conclude()
	}
	if r.StartedAt != nil {
		r.measure(ended, sign != r.Figures.LastSignOfLife)
	}
	return r.RecoveryStatus, r.created
}

// obsolete returns why a run can't go on, or an empty string. What a trigger has proposed waits until a person decides.
func obsolete(e Estate, o *v1alpha1.Recovery, now time.Time) string {
	switch {
	case o.Status.Incarnation != e.Incarnation:
		return "the estate was restored from a backup, so this status may be outdated: look at `pentad status`, and start another run"
	case o.Status.StartedAt == nil && len(o.OwnerReferences) == 0 && now.Sub(o.CreationTimestamp.Time) > approveWithin:
		return "nobody approved the run within an hour: start another one"
	}
	return ""
}

// passed reports whether later stages may begin after a step.
func (r *run) passed(s *step) bool {
	return finished(s) || s.Phase == v1alpha1.StepFailed && s.OnFailure == v1alpha1.FailureContinue ||
		r.disaster() && len(s.Scale) > 0 && s.Phase != v1alpha1.StepPending
}

// mayBegin reports whether the plan is approved, and the stages before a step are passed.
func (r *run) mayBegin(s *step) bool {
	for i := 0; r.Steps[i].Stage < s.Stage; i++ {
		if !r.passed(&r.Steps[i]) {
			return false
		}
	}
	return r.Approval.Covers(r.PlanHash)
}

// advance goes through the steps in order, so a stage begins in the status in which its predecessor ends.
func (r *round) advance() {
	for i := range r.Steps {
		s := &r.Steps[i]
		begins := s.Phase == v1alpha1.StepPending && r.mayBegin(s)
		if begins {
			s.StepState = v1alpha1.StepState{
				Phase: v1alpha1.StepRunning, Attempt: s.Attempt + 1, StartedAt: stamp(r.seen.Now), Message: Describe(s, r.spec.Failback),
				InForce: len(s.Scale) > 0 && !r.spec.Failback, Services: s.Services,
			}
		}
		if s.Phase != v1alpha1.StepRunning || begins && s.Drain != nil { // the entry in which a drain begins carries it out
			continue
		}
		phase, message := r.observe(s)
		if phase == v1alpha1.StepRunning && r.seen.Now.Sub(s.StartedAt.Time) >= s.TimeLimit() {
			late := fmt.Sprintf("not done after %s: %s", s.TimeLimit(), message)
			if moves(s.RecoveryStep) && (s.Object != "" || !r.Approval.Covers(r.PlanHash)) {
				r.held = "step " + s.Name + " is " + late
			} else {
				phase, message = v1alpha1.StepFailed, late
			}
		}
		set(s, phase, message, r.seen.Now)
	}
	if r.stale != nil && len(r.created) == 0 {
		if r.replan(); r.Approval.Covers(r.PlanHash) {
			set(r.stale, v1alpha1.StepFailed, "its moves are not the approved ones: start another run", r.seen.Now)
		}
	}
}

// conclude sets the phase and the message of the run from its steps.
func (r *round) conclude() {
	var waits string
	for i := range r.Steps {
		switch s := &r.Steps[i]; {
		case r.passed(s):
		case s.Phase == v1alpha1.StepFailed:
			r.held = fmt.Sprintf("step %s failed: %s. Run `pentad recovery retry %s --step %[1]s --reason TEXT`, or skip it, or abort the run",
				s.Name, s.Message, r.name)
		case waits == "":
			waits = "step " + s.Name + ": " + s.Message
		}
	}
	if waits == "" && r.held == "" {
		waits = r.awaitPrograms()
	}
	if !r.Approval.Covers(r.PlanHash) {
		r.held = "the moves have changed since the approval: review them with `pentad recovery approve " + r.name + "`"
	}
	switch {
	case r.held != "":
		r.Phase, r.Message = v1alpha1.RecoveryHeld, r.held
	case waits != "":
		r.Phase, r.Message = v1alpha1.RecoveryRunning, waits
	default:
		r.end(v1alpha1.RecoveryDone, r.summary(), r.seen.Now)
	}
}

// end ends the run, and with it the steps that still run.
func (r *run) end(phase v1alpha1.RecoveryPhase, message string, at time.Time) {
	r.Phase, r.Message, r.EndedAt = phase, shift.Shorten(message), stamp(at)
	for i := range r.Steps {
		switch s := &r.Steps[i]; {
		case s.Phase != v1alpha1.StepRunning:
		case phase == v1alpha1.RecoveryDone:
			set(s, v1alpha1.StepSkipped, "the scaling goes on, but a Disaster doesn't wait: "+s.Message, at)
		default:
			set(s, v1alpha1.StepFailed, "the run ended before "+cmp.Or(s.Object, "the step")+" was done", at)
		}
	}
}

func set(s *step, phase v1alpha1.StepPhase, message string, at time.Time) {
	s.Phase, s.Message = phase, shift.Shorten(message)
	if phase != v1alpha1.StepRunning {
		s.EndedAt = stamp(at)
	}
}

// stamp returns a time with the precision of commands.
func stamp(t time.Time) *metav1.MicroTime {
	return &metav1.MicroTime{Time: t.UTC().Truncate(time.Millisecond)}
}
