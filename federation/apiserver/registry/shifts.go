package registry

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// explainTimes replaces the errors about the times of a shift with those that know its time zone.
func explainTimes(object v1alpha1.Object, errs field.ErrorList) field.ErrorList {
	shift, ok := object.(*v1alpha1.TrafficShift)
	if !ok {
		return errs
	}
	better := v1alpha1.ShiftTimeErrors(shift)
	if len(better) == 0 {
		return errs
	}
	return append(better, slices.DeleteFunc(errs, func(err *field.Error) bool {
		return err.Type == field.ErrorTypeInvalid && (err.Field == "spec.start" || err.Field == "spec.end")
	})...)
}
