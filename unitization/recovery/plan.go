// Package recovery is the logic of a Recovery, as pure functions. Plan copies a RecoveryPlan into a status. Next proposes the following
// status, Accept checks it, and Decide carries out what operators decide. See DESIGN.md.
package recovery

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// Estate is the replicated state at one revision.
type Estate struct {
	World     switchover.World
	Ownership switchover.State
	// Lookup must be a v1alpha1.Lister.
	Lookup v1alpha1.Lookup
	// Incarnation changes when the estate is restored from a backup.
	Incarnation string
}

// run is a Recovery in its estate. Its methods change the status in place.
type run struct {
	*v1alpha1.RecoveryStatus
	estate Estate
	name   string
	spec   *v1alpha1.RecoverySpec
}

type step = v1alpha1.StepStatus

func runOf(e Estate, o *v1alpha1.Recovery) *run { return &run{&o.Status, e, o.Name, &o.Spec} }

func (r *run) disaster() bool { return r.spec.Mode == v1alpha1.SwitchoverDisaster }

func (r *run) inside(center string) bool { return slices.Contains(r.Centers, center) }

// Plan returns the first status of a run. It never fails: a step that can't be planned has a Problem.
func Plan(e Estate, plan *v1alpha1.RecoveryPlanSpec, spec *v1alpha1.RecoverySpec) v1alpha1.RecoveryStatus {
	plan = plan.DeepCopy()
	r := &run{estate: e, spec: spec, RecoveryStatus: &v1alpha1.RecoveryStatus{
		Phase: v1alpha1.RecoveryPlanned, Message: "the plan waits for approval", Incarnation: e.Incarnation,
		Evacuate: plan.Evacuate, Centers: plan.Evacuate.Centers(e.Lookup), Objectives: plan.Objectives, OtherState: plan.OtherState,
		FailbackAfter: *cmp.Or(plan.FailbackAfter, &metav1.Duration{}),
	}}
	stages, undone := plan.Stages, spec.Mode
	if spec.Failback {
		stages = r.reverse(stages)
		if last := LastDeparture(e.Lookup, spec.Plan); last != nil {
			undone = last.Spec.Mode
		}
	}
	number := int32(1)
	for _, stage := range stages {
		before := len(r.Steps)
		for _, s := range stage.Steps {
			if len(s.Modes) == 0 || slices.Contains(s.Modes, spec.Mode) || slices.Contains(s.Modes, undone) && !verifies(s) {
				r.Steps = append(r.Steps, step{RecoveryStep: s, Stage: number, StepState: v1alpha1.StepState{Phase: v1alpha1.StepPending}})
			}
		}
		if len(r.Steps) > before {
			number++
		}
	}
	r.replan()
	return *r.RecoveryStatus
}

func verifies(s v1alpha1.RecoveryStep) bool { return s.Approval != nil || len(s.Checks) > 0 }

func moves(s v1alpha1.RecoveryStep) bool { return len(s.Switchover)+len(s.Stores) > 0 }

// reverse returns the stages of a failback. A drained center takes no units, so no drain ends later than the first switchover begins.
func (r *run) reverse(stages []v1alpha1.RecoveryStage) []v1alpha1.RecoveryStage {
	back := []v1alpha1.RecoveryStage{{Steps: []v1alpha1.RecoveryStep{{
		Name: v1alpha1.ReservedStepPrefix + v1alpha1.StepRejoin, Timeout: &metav1.Duration{Duration: r.FailbackAfter.Duration + time.Hour},
	}}}}
	var last []v1alpha1.RecoveryStage
	undrain := 0 // the index of the stage before the first switchover
	for _, stage := range slices.Backward(stages) {
		if undrain == 0 && slices.ContainsFunc(stage.Steps, moves) {
			undrain, back = len(back), append(back, v1alpha1.RecoveryStage{})
		}
		var acting, verifying v1alpha1.RecoveryStage
		for _, s := range stage.Steps {
			into := &acting
			if verifies(s) {
				into = &verifying
			} else if s.Drain != nil && undrain > 0 {
				into = &back[undrain]
			}
			into.Steps = append(into.Steps, s)
		}
		back, last = append(back, acting), append(last, verifying)
	}
	return append(back, last...)
}

// LastDeparture returns the last approved run of a plan that is not a failback, or nil.
func LastDeparture(lookup v1alpha1.Lookup, plan string) (last *v1alpha1.Recovery) {
	for o := range v1alpha1.List[*v1alpha1.Recovery](lookup) {
		if at := o.Status.StartedAt; o.Spec.Plan == plan && !o.Spec.Failback && at != nil && (last == nil || last.Status.StartedAt.Before(at)) {
			last = o
		}
	}
	return last
}

// replan plans each switchover that is still to come from the ownership that the earlier ones will leave, and renews the hash.
func (r *run) replan() {
	if r.StartedAt == nil {
		r.addTakeovers()
		r.Notes = r.notes()
	}
	e := r.settled()
	for i := range r.Steps {
		s := &r.Steps[i]
		if !moves(s.RecoveryStep) || finished(s) || s.Phase == v1alpha1.StepRunning && s.Object != "" {
			continue
		}
		_, plan, problem := r.planStep(e, s)
		s.Plan, s.StorePlan = shown(plan)
		s.Problem = problem
		if problem == "" {
			e.Ownership = e.Ownership.After(plan, s.Supersedes)
		}
	}
	r.PlanHash = r.hash()
}

func finished(s *step) bool { return s.Phase == v1alpha1.StepDone || s.Phase == v1alpha1.StepSkipped }

// hash covers what an operator approves. It has no progress and no measurement.
func (r *run) hash() string {
	parts := []any{r.spec, r.Evacuate, r.Centers, r.FailbackAfter}
	for _, s := range r.Steps {
		s.Problem, s.StepState = "", v1alpha1.StepState{}
		parts = append(parts, s)
	}
	encoded, _ := json.Marshal(parts) // the types of the API can always be encoded
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:16])
}
