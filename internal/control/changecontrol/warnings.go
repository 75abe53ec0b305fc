package changecontrol

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Warnings says what the author of a valid Estate or ChangeFreeze may not expect. lookup has the state before the write.
func Warnings(lookup v1alpha1.Lookup, object v1alpha1.Object, now time.Time) (all []string) {
	switch o := object.(type) {
	case *v1alpha1.ChangeFreeze:
		return ineffectiveFreeze(lookup, o, now)
	case *v1alpha1.Estate:
		for p := range v1alpha1.List[*v1alpha1.RecoveryPlan](lookup) {
			if runsByItself(p) && Stands(lookup, p) && !armedByTwo(p) && o.Spec.ApprovalsIn(v1alpha1.EnvironmentsOf(p, lookup)...) > 1 {
				all = append(all, fmt.Sprintf("spec.approvals DISARMS recovery plan %s, which one person has armed: "+
					"no drill begins and no trigger fires until two people run `pentad recovery arm %[1]s`", p.Name))
			}
		}
		return append(all, ineffectiveApprovals(lookup, o)...)
	}
	return nil
}

func runsByItself(p *v1alpha1.RecoveryPlan) bool { return p.Spec.Drill != nil || p.Spec.Trigger != nil }

func ineffectiveFreeze(lookup v1alpha1.Lookup, f *v1alpha1.ChangeFreeze, now time.Time) []string {
	if _, end := f.Period(); !now.Before(end) {
		return []string{fmt.Sprintf("change freeze %s has NO EFFECT, because it ended at %s: correct spec.end, or delete it", f.Name, f.Spec.End)}
	}
	return unknownEnvironments(lookup, "change freeze "+f.Name, f.Spec.Environments)
}

func ineffectiveApprovals(lookup v1alpha1.Lookup, estate *v1alpha1.Estate) []string {
	if estate.Spec.Approvals == nil {
		return nil
	}
	return unknownEnvironments(lookup, "the Estate's spec.approvals", slices.Sorted(maps.Keys(*estate.Spec.Approvals)))
}

// unknownEnvironments finds a name such as "prod". That is no error, because its Tenant may be applied later.
func unknownEnvironments(lookup v1alpha1.Lookup, rule string, names []string) []string {
	unknown := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		if name == v1alpha1.Production {
			return true
		}
		for tenant := range v1alpha1.List[*v1alpha1.Tenant](lookup) {
			if tenant.Spec.Environment == name {
				return true
			}
		}
		return false
	})
	if len(unknown) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s has NO EFFECT in %.200s, because no Tenant has such an environment: name production, or a Tenant's spec.environment",
		rule, strings.Join(unknown, ", "))}
}
