package v1alpha1

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// kubernetes returns a cluster that uses every field of its spec.
func kubernetes(change func(*ClusterSpec)) *Cluster {
	c := cluster("hz-a-k8s", "hz-a")
	c.Spec = ClusterSpec{
		Center: "hz-a", Type: ClusterKubernetes,
		Exports:        &ClusterExports{NamespaceSelector: metav1.LabelSelector{MatchLabels: map[string]string{"team": "shop"}}},
		Imports:        &ClusterImports{Spread: SpreadNearest},
		ServiceEntries: &ClusterImports{Spread: SpreadAll},
		Allow:          &ClusterAllow{Namespaces: []string{"shop"}, Addresses: []string{"10.1.0.0/16", "fd00:1::/48"}},
		Workloads:      []ClusterWorkload{{Namespace: "shop", ServiceAccount: "orders", Names: []string{"cell/a.hz-a", "store/orders.hz-a"}}},
		Network:        "office",
		Gateways:       []ClusterGateway{{Address: "203.0.113.7", Port: 15443}},
	}
	change(&c.Spec)
	return c
}

func TestValidateKubernetesCluster(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*ClusterSpec)
		want   []mistake
	}{
		"everything": {func(*ClusterSpec) {}, nil},
		"of VMs": {func(s *ClusterSpec) { s.Type = ClusterVM }, []mistake{
			{"spec.exports", "", "only a cluster with type: Kubernetes"},
			{"spec.imports", "", "only a cluster with type: Kubernetes"},
			{"spec.serviceEntries", "", "only a cluster with type: Kubernetes"},
			{"spec.workloads", "", "only a cluster with type: Kubernetes"}}},
		"a selector's value": {func(s *ClusterSpec) { s.Exports.NamespaceSelector.MatchLabels["team"] = "a b" }, []mistake{
			{"spec.exports.namespaceSelector.matchLabels", "a b", "a valid label"}}},
		"spread": {func(s *ClusterSpec) { s.Imports.Spread = "Near" }, []mistake{
			{"spec.imports.spread", "Near", `supported values: "Nearest", "All"`}}},
		"spread of ServiceEntries": {func(s *ClusterSpec) { s.ServiceEntries.Spread = "Far" }, []mistake{
			{"spec.serviceEntries.spread", "Far", `supported values: "Nearest", "All"`}}},
		"allowed namespace": {func(s *ClusterSpec) { s.Allow.Namespaces = []string{"*", "Shop", "*"} }, []mistake{
			{"spec.allow.namespaces[1]", "Shop", "a lowercase RFC 1123 label"}, {"spec.allow.namespaces[2]", "*", "Duplicate"}}},
		"allowed addresses": {func(s *ClusterSpec) { s.Allow.Addresses = []string{"10.1.0.0", "10.1.2.0/16", "::ffff:10.1.0.0/112"} }, []mistake{
			{"spec.allow.addresses[0]", "10.1.0.0", "must be a range"}, {"spec.allow.addresses[1]", "10.1.2.0/16", "must be spelled 10.1.0.0/16"},
			{"spec.allow.addresses[2]", "::ffff:10.1.0.0/112", "in their own form"}}},
		"a cell of another center": {func(s *ClusterSpec) { s.Workloads[0].Names = []string{"cell/a.hz-b"} }, []mistake{
			{"spec.workloads[0].names[0]", "cell/a.hz-b", "must be cell/UNIT.hz-a or store/STORE.hz-a"}}},
		"a workload without names": {func(s *ClusterSpec) { s.Workloads[0].Names = nil }, []mistake{
			{"spec.workloads[0].names", "", "at least one cell"}}},
		"two entries for one account": {func(s *ClusterSpec) { s.Workloads = append(s.Workloads, s.Workloads[0]) }, []mistake{
			{"spec.workloads[1].serviceAccount", "orders", "Duplicate"}}},
		"gateway": {func(s *ClusterSpec) { s.Gateways = []ClusterGateway{{"gw.example", 0}} }, []mistake{
			{"spec.gateways[0].address", "gw.example", "must be the IP address"}, {"spec.gateways[0].port", 0, "between 1 and 65535"}}},
		"network": {func(s *ClusterSpec) { s.Network = "a b" }, []mistake{{"spec.network", "a b", "a lowercase RFC 1123 label"}}},
	} {
		t.Run(name, func(t *testing.T) { expect(t, Validate(kubernetes(c.change)), c.want...) })
	}
}

// Builds that don't support Kubernetes clusters must never get one.
func TestKubernetesClustersNeedALevel(t *testing.T) {
	for name, change := range map[string]func(*ClusterSpec){
		"type":     func(s *ClusterSpec) { *s = ClusterSpec{Center: "hz-a", Type: ClusterKubernetes} },
		"allow":    func(s *ClusterSpec) { *s = ClusterSpec{Center: "hz-a", Type: ClusterVM, Allow: s.Allow} },
		"network":  func(s *ClusterSpec) { *s = ClusterSpec{Center: "hz-a", Type: ClusterVM, Network: s.Network} },
		"gateways": func(s *ClusterSpec) { *s = ClusterSpec{Center: "hz-a", Type: ClusterVM, Gateways: s.Gateways} },
	} {
		if level, _ := LevelOf(kubernetes(change)); level != 4 {
			t.Errorf("%s needs level %d, want 4", name, level)
		}
	}
}

func TestAGatewayBelongsToOneCluster(t *testing.T) {
	d, c := unitized(), kubernetes(func(*ClusterSpec) {})
	d.clusters[c.Name] = c
	expect(t, ValidateReferences(c, c, d))
	d.clusters["hz-b-vm"].Spec.Gateways = c.Spec.Gateways
	expect(t, ValidateReferences(c, c, d), mistake{"spec.gateways[0]", "203.0.113.7:15443", `is a gateway of cluster "hz-b-vm"`})
}
