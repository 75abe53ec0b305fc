package v1alpha1

import (
	"fmt"
	"strconv"

	"k8s.io/apimachinery/pkg/api/meta"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// EstateName is the name of the only Estate.
	EstateName = "estate"
	// DefaultMaxPercent is the default of spec.withdrawals.maxPercent.
	DefaultMaxPercent = 50
)

// ConditionWithdrawalsHeld is the type of an Estate's condition that is True while withdrawals are held back, because they are
// stopped or would be too many.
const ConditionWithdrawalsHeld = "WithdrawalsHeld"

// Reasons of ConditionWithdrawalsHeld.
const (
	// ReasonStopped: spec.withdrawals.stopped is true.
	ReasonStopped = "Stopped"
	// ReasonTooMany: more than spec.withdrawals.maxClusters or maxPercent would be withdrawn at once.
	ReasonTooMany = "TooMany"
	// ReasonPaused: the Estate has PauseAnnotation.
	ReasonPaused = "Paused"
	// ReasonNothingHeld: no withdrawal is held back.
	ReasonNothingHeld = "NothingHeld"
)

// Estate has the settings for the whole estate. There is at most one, named "estate". Without it, the defaults apply.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Estate struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by the operator.
	// +optional
	Spec EstateSpec `json:"spec,omitempty"`
	// status is written only by Pentad.
	// +optional
	Status EstateStatus `json:"status,omitempty"`
}

// EstateSpec is the declared part of an Estate.
type EstateSpec struct {
	// withdrawals limits how many clusters may be withdrawn because they are silent.
	// +optional
	Withdrawals Withdrawals `json:"withdrawals,omitempty"`
	// workloads describes the custom workloads of Applications, and the containers that Pentad injects.
	// +optional
	Workloads *EstateWorkloads `json:"workloads,omitempty"`
	// members gives groups their roles for all objects. pentad:admins and pentad:viewers always have theirs.
	// +optional
	// +listType=map
	// +listMapKey=group
	Members *[]Member `json:"members,omitempty"`
	// approvals says by environment how many different users must approve a plan or a step: 1 or 2. An environment without an entry needs 1.
	// +optional
	Approvals *map[string]int32 `json:"approvals,omitempty"`
}

// EstateWorkloads describes the custom workloads of Applications, and the containers that Pentad injects.
type EstateWorkloads struct {
	// kinds are the kinds whose replicas Pentad divides, beside those of Kubernetes itself.
	// +optional
	// +listType=atomic
	Kinds []WorkloadKind `json:"kinds,omitempty"`
	// sidecarImage is the image of Pentad for pods with the annotation pentad.dev/inject. A change makes a new Release of each Application
	// that has such pods.
	// +optional
	SidecarImage string `json:"sidecarImage,omitempty"`
	// envoyImage is the image of Envoy for those of these pods that need it.
	// +optional
	EnvoyImage string `json:"envoyImage,omitempty"`
}

// Withdrawals says whether the endpoints of clusters are withdrawn that were silent for their onSilence.keepFor, and for how many
// clusters at once.
type Withdrawals struct {
	// stopped keeps all endpoints that are not withdrawn yet, however long their cluster is silent. Clusters that are withdrawn
	// already still come back when they are heard again.
	// +optional
	Stopped bool `json:"stopped,omitempty"`
	// maxClusters is how many clusters may be withdrawn at the same time. If more would be, no further cluster is withdrawn. Absent:
	// only maxPercent applies.
	// +optional
	MaxClusters *int32 `json:"maxClusters,omitempty"`
	// maxPercent is the percentage of the declared clusters that may be withdrawn at the same time. The number is rounded down. If
	// more would be, no further cluster is withdrawn. If maxClusters is set too, the lower limit applies.
	// +optional
	// +default=50
	MaxPercent *int32 `json:"maxPercent,omitempty"`
}

// EstateStatus is the observed part of an Estate.
type EstateStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// breakGlass has the users who have broken the glass. An entry has no effect after its end.
	// +optional
	// +listType=atomic
	BreakGlass []BrokenGlass `json:"breakGlass,omitempty"`
	// conditions has Ready. It also has WithdrawalsHeld after withdrawals were first held back.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// EstateList is a list of Estates.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type EstateList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Estate `json:"items"`
}

