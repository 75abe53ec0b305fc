//go:build linux && e2e

package clusters

import (
	"strings"
	"testing"
)

// TestMovesWithAnAutoscalerOfTheCluster follows "With an autoscaler outside the Application" in docs/guides/applications/divide.md.
func TestMovesWithAnAutoscalerOfTheCluster(t *testing.T) {
	d := newDividing(t)
	d.hub(unitWithStandby, "apply -f -")
	d.startGuard("hz-a")
	d.startGuard("sh-a")

	bounds := func(cluster, most string) {
		autoscaler := strings.NewReplacer("search", "orders", "minReplicas: 3", "minReplicas: 1", "maxReplicas: 6", "maxReplicas: "+most)
		d.member(cluster, autoscaler.Replace(boundsOfSearch), "apply --server-side -f -")
	}
	const minimum = "get hpa orders -o jsonpath=min={.spec.minReplicas}"
	bounds("hz-a", "6")
	bounds("sh-a", "3")
	d.declare("orders", coldStandby)
	d.release("orders", sleepers("orders", 1, "v1")+serviceOfUnit)
	d.wait("orders")
	d.member("hz-a", "", "scale deployment orders --replicas 4")
	d.reaches("orders", "0/0 4/4")

	t.Log("a planned move to a cold standby waits for a maximum that suffices")
	d.switchOver("out", "--from-region hangzhou")
	d.prints("switchover explain out", `Deployment.apps/default/orders +1 +3 +4 +4 replicas are needed, but its autoscaler allows at most 3`)
	d.openIn("hz-a")
	bounds("sh-a", "6")
	d.inPhase("switchover/out", "Done")
	d.must(d.compare("orders", "4/4 4/4"))
	d.memberPrints("sh-a", minimum, "min=4")

	d.switchOver("back", "--to-baseline")
	d.inPhase("switchover/back", "Done")
	d.hub("", "delete switchovers --all")
	d.reaches("orders", "0/0 4/4")
	d.memberPrints("sh-a", minimum, "min=1")
	d.memberPrints("hz-a", minimum, "min=1")

	t.Log("a Disaster without a division uses the last report of the source")
	d.declare("orders", "placement: {unitization: users}")
	d.reaches("orders", "1/1 4/4")
	d.wait("orders")
	d.must(d.cluster("hz-a").Kill(d.within()))
	d.switchOver("lost", "--from-region hangzhou --mode Disaster")
	d.inPhase("switchover/lost", "Done")
	d.reaches("orders", "4/4")
	d.memberPrints("sh-a", minimum, "min=4")
}
