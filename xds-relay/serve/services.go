package serve

import (
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// RegisterServices adds ADS to a gRPC server, and the services that have a stream for one type: LDS, RDS, SRDS, CDS and EDS, in both
// variants of the protocol. ads gets each of their streams as an aggregated stream that requests only this type.
func RegisterServices(r grpc.ServiceRegistrar, ads discovery.AggregatedDiscoveryServiceServer) {
	discovery.RegisterAggregatedDiscoveryServiceServer(r, ads)
	for _, s := range []struct{ service, resources, url string }{
		{"envoy.service.listener.v3.ListenerDiscoveryService", "Listeners", ListenerType},
		{"envoy.service.route.v3.RouteDiscoveryService", "Routes", RouteType},
		{"envoy.service.route.v3.ScopedRoutesDiscoveryService", "ScopedRoutes", ScopeType},
		{"envoy.service.cluster.v3.ClusterDiscoveryService", "Clusters", ClusterType},
		{"envoy.service.endpoint.v3.EndpointDiscoveryService", "Endpoints", EndpointType},
	} {
		r.RegisterService(&grpc.ServiceDesc{ServiceName: s.service, Streams: []grpc.StreamDesc{
			typedMethod("Stream"+s.resources, s.url, ads.StreamAggregatedResources),
			typedMethod("Delta"+s.resources, s.url, ads.DeltaAggregatedResources),
		}}, nil)
	}
}

// typedMethod describes a method whose streams are for the type with this URL.
func typedMethod[Q, A any](name, url string, handle func(grpc.BidiStreamingServer[Q, A]) error) grpc.StreamDesc {
	return grpc.StreamDesc{
		StreamName: name, ServerStreams: true, ClientStreams: true,
		Handler: func(_ any, stream grpc.ServerStream) error {
			return handle(&grpc.GenericServerStream[Q, A]{ServerStream: typedStream{stream, url}})
		},
	}
}

// typedStream is a stream for one type. Its requests may leave out the type.
type typedStream struct {
	grpc.ServerStream
	url string
}

// RecvMsg receives a request, and fills in its type.
func (s typedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	switch req := m.(type) {
	case *discovery.DiscoveryRequest:
		return s.complete(&req.TypeUrl)
	case *discovery.DeltaDiscoveryRequest:
		return s.complete(&req.TypeUrl)
	}
	return nil
}

func (s typedStream) complete(url *string) error {
	if *url != "" && *url != s.url {
		return status.Errorf(codes.InvalidArgument, "type_url is %.200q, but this service has only %s: leave it empty, or use ADS", *url, s.url)
	}
	*url = s.url
	return nil
}
