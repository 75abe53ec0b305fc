package relay

import (
	"fmt"
	"runtime"
	"testing"

	xds "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// emptyView serves no services.
func emptyView(t *testing.T) serve.View {
	t.Helper()
	p := startRelay(t, newHeld(t)).pipeline
	return p.served(p.renditions[0])
}

// TestNamesTakeNoMoreMemoryThanTheirBudget requests names that don't exist, for which the relay creates answers, until it refuses
// more.
func TestNamesTakeNoMoreMemoryThanTheirBudget(t *testing.T) {
	const budget = 16 << 20
	ctx, _, conn := startServe(t, serve.Config{View: emptyView(t), IdentityBytes: budget})
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // frees what the first one finalized, and the contents of pools
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	types := []string{render.TypeListener, render.TypeRoute, render.TypeCluster, render.TypeEndpoint}
	request := func(i int) error {
		stream, err := xds.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
		if err != nil {
			return err
		}
		names := make([]string, 1000)
		for n := range names {
			names[n] = fmt.Sprintf("nosuch-%d-%d", i, n)
		}
		if err := stream.Send(&xds.DiscoveryRequest{TypeUrl: types[i%len(types)], ResourceNames: names}); err != nil {
			return err
		}
		_, err = stream.Recv()
		return err
	}
	before, requests := heap(), 0
	err := request(0)
	for ; err == nil; err = request(requests) {
		requests++
	}
	if status.Code(err) != codes.ResourceExhausted {
		t.Fatal(err)
	}
	taken := heap() - before
	t.Logf("%d names take %d KiB, and the budget is %d KiB", 1000*requests, taken>>10, budget>>10)
	if taken > budget*5/4 || taken < budget/3 {
		t.Errorf("%d bytes are taken: the budget of %d counts something else", taken, budget)
	}
}
