package recovery

import (
	"fmt"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// programsStartWithin is how long a run waits for programs before it asks for a person.
const programsStartWithin = 2 * time.Minute

// awaitPrograms returns what a run whose steps have ended still waits for, or an empty string. A program under pentad run starts only after
// its move. No step waits for it, because one that fails must not keep the later steps from the other programs.
func (r *round) awaitPrograms() string {
	for _, s := range r.Steps {
		if s.Phase != v1alpha1.StepDone || r.seen.NotServing == nil {
			continue
		}
		problem := r.seen.NotServing(s.Plan)
		if problem == "" {
			continue
		}

		back := "failback " + r.spec.Plan
		if r.spec.Failback {
			back = "start " + r.spec.Plan + " --mode Planned"
		}
		text := fmt.Sprintf("everything has moved, but %s. To go back, run `pentad recovery abort %s --reason TEXT` and `pentad recovery %s`",
			problem, r.name, back)

		if r.seen.Now.Sub(s.EndedAt.Time) >= programsStartWithin {
			r.held = text
		}
		return text
	}
	return ""
}

// awaitedPrograms reports whether the run has gone on after its last step. Only an operator's decision ends a step outside a round.
func (r *run) awaitedPrograms() bool {
	var last *step
	for i := range r.Steps {
		switch s := &r.Steps[i]; {
		case !r.passed(s):
			return false
		case s.EndedAt != nil && (last == nil || s.EndedAt.After(last.EndedAt.Time)):
			last = s
		}
	}

	if last == nil || last.Phase != v1alpha1.StepDone || last.Approval != nil || !r.Approval.Covers(r.PlanHash) {
		return false
	}
	return r.EndedAt == nil || r.EndedAt.After(last.EndedAt.Time)
}

// addPrograms counts the time from the beginning of a pause until the programs served.
func (r *run) addPrograms(rto *tally) {
	if r.Phase != v1alpha1.RecoveryDone {
		rto.lacks("a program has not begun to serve")
		return
	}

	if sign := r.Figures.LastSignOfLife; r.disaster() && sign != nil {
		rto.add(r.EndedAt.Sub(sign.Time))
	}
	for i := range r.Switchovers {
		if c := &r.Switchovers[i]; c.Phase == v1alpha1.PhaseDone && len(c.Plan) > 0 && !reached(c, v1alpha1.PhaseFrozen).IsZero() {
			rto.add(r.EndedAt.Sub(reached(c, v1alpha1.PhaseFrozen)))
		}
	}
}
