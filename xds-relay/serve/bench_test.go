package serve

import (
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/feed"
)

// remarshal is the alternative to encoding each resource once: gRPC's protobuf codec marshals each response, and only the Any of
// its resource is created once, as in a server without its own codec.
type remarshal struct{ codec }

func (c remarshal) Marshal(v any) (mem.BufferSlice, error) {
	r, ok := v.(*response)
	if !ok {
		return c.codec.Marshal(v)
	}
	m := &discovery.DiscoveryResponse{VersionInfo: r.version, TypeUrl: r.kind.url, Nonce: r.nonce}
	for _, res := range r.resources {
		m.Resources = append(m.Resources, unpacked(res))
	}
	return c.proto.Marshal(m)
}

var anys sync.Map // *resource -> *anypb.Any

func unpacked(res *resource) *anypb.Any {
	if a, ok := anys.Load(res); ok {
		return a.(*anypb.Any)
	}
	a := &anypb.Any{}
	if err := proto.Unmarshal(res.body(), a); err != nil {
		panic(err)
	}
	anys.Store(res, a)
	return a
}

var peers = []struct {
	name  string
	codec encoding.CodecV2
}{{"once", Codec()}, {"marshal", remarshal{Codec().(codec)}}}

// assignment returns an assignment with n endpoints.
func assignment(n, salt int) feed.Change {
	var addresses []string
	for i := range n {
		addresses = append(addresses, fmt.Sprintf("10.%d.%d.%d:9000", salt&255, i>>8, i&255))
	}
	return endpointsOf("svc", addresses...)
}

// BenchmarkEncode measures only the encoding of a response.
func BenchmarkEncode(b *testing.B) {
	for _, endpoints := range []int{10, 100, 5000} {
		for _, peer := range peers {
			b.Run(fmt.Sprintf("endpoints=%d/%s", endpoints, peer.name), func(b *testing.B) {
				r := &response{kind: kindOf(EndpointType), version: "0.0123456789abcdef", nonce: "17", resources: []*resource{
					newResource("svc", assignment(endpoints, 1).Value, 1, feed.Position{}),
				}}
				b.ReportAllocs()
				for b.Loop() {
					wire, err := peer.codec.Marshal(r)
					if err != nil {
						b.Fatal(err)
					}
					wire.Free()
				}
				anys.Clear()
			})
		}
	}
}

// BenchmarkPush measures one change of an assignment for 1,000 streams, from the commit to the bytes for gRPC, without gRPC itself.
// "once" is this package, "marshal" the same state machine with each response marshalled. One op is one response to one stream.
func BenchmarkPush(b *testing.B) {
	const streams = 1000
	for _, endpoints := range []int{10, 5000} {
		for _, peer := range peers {
			b.Run(fmt.Sprintf("endpoints=%d/%s", endpoints, peer.name), func(b *testing.B) {
				l := newLog(b, assignment(endpoints, 0))
				cursor := l.Cursor(feed.Position{})
				t := newTable(View{}, faults{})
				now := time.Now()
				pump := func() []*inbox {
					batch, _ := cursor.Next()
					return t.apply(batch, now)
				}
				pump()
				cores := make([]*sotw, streams)
				nonces := make([]string, streams)
				for i := range cores {
					cores[i] = newSotw(Config{}.withDefaults(), t)
					ask(b, cores[i], "")
					out, _, _ := cores[i].respond(now)
					nonces[i] = out[0].nonce
				}
				changes := []feed.Change{assignment(endpoints, 1), assignment(endpoints, 2)}
				var bytes int
				b.ReportAllocs()
				b.ResetTimer()
				for n := 0; n < b.N; n += streams {
					if _, err := l.Commit(changes[n/streams&1]); err != nil {
						b.Fatal(err)
					}
					if woken := pump(); len(woken) != streams {
						b.Fatalf("%d woken", len(woken))
					}
					for i, core := range cores {
						ask(b, core, nonces[i])
						out, _, err := core.respond(now)
						if err != nil || len(out) != 1 {
							b.Fatalf("%d responses, %v", len(out), err)
						}
						nonces[i] = out[0].nonce
						wire, err := peer.codec.Marshal(out[0])
						if err != nil {
							b.Fatal(err)
						}
						bytes = wire.Len()
						wire.Free()
					}
				}
				b.ReportMetric(float64(bytes), "wire-bytes/push")
				anys.Clear()
			})
		}
	}
}

func ask(b *testing.B, core *sotw, nonce string) {
	if _, err := core.request(&discovery.DiscoveryRequest{
		TypeUrl: EndpointType, ResponseNonce: nonce, ResourceNames: []string{"svc"},
	}, time.Time{}); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkStreamState measures the memory that the server needs for the stream of a client that requests ten services. The buffers
// and goroutines of gRPC come in addition. With "shared" all clients request the same services, with "own" each requests others.
func BenchmarkStreamState(b *testing.B) {
	const streams = 2000
	for _, own := range []bool{false, true} {
		b.Run(map[bool]string{false: "shared", true: "own"}[own], func(b *testing.B) {
			var total uint64
			for range b.N {
				t := newTable(View{}, faults{})
				cores := make([]*sotw, streams)
				before := heap()
				for i := range cores {
					cores[i] = newSotw(Config{}.withDefaults(), t)
					for _, url := range []string{ListenerType, RouteType, ClusterType, EndpointType} {
						req := &discovery.DiscoveryRequest{TypeUrl: url}
						for n := range 10 {
							name := fmt.Sprint("service-", n)
							if own {
								name = fmt.Sprint("service-", i, "-", n)
							}
							req.ResourceNames = append(req.ResourceNames, name)
						}
						if _, err := cores[i].request(req, time.Time{}); err != nil {
							b.Fatal(err)
						}
					}
					if _, _, err := cores[i].respond(time.Time{}); err != nil {
						b.Fatal(err)
					}
				}
				total += heap() - before
				runtime.KeepAlive(cores)
			}
			b.ReportMetric(float64(total)/float64(b.N)/streams, "B/stream")
		})
	}
}

func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
