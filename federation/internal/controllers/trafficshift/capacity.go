package trafficshift

import (
	"fmt"
	"sync"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
)

// Releases returns APPLICATION/NUMBER for each service that one Application deploys, unless a rollout is under way.
func Releases(declared v1alpha1.Lookup, feeds *feed.Set) map[string]string {
	all := map[string]string{}
	for app := range v1alpha1.List[*v1alpha1.Application](declared) {
		release := ""
		if s := &app.Status; s.LastGood.Number > 0 && (s.Phase == v1alpha1.ApplicationRolledOut || s.Phase == v1alpha1.ApplicationRolledBack) {
			release = fmt.Sprintf("%s/%d", app.Name, s.LastGood.Number)
		}
		for _, a := range app.Status.Clusters {
			report, _ := application.ReportOf(feeds, a.Cluster, app.Name)
			for _, service := range report.Services {
				if other, ok := all[service]; ok && other != release {
					all[service] = ""
				} else {
					all[service] = release
				}
			}
			if len(report.Services) > 0 {
				break
			}
		}
	}
	return all
}

// addCapacities writes the origin of each capacity into a plan, and into its proposal.
func addCapacities(plan *answers.Shift, declared v1alpha1.Lookup, feeds *feed.Set) {
	releases := sync.OnceValue(func() map[string]string { return Releases(declared, feeds) })
	for ; plan != nil; plan = plan.Proposal {
		for i := range plan.Services {
			s := &plan.Services[i]
			name, _ := declared.PolicyOf(s.Name)
			policy, ok := v1alpha1.Get[*v1alpha1.ServicePolicy](declared, name)
			if !ok || policy.Spec.Capacity == nil {
				continue
			}
			var outdated bool
			if s.Capacity, outdated = describeCapacity(policy.Spec.Capacity, func() string { return releases()[s.Name] }); outdated {
				plan.Warnings = append(plan.Warnings, "the capacity of "+s.Name+" needs a new load test: "+s.Capacity)
			}
		}
	}
}

// describeCapacity also reports whether a measurement doesn't support the capacity. running returns the present release, if it is known.
func describeCapacity(c *v1alpha1.Capacity, running func() string) (text string, outdated bool) {
	text, m := fmt.Sprintf("%d calls/s for each instance, ", c.CallsPerInstance), c.Measured
	if m == nil {
		return text + "not measured", false
	}
	if m.CallsPerInstance != c.CallsPerInstance {
		text += fmt.Sprintf("but %d were ", m.CallsPerInstance)
	}
	text += fmt.Sprintf("measured on %s by load test %s ", m.At.UTC().Format(time.DateOnly), m.LoadTest)
	outdated = c.CallsPerInstance > m.CallsPerInstance
	if m.Release == "" {
		return text + "at an unknown release", outdated
	}
	text += "at release " + m.Release
	if now := running(); now != "" && now != m.Release {
		return text + "; " + now + " runs now", true
	}
	return text, outdated
}
