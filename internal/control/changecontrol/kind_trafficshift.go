package changecontrol

import "pentad.dev/pentad/crds/v1alpha1"

var trafficShiftRules = rules{
	writePasses: everyWrite,
	// An extension keeps what runs, and sales run during freezes.
	decisionPasses: func(_ Request, object v1alpha1.Object, action string) bool {
		o := as[*v1alpha1.TrafficShift](object)
		return action != approve || o.Status.Phase != v1alpha1.ShiftPlanned
	},

	subject: func(object v1alpha1.Object) subject {
		o := as[*v1alpha1.TrafficShift](object)
		if p := o.Status.Proposal; p != nil {
			return subject{approvals: &o.Status.Approvals, hash: p.PlanHash}
		}
		return subject{approvals: &o.Status.Approvals, hash: hashIf(o.Status.Phase == v1alpha1.ShiftPlanned, o.Status.PlanHash)}
	},
	command: func(p Pending) string { return p.usualCommand("shift") },
}
