package changecontrol

import (
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

var switchoverRules = rules{
	writePasses: everyWrite,
	decisionPasses: func(_ Request, object v1alpha1.Object, action string) bool {
		o := as[*v1alpha1.Switchover](object)
		return action != approve || o.Spec.Mode == v1alpha1.SwitchoverDisaster
	},

	subject: func(object v1alpha1.Object) subject {
		o := as[*v1alpha1.Switchover](object)
		return subject{
			approvals: &o.Status.Approvals,
			hash:      hashIf(o.Status.Phase == v1alpha1.PhasePlanned, o.Status.PlanHash),
			disaster:  o.Spec.Mode == v1alpha1.SwitchoverDisaster,
		}
	},
	command: func(p Pending) string { return p.usualCommand("switchover") },
	read: func(_ v1alpha1.Object, body runtime.Object, a *v1alpha1.Approval) effect {
		if d, ok := body.(*v1alpha1.SwitchoverApproval); ok {
			a.IgnorePrecheck = d.IgnorePrecheck
		}
		return usualEffect(a)
	},
}
