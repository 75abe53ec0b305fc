package relay

import (
	"slices"
	"strings"
	"testing"
	"time"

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
	got, current := judgeCallers(callers, "g", time.Now())
	if !current || !slices.Equal(got.Gateways, []string{`"fit"`}) || !slices.Equal(got.Uncertified, []string{`"web"`}) ||
		!slices.EqualFunc(got.Unfit, []string{`"a" has no known certificate`, `"b" rejects`, `"c" is other`}, strings.Contains) {
		t.Errorf("got %+v, %t", got, current)
	}
	callers = slices.Repeat(callers, 100)
	callers[0].Behind = true
	if _, current := judgeCallers(callers, "g", time.Now()); current {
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

func TestAGatewayIsRecheckedOnlyWhileItCanReturnAndIsUnfitAfterItsExpiry(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		age, left      time.Duration
		recheck, unfit bool
	}{
		{time.Hour, time.Hour, false, false},
		{time.Hour, 25 * time.Second, true, false},
		{time.Second, 25 * time.Second, false, false},
		{time.Hour, time.Second, false, false},
		{time.Hour, -time.Second, false, true},
	} {
		gateway := serve.Caller{View: "network-gateway", Certified: true, Since: now.Add(-c.age), Expires: now.Add(c.left)}
		report, _ := judgeCallers([]serve.Caller{gateway}, "", now)
		if got := needsRecheck(gateway, now); got != c.recheck || len(report.Unfit) > 0 != c.unfit {
			t.Errorf("%+v: got recheck %t and %+v", c, got, report)
		}
	}
}

func TestAPlainCallIsReportedWhileItsCallerGoesOn(t *testing.T) {
	var calls plainCalls
	start := time.Now()
	for _, step := range []struct {
		second     time.Duration
		call, want string
	}{{0, "a", "a"}, {10, "b", "a"}, {20, "a", "a"}, {45, "b", "a"}, {55, "", "b"}, {80, "", ""}} {
		now := start.Add(step.second * time.Second)
		if step.call != "" {
			calls.note(step.call, now)
		}
		if got := calls.recent(now); got != step.want {
			t.Errorf("second %d: got %q, want %q", step.second, got, step.want)
		}
	}
}
