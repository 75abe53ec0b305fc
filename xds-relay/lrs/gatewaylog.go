package lrs

import (
	"context"
	"net/netip"
	"time"

	logdatav3 "github.com/envoyproxy/go-control-plane/envoy/data/accesslog/v3"
	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/service/accesslog/v3"
	"google.golang.org/grpc"
)

// sampleEvery is the time between two batches from one thread of a gateway.
const sampleEvery = 5 * time.Second

// GatewayLog samples the calls that network gateways report by Envoy's Access Log Service.
type GatewayLog struct {
	accesslogv3.UnimplementedAccessLogServiceServer
	// Authorize returns a gRPC status unless the caller is a gateway.
	Authorize func(context.Context) error
	// Service returns the service that a request names.
	Service func(*logdatav3.HTTPRequestProperties) string
	// Add takes one call.
	Add func(from netip.Addr, service string)
}

// Register adds the service to a gRPC server.
func (g GatewayLog) Register(r grpc.ServiceRegistrar) {
	accesslogv3.RegisterAccessLogServiceServer(r, g)
}

// StreamAccessLogs reads one batch, and ends the stream after a pause. Meanwhile, flow control limits what a busy gateway sends.
func (g GatewayLog) StreamAccessLogs(stream accesslogv3.AccessLogService_StreamAccessLogsServer) error {
	if err := g.Authorize(stream.Context()); err != nil {
		return err
	}
	batch, err := stream.Recv()
	if err != nil {
		return err
	}
	for _, entry := range batch.GetHttpLogs().GetLogEntry() {
		if from, err := netip.ParseAddr(entry.GetCommonProperties().GetDownstreamDirectRemoteAddress().GetSocketAddress().GetAddress()); err == nil {
			g.Add(from.WithZone(""), g.Service(entry.GetRequest()))
		}
	}
	select {
	case <-time.After(sampleEvery):
	case <-stream.Context().Done():
	}
	return stream.SendAndClose(&accesslogv3.StreamAccessLogsResponse{})
}
