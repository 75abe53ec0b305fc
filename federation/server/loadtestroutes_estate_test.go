package server

import (
	"context"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestALoadTestStopsWhenADataPlaneRejectsAServiceOfItsChain(t *testing.T) {
	t.Parallel()
	p := newTestedShop(t, 1)
	p.begin()
	p.stops("Unsafe: data planes may lack the test's routes for service orders", func() func() {
		ctx, cancel := context.WithCancel(t.Context())
		ads, err := discoveryv3.NewAggregatedDiscoveryServiceClient(p.dialRelay("shop")).StreamAggregatedResources(ctx)
		check(t, err)
		const clusters = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
		names := []string{"orders:grpc"}
		check(t, ads.Send(&discoveryv3.DiscoveryRequest{Node: &corev3.Node{Id: "picky", UserAgentName: "gRPC Go"}, TypeUrl: clusters, ResourceNames: names}))
		response, err := ads.Recv()
		check(t, err)
		check(t, ads.Send(&discoveryv3.DiscoveryRequest{
			TypeUrl: clusters, ResourceNames: names, ResponseNonce: response.GetNonce(),
			ErrorDetail: status.New(codes.InvalidArgument, `resource "orders:grpc": unknown field`).Proto(),
		}))
		return cancel
	})
}
