package registry

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// explainTimes replaces the errors about the times of a shift or a freeze with those that know its time zone.
func explainTimes(object v1alpha1.Object, errs field.ErrorList) field.ErrorList {
	var better field.ErrorList
	switch o := object.(type) {
	case *v1alpha1.TrafficShift:
		better = v1alpha1.ShiftTimeErrors(o)
	case *v1alpha1.ChangeFreeze:
		better = v1alpha1.FreezeTimeErrors(o)
	}
	if len(better) == 0 {
		return errs
	}
	return append(better, slices.DeleteFunc(errs, func(err *field.Error) bool {
		return err.Type == field.ErrorTypeInvalid && (err.Field == "spec.start" || err.Field == "spec.end")
	})...)
}
