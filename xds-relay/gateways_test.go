package relay

import (
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

func TestAReportNamesTheDataPlanesThatCannotUseTLS(t *testing.T) {
	plane := func(node string) serve.DataPlane { return serve.DataPlane{Identity: "g", Node: node} }
	callers := []serve.Caller{
		{DataPlane: plane("fit"), View: "network-gateway in hz-b", Certified: true},
		{DataPlane: plane("a"), View: "network-gateway"},
		{DataPlane: plane("b"), View: "network-gateway", Certified: true, Refuses: true},
		{DataPlane: serve.DataPlane{Identity: "other", Node: "c"}, View: "network-gateway", Certified: true},
		{DataPlane: plane("web"), View: "grpc"}, {DataPlane: plane("web"), View: "grpc"}, {DataPlane: plane("mosn"), View: "mosn"},
	}
	got, current := judgeCallers(callers, "g")
	if !current || !slices.Equal(got.Gateways, []string{`"fit"`}) || !slices.Equal(got.Uncertified, []string{`"web"`}) ||
		!slices.EqualFunc(got.Unfit, []string{`"a" has no known certificate`, `"b" rejects`, `"c" is other`}, strings.Contains) {
		t.Errorf("got %+v, %t", got, current)
	}
	callers = slices.Repeat(callers, 100)
	callers[0].Behind = true
	if _, current := judgeCallers(callers, "g"); current {
		t.Error("a gateway that is behind counts as current")
	}
}

func TestWhichDataPlanesHaveACertificate(t *testing.T) {
	for want, nodes := range map[bool][]serve.Node{
		true:  {{Agent: "gRPC Go"}, {Agent: "envoy", Features: []string{render.FeatureCertificate}}},
		false: {{Agent: "network-gateway"}, {Agent: "gRPC Go", Features: []string{render.FeatureNoCertificate}}},
	} {
		for _, n := range nodes {
			if got := certified(n); got != want {
				t.Errorf("%+v: got %t, want %t", n, got, want)
			}
		}
	}
}
