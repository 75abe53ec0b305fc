package sidecar

import (
	"context"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/process/loopback"
)

// The relay of this test has no LRS, like an older build.
func TestLoadReportsAreTakenAlthoughNoRelayTakesThem(t *testing.T) {
	address := loopback.Address(t)
	p := newPlace(t, address)
	p.sidecar()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	open := func() loadstats.LoadReportingService_StreamLoadStatsClient {
		stream, err := loadstats.NewLoadReportingServiceClient(p.dial(p.socket())).StreamLoadStats(ctx, grpc.WaitForReady(true))
		if err != nil {
			t.Fatal(err)
		}
		_ = stream.Send(&loadstats.LoadStatsRequest{Node: &corev3.Node{Id: "orders-1"}}) // Recv returns the reason
		if got, err := stream.Recv(); got.GetLoadReportingInterval().AsDuration() != discardEvery {
			t.Fatalf("got %v, %v, want the interval %s", got, err, discardEvery)
		}
		return stream
	}
	withoutRelay := open()
	p.relay("relay-1", address, cluster("orders", ""))
	if _, err := withoutRelay.Recv(); status.Code(err) != codes.Unavailable {
		t.Errorf("when a relay answered, the stream ended with %v", err)
	}
	open()
}

func TestOnlyClustersWithCallsAreForwarded(t *testing.T) {
	got := withoutRepeats(&loadstats.LoadStatsRequest{Node: &corev3.Node{Id: "envoy"}, ClusterStats: []*endpointv3.ClusterStats{
		{ClusterName: "idle"}, {TotalDroppedRequests: 1}, {UpstreamLocalityStats: []*endpointv3.UpstreamLocalityStats{{}}},
	}})
	if got.GetNode() != nil || len(got.GetClusterStats()) != 2 {
		t.Errorf("got %v", got)
	}
}
