package recovery

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
)

// maxDecisions is how many decisions a status keeps.
const maxDecisions = 100

// Decide writes a decision of an operator into o. Repeating the last one changes nothing, unless it applies again. After an error, o is unchanged.
func Decide(e Estate, o *v1alpha1.Recovery, d v1alpha1.DecisionRecord) *field.Error {
	r := runOf(e, o.DeepCopy())
	var err *field.Error
	switch s, why := r.Step(d.Step), obsolete(e, o, d.At.Time); {
	case d.Step != "" && s == nil:
		err = field.Invalid(field.NewPath("step"), d.Step, "the run has no such step: `pentad recovery explain "+o.Name+"` lists them")
	case r.Phase.Ended() && d.Action == v1alpha1.RecoverySkip && s.InForce && !r.repeats(d):
		s.InForce = false
	case r.Phase.Ended():
		err = r.wrongPhase("the run has ended, and each runs once: start another one")
	case d.Action == v1alpha1.RecoveryAbort:
		r.end(v1alpha1.RecoveryAborted, fmt.Sprintf("aborted by %s: %s. What was committed or drained stays until a failback", d.By, d.Reason), d.At.Time)
	case why != "":
		err = r.wrongPhase(why)
	case s == nil && r.Approval.Covers(r.PlanHash) && d.PlanHash == r.PlanHash && (!d.IgnorePrecheck || r.repeats(d)):
		return nil
	case s == nil:
		err = r.approve(d)
	case r.Phase == v1alpha1.RecoveryPlanned:
		err = r.wrongPhase("approve the run first")
	default:
		err = r.decideStep(s, d)
	}
	if err != nil {
		if r.repeats(d) && (d.PlanHash == "" || d.PlanHash == r.PlanHash) {
			return nil
		}
		return err
	}
	if r.Decisions = append(r.Decisions, d); len(r.Decisions) > maxDecisions {
		r.Decisions = slices.Delete(r.Decisions, 1, 2)
	}
	if !r.Phase.Ended() { // the leader holds the run again if it needs another decision
		r.Phase, r.Message = v1alpha1.RecoveryRunning, "the run goes on after a decision by "+d.By
	}
	o.Status = *r.RecoveryStatus
	return nil
}

// StepAllows reports whether the state of a run and of one of its steps allows a decision about the step.
func StepAllows(o *v1alpha1.Recovery, s v1alpha1.StepStatus, action string) bool {
	if !o.Status.Phase.Running() {
		return action == v1alpha1.RecoverySkip && s.InForce
	}
	r := run{RecoveryStatus: &o.Status}
	return r.decideStep(&s, v1alpha1.DecisionRecord{Action: action, PlanHash: r.PlanHash}) == nil
}

func (r *run) repeats(d v1alpha1.DecisionRecord) bool {
	if len(r.Decisions) == 0 {
		return false
	}
	last := r.Decisions[len(r.Decisions)-1]
	last.At = d.At
	return last == d
}

func (r *run) wrongPhase(why string) *field.Error {
	return field.Invalid(field.NewPath("status", "phase"), string(r.Phase), why)
}

func (r *run) wrongHash(hash string) *field.Error {
	return field.Invalid(field.NewPath("planHash"), hash, "is not the hash of what would move now: review the plan with `pentad recovery approve "+r.name+"`")
}

// approve makes the first plan again, because an approval counts only for what the approver saw. Each step does so too when it begins.
func (r *run) approve(d v1alpha1.DecisionRecord) *field.Error {
	if o := r.rival(); o != nil && !r.supersedes(o) {
		return r.wrongPhase(fmt.Sprintf("recovery %s is %s, and only a Disaster supersedes it: wait for its end, or abort it", o.Name, o.Status.Phase))
	}
	if r.StartedAt == nil {
		r.replan()
		r.StartedAt, r.Owners = &d.At, r.owners()
	}
	if d.PlanHash != r.PlanHash {
		return r.wrongHash(d.PlanHash)
	}
	r.Approval = &v1alpha1.Approval{PlanHash: d.PlanHash, By: d.By, At: d.At}
	for i := range r.Steps {
		if s := &r.Steps[i]; s.Phase == v1alpha1.StepRunning && reason.OfStatus(s.Message) == reason.MovesChanged {
			s.StartedAt = &d.At // the wait for the approval doesn't count against the timeout
		}
	}
	return nil
}

func (r *run) owners() (all []v1alpha1.ShardOwner) {
	for _, name := range sorted(scopeOf(r.estate.World, r.Steps...).unitizations) {
		if m := r.estate.Ownership.Maps[name]; m != nil {
			for _, s := range m.Ranges {
				shards := v1alpha1.ShardRange{From: int32(s.From), To: int32(s.To)}
				all = append(all, v1alpha1.ShardOwner{Unitization: name, ShardRange: shards, Unit: s.Unit, Cells: s.Cells})
			}
		}
	}
	return all
}

func (r *run) decideStep(s *step, d v1alpha1.DecisionRecord) *field.Error {
	refuse := func(why string) *field.Error {
		return field.Invalid(field.NewPath("step"), s.Name, fmt.Sprintf("is %s: %s", s.Phase, why))
	}
	running := s.Phase == v1alpha1.StepRunning
	switch {
	case d.Action == v1alpha1.RecoveryApprove:
		if !running || s.Approval == nil {
			return refuse("only an approval step that waits can be approved")
		}
		if d.PlanHash != r.PlanHash {
			return r.wrongHash(d.PlanHash)
		}
		set(s, v1alpha1.StepDone, "approved by "+d.By, d.At.Time)
	case finished(s):
		return refuse("there is nothing to " + d.Action)
	case running && moves(s.RecoveryStep) && s.Object != "":
		return refuse("its switchover must end first: see `pentad switchover explain " + s.Object + "`")
	case d.Action == v1alpha1.RecoverySkip:
		set(s, v1alpha1.StepSkipped, "skipped by "+d.By+": "+d.Reason, d.At.Time)
	case s.Phase == v1alpha1.StepFailed || running && moves(s.RecoveryStep):
		s.Phase, s.Object, s.EndedAt, s.Message = v1alpha1.StepPending, "", nil, "retried by "+d.By
	default:
		return refuse("only a failed step can be retried")
	}
	s.InForce = s.InForce && s.Shift == nil
	return nil
}
