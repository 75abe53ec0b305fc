package shift

import (
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// noCenter is the key of the calls that failed before they reached a center.
	noCenter = ""
	// nothingToJudge is the reason of a verdict that lets a ramp go on without any calls. Explain shows it as unknown.
	nothingToJudge = "no center has gained load, so there is nothing to judge"
)

// judge returns the verdicts of all checks.
func (w *Watch) judge(o *v1alpha1.TrafficShift, seen Seen, calls map[string]map[string]Calls) (all []Verdict) {
	r := newRun(o, seen)
	var anywhere []string
	for _, spec := range o.Spec.Services {
		gained, _ := r.gained(spec.Name)
		anywhere = append(anywhere, gained...)
	}
	anywhere = slices.Compact(slices.Sorted(slices.Values(anywhere)))
	for i, check := range o.Spec.Checks {
		if tries(o, check) {
			all = append(all, tryQuery(check, w.readings(o, i, seen.Now), r.gaining()))
			continue
		}
		if check.MaxErrorPercent == nil && check.MaxMeanLatency == nil {
			all = append(all, judgeQuery(check, w.readings(o, i, seen.Now), anywhere, w.broken))
			continue
		}
		var found []Verdict
		for _, spec := range o.Spec.Services {
			found = append(found, w.judgeService(r, check, spec.Name, calls[spec.Name])...)
		}
		verdict := verdictNothingToJudge
		for _, of := range slices.Backward(found) {
			verdict = worse(of, verdict)
		}
		all = append(all, verdict)
	}
	return all
}

// judgeService returns a verdict for each gap in the load reports about a service, and then one for each center that gained load.
func (w *Watch) judgeService(r *run, check v1alpha1.ShiftCheck, name string, totals map[string]Calls) (all []Verdict) {
	s, h := r.seen.Services[name], w.services[name]
	gained, empty := r.gained(name)
	unknown := func(format string, a ...any) { all = append(all, Verdict{Unknown, fmt.Sprintf(format, a...)}) }
	switch {
	case s.Unknown != "":
		unknown("the load of %s is unknown: %s", name, s.Unknown)
	case len(empty) > 0 && (len(gained) == 0 || s.Owners != nil): // otherwise these calls fail over
		unknown("%s in %s has no ready instance, so no call to it is reported", name, empty[0])
	case len(gained) > 0 && !r.seen.InForce:
		unknown("not all relays have the last step yet")
	}
	var recent Calls
	for center, calls := range totals {
		recent = recent.add(calls.since(h.long.older[center]))
	}
	by := criterionOf(check, w.broken)
	if check.MaxMeanLatency != nil {
		if r.state.Phase == v1alpha1.ShiftPreparing && recent.Timed == 0 { // like a query, the check must work before the first step
			unknown("%s: %s", name, noLatency)
		}
	} else {
		if recent.Failed = totals[noCenter].since(h.long.older[noCenter]).Failed; recent.percent() > check.MaxErrorPercent.Float() {
			unknown("%s: lately, %.3g %% of %d calls found no endpoint: see `pentad service show %[1]s`", name, recent.percent(), recent.Ended)
		}
	}
	for _, center := range gained {
		of := h.judge(totals, center, gained, by)
		all = append(all, Verdict{of.Is, fmt.Sprintf("%s in %s: %s", name, center, of.Why)})
	}
	return all
}

// criterionOf returns the criterion of a check without a query.
func criterionOf(check v1alpha1.ShiftCheck, broken breakage) criterion {
	if check.MaxMeanLatency == nil {
		return errorsAtMost(check.MaxErrorPercent.Float(), broken)
	}
	return func(calls, control Calls) (Verdict, bool) {
		return judgeLatency(calls, control, check.MaxMeanLatency.Duration)
	}
}

// gained returns the centers that the shift has given more load, sorted: those with ready instances, and those without.
func (r *run) gained(name string) (centers, empty []string) {
	s, shifted := r.seen.Services[name], r.shifted(name)
	now := amountsOf(shifted.Shares)
	if s.Owners != nil && (shifted.Shares != nil || r.state.Shards.Moved != "") {
		now = s.arrival(tableOf(shifted.Table))
	}
	for center, gain := range now.above(amountsOf(shifted.Before)).sorted() {
		switch {
		case gain <= noShare:
		case s.Centers[center].Ready > 0:
			centers = append(centers, center)
		default:
			empty = append(empty, center)
		}
	}
	return centers, empty
}
