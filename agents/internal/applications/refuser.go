package applications

import (
	"context"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// Refuser is the Applier of an agent that doesn't deploy.
type Refuser struct {
	// Why has the reason and the remedy.
	Why string
	// Deployed says that the agent deployed earlier, so that the cluster may have objects of applications.
	Deployed bool
	Report   func(key string, report *application.Report)
}

// Set implements Applier.
func (r Refuser) Set(key string, order *application.Order) {
	if order == nil {
		r.Report(key, nil)
		return
	}
	refused := func(v *v1alpha1.Variant) *application.Outcome {
		if v == nil {
			return nil
		}
		return &application.Outcome{ReleaseRef: v.ReleaseRef, Health: application.Refused, Problems: []application.Problem{{Object: "agent", Message: r.Why}}}
	}
	report := &application.Report{UID: order.UID, Order: order.Hash()}
	switch {
	case !order.Remove:
		report.Run, report.Canary, report.Next = refused(order.Run), refused(order.Canary), refused(order.Next)
	case r.Deployed:
		report.Unknown = r.Why
	default:
		report.Removed = true
	}
	r.Report(key, report)
}

// Run implements Applier.
func (Refuser) Run(context.Context) error { return nil }
