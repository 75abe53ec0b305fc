package v1alpha1

import (
	"slices"
	"strings"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// KindChangeFreeze is the name of the kind ChangeFreeze.
const KindChangeFreeze = "ChangeFreeze"

// ChangeFreeze refuses changes and approvals in some environments for a while. It never blocks an abort, a rollback or a Disaster.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ChangeFreeze struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is declared by an admin.
	Spec ChangeFreezeSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status ChangeFreezeStatus `json:"status,omitempty"`
}

// ChangeFreezeList is a list of ChangeFreezes.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ChangeFreezeList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ChangeFreeze `json:"items"`
}

// ChangeFreezeStatus is the observed part of a ChangeFreeze.
type ChangeFreezeStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has Ready.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ChangeFreezeSpec says where and when nothing may change.
type ChangeFreezeSpec struct {
	// environments are the frozen environments. Everything that no Tenant lists is in production.
	// +listType=set
	Environments []string `json:"environments"`
	// timeZone is the zone of start and end, such as Asia/Shanghai. It is needed for times without an offset.
	// +optional
	TimeZone string `json:"timeZone,omitempty"`
	// start is when the freeze begins, such as 2027-11-10T12:00. It is stored with its offset. Empty: at once.
	// +optional
	Start string `json:"start,omitempty"`
	// end is when changes are possible again. It has the same form as start.
	End string `json:"end"`
	// reason tells users why their change is refused, in at most 1024 bytes.
	// +optional
	Reason string `json:"reason,omitempty"`
}

// changeFreezeKind describes the kind ChangeFreeze.
var changeFreezeKind = &description[*ChangeFreeze, ChangeFreezeSpec, ChangeFreezeStatus]{
	Names:   Names{Kind: KindChangeFreeze, Plural: "changefreezes", Singular: "changefreeze", Short: []string{"freeze"}},
	Level:   TenantsLevel,
	New:     func() *ChangeFreeze { return &ChangeFreeze{} },
	NewList: func() runtime.Object { return &ChangeFreezeList{} },
	Parts:   func(f *ChangeFreeze) (*ChangeFreezeSpec, *ChangeFreezeStatus) { return &f.Spec, &f.Status },
	Common:  func(s *ChangeFreezeStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Default:  func(f *ChangeFreeze) { addOffsets(f.Spec.TimeZone, &f.Spec.Start, &f.Spec.End) },
	Validate: validateChangeFreeze,

	Status: func(f *ChangeFreeze, _ Lookup) ChangeFreezeStatus {
		return ChangeFreezeStatus{ObservedGeneration: f.Generation}
	},
	Ready: func(*ChangeFreeze) readiness { return ready("Declared", "it applies from its start until its end") },

	Scope: func(s *Scope, f *ChangeFreeze, _ Lookup) { s.environments, s.MaySpan = f.Spec.Environments, true },
	Feed:  toOperators,

	Columns: []column[*ChangeFreeze]{
		{"Environments", "The frozen environments.", func(f *ChangeFreeze) any { return few(f.Spec.Environments, strings.Clone) }},
		{"Start", "When it begins.", func(f *ChangeFreeze) any { return orUnset(f.Spec.Start) }},
		{"End", "When it ends.", func(f *ChangeFreeze) any { return f.Spec.End }},
		{"Reason", "Why nothing may change.", func(f *ChangeFreeze) any { return orUnset(f.Spec.Reason) }},
	},
}

// Period returns the start and the end of a valid freeze. Without spec.start, start is the zero time.
func (f *ChangeFreeze) Period() (start, end time.Time) {
	start, _ = time.Parse(time.RFC3339, f.Spec.Start)
	end, _ = time.Parse(time.RFC3339, f.Spec.End)
	return start, end
}

// ActiveAt reports whether a valid freeze has begun, and has not ended.
func (f *ChangeFreeze) ActiveAt(at time.Time) bool {
	start, end := f.Period()
	return !at.Before(start) && at.Before(end)
}

// FreezeTimeErrors is ShiftTimeErrors for a ChangeFreeze.
func FreezeTimeErrors(f *ChangeFreeze) field.ErrorList {
	return periodErrors(f.Spec.TimeZone, f.Spec.Start, f.Spec.End)
}

func validateChangeFreeze(f *ChangeFreeze) field.ErrorList {
	path, spec := field.NewPath("spec"), &f.Spec
	errs := slices.Concat(validateMeta(f, apivalidation.NameIsDNSLabel), validateLength(path.Child("reason"), spec.Reason, MaxReason),
		validateDistinct(path.Child("environments"), spec.Environments, MaxEnvironments, validateEnvironment),
		validatePeriod(path, spec.TimeZone, spec.Start, spec.End, "the freeze ends"))
	if len(spec.Environments) == 0 {
		errs = append(errs, field.Required(path.Child("environments"), "must list an environment, as in [production]"))
	}
	return errs
}
