package render

import (
	"slices"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"pentad.dev/pentad/process/suite"
)

// Relays need both to send routes after their clusters, and never older routes than a data plane has.
func TestRoutesForDubboAndMOSNShowTheirEpochAndClusters(t *testing.T) {
	suite.SingleThreaded(t)
	for file, kind := range map[string]string{"envoy-dubbo": TypeGenericRoute, "mosn-units": TypeRoute} {
		s := parseScenario(t, readFile(t, "testdata/in/"+file+".yaml"))
		resources, err := Service(s.enact(t).service(s.Service), s.view())
		if err != nil {
			t.Fatal(err)
		}
		body := resources[slices.IndexFunc(resources, func(r Resource) bool { return r.Type == kind })].Body
		if got := Since(kind, body); got != 8 {
			t.Errorf("%s: since is %d, want 8", file, got)
		}
		if got, want := Clusters(kind, body), []string{"orders:rpc/rz01.hz-a"}; !slices.Equal(got, want) {
			t.Errorf("%s: the clusters are %q, want %q", file, got, want)
		}
	}
}

func TestMOSNBalancesByWeightOnlyWhileWeightsDiffer(t *testing.T) {
	suite.SingleThreaded(t)
	w := newWorld(t)
	var now rendering
	for _, weight := range []uint32{5, 7, 5} {
		endpoints := hosts(1, 2, "")
		endpoints[0].Weight, endpoints[1].Weight = 5, weight
		w.export("orders", export{Cluster: "hz-a", Endpoints: endpoints})
		var err error
		if now, err = render(now, w.service("orders"), View{Class: ClassMOSN, Region: "hangzhou", Center: "hz-a"}); err != nil {
			t.Fatal(err)
		}
		if got := unpack(t, now.clusters[0]).(*clusterv3.Cluster).GetLbPolicy(); (got == clusterv3.Cluster_LEAST_REQUEST) != (weight != 5) {
			t.Errorf("weights 5 and %d: got %s", weight, got)
		}
	}
}
