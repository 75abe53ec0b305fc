package outage

import (
	"cmp"
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/survey"
)

const (
	// many is the share of failures from which a service is named. gRPC callers count every status but OK, so some failures are normal.
	many = 0.25
	// nearlyAll is the share from which failures alone make a Unitization not Ready.
	nearlyAll = 0.9
	// leastFailures keeps a single call from counting.
	leastFailures = 2
)

// target is a service, or its part in one unit.
type target struct{ service, unit string }

func byTarget(reported map[load.Key]load.Counts) map[target]map[string]load.Counts {
	all := map[target]map[string]load.Counts{}
	for key, counts := range reported {
		to := target{key.Service, key.Unit}
		if all[to] == nil {
			all[to] = map[string]load.Counts{}
		}
		all[to][key.From] = all[to][key.From].Add(counts)
	}
	return all
}

// failedShare returns the share of the ended calls that their callers saw fail.
func failedShare(r load.Counts) float64 {
	failed := r.Failed + r.Shed + r.Dropped
	if failed < leastFailures {
		return 0
	}
	return float64(failed) / float64(failed+r.Succeeded)
}

func showService(name string) string { return "see `pentad service show " + name + "`" }

// ofUnitCalls returns an outage if at least a share of all calls of a service in a unit fails.
func (f *finder) ofUnitCalls(u *v1alpha1.Unitization, unit string, share float64) *answers.Outage {
	for _, service := range u.Spec.Services {
		var sum load.Counts
		for _, counts := range f.calls[target{service.Name, unit}] {
			sum = sum.Add(counts)
		}
		if failedShare(sum) >= share {
			return &answers.Outage{Reason: answers.OutageCalls, Message: "the calls of " + service.Name + " fail", Remedy: showService(service.Name)}
		}
	}
	return nil
}

// ofServices returns the services whose callers or relays report failures, and then those without a ready instance, unless they are
// in the sorted list vacant.
func (f *finder) ofServices(vacant []string) []answers.Outage {
	var failing, empty []answers.Outage
	for name, presence := range f.Services {
		if presence.Cells != nil || presence.Unserved == "" && slices.ContainsFunc(presence.Clusters, f.heard) {
			continue
		}
		if _, settled := slices.BinarySearch(vacant, name); settled {
			continue
		}
		o := &answers.Outage{Reason: answers.OutageNoInstance, Message: cmp.Or(presence.Unserved, "no instance is ready in any cluster")}
		if presence.Unserved == "" && len(presence.Clusters) > 0 {
			o = f.silent(presence.Clusters)
			o.Message += ", where its ready instances are"
		}
		o.Kind, o.Name, o.Remedy = answers.KindService, name, showService(name)
		empty = append(empty, *o)
	}
	for to, callers := range f.calls {
		if message := failures(callers); message != "" {
			failing = append(failing, answers.Outage{
				Kind: answers.KindService, Name: to.service, Unit: to.unit, Shards: f.shardsOf(to.unit),
				Reason: answers.OutageCalls, Message: message, Remedy: showService(to.service),
			})
		}
	}
	for name := range f.Unserved {
		if o := f.unserved(name); o != nil && name != "" {
			o.Kind, o.Name, o.Message = answers.KindService, name, f.Unserved[name][0].Detail()
			failing = append(failing, *o)
		}
	}
	byName := func(a, b answers.Outage) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Unit, b.Unit)) }
	slices.SortStableFunc(failing, byName)
	slices.SortFunc(empty, byName)
	return append(failing, empty...)
}

// unserved returns an outage if data planes may lack the present routes or endpoints of a service.
func (f *finder) unserved(service string) *answers.Outage {
	if !slices.ContainsFunc(f.Unserved[service], func(p survey.Problem) bool { return p.Reason != v1alpha1.ReasonPartlyServed }) {
		return nil
	}
	return &answers.Outage{
		Reason: answers.OutageStale, Unknown: true, Message: "data planes lack the present configuration of " + service, Remedy: showService(service),
	}
}

// failures describes the calls of the centers that see many failures. It is empty if there are none.
func failures(callers map[string]load.Counts) string {
	var centers []string
	var sum load.Counts
	for center, counts := range callers {
		if failedShare(counts) >= many {
			centers, sum = append(centers, center), sum.Add(counts)
		}
	}
	if len(centers) == 0 {
		return ""
	}
	how := "fail"
	if sum.Shed+sum.Dropped > sum.Failed {
		how = "are shed or dropped"
	}
	return fmt.Sprintf("%.0f %% of the calls from %s %s", 100*failedShare(sum), listed(centers), how)
}

// shardsOf returns the shards that a unit owns now.
func (f *finder) shardsOf(unit string) (shards []answers.Shards) {
	if unit == "" {
		return nil
	}
	for u := range f.Declared.Unitizations() {
		for _, r := range u.Status.Ranges {
			if r.Unit == unit {
				shards = withRange(shards, r.ShardRange)
			}
		}
	}
	return shards
}

// Problems returns, by service, the outages that a look at its endpoints doesn't show.
func Problems(declared v1alpha1.Lookup, found *answers.Outages) map[string][]answers.Problem {
	bound := map[string][]v1alpha1.ServiceBinding{}
	for u := range declared.Unitizations() {
		bound[u.Name] = u.Spec.Services
	}
	shownAnyway := []string{answers.OutageCalls, answers.OutageNoInstance, answers.OutageNoLeader, answers.OutageStale}
	all := map[string][]answers.Problem{}
	for _, o := range found.List {
		problem := answers.Problem{Reason: o.Reason, Message: o.Message}
		if o.Unit != "" {
			problem.Message = "unit " + o.Unit + ": " + o.Message
		}
		switch {
		case o.Kind == answers.KindService && (o.Reason == answers.OutageCalls || o.Reason == answers.OutageGateways):
			all[o.Name] = append(all[o.Name], problem)
		case o.Kind == v1alpha1.KindUnitization && !slices.Contains(shownAnyway, o.Reason):
			for _, service := range bound[o.Name] {
				all[service.Name] = append(all[service.Name], problem)
			}
		}
	}
	return all
}
