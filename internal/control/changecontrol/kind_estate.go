package changecontrol

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
)

var estateRules = rules{
	writePasses: func(r Request, object, _ v1alpha1.Object) bool {
		if object == nil {
			return false
		}

		was := estateOf(r.Lookup) // a creation replaces the defaults
		rest, nobody := *as[*v1alpha1.Estate](object), &[]v1alpha1.Member{}
		if grantsNoMore(*cmp.Or(rest.Spec.Members, nobody), *cmp.Or(was.Spec.Members, nobody)) {
			rest.Spec.Members = was.Spec.Members
		}
		rest.Spec.Approvals, rest.Spec.Withdrawals.Stopped = was.Spec.Approvals, was.Spec.Withdrawals.Stopped
		return v1alpha1.SpecEqual(&rest, was)
	},

	decisionPasses: noDecision, // its only action is break-glass, which Decide never gets

	objection: func(r Request, object, _ v1alpha1.Object) string {
		next := cmp.Or(as[*v1alpha1.Estate](object), &v1alpha1.Estate{})
		return lowersApprovals(&next.Spec, &estateOf(r.Lookup).Spec)
	},
	validateDelete: func(r Request) field.ErrorList {
		if len(recentGlasses(r.Lookup, r.At)) > 0 {
			return forbid("status", "the Estate records a break-glass of the last hour: change its spec instead, or delete it later")
		}
		return nil
	},
	warnings: func(lookup v1alpha1.Lookup, object v1alpha1.Object, _ time.Time) (all []string) {
		o := as[*v1alpha1.Estate](object)
		for p := range v1alpha1.List[*v1alpha1.RecoveryPlan](lookup) {
			if runsByItself(p) && Stands(lookup, p) && !armedByTwo(p) && o.Spec.ApprovalsIn(v1alpha1.EnvironmentsOf(p, lookup)...) > 1 {
				all = append(all, fmt.Sprintf("spec.approvals DISARMS recovery plan %s, which one person has armed: "+
					"no drill begins and no trigger fires until two people run `pentad recovery arm %[1]s`", p.Name))
			}
		}
		return append(all, ineffectiveApprovals(lookup, o)...)
	},
}

func lowersApprovals(next, old *v1alpha1.EstateSpec) string {
	if old.Approvals == nil {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(*old.Approvals)) {
		if next.ApprovalsIn(name) < old.ApprovalsIn(name) {
			return fmt.Sprintf("this would lower the approvals in %s from 2 to 1: keep spec.approvals, or run %s first", name, glassHint)
		}
	}
	return ""
}

func ineffectiveApprovals(lookup v1alpha1.Lookup, estate *v1alpha1.Estate) []string {
	if estate.Spec.Approvals == nil {
		return nil
	}
	return unknownEnvironments(lookup, "the Estate's spec.approvals", slices.Sorted(maps.Keys(*estate.Spec.Approvals)))
}
