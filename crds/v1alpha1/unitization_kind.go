package v1alpha1

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// DefaultPermit is the default lifetime of permits.
const DefaultPermit = 5 * time.Second

// unitizationKind describes the kind Unitization.
var unitizationKind = &description[*Unitization, UnitizationSpec, UnitizationStatus]{
	Names:   Names{Kind: KindUnitization, Plural: "unitizations", Singular: "unitization", Short: []string{"uz"}},
	Level:   1,
	New:     func() *Unitization { return &Unitization{} },
	NewList: func() runtime.Object { return &UnitizationList{} },
	Parts:   func(u *Unitization) (*UnitizationSpec, *UnitizationStatus) { return &u.Spec, &u.Status },
	Common:  func(s *UnitizationStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            DefaultUnitization,
	Validate:           ValidateUnitization,
	ValidateUpdate:     ValidateUnitizationUpdate,
	ValidateReferences: validateUnitizationReferences,
	ValidateDelete:     validateUnitizationDelete,

	Ready:    func(u *Unitization) readiness { return ifWritable(u.Status.Conditions, unitizationReady(u)) },
	Reported: []string{ConditionWritable},

	Scope: (*Scope).addUnitization,

	Feed: toAgentsAndRelays,

	Columns: []column[*Unitization]{
		{"Shards", "The number of shards.", func(u *Unitization) any { return int64(u.Spec.Shards) }},
		{"Epoch", "The version of the ownership map that holds now.", func(u *Unitization) any {
			return orUnset(u.Status.Epoch)
		}},
		{"Units", "The units, and who owns what now with -o yaml.", func(u *Unitization) any {
			return few(u.Spec.Units, func(unit Unit) string { return unit.Name })
		}},
		{"Frozen", "The shards that take reads only now.", func(u *Unitization) any { return frozen(u.Status.Ranges) }},
		{"Switchover", "The one that moves shards now.", func(u *Unitization) any { return movers(u.Status.Ranges) }},
		writableColumn(func(u *Unitization) []metav1.Condition { return u.Status.Conditions }),
	},
	Wide: []column[*Unitization]{
		{"Isolation", "What units do when their permits end.", func(u *Unitization) any { return string(u.Spec.Isolation) }},
		{"Services", "The services that are routed by the units.", func(u *Unitization) any {
			return few(u.Spec.Services, func(service ServiceBinding) string { return service.Name })
		}},
	},
}

// DefaultUnitization sets the defaults: units and services are Sharded, permits last 5 s, and units stop when their permits end.
func DefaultUnitization(unitization *Unitization) {
	spec := &unitization.Spec
	for i := range spec.Units {
		if spec.Units[i].Type == "" {
			spec.Units[i].Type = UnitSharded
		}
	}
	for i := range spec.Services {
		if spec.Services[i].Type == "" {
			spec.Services[i].Type = UnitSharded
		}
	}
	if spec.Isolation == "" {
		spec.Isolation = IsolationStop
	}
	if spec.Permit.Duration == nil {
		spec.Permit.Duration = &metav1.Duration{Duration: DefaultPermit}
	}
	if spec.Hold != nil {
		defaultDuration(&spec.Hold.Timeout, defaultHoldTimeout)
	}
}

func validateUnitizationDelete(unitization *Unitization, _ Lookup) field.ErrorList {
	if by := movedBy(unitization); by != "" {
		return inUse(unitization, "switchover %q moves its shards now: wait until it has ended, or abort it", by)
	}
	return nil
}

// frozen returns the shards that accept only reads, such as 0-24,50.
func frozen(ranges []OwnedRange) string {
	var closed []ShardRange
	for _, r := range ranges {
		if r.State == RangeFrozen {
			closed = append(closed, r.ShardRange)
		}
	}
	return few(closed, func(r ShardRange) string {
		if r.From == r.To {
			return strconv.Itoa(int(r.From))
		}
		return fmt.Sprintf("%d-%d", r.From, r.To)
	})
}

// movers returns the names of the switchovers that move ranges, each once.
func movers(ranges []OwnedRange) string {
	var names []string
	for _, r := range ranges {
		if r.Switchover != "" && !slices.Contains(names, r.Switchover) {
			names = append(names, r.Switchover)
		}
	}
	return few(names, func(name string) string { return name })
}

// unitizationReady reports whether the ownership map lets every shard accept writes.
func unitizationReady(unitization *Unitization) readiness {
	if shards := frozen(unitization.Status.Ranges); shards != unset {
		return notReady("Frozen", "shards "+shards+" take reads only; switchovers that move shards: "+
			movers(unitization.Status.Ranges))
	}
	return ready("Open", "every shard takes writes")
}
