package v1alpha1

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// KindRelease is the name of the kind Release.
const KindRelease = "Release"

// Release is one version of the resources and overrides of an Application. Only servers write it. Its name is APPLICATION-NUMBER.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type Release struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec can't be changed.
	Spec ReleaseSpec `json:"spec"`
	// status is written only by Pentad.
	// +optional
	Status ReleaseStatus `json:"status,omitempty"`
}

// ReleaseList is a list of Releases.
//
// +k8s:deepcopy-gen:interfaces=k8s.io/apimachinery/pkg/runtime.Object
type ReleaseList struct {
	metav1.TypeMeta `json:",inline"`
	// +optional
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Release `json:"items"`
}

// ReleaseSpec is the content of a Release.
type ReleaseSpec struct {
	// application is the name of the Application.
	Application string `json:"application"`
	// number counts the application's releases, from 1.
	Number int64 `json:"number"`
	// digest is the SHA-256 of the uncompressed content, in hex.
	Digest string `json:"digest"`
	// content has the resources and overrides as JSON, compressed by gzip.
	Content []byte `json:"content"`
}

// ReleaseVerdict is the outcome of a rollout.
//
// +enum
type ReleaseVerdict string

// The values of ReleaseVerdict.
const (
	// ReleaseGood has passed all steps.
	ReleaseGood ReleaseVerdict = "Good"
	// ReleaseBad was taken back.
	ReleaseBad ReleaseVerdict = "Bad"
)

// ReleaseStatus is the observed part of a Release.
type ReleaseStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// verdict is empty unless a rollout has ended.
	// +optional
	Verdict ReleaseVerdict `json:"verdict,omitzero"`
	// message gives the reason.
	// +optional
	Message string `json:"message,omitempty"`
	// conditions has Ready, which is True for a Good release.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ReleaseName returns the name of a Release of an application.
func ReleaseName(application string, number int64) string {
	return application + "-" + strconv.FormatInt(number, 10)
}

// releaseKind describes the kind Release. Agents fetch the content by its digest.
var releaseKind = &description[*Release, ReleaseSpec, ReleaseStatus]{
	Names:   Names{Kind: KindRelease, Plural: "releases", Singular: "release"},
	Level:   ApplicationsLevel,
	New:     func() *Release { return &Release{} },
	NewList: func() runtime.Object { return &ReleaseList{} },
	Parts:   func(r *Release) (*ReleaseSpec, *ReleaseStatus) { return &r.Spec, &r.Status },
	Common:  func(s *ReleaseStatus) (*int64, *[]metav1.Condition) { return &s.ObservedGeneration, &s.Conditions },

	Validate:       validateRelease,
	ValidateDelete: validateReleaseDelete,

	Ready: func(r *Release) readiness {
		if r.Status.Verdict == ReleaseGood {
			return ready(string(ReleaseGood), cmp.Or(r.Status.Message, "it has passed all steps"))
		}
		return notReady(cmp.Or(string(r.Status.Verdict), "NoVerdict"), cmp.Or(r.Status.Message, "it has not passed all steps"))
	},

	Scope: func(s *Scope, r *Release, lookup Lookup) { s.addApplicationNamed(lookup, r.Spec.Application) },

	Feed: toOperators,

	Columns: []column[*Release]{
		{"Application", "The Application that it belongs to.", func(r *Release) any { return r.Spec.Application }},
		{"Verdict", "How its rollout ended.", func(r *Release) any { return orUnset(string(r.Status.Verdict)) }},
		{"Message", "The reason for the verdict.", func(r *Release) any { return orUnset(r.Status.Message) }},
	},
	Wide: []column[*Release]{
		{"Digest", "The start of the content's digest.", func(r *Release) any { return fmt.Sprintf("%.12s", r.Spec.Digest) }},
		{"Bytes", "The size of the compressed content.", func(r *Release) any { return strconv.Itoa(len(r.Spec.Content)) }},
	},
	Selectors: func(r *Release) fields.Set {
		return fields.Set{"spec.application": r.Spec.Application, "status.verdict": string(r.Status.Verdict)}
	},
}

func validateRelease(r *Release) field.ErrorList {
	path := field.NewPath("spec")
	errs := append(validateMeta(r, apivalidation.NameIsDNSSubdomain), validateLabel(path.Child("application"), r.Spec.Application, "orders")...)
	if r.Spec.Number < 1 || r.Name != ReleaseName(r.Spec.Application, r.Spec.Number) {
		errs = append(errs, field.Invalid(path.Child("number"), r.Spec.Number, "must be at least 1, and the name must be APPLICATION-NUMBER"))
	}
	if digest, err := hex.DecodeString(r.Spec.Digest); err != nil || len(digest) != sha256.Size {
		errs = append(errs, field.Invalid(path.Child("digest"), r.Spec.Digest, "must be a SHA-256 in hex"))
	}
	if len(r.Spec.Content) == 0 {
		errs = append(errs, field.Required(path.Child("content"), "must be the compressed resources and overrides"))
	}
	return errs
}

func validateReleaseDelete(r *Release, lookup Lookup) field.ErrorList {
	if app, ok := Get[*Application](lookup, r.Spec.Application); ok && app.Status.Uses(r.Spec.Number) {
		return inUse(r, "application %q runs this release, or needs it for a rollout or a rollback: Pentad deletes old releases by itself", app.Name)
	}
	return nil
}
