package v1alpha1

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// MaxRecoveryStages is the most stages of a plan, and MaxRecoverySteps the most steps in all of them.
	MaxRecoveryStages = 32
	MaxRecoverySteps  = 128
	// MaxSwitchoverUnitizations is the most Unitizations that a step or a Switchover names.
	MaxSwitchoverUnitizations = 1024

	maxSchedule     = 256
	maxRecoveryTime = 24 * time.Hour
)

// validateRecoveryPlan leaves the meaning of the schedule and of its zone to the API server, because they depend on a library and a database.
func validateRecoveryPlan(p *RecoveryPlan) field.ErrorList {
	path, spec := field.NewPath("spec"), &p.Spec
	errs := slices.Concat(
		validateMeta(p, apivalidation.NameIsDNSLabel),
		validateEvacuation(path.Child("evacuate"), &spec.Evacuate),
		validateRecoveryTime(path.Child("objectives", "rto"), spec.Objectives.RTO, time.Millisecond),
		validateRecoveryTime(path.Child("objectives", "rpo"), spec.Objectives.RPO, 0),
		validateRecoveryTime(path.Child("failbackAfter"), spec.FailbackAfter, 0),
		validateRecoveryStages(path.Child("stages"), spec.Stages),
		validateOtherState(path.Child("otherState"), spec),
	)
	if d, path := spec.Drill, path.Child("drill"); d != nil {
		if d.Schedule == "" {
			errs = append(errs, field.Required(path.Child("schedule"), `must have the five fields of cron, as in "0 3 * * 2"`))
		}
		errs = slices.Concat(errs, validateLength(path.Child("schedule"), d.Schedule, maxSchedule),
			validateLength(path.Child("timeZone"), d.TimeZone, maxZoneName),
			validateRecoveryTime(path.Child("stay"), d.Stay, 0), validateShiftChecks(path.Child("checks"), d.Checks))
	}
	if t, path := spec.Trigger, path.Child("trigger"); t != nil {
		errs = slices.Concat(errs, validateRecoveryTime(path.Child("silentFor"), t.SilentFor, time.Minute),
			validateEnum(path.Child("action"), t.Action, TriggerPropose, TriggerRun))
	}
	return errs
}

func validateRecoveryTime(path *field.Path, d *metav1.Duration, least time.Duration) field.ErrorList {
	if d != nil && (d.Duration < least || d.Duration > maxRecoveryTime) {
		return field.ErrorList{field.Invalid(path, d.Duration.String(), fmt.Sprintf("must be from %s to 24h", least))}
	}
	return nil
}

func validateLength(path *field.Path, text string, most int) field.ErrorList {
	if len(text) > most {
		return field.ErrorList{field.TooLong(path, "", most)}
	}
	return nil
}

// validateDistinct checks the length of a list, each item, and that no item is repeated.
func validateDistinct[T comparable](path *field.Path, items []T, most int, check func(*field.Path, T) field.ErrorList) (errs field.ErrorList) {
	if len(items) > most {
		return field.ErrorList{field.TooMany(path, len(items), most)}
	}
	for i, item := range items {
		errs = append(errs, check(path.Index(i), item)...)
		if slices.Contains(items[:i], item) {
			errs = append(errs, duplicate(path.Index(i), item, "once is enough"))
		}
	}
	return errs
}

func validateObjectName(path *field.Path, name string) field.ErrorList {
	return validateLabel(path, name, "users")
}

func validateMode(path *field.Path, mode SwitchoverMode) field.ErrorList {
	return validateEnum(path, mode, SwitchoverPlanned, SwitchoverDisaster, SwitchoverDrill)
}

func validateRecoveryStages(path *field.Path, stages []RecoveryStage) (errs field.ErrorList) {
	switch {
	case len(stages) == 0:
		return field.ErrorList{field.Required(path, "must have a stage: `pentad recovery init` writes a plan for the estate")}
	case len(stages) > MaxRecoveryStages:
		return field.ErrorList{field.TooMany(path, len(stages), MaxRecoveryStages)}
	}
	var names []string
	for i, stage := range stages {
		path := path.Index(i).Child("steps")
		switch n := len(names) + len(stage.Steps); {
		case len(stage.Steps) == 0:
			errs = append(errs, field.Required(path, "must have a step, as in {name: users, switchover: [users]}"))
		case n > MaxRecoverySteps:
			return append(errs, field.Invalid(path, n, fmt.Sprintf("a plan has at most %d steps: name several Unitizations in one step", MaxRecoverySteps)))
		}
		for j, step := range stage.Steps {
			errs = append(errs, validateRecoveryStep(path.Index(j), &step)...)
			if slices.Contains(names, step.Name) {
				errs = append(errs, duplicate(path.Index(j).Child("name"), step.Name, "each step of a plan needs its own name"))
			}
			names = append(names, step.Name)
		}
	}
	return errs
}

