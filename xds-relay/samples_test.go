package relay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	xds "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/xds-relay/render"
)

// running is a relay's pipeline and xDS server.
type running struct {
	ctx      context.Context
	conn     *grpc.ClientConn
	pipeline *pipeline
	nodes    int
}

// subscriber is a stream that requests one assignment, and acknowledges every response.
type subscriber struct {
	last  atomic.Pointer[anypb.Any]
	bytes atomic.Int64 // of the last response
	leave context.CancelFunc
}

func (r *running) subscribe(t testing.TB, agent, name string, delta bool) *subscriber {
	r.nodes++
	ctx, cancel := context.WithCancel(r.ctx)
	s, ended := &subscriber{leave: cancel}, make(chan struct{})
	node, follow := &corev3.Node{Id: fmt.Sprint("node-", r.nodes), UserAgentName: agent}, s.followWorld
	if delta {
		follow = s.followDelta
	}
	go func() {
		defer close(ended)
		if err := follow(ctx, xds.NewAggregatedDiscoveryServiceClient(r.conn), node, name); r.ctx.Err() == nil && ctx.Err() == nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { cancel(); <-ended })
	return s
}

func (s *subscriber) followWorld(ctx context.Context, client xds.AggregatedDiscoveryServiceClient, node *corev3.Node, name string) error {
	stream, err := client.StreamAggregatedResources(ctx)
	for got := new(xds.DiscoveryResponse); err == nil; {
		request := &xds.DiscoveryRequest{Node: node, TypeUrl: render.TypeEndpoint, ResourceNames: []string{name}, ResponseNonce: got.GetNonce()}
		err = errors.Join(stream.Send(request), stream.RecvMsg(got))
		s.bytes.Store(int64(proto.Size(got)))
		for _, resource := range got.GetResources() {
			s.last.Store(resource)
		}
	}
	return err
}

func (s *subscriber) followDelta(ctx context.Context, client xds.AggregatedDiscoveryServiceClient, node *corev3.Node, name string) error {
	stream, err := client.DeltaAggregatedResources(ctx)
	for got, names := new(xds.DeltaDiscoveryResponse), []string{name}; err == nil; names = nil {
		request := &xds.DeltaDiscoveryRequest{Node: node, TypeUrl: render.TypeEndpoint, ResourceNamesSubscribe: names, ResponseNonce: got.GetNonce()}
		err = errors.Join(stream.Send(request), stream.RecvMsg(got))
		s.bytes.Store(int64(proto.Size(got)))
		for _, resource := range got.GetResources() {
			s.last.Store(resource.GetResource())
		}
	}
	return err
}

func (s *subscriber) expect(t testing.TB, endpoints int) {
	t.Helper()
	expectEven(t, endpoints, s)
}

// expectEven waits until all callers have endpoints, and equal loads of the callers would load so many endpoints evenly. It returns
// the ratio of the highest load to the lowest.
func expectEven(t testing.TB, endpoints int, callers ...*subscriber) float64 {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		load, waiting := map[string]float64{}, 0
		for _, s := range callers {
			var assignment endpointv3.ClusterLoadAssignment
			if s.last.Load().UnmarshalTo(&assignment) != nil {
				waiting++
			}
			for _, l := range assignment.GetEndpoints() {
				for _, e := range l.GetLbEndpoints() {
					load[e.GetEndpoint().GetAddress().GetSocketAddress().GetAddress()] += float64(l.GetLoadBalancingWeight().GetValue()) / float64(len(l.GetLbEndpoints()))
				}
			}
		}
		ratio := 0.0
		if all := slices.Collect(maps.Values(load)); len(all) > 0 {
			ratio = slices.Max(all) / slices.Min(all)
		}
		if waiting == 0 && len(load) == endpoints && ratio <= 1.05 {
			return ratio
		}
		if time.Now().After(end) {
			t.Fatalf("%d callers wait, and the loads of %d endpoints differ by a factor of %.2f; want %d even ones", waiting, len(load), ratio, endpoints)
		}
	}
}

// largeService writes orders with a policy, and returns the feed with its endpoints.
func largeService(t testing.TB, h *held, endpoints int, policy string) *feed.Log {
	log := h.write(t, model.FeedID("hz-a-vm", "static"), nil)
	commit(t, log, serviceRecord(t, "orders"))
	for first := 0; first < endpoints; first += 100 {
		commit(t, log, sliceRecord(t, "orders", first, 100))
	}
	setPolicy(t, h, policy)
	return log
}

