package registry

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apiserver/pkg/endpoints/request"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// decideShift returns the decision for one action on a TrafficShift.
func decideShift(action string) decision {
	return func(r *mainREST, ctx context.Context, body runtime.Object, s v1alpha1.Object) (*intentpb.Command, error) {
		posted := body.(*v1alpha1.ShiftDecision)
		var errs field.ErrorList
		if len(posted.Reason) > maxReason {
			errs = append(errs, field.TooLong(field.NewPath("reason"), "", maxReason))
		}
		if approves := action == v1alpha1.ShiftApprove; approves != (posted.PlanHash != "") || len(posted.PlanHash) > maxReason {
			errs = append(errs, field.Invalid(field.NewPath(planHash), posted.PlanHash[:min(len(posted.PlanHash), 64)],
				"must be status.planHash for approve, and empty for the other actions"))
		}
		if posted.Force && action != v1alpha1.ShiftRollback && action != v1alpha1.ShiftEnd {
			errs = append(errs, field.Forbidden(field.NewPath("force"), "only rollback and end can be forced"))
		}
		if len(errs) > 0 {
			return nil, r.invalid(s.GetName(), errs)
		}
		d := &intentpb.DecideShift{
			Shift: s.GetName(), Uid: string(s.GetUID()), Action: action, PlanHash: posted.PlanHash, Reason: posted.Reason, Force: posted.Force,
		}
		if who, ok := request.UserFrom(ctx); ok {
			d.By = who.GetName()
		}
		return &intentpb.Command{Operation: &intentpb.Command_DecideShift{DecideShift: d}}, nil
	}
}

// explainTimes replaces the errors about the times of a shift with those that know its time zone.
func explainTimes(object v1alpha1.Object, errs field.ErrorList) field.ErrorList {
	shift, ok := object.(*v1alpha1.TrafficShift)
	if !ok {
		return errs
	}
	better := v1alpha1.ShiftTimeErrors(shift)
	if len(better) == 0 {
		return errs
	}
	return append(better, slices.DeleteFunc(errs, func(err *field.Error) bool {
		return err.Type == field.ErrorTypeInvalid && (err.Field == "spec.start" || err.Field == "spec.end")
	})...)
}