func validateRecoveryStep(path *field.Path, s *RecoveryStep) field.ErrorList {
	errs := slices.Concat(
		validateObjectName(path.Child("name"), s.Name),
		validateDistinct(path.Child("modes"), s.Modes, 3, validateMode),
		validateRecoveryTime(path.Child("timeout"), s.Timeout, time.Second),
		validateDistinct(path.Child("scale"), s.Scale, MaxShiftServices, validateScaleTarget),
		validateDistinct(path.Child("switchover"), s.Switchover, MaxSwitchoverUnitizations, validateObjectName),
		validateDistinct(path.Child("stores"), s.Stores, MaxSwitchoverStores, validateObjectName),
		validateShiftChecks(path.Child("checks"), s.Checks),
	)
	if strings.HasPrefix(s.Name, ReservedStepPrefix) {
		errs = append(errs, field.Invalid(path.Child("name"), s.Name, "must not begin with "+ReservedStepPrefix+", which is for the steps that Pentad adds"))
	}
	if types := s.types(); len(types) != 1 {
		errs = append(errs, field.Invalid(path, strings.Join(types, ", "),
			"must have exactly one of scale, switchover (or stores), drain, shift, hook, approval and checks, as in `switchover: [users]` or `drain: {}`"))
	}
	if s.OnFailure != "" {
		errs = append(errs, validateEnum(path.Child("onFailure"), s.OnFailure, FailureHold, FailureContinue)...)
	}
	if t := s.Type(); s.OnFailure == FailureContinue && (t == StepSwitchover || t == StepApproval) {
		errs = append(errs, field.Invalid(path.Child("onFailure"), s.OnFailure, "must be Hold: only a person lets a run pass a failed "+t))
	}
	if s.Hook != "" {
		errs = append(errs, validateLabel(path.Child("hook"), s.Hook, "move-consumers")...)
	}
	if s.Approval != nil {
		errs = append(errs, validateLength(path.Child("approval", "message"), s.Approval.Message, maxDecisionText)...)
	}
	if shift, path := s.Shift, path.Child("shift"); shift != nil {
		errs = slices.Concat(errs, validateShiftServices(path.Child("services"), shift.Services), validateShiftWeights(path.Child("weights"), shift.Weights),
			validateBetween(path.Child("ramp", "stepPercent"), shift.Ramp.StepPercent, 0, 100), validateRampHold(path, shift.Ramp),
			validateShiftChecks(path.Child("checks"), shift.Checks))
	}
	return errs
}

func validateScaleTarget(path *field.Path, t ScaleTarget) field.ErrorList {
	switch {
	case t.Application == "":
		return append(validateSubdomain(path.Child("name"), t.Name, "orders"), validateCalls(path.Child("peak"), t.Peak)...)
	case t.Name != "" || t.Peak != 0:
		return field.ErrorList{field.Invalid(path, t, "must have either name and peak, or only application")}
	}
	return validateSubdomain(path.Child("application"), t.Application, "orders")
}

// validateRecoveryPlanReferences checks only a changed spec. Readiness finds what disappears later.
func validateRecoveryPlanReferences(p, old *RecoveryPlan, lookup Lookup) (errs field.ErrorList) {
	if old != nil && old.Spec.Hash() == p.Spec.Hash() {
		return nil
	}
	path, inside := field.NewPath("spec"), p.Spec.Evacuate.Centers(lookup)
	if len(inside) == 0 {
		errs = append(errs, notFound(path.Child("evacuate"), p.Spec.Evacuate.Place(), "must be a declared Center, or the region of one"))
	}
	for i, stage := range p.Spec.Stages {
		for j, step := range stage.Steps {
			path := path.Child("stages").Index(i).Child("steps").Index(j)
			errs = slices.Concat(errs, validateDeclared(path.Child("switchover"), step.Switchover, KindUnitization, lookup.Unitization),
				validateDeclared(path.Child("stores"), step.Stores, KindStore, lookup.Store))
			if step.Shift == nil {
				continue
			}
			for _, center := range slices.Sorted(maps.Keys(step.Shift.Weights)) {
				path := path.Child("shift", "weights").Key(center)
				errs = append(errs, validateFullCenter(path, center, "instances", lookup)...)
				if slices.Contains(inside, center) {
					errs = append(errs, field.Invalid(path, center, "must be outside the place that the plan leaves"))
				}
			}
		}
	}
	return errs
}

func validateDeclared[O any](path *field.Path, names []string, kind string, get func(string) (O, bool)) (errs field.ErrorList) {
	for i, name := range names {
		if _, ok := get(name); !ok {
			errs = append(errs, notFound(path.Index(i), name, "must be the name of a declared "+kind))
		}
	}
	return errs
}
