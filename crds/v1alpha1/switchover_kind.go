package v1alpha1

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/internal/foundation/reason"
)

// shownHash is how many characters of a plan's hash a table shows. They are enough to distinguish plans; an approval needs the
// whole hash.
const shownHash = 12

// switchoverKind describes the kind Switchover. Agents and relays don't get it. They get only its results: ownership maps, and
// orders to stores.
var switchoverKind = &description[*Switchover, SwitchoverSpec, SwitchoverStatus]{
	Names:   Names{Kind: KindSwitchover, Plural: "switchovers", Singular: "switchover", Short: []string{"so"}},
	Level:   1,
	New:     func() *Switchover { return &Switchover{} },
	NewList: func() runtime.Object { return &SwitchoverList{} },
	Parts:   func(s *Switchover) (*SwitchoverSpec, *SwitchoverStatus) { return &s.Spec, &s.Status },
	Common:  func(s *SwitchoverStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            DefaultSwitchover,
	Validate:           ValidateSwitchover,
	ValidateUpdate:     ValidateSwitchoverUpdate,
	ValidateReferences: validateSwitchoverReferences,
	ValidateDelete:     validateSwitchoverDelete,

	Ready: switchoverReady,
	Actions: map[string]func() runtime.Object{
		"approve": func() runtime.Object { return &SwitchoverApproval{} },
		"abort":   func() runtime.Object { return &SwitchoverAbort{} },
	},

	Scope: (*Scope).addSwitchover,

	Feed: toOperators,

	Columns: []column[*Switchover]{
		{"Mode", "What the switchover may count on.", func(s *Switchover) any {
			if s.Spec.DryRun {
				return string(s.Spec.Mode) + ",DryRun"
			}
			return string(s.Spec.Mode)
		}},
		{"Phase", "How far it has come.", func(s *Switchover) any { return orUnset(string(s.Status.Phase)) }},
		{"Moves", "What moves.", func(s *Switchover) any { return moved(&s.Spec) }},
		{"Plan", "The beginning of the plan's hash; an approval names all of it.", func(s *Switchover) any {
			return orUnset(s.Status.PlanHash[:min(shownHash, len(s.Status.PlanHash))])
		}},
		{"Message", "What it waits for, or why it ended.", func(s *Switchover) any { return orUnset(s.Status.Message) }},
	},
	Wide: []column[*Switchover]{
		{"Approver", "Who approved the plan.", func(s *Switchover) any { return orUnset(s.Status.ApprovedBy) }},
	},
	Selectors: func(s *Switchover) fields.Set {
		return fields.Set{"spec.mode": string(s.Spec.Mode), "status.phase": string(s.Status.Phase)}
	},
}

// DefaultSwitchover changes nothing, because an operator must always state what moves, and in which mode.
func DefaultSwitchover(*Switchover) {}

func validateSwitchoverDelete(switchover *Switchover, _ Lookup) field.ErrorList {
	if phase := switchover.Status.Phase; phase.Running() {
		return inUse(switchover, "is in phase %s and holds locks: abort it, or wait until it has ended", phase)
	}
	return nil
}

// moved describes in a few words what a switchover moves.
func moved(spec *SwitchoverSpec) string {
	switch {
	case len(spec.Unitizations) > 0:
		return few(spec.Unitizations, strings.Clone) + " " + moved(&SwitchoverSpec{Evacuate: spec.Evacuate, ReturnToBaseline: spec.ReturnToBaseline})
	case spec.Evacuate != nil && spec.Evacuate.Region != "":
		return "out of region " + spec.Evacuate.Region
	case spec.Evacuate != nil:
		return "out of center " + spec.Evacuate.Center
	case spec.ReturnToBaseline:
		return "to the baseline"
	case len(spec.Moves) == 0 && len(spec.Stores) > 0:
		return few(spec.Stores, func(s StoreTarget) string { return s.Store + ">" + s.ToPrimary })
	}
	return few(spec.Moves, func(move Move) string {
		to := strings.Join(move.ToCenters, "+")
		if move.ToUnit != "" {
			return move.Unit + ">" + move.ToUnit + ">" + to
		}
		return move.Unit + ">" + to
	})
}

// SwitchoverUnserved begins the message of a switchover that ended while a new cell had no ready instance. The leader writes it only from
// level 5 on, because earlier builds would compute another condition Ready.
const SwitchoverUnserved = reason.UnservedText

// switchoverReady reports whether the switchover is done.
func switchoverReady(switchover *Switchover) readiness {
	switch status := &switchover.Status; status.Phase {
	case PhaseDone:
		if reason.OfStatus(status.Message) == reason.Unserved {
			return notReady("NoReadyInstance", status.Message)
		}
		return ready(string(PhaseDone), "everything has moved")
	case "", PhasePlanned:
		if switchover.Spec.DryRun {
			return ready("DryRun", "it moves nothing: see `pentad switchover explain "+switchover.Name+"`")
		}
		return notReady(string(PhasePlanned), "it waits for an approval of its plan")
	default:
		return notReady(string(status.Phase), status.Message)
	}
}
