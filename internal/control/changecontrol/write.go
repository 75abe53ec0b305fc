package changecontrol

import (
	"cmp"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Write checks that a valid object may replace old. object is nil for a deletion, and old for a creation. If an Application passes a freeze
// by break-glass, Write notes that in its status.
func (r Request) Write(object, old v1alpha1.Object) field.ErrorList {
	if object != nil && old != nil && object.GetDeletionTimestamp() != nil && old.GetDeletionTimestamp() == nil {
		object = nil // with a finalizer, a deletion begins as an update
	}

	kind := rulesOf(cmp.Or(object, old))
	if object == nil && kind.validateDelete != nil {
		if errs := kind.validateDelete(r); len(errs) > 0 {
			return errs
		}
	}

	why := r.objection(kind, object, old)
	if why == "" {
		return nil
	}
	glass := r.glassFor(object, old)
	if glass == nil {
		return forbid("spec", why)
	}
	if object != nil && kind.unfrozen != nil {
		*subjectOf(object).approvals = kind.unfrozen(r, object, glass)
	}
	return nil
}

// objection says why a write needs break-glass, or returns an empty string.
func (r Request) objection(kind rules, object, old v1alpha1.Object) string {
	if kind.objection != nil {
		if why := kind.objection(r, object, old); why != "" {
			return why
		}
	}

	f := cmp.Or(Frozen(r.Lookup, old, r.At), Frozen(r.Lookup, object, r.At))
	if f != nil && (kind.writePasses == nil || !kind.writePasses(r, object, old)) {
		return f.refusal()
	}
	return ""
}
