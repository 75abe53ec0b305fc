package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/elide"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/unitization/switchover"
)

// Describe says in a few words what a step does.
func Describe(s *v1alpha1.StepStatus, failback bool) string {
	either := func(out, back string) string {
		if failback {
			return back
		}
		return out
	}
	switch s.Type() {
	case v1alpha1.StepScale:
		var names []string
		for _, t := range s.Scale {
			names = append(names, cmp.Or(t.Name, t.Application))
		}
		return either("scale up ", "end the scaling of ") + few(names)
	case v1alpha1.StepSwitchover:
		return describeMoves(s)
	case v1alpha1.StepDrain:
		return either("drain", "undrain") + " the centers"
	case v1alpha1.StepShift:
		return either("start a", "end the") + " traffic shift"
	case v1alpha1.StepHook:
		return "call the hook " + s.Hook
	case v1alpha1.StepApproval:
		return "wait for a person"
	case v1alpha1.StepChecks:
		return "wait until the checks are good"
	}
	return "wait until the centers and their stores are back"
}

func describeMoves(s *step) string {
	to := map[string]bool{}
	for _, m := range s.Plan {
		for _, cell := range m.ToCells {
			to[switchover.CellCenter(cell)] = true
		}
	}
	for _, m := range s.StorePlan {
		to[m.ToPrimary] = true
	}
	does := "move " + few(slices.Concat(s.Switchover, s.Stores))
	if len(to) > 0 {
		does += " to " + few(sorted(to))
	} else if s.Problem == "" {
		does += ": " + switchover.NothingToMove
	}
	if s.Supersedes != "" {
		return "take over switchover " + s.Supersedes + ", and " + does
	}
	return does
}

func few(names []string) string {
	const most = 5
	return elide.List(names, most)
}

// notes returns what an approver should know besides the steps.
func (r *run) notes() (notes []string) {
	note := func(format string, names ...string) {
		if len(names) > 0 {
			notes = append(notes, fmt.Sprintf(format, few(names)))
		}
	}
	if o := r.rival(); o != nil && r.supersedes(o) {
		note("the approval supersedes recovery %s", o.Name)
	} else if o != nil {
		note("recovery %s is running, and must end before the approval", o.Name)
	}
	var aborted []string
	for _, abort := range r.yielding(true) {
		aborted = append(aborted, abort.Name)
	}
	note("the approval rolls back these switchovers: %s", aborted...)
	note("Pentad doesn't move this state, and no hook covers it: %s", uncovered(r.RecoveryStatus)...)
	if r.spec.Failback {
		return notes
	}
	undrained, centers := r.undrained(), r.estate.World.Centers
	note("the approval ends a drill's drain of %s", undrained...)
	note("nothing moves into these drained centers, unless you run `pentad center undrain`: %s", slices.DeleteFunc(sorted(centers), func(c string) bool {
		return !centers[c].Drained || r.inside(c) || slices.Contains(undrained, c)
	})...)
	note("no step moves %s", LeftBehind(r.estate, r.RecoveryStatus)...)
	return notes
}

// AllDone is the message of a run in which everything went as planned.
const AllDone = reason.AsPlannedText

// summary returns the message of a run that has passed all stages. It names everything that didn't go as planned.
func (r *run) summary() string {
	var flaws []string
	for _, s := range r.Steps {
		switch {
		case s.Phase == v1alpha1.StepFailed:
			flaws = append(flaws, "step "+s.Name+" failed")
		case s.Phase == v1alpha1.StepSkipped:
			flaws = append(flaws, "step "+s.Name+" was skipped")
		case s.Phase == v1alpha1.StepRunning:
			flaws = append(flaws, "the instances of step "+s.Name+" were not ready yet")
		case reason.OfStatus(s.Message) == reason.Unserved:
			flaws = append(flaws, "step "+s.Name+" moved shards to cells without a ready instance")
		}
	}
	if left := LeftBehind(r.estate, r.RecoveryStatus); len(left) > 0 && !r.spec.Failback {
		flaws = append(flaws, "no step moved "+few(left))
	}
	if len(flaws) > 0 {
		return "the run has ended, but " + few(flaws)
	}
	return AllDone
}
