package v1alpha1

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// KindRecoveryPlan is the name of the kind RecoveryPlan.
const KindRecoveryPlan = "RecoveryPlan"

// recoveryPlanKind describes the kind RecoveryPlan. A plan never prevents the deletion of what it names: it stops being Ready.
var recoveryPlanKind = &description[*RecoveryPlan, RecoveryPlanSpec, RecoveryPlanStatus]{
	Names:   Names{Kind: KindRecoveryPlan, Plural: "recoveryplans", Singular: "recoveryplan", Short: []string{"plan"}},
	Level:   RecoveriesLevel,
	New:     func() *RecoveryPlan { return &RecoveryPlan{} },
	NewList: func() runtime.Object { return &RecoveryPlanList{} },
	Parts:   func(p *RecoveryPlan) (*RecoveryPlanSpec, *RecoveryPlanStatus) { return &p.Spec, &p.Status },
	Common:  func(s *RecoveryPlanStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:  defaultRecoveryPlan,
	Validate: validateRecoveryPlan,
	ValidateUpdate: func(p, old *RecoveryPlan) field.ErrorList {
		return immutable(field.NewPath("spec", "evacuate"), p.Spec.Evacuate.Place(), old.Spec.Evacuate.Place(), "create another plan for another place")
	},
	ValidateReferences: validateRecoveryPlanReferences,

	Ready:   recoveryPlanReady,
	Actions: map[string]func() runtime.Object{RecoveryApprove: newRecoveryDecision, RecoveryRevoke: newRecoveryDecision},

	Scope: (*Scope).addRecoveryPlan,

	Feed: toOperators,

	Columns: []column[*RecoveryPlan]{
		{"Leaves", "The place that the plan leaves.", func(p *RecoveryPlan) any { return p.Spec.Evacuate.Place() }},
		{"Ready", "Whether it would work if the place died now.", func(p *RecoveryPlan) any { return string(recoveryPlanReady(p).status) }},
		{"Approver", "Who approved drills and the trigger.", func(p *RecoveryPlan) any {
			if !p.Status.Approval.Covers(p.Status.PlanHash) {
				return unset
			}
			return p.Status.Approval.By
		}},
		{"Drill", "The result of the last drill.", func(p *RecoveryPlan) any {
			return orUnset(string(cmp.Or(p.Status.LastDrill, &DrillRecord{}).Result))
		}},
		{"Message", "What is missing.", func(p *RecoveryPlan) any { return orUnset(recoveryPlanReady(p).message) }},
	},
}

func defaultRecoveryPlan(p *RecoveryPlan) {
	defaultDuration(&p.Spec.FailbackAfter, 150*time.Second)
	if d := p.Spec.Drill; d != nil {
		defaultDuration(&d.Stay, 30*time.Minute)
	}
	if t := p.Spec.Trigger; t != nil {
		defaultDuration(&t.SilentFor, 2*time.Minute)
		t.Action = cmp.Or(t.Action, TriggerPropose)
	}
}

func defaultDuration(d **metav1.Duration, value time.Duration) {
	*d = cmp.Or(*d, &metav1.Duration{Duration: value})
}

func recoveryPlanReady(p *RecoveryPlan) readiness {
	return keptReady(p.Status.Conditions, p.Status.ObservedGeneration == p.Generation)
}

// keptReady keeps the condition Ready that a kind's rules have written, if it is about the present spec.
func keptReady(conditions []metav1.Condition, current bool) readiness {
	c := meta.FindStatusCondition(conditions, ConditionReady)
	if c == nil || !current {
		return readiness{metav1.ConditionUnknown, "Pending", "the leader has not checked this spec yet"}
	}
	return readiness{c.Status, c.Reason, c.Message}
}

// Hash identifies the spec for a standing approval. It has 32 hexadecimal digits.
func (s *RecoveryPlanSpec) Hash() string {
	sum := sha256.Sum256([]byte(asJSON(s)))
	return hex.EncodeToString(sum[:16])
}

// Covers reports whether a, which may be nil, approves a hash.
func (a *Approval) Covers(hash string) bool { return a != nil && a.PlanHash == hash }

// Place returns the place for a sentence, such as "region hangzhou".
func (e Evacuation) Place() string {
	if e.Region != "" {
		return "region " + e.Region
	}
	return "center " + e.Center
}

// Centers returns the names of the declared centers in the place, sorted.
func (e Evacuation) Centers(lookup Lookup) (names []string) {
	for c := range lookup.Centers() {
		if c.Name == e.Center || c.Spec.Region == e.Region {
			names = append(names, c.Name)
		}
	}
	return names
}

// The types of steps, as RecoveryStep.Type returns them.
const (
	StepScale      = "scale"
	StepSwitchover = "switchover"
	StepDrain      = "drain"
	StepShift      = "shift"
	StepHook       = "hook"
	StepApproval   = "approval"
	StepChecks     = "checks"
	// StepRejoin is the first step of each failback. It waits for the place and its stores. Plans don't declare it.
	StepRejoin = "rejoin"
)

// ReservedStepPrefix begins the names of the steps that Pentad adds to a run.
const ReservedStepPrefix = "pentad-"

// Type says what a valid step does.
func (s *RecoveryStep) Type() string { return append(s.types(), StepRejoin)[0] }

func (s *RecoveryStep) types() (names []string) {
	add := func(name string, set bool) {
		if set {
			names = append(names, name)
		}
	}
	add(StepScale, len(s.Scale) > 0)
	add(StepSwitchover, len(s.Switchover)+len(s.Stores) > 0)
	add(StepDrain, s.Drain != nil)
	add(StepShift, s.Shift != nil)
	add(StepHook, s.Hook != "")
	add(StepApproval, s.Approval != nil)
	add(StepChecks, len(s.Checks) > 0)
	return names
}

// TimeLimit returns the timeout of the step, or its default.
func (s *RecoveryStep) TimeLimit() time.Duration {
	switch {
	case s.Timeout != nil:
		return s.Timeout.Duration
	case s.Approval != nil:
		return time.Hour
	}
	return 10 * time.Minute
}