func setPolicy(t testing.TB, h *held, field string) {
	commit(t, intentLog(t, h), feed.Change{Kind: "ServicePolicy", Key: "orders", Value: []byte(`{"spec":{"service":"orders",` + field + `}}`)})
}

// callers subscribes to orders with both forms of the protocol.
func (r *running) callers(t testing.TB, agent string, n int) (all []*subscriber) {
	for i := range n {
		all = append(all, r.subscribe(t, agent, "orders:grpc", i%2 == 0))
	}
	return all
}

func largestResponse(callers []*subscriber) (most int64) {
	for _, s := range callers {
		most = max(most, s.bytes.Load())
	}
	return most
}

func TestAChangeInALargeServiceIsSmallAndTheLoadStaysEven(t *testing.T) {
	for agent, fewest := range map[string]int{"gRPC Go": 4, "envoy": 1} {
		t.Run(agent, func(t *testing.T) {
			h := newHeld(t)
			log := largeService(t, h, 10_000, `"endpointsPerCaller":0`)
			callers := startRelay(t, h).callers(t, agent, 25)
			callers[24].expect(t, 10_000) // as before an upgrade
			setPolicy(t, h, `"endpointsPerCaller":1000`)
			eventually(t, "true", func() string { return fmt.Sprint(largestResponse(callers) <= 32_000) })
			commit(t, log, sliceRecord(t, "orders", 0, 99))
			for len(callers) >= fewest {
				expectEven(t, 9999, callers...)
				if got := largestResponse(callers); len(callers) >= 10 && got > 32_000 {
					t.Errorf("one of %d callers got %d bytes, want at most 32 KB", len(callers), got)
				}
				for range min(3, len(callers)) {
					callers[0].leave()
					callers = callers[1:]
				}
			}
		})
	}
}

func TestCallersTogetherGetAServiceThatIsTooLargeForOne(t *testing.T) {
	h := newHeld(t)
	largeService(t, h, 100_000, `"endpointsPerCaller":0`)
	r := startRelay(t, h)
	libraries, proxies := r.callers(t, "gRPC Go", 1), r.callers(t, "envoy", 3)
	libraries[0].expect(t, 2500)
	expectEven(t, 100_000, append(libraries, r.callers(t, "gRPC Go", 39)...)...)
	expectEven(t, 100_000, proxies...)
	if got := largestResponse(proxies); got > feed.MaxValue {
		t.Errorf("an Envoy got %d bytes, which no sidecar can store", got)
	}
	if len(r.pipeline.problems()) == 0 {
		t.Error("the relay doesn't report samples that no policy has asked for")
	}
	setPolicy(t, h, `"hashHeader":"x-user-id"`)
	eventually(t, "true", func() string { return fmt.Sprint(proto.Equal(proxies[0].last.Load(), proxies[1].last.Load())) })
	setPolicy(t, h, `"endpointsPerCaller":1000`)
	eventually(t, "[]", func() string { return fmt.Sprint(r.pipeline.problems()) })
}

// BenchmarkChangeInALargeService measures the largest response after one endpoint has changed, beside the whole assignment. The load is
// computed from what the streams have received.
func BenchmarkChangeInALargeService(b *testing.B) {
	for _, size := range []struct{ endpoints, callers int }{{10_000, 10}, {10_000, 101}, {100_000, 101}} {
		b.Run(fmt.Sprintf("endpoints=%d/callers=%d", size.endpoints, size.callers), func(b *testing.B) {
			h := newHeld(b)
			log := largeService(b, h, size.endpoints, `"endpointsPerCaller":1000`)
			r := startRelay(b, h)
			callers := r.callers(b, "gRPC Go", size.callers)
			expectEven(b, size.endpoints, callers...)
			for gone := 1; b.Loop(); gone = 1 - gone {
				commit(b, log, sliceRecord(b, "orders", 0, 100-gone))
				b.ReportMetric(expectEven(b, size.endpoints-gone, callers...), "highest/lowest-load")
			}
			whole, _ := r.pipeline.renditions[0].resources.Get(render.TypeEndpoint, "orders:grpc")
			b.ReportMetric(float64(largestResponse(callers)), "B/caller")
			b.ReportMetric(float64(largestResponse(callers))/float64(len(whole.Value)), "sample/whole")
			b.ReportMetric(0, "ns/op") // it would measure the check
		})
	}
}
