package targets

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/placement"
)

func TestATargetIsReadyOnlyIfItsAutoscalerKeepsTheReservedReplicas(t *testing.T) {
	const web = "Deployment.apps/shop/web"
	run := &v1alpha1.Variant{Scales: []v1alpha1.Scale{{Workload: web, Replicas: 1, Reserved: 8}}}
	app := &v1alpha1.Application{Status: v1alpha1.ApplicationStatus{Clusters: []v1alpha1.Assignment{{Cluster: "b", Run: run}}}}
	need := placement.Need{Cluster: "b", Declared: []v1alpha1.Scale{{Workload: web, Replicas: 1}}, Reserved: map[string]int32{web: 8}}

	for want, pods := range map[string]application.Workload{
		"":                          {Wanted: 8, Ready: 8, Max: 10},
		"1 of 8 replicas are ready": {Wanted: 1, Ready: 1, Max: 10},
		"allows at most 5":          {Wanted: 5, Ready: 5, Max: 5},
		"may not patch":             {Wanted: 8, Ready: 8, Max: 10, Unreserved: "the agent may not patch it"},
	} {
		pods.Name = web
		report := application.Report{
			Order: application.OrderOf(app, app.Status.Clusters[0]).Hash(),
			Run:   &application.Outcome{Health: application.Ready, Workloads: []application.Workload{pods}},
		}
		in := placement.Input{Application: app, Clusters: map[string]placement.Seen{"b": {Workloads: report.Run.Workloads}}}

		row := workloadRows(in, need, report, true)[0]
		if row.Needed != 8 || !strings.Contains(row.Waits, want) || (row.Waits == "") != (want == "") {
			t.Errorf("got %+v, want 8 needed and %q", row, want)
		}
		if got := unreserved(app, "b", report, web, 8); pods.Ready == 8 && got != pods.Unreserved {
			t.Errorf("got %q for the step of a Recovery, want %q", got, pods.Unreserved)
		}
		if got := unreserved(app, "b", report, web, 9); !strings.Contains(got, "not confirmed") {
			t.Errorf("got %q for a reservation that isn't ordered yet", got)
		}
	}
}
