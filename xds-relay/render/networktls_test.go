package render

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func (w *world) gatewayTLS(cluster, center string, mode v1alpha1.GatewayTLSMode) {
	spec := v1alpha1.ClusterSpec{Center: center, Network: cluster, Gateways: []v1alpha1.ClusterGateway{{Address: "10.9.0.1", Port: 15080}}}
	if mode != "" {
		spec.GatewayTLS = &v1alpha1.ClusterGatewayTLS{Mode: mode, Identity: "workload/gateway-" + cluster}
	}
	w.declare("Cluster", cluster, &v1alpha1.Cluster{Spec: spec})
}

func TestInstancesBelieveOnlyTheGatewaysOfTheirOwnCluster(t *testing.T) {
	for _, cluster := range []string{"hz-a", ""} { // a relay of another center doesn't know the cluster
		r := newFeed(t, View{Class: ClassEnvoy, Region: "hangzhou", Center: "hz-a", Cluster: cluster})
		r.policy(onlyFor("orders", "workload/web"))
		for _, step := range []struct {
			name   string
			change func()
			want   bool
		}{
			{"TLS in another cluster", func() { r.gatewayTLS("sh-a", "sh-a", v1alpha1.GatewayTLSRequire) }, false},
			{"TLS in their own", func() { r.gatewayTLS("hz-a", "hz-a", v1alpha1.GatewayTLSAccept) }, true},
			{"a second cluster in the center", func() { r.gatewayTLS("second", "hz-a", v1alpha1.GatewayTLSRequire) }, cluster != ""},
			{"a revocation", func() { r.revoke("workload/gateway-hz-a", 7) }, false},
		} {
			step.change()
			r.render()
			rules := contents(r.log)[Name{TypeFilter, "access/orders"}]
			if got := strings.Contains(rules, "workload/gateway-"); got != step.want || rules == "" {
				t.Errorf("cluster %q, after %s: the rules name a gateway: got %t, want %t", cluster, step.name, got, step.want)
			}
		}
	}
}

func TestAChangeOfGatewayTLSReachesEveryResource(t *testing.T) {
	for _, class := range []Class{ClassGRPC, ClassEnvoy, ClassNetworkGateway} {
		r := newUnits(t, View{Class: class, Region: "hangzhou", Center: "hz-a", Cluster: "hz-a"})
		r.catalog.Keep("hz-a")
		for _, policy := range []v1alpha1.ServicePolicySpec{{Service: "orders"}, onlyFor("orders", "workload/web")} {
			r.policy(policy)
			for _, mode := range []v1alpha1.GatewayTLSMode{"", "Accept", "Prefer", "Require", "Prefer", "Accept", ""} {
				for _, cluster := range []string{"hz-a", "sh-a"} {
					r.gatewayTLS(cluster, cluster, mode)
					r.render()
					if difference := diverged(r); difference != "" {
						t.Fatalf("%s, mode %q in %s: a relay that starts has other resources: %s", class, mode, cluster, difference)
					}
				}
			}
		}
	}
}

// The C core of gRPC crashes if a cluster changes its type.
func TestARemovedAggregateStaysAnAggregate(t *testing.T) {
	r, ok := Absent(TypeCluster, "orders:grpc"+aggregateMark, hangzhou)
	if !ok || !strings.Contains(string(r.Body), "envoy.clusters.aggregate") {
		t.Errorf("got %q, %t", r.Body, ok)
	}
}