// estateKind describes the kind Estate. Agents and relays don't get it: they only need to know which clusters are withdrawn.
var estateKind = &description[*Estate, EstateSpec, EstateStatus]{
	Names:   Names{Kind: KindEstate, Plural: "estates", Singular: "estate"},
	Level:   2,
	New:     func() *Estate { return &Estate{} },
	NewList: func() runtime.Object { return &EstateList{} },
	Parts:   func(e *Estate) (*EstateSpec, *EstateStatus) { return &e.Spec, &e.Status },
	Common:  func(s *EstateStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:  DefaultEstate,
	Validate: ValidateEstate,

	Ready:   func(*Estate) readiness { return ready("InForce", "the leader goes by it") },
	Actions: map[string]func() runtime.Object{EstateBreakGlass: func() runtime.Object { return &BreakGlassRequest{} }},

	Feed: toOperators,

	Columns: []column[*Estate]{
		{"Stopped", "Whether nothing more is withdrawn, however long clusters are silent.", func(e *Estate) any {
			return strconv.FormatBool(e.Spec.Withdrawals.Stopped)
		}},
		{"Max", "How much may be withdrawn at once.", func(e *Estate) any { return most(e.Spec.Withdrawals) }},
		{"Held", "Whether clusters would be withdrawn now and are not.", func(e *Estate) any {
			return conditionOf(e.Status.Conditions, ConditionWithdrawalsHeld)
		}},
	},
	Wide: []column[*Estate]{
		{"Message", "Which, and why not.", func(e *Estate) any {
			held := meta.FindStatusCondition(e.Status.Conditions, ConditionWithdrawalsHeld)
			if held == nil || held.Status != metav1.ConditionTrue {
				return unset
			}
			return held.Message
		}},
	},
}

// Bound returns how many clusters may be withdrawn at the same time, and the field that sets this limit, with its value. clusters
// is the number of declared clusters.
func (w Withdrawals) Bound(clusters int) (most int, because string) {
	percent := DefaultMaxPercent
	if w.MaxPercent != nil {
		percent = int(*w.MaxPercent)
	}
	most = clusters * percent / 100
	because = fmt.Sprintf("spec.withdrawals.maxPercent %d of %d clusters", percent, clusters)
	if w.MaxClusters != nil && int(*w.MaxClusters) < most {
		return int(*w.MaxClusters), fmt.Sprintf("spec.withdrawals.maxClusters %d", *w.MaxClusters)
	}
	return most, because
}

// DefaultEstate sets the default limit: half of the clusters.
func DefaultEstate(estate *Estate) {
	if estate.Spec.Withdrawals.MaxPercent == nil {
		percent := int32(DefaultMaxPercent)
		estate.Spec.Withdrawals.MaxPercent = &percent
	}
}

// ValidateEstate validates an Estate.
func ValidateEstate(estate *Estate) field.ErrorList {
	errs := validateMeta(estate, apivalidation.NameIsDNSLabel)
	if estate.Name != EstateName {
		errs = append(errs, field.Invalid(field.NewPath("metadata", "name"), estate.Name,
			fmt.Sprintf("must be %q: there is one Estate", EstateName)))
	}
	path := field.NewPath("spec", "withdrawals")
	const stop = "to withdraw nothing, set stopped"
	if most := estate.Spec.Withdrawals.MaxClusters; most != nil && *most < 1 {
		errs = append(errs, field.Invalid(path.Child("maxClusters"), *most, "must be at least 1; "+stop))
	}
	if percent := estate.Spec.Withdrawals.MaxPercent; percent != nil && (*percent < 1 || *percent > 100) {
		errs = append(errs, field.Invalid(path.Child("maxPercent"), *percent, "must be 1 to 100; "+stop))
	}
	if w := estate.Spec.Workloads; w != nil {
		errs = append(errs, validateWorkloadKinds(field.NewPath("spec", "workloads", "kinds"), w.Kinds)...)
		errs = append(errs, validateImage(field.NewPath("spec", "workloads", "sidecarImage"), w.SidecarImage)...)
		errs = append(errs, validateImage(field.NewPath("spec", "workloads", "envoyImage"), w.EnvoyImage)...)
	}
	return append(errs, validateEstateControl(field.NewPath("spec"), &estate.Spec)...)
}

// most returns the limits for a table, such as 3,50%.
func most(w Withdrawals) string {
	percent := strconv.Itoa(DefaultMaxPercent)
	if w.MaxPercent != nil {
		percent = strconv.Itoa(int(*w.MaxPercent))
	}
	if w.MaxClusters != nil {
		return strconv.Itoa(int(*w.MaxClusters)) + "," + percent + "%"
	}
	return percent + "%"
}
