package v1alpha1

import (
	"fmt"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// CenterRole is the role of a center.
//
// +enum
type CenterRole string

const (
	// CenterFull is a center that runs workloads. Its servers may vote.
	CenterFull CenterRole = "Full"
	// CenterArbiter is a center whose server only votes. It can't have clusters.
	CenterArbiter CenterRole = "Arbiter"
)

// CenterPhase says whether units may move into a center.
//
// +enum
type CenterPhase string

const (
	// CenterOpen accepts units.
	CenterOpen CenterPhase = "Open"
	// CenterDraining keeps its units, but accepts no new ones.
	CenterDraining CenterPhase = "Draining"
	// CenterClosed accepts no units.
	CenterClosed CenterPhase = "Closed"
)

// Center is a data center in a region.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Center struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	Spec CenterSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status CenterStatus `json:"status,omitempty"`
}

// CenterSpec is the declared part of a Center.
type CenterSpec struct {
	// region is the city or area of the center. It can't be changed.
	Region string `json:"region"`
	// role is Full (the center runs workloads) or Arbiter (its server only votes).
	// +optional
	// +default="Full"
	Role CenterRole `json:"role,omitempty"`
	// phase is Open, Draining or Closed. Units may move only into an Open center.
	// +optional
	// +default="Open"
	Phase CenterPhase `json:"phase,omitempty"`
}

// TakesUnits reports whether units may move into the center. A center without a phase is Open: it was declared before there were
// phases.
func (s CenterSpec) TakesUnits() bool {
	return s.Role == CenterFull && (s.Phase == CenterOpen || s.Phase == "")
}

// declared returns the spec with the default phase if it has none. The API reads stored objects with defaults and the state machine
// reads them without, and both must agree on whether a spec has changed.
func (s CenterSpec) declared() CenterSpec {
	if s.Phase == "" {
		s.Phase = CenterOpen
	}
	return s
}

// CenterStatus is the observed part of a Center.
type CenterStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has Ready.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// CenterList is a list of Centers.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type CenterList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Center `json:"items"`
}

