//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/peering"
)

// spoiler connects the data planes of one workload to the first relay, as a sidecar does. No valid policy is known that a data plane
// rejects, so the spoiler makes the clusters and routes with certain timeouts invalid.
type spoiler struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	t       testing.TB
	address string
	relay   discovery.AggregatedDiscoveryServiceClient
	bad     []time.Duration

	mu sync.Mutex
	// sent has the timeouts that each node got last.
	sent map[string]timeouts
}

// timeouts are those of the two policies: connect in a cluster of service, and request in the routes of shardedService.
type timeouts struct{ connect, request time.Duration }

func (e *estate) startSpoiler(workload string, bad ...time.Duration) *spoiler {
	e.Helper()
	own, err := identity.Load(e.issueWorkload(workload))
	e.must(err)
	conn, err := peering.Dial(e.site.Relays(center)[0], own.Client(identity.RoleRelay), nil)
	e.must(err)
	e.Cleanup(func() { _ = conn.Close() })
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	e.must(err)
	s := &spoiler{
		t: e.T, address: listener.Addr().String(), relay: discovery.NewAggregatedDiscoveryServiceClient(conn), bad: bad, sent: map[string]timeouts{},
	}
	server := grpc.NewServer(peering.ServerOptions()...)
	discovery.RegisterAggregatedDiscoveryServiceServer(server, s)
	go func() { _ = server.Serve(listener) }()
	e.Cleanup(server.Stop)
	return s
}

func (s *spoiler) StreamAggregatedResources(client grpc.BidiStreamingServer[discovery.DiscoveryRequest, discovery.DiscoveryResponse]) error {
	return passOn(client, s.relay.StreamAggregatedResources, func(node string, response *discovery.DiscoveryResponse) {
		for _, resource := range response.GetResources() {
			s.spoil(node, resource)
		}
	})
}

func (s *spoiler) DeltaAggregatedResources(client grpc.BidiStreamingServer[discovery.DeltaDiscoveryRequest, discovery.DeltaDiscoveryResponse]) error {
	return passOn(client, s.relay.DeltaAggregatedResources, func(node string, response *discovery.DeltaDiscoveryResponse) {
		for _, resource := range response.GetResources() {
			s.spoil(node, resource.GetResource())
		}
	})
}

// passOn connects a client's stream to a new one, and lets edit change each response.
func passOn[Q, A any](
	client grpc.BidiStreamingServer[Q, A],
	open func(context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[Q, A], error),
	edit func(node string, response *A),
) error {
	first, err := client.Recv()
	if err != nil {
		return err
	}
	node := any(first).(interface{ GetNode() *corev3.Node }).GetNode().GetId()
	relay, err := open(client.Context(), grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	go func() {
		for request, err := first, error(nil); err == nil; request, err = client.Recv() {
			_ = relay.Send(request) // Recv returns the error
		}
	}()
	for {
		response, err := relay.Recv()
		if err != nil {
			return err
		}
		edit(node, response)
		if err := client.Send(response); err != nil {
			return err
		}
	}
}

// spoil records the timeout in a resource, and makes the resource invalid if it is a bad one.
func (s *spoiler) spoil(node string, resource *anypb.Any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sent := s.sent[node]
	var err error
	switch cluster, routes := new(clusterv3.Cluster), new(routev3.RouteConfiguration); {
	case resource.UnmarshalTo(cluster) == nil && cluster.GetName() == service+":grpc":
		if sent.connect = cluster.GetConnectTimeout().AsDuration(); slices.Contains(s.bad, sent.connect) {
			// Envoy rejects the first, and gRPC the second.
			cluster.ConnectTimeout, cluster.LbPolicy = durationpb.New(0), clusterv3.Cluster_MAGLEV
			err = resource.MarshalFrom(cluster)
		}
	case resource.UnmarshalTo(routes) == nil && routes.GetName() == shardedService+":grpc":
		host, writes := routes.GetVirtualHosts()[0], &routev3.RouteList{}
		if host.GetMatcher().GetOnNoMatch().GetAction().GetTypedConfig().UnmarshalTo(writes) == nil { // Envoy's form during a freeze
			host.Matcher, host.Routes = nil, writes.GetRoutes()
		}
		action := host.GetRoutes()[0].GetRoute()
		sent.request = max(action.GetTimeout().AsDuration(), action.GetMaxStreamDuration().GetMaxStreamDuration().AsDuration())
		if slices.Contains(s.bad, sent.request) {
			action.ClusterSpecifier = &routev3.RouteAction_WeightedClusters{WeightedClusters: &routev3.WeightedCluster{}}
			err = resource.MarshalFrom(routes)
		}
	}
	if err != nil {
		s.t.Error(err)
	}
	s.sent[node] = sent
}

// expect waits until the relay has sent these timeouts to all data planes of the workload.
func (s *spoiler) expect(want timeouts) {
	s.t.Helper()
	until(s.t, fmt.Sprint("data planes get the timeouts ", want), func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		for node, got := range s.sent {
			if got != want {
				return fmt.Errorf("%s got %v", node, got)
			}
		}
		return nil
	})
}
