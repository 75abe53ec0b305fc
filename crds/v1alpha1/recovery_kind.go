package v1alpha1

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// KindRecovery is the name of the kind Recovery.
	KindRecovery = "Recovery"
	// RecoveriesLevel is the level of the estate from which RecoveryPlans, Recoveries and Entries exist.
	RecoveriesLevel = 5
	// maxRecoveryName leaves room for the suffixes of the objects that a run creates.
	maxRecoveryName = 128
)

// The subresources to which operators post a RecoveryDecision.
const (
	// RecoveryApprove approves a run, or one of its approval steps. For a RecoveryPlan, it gives the standing approval.
	RecoveryApprove = "approve"
	// RecoveryRetry begins a failed step again.
	RecoveryRetry = "retry"
	// RecoverySkip lets a run go on without a step. After the run, it ends a scale or a shift that is still in force.
	RecoverySkip = "skip"
	// RecoveryAbort ends a run, and rolls back its Switchovers that are not committed.
	RecoveryAbort = "abort"
	// RecoveryRevoke ends the standing approval of a RecoveryPlan.
	RecoveryRevoke = "revoke"
)

// recoveryKind describes the kind Recovery.
var recoveryKind = &description[*Recovery, RecoverySpec, RecoveryStatus]{
	Names:   Names{Kind: KindRecovery, Plural: "recoveries", Singular: "recovery"},
	Level:   RecoveriesLevel,
	New:     func() *Recovery { return &Recovery{} },
	NewList: func() runtime.Object { return &RecoveryList{} },
	Parts:   func(r *Recovery) (*RecoverySpec, *RecoveryStatus) { return &r.Spec, &r.Status },
	Common:  func(s *RecoveryStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Validate:       validateRecovery,
	ValidateUpdate: validateRecoveryUpdate,
	ValidateDelete: validateRecoveryDelete,

	Ready: func(r *Recovery) readiness {
		if r.Status.Phase == RecoveryDone {
			return ready(string(RecoveryDone), r.Status.Message)
		}
		return notReady(string(cmp.Or(r.Status.Phase, RecoveryPlanned)), cmp.Or(r.Status.Message, "the plan waits for approval"))
	},
	Progress: func(r *Recovery) Progress {
		proposed := r.Status.Phase == RecoveryPlanned && r.Spec.Mode == SwitchoverDisaster
		return Progress{Phase: string(r.Status.Phase), Message: r.Status.Message, Warning: proposed || r.Status.Phase == RecoveryHeld}
	},
	Actions: map[string]func() runtime.Object{
		RecoveryApprove: newRecoveryDecision, RecoveryRetry: newRecoveryDecision, RecoverySkip: newRecoveryDecision, RecoveryAbort: newRecoveryDecision,
	},

	Scope: (*Scope).addRecovery,

	Feed: toOperators,

	Columns: []column[*Recovery]{
		{"Plan", "The plan that it runs.", func(r *Recovery) any { return r.Spec.Plan }},
		{"Mode", "What the run may count on.", func(r *Recovery) any {
			if r.Spec.Failback {
				return string(r.Spec.Mode) + ",Failback"
			}
			return string(r.Spec.Mode)
		}},
		{"Phase", "How far it has come.", func(r *Recovery) any { return orUnset(string(r.Status.Phase)) }},
		{"Message", "What it waits for, or how it ended.", func(r *Recovery) any { return orUnset(r.Status.Message) }},
	},
	Wide: []column[*Recovery]{
		{"Approver", "Who approved the run.", func(r *Recovery) any { return orUnset(cmp.Or(r.Status.Approval, &Approval{}).By) }},
		{"RTO", "Whether writes were back in time.", func(r *Recovery) any { return orUnset(string(r.Status.Figures.RTO.Verdict)) }},
		{"RPO", "Whether the loss was within its objective.", func(r *Recovery) any { return orUnset(string(r.Status.Figures.RPO.Verdict)) }},
	},
	Selectors: func(r *Recovery) fields.Set {
		return fields.Set{"spec.plan": r.Spec.Plan, "spec.mode": string(r.Spec.Mode), "status.phase": string(r.Status.Phase)}
	},
}

// Running reports whether a run in this phase was approved and has not ended.
func (p RecoveryPhase) Running() bool { return p == RecoveryRunning || p == RecoveryHeld }

// Ended reports whether a run in this phase has ended.
func (p RecoveryPhase) Ended() bool {
	return p == RecoveryDone || p == RecoveryAborted || p == RecoverySuperseded
}

// Step returns the step with this name, or nil.
func (s *RecoveryStatus) Step(name string) *StepStatus {
	for i := range s.Steps {
		if s.Steps[i].Name == name {
			return &s.Steps[i]
		}
	}
	return nil
}

func validateRecovery(r *Recovery) field.ErrorList {
	path, spec := field.NewPath("spec"), &r.Spec
	errs := slices.Concat(
		validateMeta(r, apivalidation.NameIsDNSSubdomain),
		validateLength(field.NewPath("metadata", "name"), r.Name, maxRecoveryName),
		validateLabel(path.Child("plan"), spec.Plan, "leave-hangzhou"),
		validateMode(path.Child("mode"), spec.Mode),
		validateOldPrimaries(path.Child("oldPrimaries"), spec.OldPrimaries),
		validateWithoutStandby(path.Child("withoutStandby"), spec.WithoutStandby),
		validateLength(path.Child("reason"), spec.Reason, maxDecisionText),
	)
	if spec.Mode != SwitchoverDisaster {
		terms := SwitchoverSpec{Mode: spec.Mode, OldPrimaries: spec.OldPrimaries, WithoutStandby: spec.WithoutStandby, AcceptDataLoss: spec.AcceptDataLoss}
		return append(errs, onlyInDisaster(path, &terms)...)
	}
	if spec.Failback {
		errs = append(errs, field.Invalid(path.Child("mode"), spec.Mode, "a failback needs both sides: use Planned, or run the plan that leaves the dead place"))
	}
	return errs
}

func validateRecoveryUpdate(r, old *Recovery) field.ErrorList {
	if apiequality.Semantic.DeepEqual(r.Spec, old.Spec) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec"), "can't be changed, because an approval is for one plan: start another Recovery")}
}

func validateRecoveryDelete(r *Recovery, _ Lookup) field.ErrorList {
	if r.Status.Phase.Running() {
		return inUse(r, "is in phase %s: wait for its end, or run `pentad recovery abort %s --reason TEXT`", r.Status.Phase, r.Name)
	}
	for _, s := range r.Status.Steps {
		if s.InForce {
			return inUse(r, "step %s is still in force: fail back, or end it with `pentad recovery skip %s --step %[1]s --reason TEXT`", s.Name, r.Name)
		}
	}
	return nil
}

func newRecoveryDecision() runtime.Object { return &RecoveryDecision{} }

func (d *RecoveryDecision) validate(action string) field.ErrorList {
	step, reason := field.NewPath("step"), field.NewPath("reason")
	errs := validateLength(reason, d.Reason, maxDecisionText)
	approves, aboutStep := action == RecoveryApprove, action == RecoveryRetry || action == RecoverySkip
	if approves != (d.PlanHash != "") || len(d.PlanHash) > maxDecisionText {
		errs = append(errs, field.Invalid(field.NewPath("planHash"), fmt.Sprintf("%.64s", d.PlanHash),
			"must be status.planHash for approve, and empty for the other actions"))
	}
	if aboutStep || approves && d.Step != "" {
		errs = append(errs, validateObjectName(step, fmt.Sprintf("%.64s", d.Step))...)
	} else if d.Step != "" {
		errs = append(errs, field.Forbidden(step, "only approve, retry and skip are about a step"))
	}
	if d.IgnorePrecheck && action != RecoveryRetry && (!approves || d.Step != "") {
		errs = append(errs, field.Forbidden(field.NewPath("ignorePrecheck"), "is only for the approval of a whole run, and for retry"))
	}
	if (aboutStep || action == RecoveryAbort) && strings.TrimSpace(d.Reason) == "" {
		errs = append(errs, field.Required(reason, "must say why, for the report"))
	}
	return errs
}
