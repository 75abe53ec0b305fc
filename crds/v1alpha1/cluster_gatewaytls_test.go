package v1alpha1

import "testing"

func TestGatewayTLSNeedsAModeAndAnIdentityOfItsOwn(t *testing.T) {
	with := func(mode GatewayTLSMode, identity string) *Cluster {
		return kubernetes(func(s *ClusterSpec) { s.GatewayTLS = &ClusterGatewayTLS{Mode: mode, Identity: identity} })
	}
	const path = "spec.gatewayTLS.identity"
	d, c := unitized(), with(GatewayTLSRequire, "workload/gateway")
	expect(t, Validate(c))
	if level, _ := LevelOf(c); level != 5 {
		t.Errorf("got level %d, want 5", level)
	}
	expect(t, Validate(with("Strict", "workload/gateway")), mistake{"spec.gatewayTLS.mode", "Strict", "Require"})
	for _, identity := range []string{"", "workload/*", "relay/a/b"} {
		expect(t, Validate(with(GatewayTLSAccept, identity)), mistake{path, identity, "without wildcards"})
	}
	d.clusters[c.Name] = c
	expect(t, ValidateReferences(c, c, d))
	expect(t, ValidateReferences(with(GatewayTLSAccept, "workload/pod/"+c.Name+"/a/b"), c, d))
	expect(t, ValidateReferences(with(GatewayTLSAccept, "workload/pod/x/a/b"), c, d), mistake{path, "workload/pod/x/a/b", "another cluster"})
	d.clusters["hz-b-vm"].Spec.GatewayTLS = c.Spec.GatewayTLS
	expect(t, ValidateReferences(c, c, d), mistake{path, "workload/gateway", `cluster "hz-b-vm"`})
}
