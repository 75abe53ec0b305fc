package changecontrol

import (
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

var changeFreezeRules = rules{
	writePasses: everyWrite, // objection protects an active freeze
	objection: func(r Request, object, old v1alpha1.Object) string {
		return weakensFreeze(as[*v1alpha1.ChangeFreeze](object), as[*v1alpha1.ChangeFreeze](old), r.At)
	},
	warnings: func(lookup v1alpha1.Lookup, object v1alpha1.Object, now time.Time) []string {
		return ineffectiveFreeze(lookup, as[*v1alpha1.ChangeFreeze](object), now)
	},
}

func weakensFreeze(next, old *v1alpha1.ChangeFreeze, at time.Time) string {
	if old == nil || !old.ActiveAt(at) {
		return ""
	}
	if next != nil && next.ActiveAt(at) && subset(old.Spec.Environments, next.Spec.Environments) {
		_, was := old.Period()
		if _, end := next.Period(); !end.Before(was) {
			return ""
		}
	}
	return fmt.Sprintf("change freeze %s is active until %s: to shorten, narrow or delete it, run %s first", old.Name, old.Spec.End, glassHint)
}

func subset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
}

func ineffectiveFreeze(lookup v1alpha1.Lookup, f *v1alpha1.ChangeFreeze, now time.Time) []string {
	if _, end := f.Period(); !now.Before(end) {
		return []string{fmt.Sprintf("change freeze %s has NO EFFECT, because it ended at %s: correct spec.end, or delete it", f.Name, f.Spec.End)}
	}
	return unknownEnvironments(lookup, "change freeze "+f.Name, f.Spec.Environments)
}
