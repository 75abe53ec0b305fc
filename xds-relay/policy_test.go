package relay

import (
	"fmt"
	"testing"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	xds "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

func TestAPolicyPassesASilentCanaryAndIsTakenBackFromAClientThatRejectsIt(t *testing.T) {
	h := newHeld(t)
	h.orders(t, "hz-a-vm", 1)
	p, resources := run(t, h)
	eventually(t, "1", func() string { return ports(t, resources) })
	ctx, server, conn := startServe(t, serve.Config{View: p.served(p.renditions[0])})
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var stream xds.AggregatedDiscoveryService_StreamAggregatedResourcesClient
	request := func(nonce string, refusal *rpcstatus.Status) {
		check(stream.Send(&xds.DiscoveryRequest{
			TypeUrl: render.TypeRoute, ResourceNames: []string{"orders:grpc"}, ResponseNonce: nonce, ErrorDetail: refusal,
		}))
	}
	answer := func(want time.Duration, refusal *rpcstatus.Status) {
		t.Helper()
		response, err := stream.Recv()
		check(err)
		var routes routev3.RouteConfiguration
		check(response.GetResources()[0].UnmarshalTo(&routes))
		if got := routes.GetVirtualHosts()[0].GetRoutes()[0].GetRoute().GetTimeout().AsDuration(); got != want {
			t.Fatalf("got the timeout %v, want %v", got, want)
		}
		request(response.GetNonce(), refusal)
	}
	for range 2 { // the first stream will be the canary, and answers no more
		var err error
		stream, err = xds.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
		check(err)
		request("", nil)
		answer(0, nil)
	}
	_, err := intentLog(t, h).Commit(feed.Change{
		Kind: "ServicePolicy", Key: "orders", Value: []byte(`{"spec":{"service":"orders","timeouts":{"request":"3s"}}}`),
	})
	check(err)
	answer(3*time.Second, &rpcstatus.Status{Message: "too short"})
	answer(0, nil)
	eventually(t, "orders orders:grpc too short", func() (all string) {
		for _, r := range server.RejectedPolicies() {
			all += fmt.Sprint(r.Service, " ", r.By[0].Name, " ", r.By[0].Reason)
		}
		return all
	})
}
