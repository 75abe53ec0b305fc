package sidecar

import (
	"context"
	"slices"
	"time"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	loadstats "github.com/envoyproxy/go-control-plane/envoy/service/load_stats/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

// discardEvery is how often data planes report while no relay takes their reports.
const discardEvery = 5 * time.Second

// loadReports forwards the load reports of data planes to a relay.
type loadReports struct {
	loadstats.UnimplementedLoadReportingServiceServer
	relays *relays
}

type loadStream = grpc.BidiStreamingServer[loadstats.LoadStatsRequest, loadstats.LoadStatsResponse]

// StreamLoadStats forwards one stream. If no relay takes it, the sidecar discards the reports for a while: without a stream, grpc-go
// delays the closing of a channel by a second, and Envoy logs each new attempt.
func (l loadReports) StreamLoadStats(client loadStream) error {
	first, err := client.Recv()
	if err != nil {
		return ended(err)
	}
	ctx, cancel := context.WithCancel(client.Context())
	defer cancel()
	conn, back := l.relays.find(ctx)
	if conn == nil {
		return discard(client, back)
	}
	relay, err := loadstats.NewLoadReportingServiceClient(conn).StreamLoadStats(ctx)
	if err != nil {
		return err
	}
	_ = relay.Send(first) // Recv returns the reason
	answer, err := relay.Recv()
	if status.Code(err) == codes.Unimplemented { // an older relay, which may be upgraded
		later, stop := context.WithTimeout(ctx, time.Minute)
		defer stop()
		return discard(client, later.Done())
	}
	go func() { // until the handler returns, which ends client
		for {
			report, err := client.Recv()
			if err != nil {
				_ = relay.CloseSend()
				return
			}
			if relay.Send(withoutRepeats(report)) != nil {
				return
			}
		}
	}()
	for ; err == nil; answer, err = relay.Recv() {
		if err := client.Send(answer); err != nil {
			return err
		}
	}
	return ended(err)
}

// withoutRepeats removes what Envoy repeats in each report: its node of 60 KB, and the clusters without calls.
func withoutRepeats(report *loadstats.LoadStatsRequest) *loadstats.LoadStatsRequest {
	return &loadstats.LoadStatsRequest{ClusterStats: slices.DeleteFunc(report.GetClusterStats(), func(c *endpointv3.ClusterStats) bool {
		return len(c.GetUpstreamLocalityStats()) == 0 && c.GetTotalDroppedRequests() == 0
	})}
}

// discard reads and drops reports. When until is closed, it ends the stream, and the client opens a new one.
func discard(client loadStream, until <-chan struct{}) error {
	if err := client.Send(&loadstats.LoadStatsResponse{SendAllClusters: true, LoadReportingInterval: durationpb.New(discardEvery)}); err != nil {
		return err
	}
	failed := make(chan error, 1)
	go func() { // until the handler returns, which ends client
		for {
			if _, err := client.Recv(); err != nil {
				failed <- err
				return
			}
		}
	}()
	select {
	case err := <-failed:
		return ended(err)
	case <-until:
		return status.Error(codes.Unavailable, "a relay may take load reports again: open a new stream")
	}
}
