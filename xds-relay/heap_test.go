package relay

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// BenchmarkHeapForAnEndpoint measures the live heap of a relay with 10,000 services of 30 endpoints: its feeds, its catalog, and the
// view for gRPC, by the share of services that clients have requested. The floor is the feeds alone.
// The view for Envoy is reported apart.
func BenchmarkHeapForAnEndpoint(b *testing.B) {
	services := 10_000
	if testing.Short() {
		services = 1000
	}
	for _, clusters := range []int{1, 3, 5} {
		b.Run(fmt.Sprint("clusters=", clusters), func(b *testing.B) {
			heap := func() float64 {
				var m runtime.MemStats
				runtime.GC()
				runtime.GC()
				runtime.ReadMemStats(&m)
				return float64(m.HeapAlloc) / float64(30*services)
			}
			for b.Loop() {
				empty, h := heap(), newHeld(b)
				for c := range clusters {
					cluster := fmt.Sprint("hz-a-", c)
					commit(b, intentLog(b, h), feed.Change{Kind: "Cluster", Key: cluster, Value: []byte(`{"spec":{"center":"hz-a"}}`)})
					log := h.write(b, model.FeedID(cluster, "static"), nil)
					for s := range services {
						name := fmt.Sprintf("service-%05d", s)
						commit(b, log, serviceRecord(b, name), sliceRecord(b, name, 30*s+c*30/clusters, 30/clusters))
					}
				}
				feeds, r := heap()-empty, startRelay(b, h)
				var whole float64
				for _, percent := range []int{0, 10, 100} {
					names := []string{"service-00000:grpc"}
					for s := range services * percent / 100 {
						names = append(names, fmt.Sprintf("service-%05d:grpc", s))
					}
					r.first(b, render.TypeRoute, names...)
					whole = heap() - empty
					b.ReportMetric(whole, fmt.Sprintf("B/endpoint-%d%%-used", percent))
				}
				r.subscribe(b, "envoy", "service-00000:grpc", true).expect(b, 30)
				b.ReportMetric(whole/feeds, "relay/feeds")
				b.ReportMetric(heap()-empty-whole, "envoy-B/endpoint")
			}
		})
	}
}

// startRelay renders feeds, and serves the result.
func startRelay(t testing.TB, h *held) *running {
	p := runPipeline(t, discovery.Config{Feeds: h, SilentAfter: time.Hour}, true)
	ctx, _, conn := startServe(t, serve.Config{View: p.served(p.renditions[0]), Choose: p.choose})
	for p.catalog.Ready() != nil && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	return &running{ctx: ctx, conn: conn, pipeline: p}
}

func commit(t testing.TB, log *feed.Log, changes ...feed.Change) {
	t.Helper()
	if _, err := log.Commit(changes...); err != nil {
		t.Fatal(err)
	}
}

func recordOf(t testing.TB, kind, key string, m proto.Message) feed.Change {
	value, err := model.Encode(m)
	if err != nil {
		t.Fatal(err)
	}
	return feed.Change{Kind: kind, Key: key, Value: value}
}

func serviceRecord(t testing.TB, name string) feed.Change {
	port := &modelpb.Port{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_GRPC}
	return recordOf(t, model.KindService, name, &modelpb.Service{Name: name, Ports: []*modelpb.Port{port}})
}

// sliceRecord returns a slice with count addresses, which are numbered from first.
func sliceRecord(t testing.TB, service string, first, count int) feed.Change {
	slice := &modelpb.EndpointSlice{Service: service, PortNames: []string{"grpc"}}
	for i := first; i < first+count; i++ {
		address := fmt.Sprintf("10.%d.%d.%d", 100+i>>16, i>>8&255, i&255)
		slice.Endpoints = append(slice.Endpoints, &modelpb.Endpoint{Address: address, Ports: []uint32{9000}})
	}
	return recordOf(t, model.KindEndpointSlice, model.SliceKey(service, fmt.Sprint(first)), slice)
}
