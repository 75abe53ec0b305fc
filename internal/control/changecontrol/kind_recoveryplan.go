package changecontrol

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

var recoveryPlanRules = rules{
	writePasses: func(r Request, object, old v1alpha1.Object) bool {
		return old == nil || sameSpec(r, object, old) // a Disaster may need a new plan
	},
	decisionPasses: func(_ Request, _ v1alpha1.Object, action string) bool {
		return action == v1alpha1.RecoveryRevoke
	},

	subject: func(object v1alpha1.Object) subject {
		o := as[*v1alpha1.RecoveryPlan](object)
		return subject{approvals: &o.Status.Approvals, hash: o.Status.PlanHash, standing: true}
	},
	command: func(p Pending) string { return "pentad recovery arm " + p.Name },
	read: func(_ v1alpha1.Object, body runtime.Object, a *v1alpha1.Approval) effect {
		readRecoveryDecision(body, a)

		if a.Action == v1alpha1.RecoveryRevoke && !a.IgnorePrecheck {
			return revokes
		}
		return usualEffect(a)
	},
	unarmed: func(lookup v1alpha1.Lookup, object v1alpha1.Object) bool {
		p := as[*v1alpha1.RecoveryPlan](object)
		return runsByItself(p) && !Stands(lookup, p)
	},
}

// Stands reports whether a plan has a standing approval from as many people as the Estate asks for now.
func Stands(lookup v1alpha1.Lookup, p *v1alpha1.RecoveryPlan) bool {
	return p.Status.Approval != nil && (armedByTwo(p) || !needsTwo(lookup, p))
}

func armedByTwo(p *v1alpha1.RecoveryPlan) bool {
	return givenByTwo(p.Status.Approval, p.Status.Approvals)
}

func givenByTwo(given *v1alpha1.Approval, all []v1alpha1.Approval) bool {
	return given != nil && slices.ContainsFunc(all, func(a v1alpha1.Approval) bool {
		return !a.Waits && a.PlanHash == given.PlanHash && a.At.Equal(&given.At)
	})
}

func runsByItself(p *v1alpha1.RecoveryPlan) bool { return p.Spec.Drill != nil || p.Spec.Trigger != nil }
