package render

import (
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

func nodeMetadata(listeners any) map[string]any {
	return map[string]any{"pentad.dev": map[string]any{"listeners": listeners}}
}

func TestAnEnvoyGetsTheListenersInItsMetadata(t *testing.T) {
	for _, c := range []struct {
		metadata map[string]any
		want     []string
	}{
		{nil, []string{"http/127.0.0.1:15001"}},
		{nodeMetadata([]any{"http/[::1]:1", "tcp/127.0.0.1:2/ledger.shop:postgres"}), []string{"http/[::1]:1", "tcp/127.0.0.1:2/ledger.shop:postgres"}},
		{nodeMetadata([]any{}), []string{}},
	} {
		if got, err := ClassEnvoy.Listeners(c.metadata); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%v: got %q, %v", c.metadata, got, err)
		}
	}
}

func TestBadListenersAreRefusedWithTheirPlaceAndValue(t *testing.T) {
	for _, c := range []struct {
		listeners any
		want      string
	}{
		{"http/127.0.0.1:1", `node.metadata[pentad.dev].listeners: Invalid value: "http/127.0.0.1:1": must be a list`},
		{[]any{"http/127.0.0.1:1", "http/0.0.0.0:1"}, `listeners[1]: Invalid value: "http/0.0.0.0:1"`},
		{[]any{"http/127.0.0.1:0"}, "must be a loopback address with a port"},
		{[]any{"http/127.0.0.1:1/x"}, "must be http/ADDRESS:PORT or tcp/"},
		{[]any{"tcp/127.0.0.1:1"}, "service"},
		{[]any{"tcp/127.0.0.1:1/a_b:c"}, `"a_b"`},
		{[]any{7}, "listeners[0]: Invalid value: 7"},
		{slices.Repeat([]any{"http/127.0.0.1:1"}, maxListeners+1), "must have at most 256 items"},
	} {
		if got, err := ClassEnvoy.Listeners(nodeMetadata(c.listeners)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: got %q, %v, want an error with %q", c.listeners, got, err, c.want)
		}
	}
}

func TestWithHoldRoutesLeaveAFreezeToGuards(t *testing.T) {
	suite.SingleThreaded(t)
	const cell = "rz01.hz-a"
	for _, hold := range []bool{false, true} {
		s := &catalog.Service{
			Name:  "orders",
			Ports: []*modelpb.Port{{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_GRPC}},
			Units: &catalog.Units{
				Type: v1alpha1.UnitSharded, Shards: 2, Epoch: 9, Hold: hold,
				Cells:  []*catalog.Cell{{Name: cell, Unit: "rz01", Type: v1alpha1.UnitSharded, Center: "hz-a", Region: "hangzhou"}},
				Ranges: []catalog.Range{{From: 0, To: 1, Unit: "rz01", Cells: []string{cell}, Frozen: true, Since: 9}},
			},
		}
		resources, err := Service(s, View{Class: ClassEnvoy, Region: "hangzhou", Center: "hz-a"})
		if err != nil {
			t.Fatal(err)
		}

		got, why := take(s, routesOf(resources), unitCall{path: "/shop.Orders/Place", shard: []string{"0"}})
		if reaches := got == (outcome{cell: cell}); reaches != hold {
			t.Errorf("a write of a frozen shard, with hold %t: got %+v %s", hold, got, why)
		}
	}
}

// Guards accept gRPC calls as reads, although their method is POST.
func TestEnvoyRoutesAGRPCReadAsAReadAtPortsWithHTTP2(t *testing.T) {
	suite.SingleThreaded(t)
	const cell = "rz01.hz-a"
	s := &catalog.Service{
		Name:  "orders",
		Ports: []*modelpb.Port{{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_HTTP, AppProtocol: "kubernetes.io/h2c"}},
		Units: &catalog.Units{
			Type: v1alpha1.UnitSharded, Shards: 2, Epoch: 9, Reads: []string{"/shop.Orders/Get"},
			Cells:  []*catalog.Cell{{Name: cell, Unit: "rz01", Type: v1alpha1.UnitSharded, Center: "hz-a", Region: "hangzhou"}},
			Ranges: []catalog.Range{{From: 0, To: 1, Unit: "rz01", Cells: []string{cell}, Frozen: true, Since: 9}},
		},
	}
	resources, err := Service(s, View{Class: ClassEnvoy, Region: "hangzhou", Center: "hz-a"})
	if err != nil {
		t.Fatal(err)
	}
	got, why := take(s, routesOf(resources), unitCall{path: "/shop.Orders/Get", shard: []string{"0"}})
	if want := (outcome{cell: cell}); got != want || why != "" {
		t.Errorf("a read of a frozen shard: got %+v %s, want %+v", got, why, want)
	}
}
