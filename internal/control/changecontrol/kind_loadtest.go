package changecontrol

import "pentad.dev/pentad/crds/v1alpha1"

var loadTestRules = rules{
	writePasses: everyWrite,
	decisionPasses: func(_ Request, _ v1alpha1.Object, action string) bool {
		return action == v1alpha1.LoadTestStop
	},

	subject: func(object v1alpha1.Object) subject {
		o := as[*v1alpha1.LoadTest](object)
		return subject{
			approvals: &o.Status.Approvals,
			hash:      hashIf(o.Status.Phase == v1alpha1.LoadTestPlanned, o.Status.PlanHash),
		}
	},
	command: func(p Pending) string { return p.usualCommand("load-test") },
}
