package v1alpha1

import (
	"fmt"
	"slices"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// KindRemoval is the name of the kind Removal.
const KindRemoval = "Removal"

// Removal is what a deleted Application leaves behind until its objects are gone from every cluster. Deleting it keeps them.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Removal struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec is written by Pentad, and can't be changed.
	Spec RemovalSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status RemovalStatus `json:"status,omitempty"`
}

// RemovalList is a list of Removals.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type RemovalList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Removal `json:"items"`
}

// RemovalSpec says what is removed, and when.
type RemovalSpec struct {
	// application is the name of the deleted Application.
	Application string `json:"application"`
	// uid was its uid.
	UID string `json:"uid"`
	// after is when the objects go.
	After metav1.Time `json:"after"`
	// namespaces were the namespaces of its resources. They decide the Removal's Tenant. Empty: it also had cluster-wide resources.
	// +optional
	// +listType=set
	Namespaces []string `json:"namespaces,omitempty"`
	// deletion was its spec.deletion.
	// +optional
	Deletion Deletion `json:"deletion,omitzero"`
}

// RemovalStatus is the progress of a Removal.
type RemovalStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// waiting names the clusters that haven't been told yet.
	// +optional
	// +listType=atomic
	Waiting []string `json:"waiting,omitempty"`
	// removing names the clusters that have been told, and haven't finished.
	// +optional
	// +listType=atomic
	Removing []string `json:"removing,omitempty"`
	// confirmedBy is the operator who ended the wait.
	// +optional
	ConfirmedBy string `json:"confirmedBy,omitempty"`
	// incarnation is the incarnation of the estate at the deletion or the last confirmation. After a restore, the removal waits for a confirmation.
	// +optional
	Incarnation string `json:"incarnation,omitempty"`
	// message says what the removal waits for.
	// +optional
	Message string `json:"message,omitempty"`
	// conditions has Ready, which is never True: a finished Removal is deleted.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// RemovalName returns the name of the Removal that the Application with this name and uid leaves behind.
func RemovalName(application, uid string) string { return fmt.Sprintf("%s-%.8s", application, uid) }

// removalKind describes the kind Removal.
var removalKind = &description[*Removal, RemovalSpec, RemovalStatus]{
	Names:   Names{Kind: KindRemoval, Plural: "removals", Singular: "removal"},
	Level:   ApplicationsLevel,
	New:     func() *Removal { return &Removal{} },
	NewList: func() runtime.Object { return &RemovalList{} },
	Parts:   func(r *Removal) (*RemovalSpec, *RemovalStatus) { return &r.Spec, &r.Status },
	Common:  func(s *RemovalStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Validate: func(r *Removal) field.ErrorList {
		return append(validateMeta(r, apivalidation.NameIsDNSSubdomain), validateLabel(field.NewPath("spec", "application"), r.Spec.Application, "orders")...)
	},

	Ready:    func(r *Removal) readiness { return notReady(r.phase(), r.Status.Message) },
	Progress: func(r *Removal) Progress { return Progress{Phase: r.phase(), Message: r.Status.Message} },
	Actions:  map[string]func() runtime.Object{ApplicationConfirm: newApplicationDecision},

	Scope: (*Scope).addRemoval,

	Feed: toOperators,

	Columns: []column[*Removal]{
		{"Application", "The deleted Application.", func(r *Removal) any { return r.Spec.Application }},
		{"Clusters", "The clusters that may still have its objects.", func(r *Removal) any {
			return few(slices.Concat(r.Status.Removing, r.Status.Waiting), orUnset)
		}},
		{"Message", "What it waits for.", func(r *Removal) any { return orUnset(r.Status.Message) }},
	},
	Selectors: func(r *Removal) fields.Set { return fields.Set{"spec.application": r.Spec.Application} },
}

func (r *Removal) phase() string {
	if len(r.Status.Removing) > 0 {
		return "Removing"
	}
	return "Waiting"
}
