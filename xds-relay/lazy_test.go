package relay

import (
	"context"
	"errors"
	"fmt"
	"testing"

	xds "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/xds-relay/render"
)

// first returns the first response of a new stream.
func (r *running) first(t testing.TB, typeURL string, names ...string) []*anypb.Any {
	t.Helper()
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	var got xds.DiscoveryResponse
	stream, err := xds.NewAggregatedDiscoveryServiceClient(r.conn).StreamAggregatedResources(ctx)
	if err == nil {
		err = errors.Join(stream.Send(&xds.DiscoveryRequest{TypeUrl: typeURL, ResourceNames: names}), stream.RecvMsg(&got))
	}
	if err != nil {
		t.Fatal(err)
	}
	return got.GetResources()
}

// rendered returns the number of services in the default view.
func (r *running) rendered() string {
	n := 0
	for record := range r.pipeline.renditions[0].resources.All() {
		if record.Kind == render.TypeEndpoint {
			n++
		}
	}
	return fmt.Sprint(n)
}

func TestAPlainServiceIsRenderedBeforeItsFirstAnswer(t *testing.T) {
	h := newHeld(t)
	log := h.orders(t, "hz-a-vm", 1)
	commit(t, log, serviceRecord(t, "unused"))
	r := startRelay(t, h)
	eventually(t, "0", r.rendered)
	if got := portsOf(t, r.first(t, render.TypeEndpoint, "orders:grpc")...); got != "1" {
		t.Errorf("the first answer has the ports %q, want 1", got)
	}
	r.first(t, render.TypeListener, "early:9000")
	commit(t, log, serviceRecord(t, "early"))
	eventually(t, "2", r.rendered)
	if got := len(r.first(t, render.TypeCluster)); got != 3 {
		t.Errorf("a wildcard got %d clusters, want 3", got)
	}
	commit(t, log, serviceRecord(t, "late"))
	eventually(t, "4", r.rendered)
}

func TestAStreamFollowsAServiceThatReturnsWithoutItsPolicy(t *testing.T) {
	h := newHeld(t)
	log := largeService(t, h, 100, `"importance":2`)
	r := startRelay(t, h)
	eventually(t, "1", r.rendered)
	caller := r.subscribe(t, "gRPC Go", "orders:grpc", false)
	caller.expect(t, 100)
	commit(t, intentLog(t, h), feed.Change{Kind: "ServicePolicy", Key: "orders"})
	commit(t, log, feed.Change{Kind: model.KindService, Key: "orders"})
	caller.expect(t, 0)
	commit(t, log, serviceRecord(t, "orders"))
	caller.expect(t, 100)
}
