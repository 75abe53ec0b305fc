package switchover

import (
	"strings"
	"testing"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

func TestAPlanShowsTheReleaseAndReplicasOfItsTargets(t *testing.T) {
	e := &client.Explanation{Workloads: []answers.TargetWorkload{
		{Cluster: "one", Application: "orders", Workload: "web", Needed: 20, Waits: "the cluster is silent"},
		{Cluster: "two", Application: "orders", Workload: "web", Release: 7, Ready: new(int32(21)), Needed: 20},
	}}
	for mode, note := range map[v1alpha1.SwitchoverMode]string{v1alpha1.SwitchoverPlanned: "The approval scales", v1alpha1.SwitchoverDisaster: "doesn't wait"} {
		var out strings.Builder
		writeAllChecks(&out, &v1alpha1.Switchover{Spec: v1alpha1.SwitchoverSpec{Mode: mode}, Status: v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhasePlanned}}, e)
		for _, want := range []string{"one orders web unknown unknown 20 the cluster is silent", "two orders web 7 21 20 ready", note} {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
				t.Errorf("got %s, want %q", &out, want)
			}
		}
	}
}
