//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/xds-relay/render"
)

// BenchmarkPolicyChange moves all calls between two versions, with 10,000 other services present. It measures from the start of the write
// until a call of a real Envoy and of a gRPC client reaches the other version, and until the last of 200 streams has the routes. The floor
// is the write itself, which two servers commit.
func BenchmarkPolicyChange(b *testing.B) {
	f := startFleet(b)
	services := f.more()
	for i := range 10_000 {
		services = append(services, object{
			"name": fmt.Sprint("other-", i), "ports": []object{{"name": "http", "port": 80, "protocol": "HTTP"}},
			"instances": []object{{"name": "one", "address": "127.0.0.1", "ports": object{"http": 9}}}, // never called
		})
	}
	f.more = func() []object { return services }
	f.register()
	versions := []string{v1InHangzhou, "hz-beta"}
	apply := func(i int) {
		f.applyPolicies(ordersPolicy(fmt.Sprintf("split: [{version: v1, weight: %d}, {version: v2, weight: %d}]", 1-i%2, i%2)))
	}
	apply(0)
	ways := slices.Delete(f.ways(), 1, 2)
	until(b, "Envoy has all services", func() error {
		text, err := f.proxies[0].page("/stats?filter=^cluster_manager.active_clusters")
		if err != nil {
			return err
		}
		return matches(text, `.*: \d{5}`)
	})
	for _, w := range ways {
		until(b, w.name+" reaches v1", func() error { return w.reaches(versions[0], anyMethod) })
	}
	const streams = 200
	pushed := f.watchRoutes(streams)
	await := map[string]func(i int){"streams": func(int) {
		for range streams {
			<-pushed
		}
	}}
	await["streams"](0)
	for name, w := range map[string]way{"envoy": ways[0], "grpc": ways[1]} {
		await[name] = func(i int) {
			for got := ""; !slices.Contains(strings.Fields(versions[i%2]), got); time.Sleep(time.Millisecond) {
				got, _ = w.call(anyMethod)
			}
		}
	}
	var mu sync.Mutex
	took := map[string][]float64{}
	for i := 1; b.Loop(); i++ {
		var group sync.WaitGroup
		begun := time.Now()
		record := func(name string) {
			mu.Lock()
			defer mu.Unlock()
			took[name] = append(took[name], time.Since(begun).Seconds()*1000)
		}
		for name, wait := range await {
			group.Go(func() { wait(i); record(name) })
		}
		apply(i)
		record("write")
		group.Wait()
		time.Sleep(50 * time.Millisecond)
	}
	at := func(name string, percent int) float64 {
		return slices.Sorted(slices.Values(took[name]))[len(took[name])*percent/100]
	}
	for name := range took {
		b.ReportMetric(at(name, 50), name+"-p50-ms")
		b.ReportMetric(at(name, 99), name+"-p99-ms")
		b.ReportMetric(at(name, 99)/at("write", 99), name+"-p99/write")
	}
}

// watchRoutes opens streams for the routes of orders, which accept each response. The channel gets a value for each.
func (f *fleet) watchRoutes(streams int) <-chan struct{} {
	own, err := identity.Load(f.site.Workload(center))
	f.must(err)
	pushed, relays := make(chan struct{}, streams), f.site.Relays(center)
	for i := range streams {
		conn, err := grpc.NewClient(relays[i%len(relays)], grpc.WithTransportCredentials(credentials.NewTLS(own.Client(identity.RoleRelay))))
		f.must(err)
		f.Cleanup(func() { _ = conn.Close() })
		stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(f.ctx)
		f.must(err)
		f.calling.Go(func() {
			request := &discovery.DiscoveryRequest{Node: &corev3.Node{Id: fmt.Sprint("stream-", i)}, TypeUrl: render.TypeRoute, ResourceNames: []string{"orders:grpc"}}
			for stream.Send(request) == nil {
				response, err := stream.Recv()
				if err != nil {
					return
				}
				request.VersionInfo, request.ResponseNonce = response.GetVersionInfo(), response.GetNonce()
				select {
				case pushed <- struct{}{}:
				case <-f.ctx.Done():
				}
			}
		})
	}
	return pushed
}
