package v1alpha1

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ShiftsLevel is the level of the estate from which TrafficShifts exist.
const ShiftsLevel = 4

// The subresources of a TrafficShift to which operators post a ShiftDecision.
const (
	// ShiftApprove approves the plan.
	ShiftApprove = "approve"
	// ShiftRollback takes the weights back, as a bad check does.
	ShiftRollback = "rollback"
	// ShiftResume begins the ramp again after a rollback.
	ShiftResume = "resume"
	// ShiftEnd takes everything back now.
	ShiftEnd = "end"
)

// trafficShiftKind describes the kind TrafficShift. Agents and relays get a record of their own kind while it runs.
var trafficShiftKind = &description[*TrafficShift, TrafficShiftSpec, TrafficShiftStatus]{
	Names:   Names{Kind: KindTrafficShift, Plural: "trafficshifts", Singular: "trafficshift", Short: []string{"shift"}},
	Level:   ShiftsLevel,
	New:     func() *TrafficShift { return &TrafficShift{} },
	NewList: func() runtime.Object { return &TrafficShiftList{} },
	Parts:   func(s *TrafficShift) (*TrafficShiftSpec, *TrafficShiftStatus) { return &s.Spec, &s.Status },
	Common:  func(s *TrafficShiftStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            DefaultTrafficShift,
	Validate:           ValidateTrafficShift,
	ValidateUpdate:     validateTrafficShiftUpdate,
	ValidateReferences: validateTrafficShiftReferences,
	ValidateDelete:     validateTrafficShiftDelete,

	Ready: trafficShiftReady,
	Progress: func(s *TrafficShift) Progress {
		phase := s.Status.Phase
		return Progress{Phase: string(phase), Message: s.Status.Message, Warning: phase == ShiftRolledBack || phase == ShiftMissed}
	},
	Actions: map[string]func() runtime.Object{
		ShiftApprove: newShiftDecision, ShiftRollback: newShiftDecision, ShiftResume: newShiftDecision, ShiftEnd: newShiftDecision,
		ShiftExtend: func() runtime.Object { return &ShiftProposal{} },
	},

	Scope: (*Scope).addShift,

	Feed: toOperators,

	Columns: []column[*TrafficShift]{
		{"Phase", "How far it has come.", func(s *TrafficShift) any { return orUnset(string(s.Status.Phase)) }},
		{"Services", "The services whose load moves.", func(s *TrafficShift) any {
			return few(s.Spec.Services, func(service ShiftService) string { return service.Name })
		}},
		{"End", "When everything goes back.", func(s *TrafficShift) any { return orUnset(s.SpecInForce().End) }},
		{"Message", "What it did last, or what it waits for.", func(s *TrafficShift) any { return orUnset(s.Status.Message) }},
	},
	Wide: []column[*TrafficShift]{
		{"Start", "When the ramp begins.", func(s *TrafficShift) any { return orUnset(s.Spec.Start) }},
		{"Approver", "Who approved the plan.", func(s *TrafficShift) any { return orUnset(s.Status.ApprovedBy) }},
	},
	Selectors: func(s *TrafficShift) fields.Set { return fields.Set{"status.phase": string(s.Status.Phase)} },
}

func newShiftDecision() runtime.Object { return &ShiftDecision{} }

// maxDecisionText is the largest length of a text in a ShiftDecision, in bytes.
const maxDecisionText = 1 << 10

func (d *ShiftDecision) validate(action string) (errs field.ErrorList) {
	if len(d.Reason) > maxDecisionText {
		errs = append(errs, field.TooLong(field.NewPath("reason"), "", maxDecisionText))
	}
	if approves := action == ShiftApprove; approves != (d.PlanHash != "") || len(d.PlanHash) > maxDecisionText {
		errs = append(errs, field.Invalid(field.NewPath("planHash"), d.PlanHash[:min(len(d.PlanHash), 64)],
			"must be status.planHash for approve, and empty for the other actions"))
	}
	if d.Force && action != ShiftRollback && action != ShiftEnd {
		errs = append(errs, field.Forbidden(field.NewPath("force"), "only rollback and end can be forced"))
	}
	return errs
}

// Defaults of a TrafficShift.
const (
	defaultStepPercent = 5
	defaultHold        = 5 * time.Minute
)

// DefaultTrafficShift sets the defaults, and gives local times their offsets. It leaves a time as it is if ShiftTimeErrors has an error
// for it. It reads the database of time zones, so only API servers and clients call it.
func DefaultTrafficShift(shift *TrafficShift) {
	spec := &shift.Spec
	addOffsets(spec.TimeZone, &spec.Start, &spec.End)
	if spec.Ramp.StepPercent == 0 {
		spec.Ramp.StepPercent = defaultStepPercent
	}
	if spec.Ramp.Hold == nil {
		spec.Ramp.Hold = &metav1.Duration{Duration: defaultHold}
	}
	for i := range spec.Services {
		if spec.Services[i].Protect == nil {
			spec.Services[i].Protect = new(int32(MostImportant))
		}
	}
}

// HoldFor returns how long each step is watched.
func (r Ramp) HoldFor() time.Duration {
	if r.Hold == nil {
		return defaultHold
	}
	return r.Hold.Duration
}

// Protects reports whether calls of an importance are never dropped for lack of room.
func (s ShiftService) Protects(importance int32) bool {
	if s.Protect == nil {
		return importance <= MostImportant
	}
	return importance <= *s.Protect
}

// Service returns the entry of spec.services with this name.
func (s *TrafficShiftSpec) Service(name string) (ShiftService, bool) {
	i := slices.IndexFunc(s.Services, func(service ShiftService) bool { return service.Name == name })
	if i < 0 {
		return ShiftService{}, false
	}
	return s.Services[i], true
}

// ShiftsOf returns all shifts, sorted by name, including those that have ended.
// If lookup can't list them, it logs an error and returns none. See List.
func ShiftsOf(lookup Lookup) iter.Seq[*TrafficShift] {
	if with, ok := lookup.(interface {
		TrafficShifts() iter.Seq[*TrafficShift]
	}); ok {
		return with.TrafficShifts()
	}
	return listOrLog[*TrafficShift](lookup)
}

func validateTrafficShiftUpdate(shift, old *TrafficShift) field.ErrorList {
	if apiequality.Semantic.DeepEqual(shift.Spec, old.Spec) {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec"),
		"can't be changed, because an approval is for one plan: end or delete this shift, and create another one. "+
			"For a later end or a higher peak, run `pentad shift extend "+shift.Name+"`")}
}