// centerKind describes the kind Center.
var centerKind = &description[*Center, CenterSpec, CenterStatus]{
	Names:   Names{Kind: KindCenter, Plural: "centers", Singular: "center", Short: []string{"ctr"}},
	Level:   1,
	New:     func() *Center { return &Center{} },
	NewList: func() runtime.Object { return &CenterList{} },
	Parts:   func(c *Center) (*CenterSpec, *CenterStatus) { return &c.Spec, &c.Status },
	Common:  func(s *CenterStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:            DefaultCenter,
	Validate:           ValidateCenter,
	ValidateUpdate:     ValidateCenterUpdate,
	ValidateReferences: validateCenterReferences,
	ValidateDelete:     validateCenterDelete,
	SameSpec:           func(a, b *CenterSpec) bool { return a.declared() == b.declared() },

	Status: centerStatus,
	Ready:  centerReady,

	Feed: toAgentsAndRelays,

	Columns: []column[*Center]{
		{"Region", "The city that the center is in.", func(c *Center) any { return c.Spec.Region }},
		{"Role", "Full runs workloads, Arbiter only votes.", func(c *Center) any { return string(c.Spec.Role) }},
		{"Phase", "Units may move into an Open center only.", shownPhase},
	},
	Selectors: func(c *Center) fields.Set {
		return fields.Set{
			"spec.region": c.Spec.Region, "spec.role": string(c.Spec.Role), "spec.phase": string(c.Spec.Phase),
		}
	},
}

// shownPhase returns the phase of a center, with a mark if the center is drained.
func shownPhase(center *Center) any {
	if _, drained := center.Drained(); drained {
		return string(center.Spec.Phase) + ",Drained"
	}
	return string(center.Spec.Phase)
}

// DefaultCenter sets the defaults: role Full and phase Open.
func DefaultCenter(center *Center) {
	if center.Spec.Role == "" {
		center.Spec.Role = CenterFull
	}
	center.Spec = center.Spec.declared()
}

// ValidateCenter validates a Center. Its name and its region must be DNS-1123 labels, because they become parts of other names.
func ValidateCenter(center *Center) field.ErrorList {
	errs := validateMeta(center, apivalidation.NameIsDNSLabel)
	spec := field.NewPath("spec")
	errs = append(errs, validateLabel(spec.Child("region"), center.Spec.Region, "hangzhou")...)
	errs = append(errs, validateEnum(spec.Child("role"), center.Spec.Role, CenterFull, CenterArbiter)...)
	phase := center.Spec.declared().Phase
	return append(errs, validateEnum(spec.Child("phase"), phase, CenterOpen, CenterDraining, CenterClosed)...)
}

// ValidateCenterUpdate checks that the region stays the same.
func ValidateCenterUpdate(center, old *Center) field.ErrorList {
	return immutable(field.NewPath("spec", "region"), center.Spec.Region, old.Spec.Region, "a center does not move")
}

func validateCenterReferences(center, _ *Center, lookup Lookup) field.ErrorList {
	if center.Spec.Role != CenterArbiter {
		return nil
	}
	if cluster, ok := lookup.ClusterIn(center.Name); ok {
		return field.ErrorList{field.Invalid(field.NewPath("spec", "role"), center.Spec.Role, fmt.Sprintf(
			"cluster %q is in this center, and no cluster may be in an Arbiter center: delete its clusters first, or keep Full",
			cluster))}
	}
	return nil
}

func validateCenterDelete(center *Center, lookup Lookup) field.ErrorList {
	var errs field.ErrorList
	// Cells and members of stores are in clusters, so this also covers them.
	if cluster, ok := lookup.ClusterIn(center.Name); ok {
		errs = append(errs, inUse(center, "cluster %q is in this center: delete its clusters first", cluster)...)
	}
	lastOfRegion := true
	for other := range lookup.Centers() {
		if other.Name != center.Name && other.Spec.Region == center.Spec.Region {
			lastOfRegion = false
			break
		}
	}
	for shift := range ShiftsOf(lookup) {
		if _, named := shift.Spec.Weights[center.Name]; named && !shift.Status.Phase.Ended() {
			return append(errs, inUse(center, "traffic shift %q names it in spec.weights: end the shift first", shift.Name)...)
		}
	}
	for policy := range lookup.Policies() {
		where, ok := names(policy, center, lastOfRegion)
		if ok {
			return append(errs, inUse(center, "service policy %q names it in %s: change the policy first",
				policy.Name, where)...)
		}
	}
	return errs
}

// names returns the path of the field in which a policy names the center, or names its region if it has no other center.
func names(policy *ServicePolicy, center *Center, lastOfRegion bool) (*field.Path, bool) {
	if _, ok := policy.Spec.Weights[center.Name]; ok {
		return field.NewPath("spec", "weights"), true
	}
	for i, tier := range policy.Spec.Failover {
		path := field.NewPath("spec", "failover").Index(i)
		for j, name := range tier.Centers {
			if name == center.Name {
				return path.Child("centers").Index(j), true
			}
		}
		for j, name := range tier.Regions {
			if lastOfRegion && name == center.Spec.Region {
				return path.Child("regions").Index(j), true
			}
		}
	}
	return nil, false
}

func centerStatus(center *Center, _ Lookup) CenterStatus {
	return CenterStatus{ObservedGeneration: center.Generation}
}

// centerReady reports whether units may move in. An Arbiter is always ready.
func centerReady(center *Center) readiness {
	drain, drained := center.Drained()
	switch {
	case center.Spec.Role == CenterArbiter:
		return ready("Arbiter", "it votes, and no cluster may be in it")
	case drained:
		return notReady("Drained", fmt.Sprintf("%s drained it: callers use its endpoints after all others, and no unit moves in, until "+
			"`pentad center undrain %s`", drain.By, center.Name))
	case center.Spec.TakesUnits():
		return ready("Open", "units may move in")
	case center.Spec.Phase == CenterDraining:
		return notReady("Draining", "it keeps what it has and takes nothing new: spec.phase is Draining")
	}
	return notReady("Closed", "it takes nothing: spec.phase is Closed")
}
