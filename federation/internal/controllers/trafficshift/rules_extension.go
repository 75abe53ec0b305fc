package trafficshift

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/unitization/shift"
)

// An extension lives in the status, so a pipeline that applies the shift's file again doesn't undo it.

// propose stores a proposal. It adds to the extension in force, and changes nothing that runs.
func propose(v contract.View, o *v1alpha1.TrafficShift, p *v1alpha1.ShiftProposal) (errs field.ErrorList) {
	if !o.Status.Phase.Extendable() {
		return field.ErrorList{field.Invalid(field.NewPath("status", "phase"), string(o.Status.Phase),
			"only an approved shift can be extended, and only before its end: create another shift")}
	}
	spec := o.SpecInForce()
	next := &v1alpha1.ShiftExtension{End: spec.End, Peaks: map[string]int64{}}
	if o.Status.Extension != nil {
		maps.Copy(next.Peaks, o.Status.Extension.Peaks)
	}
	if end, err := time.Parse(time.RFC3339, p.End); err == nil && end.After(o.Ends()) {
		next.End = end.Format(time.RFC3339)
	} else if err == nil && end.Before(o.Ends()) {
		errs = append(errs, field.Invalid(field.NewPath("end"), p.End,
			fmt.Sprintf("must be after the present end, %s: to end earlier, run `pentad shift end %s` then", spec.End, o.Name)))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Peaks)) {
		path := field.NewPath("peaks").Key(name)
		switch service, ok := spec.Service(name); {
		case !ok:
			errs = append(errs, field.Invalid(path, name, "must be a service in spec.services, such as "+spec.Services[0].Name))
		case p.Peaks[name] < service.Peak:
			errs = append(errs, field.Invalid(path, p.Peaks[name], fmt.Sprintf("must be above the present peak, %d", service.Peak)))
		case p.Peaks[name] > service.Peak:
			next.Peaks[name] = p.Peaks[name]
		}
	}
	o.Status.Proposal = next
	if next.PlanHash = shift.Hash(o.AsProposed().SpecInForce(), o.Status.Plan); next.PlanHash == shift.Hash(spec, o.Status.Plan) {
		o.Status.Proposal = nil
		return errs
	}
	return append(errs, v1alpha1.ShiftConflicts(o.AsProposed(), v.Lookup())...)
}

// extend puts the proposal in force. It counts as a change of the state, so a step that was decided by the old end is refused.
func extend(v contract.View, o *v1alpha1.TrafficShift, a contract.Action) field.ErrorList {
	next := o.Status.ShiftState
	next.Message = shift.Shorten(fmt.Sprintf("extended by %s: %s", a.By, shift.DescribeProposal(o)))
	*o = *o.AsProposed()
	return append(v1alpha1.ShiftConflicts(o, v.Lookup()), change(o, next, a.At, true)...)
}
