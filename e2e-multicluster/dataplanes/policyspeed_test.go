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
	f.addOthers()
	versions, i := []string{v1InHangzhou, "hz-beta"}, 0
	apply := func() {
		f.applyPolicies(ordersPolicy(fmt.Sprintf("split: [{version: v1, weight: %d}, {version: v2, weight: %d}]", 1-i%2, i%2)))
	}
	apply()
	ways := f.waysWithOthers(versions[0])
	pushed := f.watchRoutes(watchingStreams)
	await := map[string]func(){"streams": func() {
		for range watchingStreams {
			<-pushed
		}
	}}
	await["streams"]()
	for name, w := range ways {
		await[name] = func() {
			for got := ""; !slices.Contains(strings.Fields(versions[i%2]), got); time.Sleep(time.Millisecond) {
				got, _ = w.call(anyMethod)
			}
		}
	}
	times := &arrivalTimes{}
	for i = 1; b.Loop(); i++ {
		times.measure(apply, await)
		time.Sleep(50 * time.Millisecond)
	}
	times.report(b)
}

// watchingStreams is how many streams of a benchmark request the routes of orders.
const watchingStreams = 200

// addOthers registers 10,000 other services.
func (f *fleet) addOthers() {
	services := f.more()
	for i := range 10_000 {
		services = append(services, object{
			"name": fmt.Sprint("other-", i), "ports": []object{{"name": "http", "port": 80, "protocol": "HTTP"}},
			"instances": []object{{"name": "one", "address": "127.0.0.1", "ports": object{"http": 9}}}, // never called
		})
	}
	f.more = func() []object { return services }
	f.register()
}

// waysWithOthers starts an Envoy and a gRPC client. It returns when the Envoy knows the other services, and both reach some instances.
func (f *fleet) waysWithOthers(instances string) map[string]way {
	ways := slices.Delete(f.ways(), 1, 2)
	hasAll := func() error { return f.proxies[0].knows("other-9999") }
	// On a busy machine, the agent may take minutes to read so many services.
	for end := time.Now().Add(4 * patience); hasAll() != nil && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	until(f.T, "Envoy knows all services", hasAll)
	for _, w := range ways {
		until(f.T, w.name+" reaches "+instances, func() error { return w.reaches(instances, anyMethod) })
	}
	return map[string]way{"envoy": ways[0], "grpc": ways[1]}
}

// arrivalTimes collects how long writes take, and how long until they have arrived somewhere.
type arrivalTimes struct {
	mu sync.Mutex
	// took is in milliseconds.
	took map[string][]float64
}

// measure makes a write, and notes when it and each function in await return.
func (a *arrivalTimes) measure(write func(), await map[string]func()) {
	if a.took == nil {
		a.took = map[string][]float64{}
	}
	var group sync.WaitGroup
	begun := time.Now()
	record := func(name string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.took[name] = append(a.took[name], time.Since(begun).Seconds()*1000)
	}
	for name, wait := range await {
		group.Go(func() { wait(); record(name) })
	}
	write()
	record("write")
	group.Wait()
}

func (a *arrivalTimes) report(b *testing.B) {
	at := func(name string, percent int) float64 {
		return slices.Sorted(slices.Values(a.took[name]))[len(a.took[name])*percent/100]
	}
	for name := range a.took {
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
