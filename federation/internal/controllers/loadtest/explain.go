package loadtest

import (
	"cmp"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/shift"
)

func explain(o *v1alpha1.LoadTest, s seen, about answers.About) answers.LoadTest {
	status := &o.Status
	a := answers.LoadTest{
		About: about, Name: o.Name, Phase: string(status.Phase), PlanHash: status.PlanHash, Reason: string(status.Reason), Message: status.Message,
		Warnings: s.warnings, SampledAt: s.at, Services: s.services,
	}
	switch {
	case status.Phase.Ended():
	case status.Phase == v1alpha1.LoadTestPlanned:
		a.Waits = status.Message
		for _, first := range changecontrol.Waiting(o, s.at) {
			a.Waits = first.String()
		}
	case about.Leaderless:
		a.Waits = "server " + about.Server + " knows no leader, so it can't tell whether the test has stopped"
	case status.Phase == v1alpha1.LoadTestRunning && s.inForce:
		a.Open = true
	default:
		a.Waits = cmp.Or(s.waits(), "the leader starts the test at its next heartbeat")
	}
	for i, check := range o.Spec.Checks {
		a.Checks = append(a.Checks, answers.ShiftCheck{Check: shift.DescribeCheck(check), Answer: string(s.checks[i].Is), Why: s.checks[i].Why})
	}
	return a
}

// describe returns the policy, the instances and the calls of a service. ready has its instances by center.
func describe(lookup v1alpha1.Lookup, name string, ready map[string]int, l load.Load) answers.TestedService {
	s := answers.TestedService{Name: name, Unknown: l.Why, TestedLoad: sum(l, nil), Centers: map[string]answers.TestedLoad{}}
	s.Policy, _ = lookup.PolicyOf(name)
	if policy, ok := v1alpha1.Get[*v1alpha1.ServicePolicy](lookup, s.Policy); ok {
		s.Calls = policy.Spec.Calls
	}
	for center, instances := range ready {
		part := sum(l, func(key load.Key) bool { return key.Center == center })
		part.Ready = instances
		s.Centers[center] = part
		s.Ready += instances
	}
	return s
}

func sum(l load.Load, match func(load.Key) bool) answers.TestedLoad {
	marked := load.Load{Rates: l.MarkedRates, Totals: l.MarkedTotals}
	return answers.TestedLoad{
		Real: ofCounts(l.Total(match)), Marked: ofCounts(marked.Total(match)), RealRate: ofRate(l.Rate(match)), MarkedRate: ofRate(marked.Rate(match)),
	}
}

func ofCounts(c load.Counts) answers.CallSums {
	return ofRate(load.Rate{
		Issued: float64(c.Issued), Succeeded: float64(c.Succeeded), Failed: float64(c.Failed), Shed: float64(c.Shed), Dropped: float64(c.Dropped),
		Latency: c.Latency, Utilisation: c.Utilisation,
	})
}

func ofRate(r load.Rate) answers.CallSums {
	return answers.CallSums{
		Issued: r.Issued, Succeeded: r.Succeeded, Failed: r.Failed, Shed: r.Shed, Dropped: r.Dropped,
		LatencySeconds: r.Latency.Sum, LatencyCalls: r.Latency.Count, Utilisation: r.Utilisation.Sum, UtilisationCalls: r.Utilisation.Count,
	}
}
