package changecontrol

import (
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

var storeRules = rules{
	writePasses: func(_ Request, object, old v1alpha1.Object) bool {
		if object == nil || old == nil {
			return false
		}

		rest := *as[*v1alpha1.Store](object)
		rest.Spec.Maintenance = as[*v1alpha1.Store](old).Spec.Maintenance
		return v1alpha1.SpecEqual(&rest, old)
	},
	decisionPasses: func(_ Request, _ v1alpha1.Object, action string) bool { return action == v1alpha1.StoreRevoke },

	subject: func(object v1alpha1.Object) subject {
		s := as[*v1alpha1.Store](object)
		return subject{approvals: &s.Status.Approvals, hash: s.Spec.FailoverHash(), standing: true}
	},
	command: func(p Pending) string { return "pentad store arm " + p.Name },
	read: func(_ v1alpha1.Object, _ runtime.Object, a *v1alpha1.Approval) effect {
		if a.Action == v1alpha1.StoreRevoke {
			return revokes
		}
		return usualEffect(a)
	},
}

// Armed reports whether a store's failover has a standing approval from this incarnation of the estate, and from as many
// people as the Estate asks for now.
func Armed(lookup v1alpha1.Lookup, incarnation string, s *v1alpha1.Store) bool {
	f := s.Status.Failover
	if f == nil || !f.Approval.Covers(f.PlanHash) || f.Incarnation != incarnation {
		return false
	}
	return givenByTwo(f.Approval, s.Status.Approvals) || !needsTwo(lookup, s)
}

// MayGoAlone reports whether a store is a pair that has a standing approval to go on with one member.
func MayGoAlone(lookup v1alpha1.Lookup, incarnation string, s *v1alpha1.Store) bool {
	return Armed(lookup, incarnation, s) && s.Spec.Failover.WithoutStandby && !s.Status.ElasticJoined
}
