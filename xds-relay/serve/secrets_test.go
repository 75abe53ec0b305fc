package serve

import (
	"slices"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	secretv3 "github.com/envoyproxy/go-control-plane/envoy/service/secret/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestEachDataPlaneGetsItsOwnSecrets(t *testing.T) {
	r := startRelay(t, newLog(t), "", func(c *Config) {
		c.Secret = func(n Node, name string) ([]byte, bool) {
			return text(t, SecretType, name, "of "+n.Agent).Value, name == "certificate"
		}
	})
	ask := func(agent string, names ...string) (*discovery.DeltaDiscoveryResponse, error) {
		s := mustOpen(t, r.dial(), secretv3.SecretDiscoveryService_DeltaSecrets_FullMethodName)
		if err := s.SendMsg(&discovery.DeltaDiscoveryRequest{Node: &corev3.Node{UserAgentName: agent}, ResourceNamesSubscribe: names}); err != nil {
			t.Fatal(err)
		}
		response := &discovery.DeltaDiscoveryResponse{}
		return response, s.RecvMsg(response)
	}
	for _, agent := range []string{"one", "two"} {
		got, err := ask(agent, "certificate", "other")
		if err != nil || len(got.GetResources()) != 1 || string(got.GetResources()[0].GetResource().GetValue()) != "of "+agent ||
			!slices.Equal(got.GetRemovedResources(), []string{"other"}) {
			t.Errorf("%s: got %v, %v", agent, got, err)
		}
	}
	if _, err := ask("greedy", make([]string, maxSecrets+1)...); status.Code(err) != codes.InvalidArgument {
		t.Errorf("too many names: got %v", err)
	}
}