// validateTrafficShiftReferences checks a shift only when it is created. If a policy loses its capacity later, the ramp waits.
func validateTrafficShiftReferences(shift, old *TrafficShift, lookup Lookup) (errs field.ErrorList) {
	if old != nil {
		return nil
	}
	path := field.NewPath("spec")
	for _, name := range slices.Sorted(maps.Keys(shift.Spec.Weights)) {
		errs = append(errs, validateFullCenter(path.Child("weights").Key(name), name, "instances", lookup)...)
	}
	capacities := map[string]bool{}
	for policy := range lookup.Policies() {
		capacities[policy.Spec.Service] = policy.Spec.Capacity != nil
	}
	for i, service := range shift.Spec.Services {
		if !capacities[service.Name] {
			errs = append(errs, notFound(path.Child("services").Index(i).Child("name"), service.Name,
				"must be the service of a ServicePolicy with spec.capacity.callsPerInstance: the plan needs the safe load of an instance"))
		}
	}
	for i := range shift.Spec.Moves {
		errs = append(errs, validateMoveReferences(path.Child("moves").Index(i), &shift.Spec.Moves[i], lookup)...)
	}
	return append(errs, ShiftConflicts(shift, lookup)...)
}

// ShiftConflicts returns an error for each service or store that another approved shift moves at the same time.
func ShiftConflicts(shift *TrafficShift, lookup Lookup) (errs field.ErrorList) {
	for other := range ShiftsOf(lookup) {
		phase := other.Status.Phase
		if other.Name == shift.Name || phase != ShiftScheduled && !phase.Running() || phase == ShiftReturning ||
			!shift.Starts().Before(other.Ends()) || !other.Starts().Before(shift.Ends()) {
			continue
		}
		if store := shift.Status.SharedStore(&other.Status); store != "" {
			errs = append(errs, duplicate(field.NewPath("spec", "moves"), store, fmt.Sprintf(
				"traffic shift %q moves the primary of this store until %s: choose other times, or end that shift", other.Name, other.SpecInForce().End)))
		}
		for i, service := range shift.Spec.Services {
			if _, shared := other.Spec.Service(service.Name); shared {
				errs = append(errs, duplicate(field.NewPath("spec", "services").Index(i).Child("name"), service.Name, fmt.Sprintf(
					"traffic shift %q moves this service until %s, and a service has one shift at a time: choose other times, or end that shift",
					other.Name, other.SpecInForce().End)))
			}
		}
	}
	return errs
}

func validateTrafficShiftDelete(shift *TrafficShift, _ Lookup) field.ErrorList {
	if phase := shift.Status.Phase; phase.Running() {
		return inUse(shift, "is in phase %s, and its load would go back without a check: run `pentad shift end %s` first", phase, shift.Name)
	}
	return nil
}

// trafficShiftReady reports whether the shift has reached its weights.
func trafficShiftReady(shift *TrafficShift) readiness {
	switch status := &shift.Status; status.Phase {
	case ShiftInForce:
		return ready(string(ShiftInForce), "the load is where the spec wants it")
	case "", ShiftPlanned:
		return notReady(string(ShiftPlanned), "it waits for an approval of its plan")
	default:
		return notReady(string(status.Phase), status.Message)
	}
}
