package trafficshift

import (
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
)

// dividedWarnings names the divided Applications behind the services of a shift with weights, because their replicas don't follow those.
func dividedWarnings(declared v1alpha1.Lookup, feeds *feed.Set, o *v1alpha1.TrafficShift) (warnings []string) {
	if len(o.Spec.Weights) == 0 || o.Status.Phase.Ended() {
		return nil
	}
	for app := range v1alpha1.List[*v1alpha1.Application](declared) {
		shifted := func(a v1alpha1.Assignment) bool {
			report, _ := application.ReportOf(feeds, a.Cluster, app.Name)
			return slices.ContainsFunc(o.Spec.Services, func(s v1alpha1.ShiftService) bool { return slices.Contains(report.Services, s.Name) })
		}
		if app.Spec.Division != nil && slices.ContainsFunc(app.Status.Clusters, shifted) {
			warnings = append(warnings, fmt.Sprintf("the weights don't scale application %s, and its autoscalers stop at their part of the maximum: "+
				"give the centers that gain load enough replicas in its spec.division.shares", app.Name))
		}
	}
	return warnings
}
