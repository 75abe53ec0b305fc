package registry

import (
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
)

// step accepts the conditions that the leader reports, and nothing else.
func step(_ contract.View, r *v1alpha1.Registry, s contract.Step[*v1alpha1.Registry]) field.ErrorList {
	for i, c := range s.Proposed.Status.Conditions {
		if !v1alpha1.Reportable(v1alpha1.KindRegistry, c.Type) {
			return field.ErrorList{field.Invalid(field.NewPath("status", "conditions").Index(i).Child("type"), c.Type,
				"must be a condition that the leader reports of kind Registry")}
		}
		v1alpha1.SetReported(r, c, s.At)
	}
	return nil
}
