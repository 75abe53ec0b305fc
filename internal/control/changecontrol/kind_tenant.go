package changecontrol

import (
	"cmp"
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

var tenantRules = rules{
	writePasses: func(_ Request, object, old v1alpha1.Object) bool {
		if object == nil || old == nil {
			return false
		}

		rest, was := *as[*v1alpha1.Tenant](object), as[*v1alpha1.Tenant](old)
		if grantsNoMore(rest.Spec.Members, was.Spec.Members) {
			rest.Spec.Members = was.Spec.Members
		}
		return v1alpha1.SpecEqual(&rest, old)
	},
	objection: func(r Request, object, old v1alpha1.Object) string {
		return r.changesEnvironment(as[*v1alpha1.Tenant](object), as[*v1alpha1.Tenant](old))
	},
}

// changesEnvironment objects if a Tenant moves a name to an environment with fewer approvals, or into or out of a freeze.
func (r Request) changesEnvironment(next, old *v1alpha1.Tenant) string {
	next, old = cmp.Or(next, &v1alpha1.Tenant{}), cmp.Or(old, &v1alpha1.Tenant{})
	estate, active, listed := estateOf(r.Lookup), activeFreezes(r.Lookup, r.At), next.Listed()
	for _, key := range slices.Concat(listed, old.Listed()) {
		from, to := key.Environment(r.Lookup), next.Spec.Environment
		if !slices.Contains(listed, key) {
			to = r.environmentWithout(old, key)
		}
		if from == to {
			continue
		}
		moves := fmt.Sprintf("this would move %s from %s to %s", key, from, to)
		if estate.Spec.ApprovalsIn(to) < estate.Spec.ApprovalsIn(from) {
			return moves + ", and so lower its approvals from 2 to 1: run " + glassHint + " first"
		}
		if f := freezeIn(active, from, to); f != nil {
			return moves + ", but " + f.refusal()
		}
	}
	return ""
}

func (r Request) environmentWithout(tenant *v1alpha1.Tenant, key v1alpha1.TenantKey) string {
	for other := range v1alpha1.TenantsWith(r.Lookup, key) {
		if other.Name != tenant.Name {
			return other.Spec.Environment
		}
	}
	return v1alpha1.Production
}

func grantsNoMore(next, old []v1alpha1.Member) bool {
	for _, m := range next {
		for _, role := range m.Roles {
			if !v1alpha1.Grants(old, []string{m.Group}, role) {
				return false
			}
		}
	}
	return true
}
