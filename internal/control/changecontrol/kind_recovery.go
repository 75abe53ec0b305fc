package changecontrol

import (
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
)

var recoveryRules = rules{
	writePasses: everyWrite,
	decisionPasses: func(_ Request, object v1alpha1.Object, action string) bool {
		o := as[*v1alpha1.Recovery](object)
		return action != approve || o.Spec.Mode == v1alpha1.SwitchoverDisaster || o.Status.StartedAt != nil
	},

	subject: func(object v1alpha1.Object) subject {
		o := as[*v1alpha1.Recovery](object)
		s := subject{
			approvals: &o.Status.Approvals,
			hash:      hashIf(!o.Status.Phase.Ended(), o.Status.PlanHash),
			disaster:  o.Spec.Mode == v1alpha1.SwitchoverDisaster,
			stepDone: func(name string) bool {
				step := o.Status.Step(name)
				return step != nil && step.Phase == v1alpha1.StepDone
			},
		}

		if n := len(o.Status.Decisions); n > 0 {
			s.lastBy = o.Status.Decisions[n-1].By
		}
		return s
	},
	command: func(p Pending) string { return p.usualCommand("recovery") },
	read: func(object v1alpha1.Object, body runtime.Object, a *v1alpha1.Approval) effect {
		readRecoveryDecision(body, a)

		switch step := as[*v1alpha1.Recovery](object).Status.Step(a.Step); {
		case a.Action != v1alpha1.RecoverySkip:
			return usualEffect(a)
		case step != nil && step.Approval != nil: // skipping an approval step is the same as approving it
			return approves
		case a.Step != "":
			return settles
		}
		return noEffect
	},
}

func readRecoveryDecision(body runtime.Object, a *v1alpha1.Approval) {
	if d, ok := body.(*v1alpha1.RecoveryDecision); ok {
		a.Step, a.IgnorePrecheck = d.Step, d.IgnorePrecheck
		if a.Action == approve { // an approval plans the run again, so it may be for a newer hash than the status has
			a.PlanHash = d.PlanHash
		}
	}
}
