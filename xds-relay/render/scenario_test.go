package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// hosts returns n endpoints in the given state, for the port grpc, with addresses from 10.<net>.0.1.
func hosts(net, n int, state string) []exportedHost {
	var out []exportedHost
	for i := range n {
		out = append(out, exportedHost{
			Address: fmt.Sprintf("10.%d.%d.%d", net, i/250, i%250+1), Ports: map[string]uint32{"grpc": 9000}, State: state,
		})
	}
	return out
}

// scenario is the input of a golden test.
type scenario struct {
	View    scenarioView `json:"view"`
	Service string       `json:"service"`
	// Policy is the ServicePolicy's spec without the service.
	Policy  *v1alpha1.ServicePolicySpec `json:"policy"`
	Exports []export                    `json:"exports"`
	// Clusters replaces specs, by name. The relay is then in the cluster with the name of the view's center.
	Clusters map[string]v1alpha1.ClusterSpec `json:"clusters"`
	// Also lists other services to render.
	Also []string `json:"also"`
	// Unitizations contains the specs, and Ownership the maps, by name.
	Unitizations map[string]v1alpha1.UnitizationSpec   `json:"unitizations"`
	Ownership    map[string]v1alpha1.UnitizationStatus `json:"ownership"`
	OnDemand     []Name                                `json:"onDemand"`
	// Routes contains records of routes. The relay is then in the cluster with the name of the view's center, which has them.
	Routes []json.RawMessage `json:"routes"`
	// Shift is the record of a running TrafficShift.
	Shift json.RawMessage `json:"shift"`
	// Cutovers has the percent of each Registry with a cutover. Every cluster imports it.
	Cutovers map[string]int32 `json:"cutovers"`
	// Canaries has the weights of the application shop.
	Canaries application.Weights `json:"canaries"`
	// Revoked lists revoked workloads.
	Revoked []string `json:"revoked"`
}

type scenarioView struct {
	// Class is "envoy", "mosn", "gateway", "network-gateway", or empty for gRPC.
	Class  string `json:"class"`
	Region string `json:"region"`
	Center string `json:"center"`
}

func (s scenario) view() View {
	v := View{Class: ClassGRPC, Region: s.View.Region, Center: s.View.Center, Cluster: s.View.Center, TrustDomain: "pentad.example"}
	for _, class := range []Class{ClassEnvoy, ClassMOSN, ClassGateway, ClassNetworkGateway} {
		if s.View.Class == class.String() {
			v.Class = class
		}
	}
	return v
}

func parseScenario(t testing.TB, text []byte) scenario {
	t.Helper()
	var s scenario
	if err := yaml.UnmarshalStrict(text, &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// enact creates the world that the scenario describes.
func (s scenario) enact(t testing.TB) *world {
	w := newWorld(t)
	for name, spec := range s.Clusters {
		w.catalog.Keep(s.View.Center)
		w.declare("Cluster", name, &v1alpha1.Cluster{Spec: spec})
	}
	if s.Policy != nil {
		p := *s.Policy
		p.Service = s.Service
		w.policy(p)
	}
	for _, e := range s.Exports {
		w.export(cmp.Or(e.Service, s.Service), e)
	}
	for name, spec := range s.Unitizations {
		w.unitization(name, spec)
	}
	for name, status := range s.Ownership {
		w.own(name, status)
	}
	for _, r := range s.Routes {
		w.route(s.View.Center, r)
	}
	if s.Shift != nil {
		w.shift(string(s.Shift))
	}
	for registry, percent := range s.Cutovers {
		w.cutover(registry, percent)
	}
	if s.Canaries != nil {
		w.declare(application.KindWeights, "shop", s.Canaries)
	}
	return w
}
