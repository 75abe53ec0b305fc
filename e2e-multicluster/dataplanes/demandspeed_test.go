//go:build linux && e2e

package dataplanes

import (
	"fmt"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
)

// BenchmarkOnDemand compares an Envoy that uses 20 of 10,000 services with the floor: an Envoy that gets all services of an estate with only
// these 20. Each service has 30 endpoints. While neither Envoy has calls, the endpoints of 200 services change each second.
func BenchmarkOnDemand(b *testing.B) {
	const used, changeEach = 20, 5 * time.Millisecond
	services := 10_000
	if testing.Short() {
		services = 200
	}
	step := services / used
	large, small := startStand(b), startStand(b)
	endpoints := large.listenAtMany(30)
	for i := range services {
		large.exportAt(i, endpoints)
		if i%step == 0 {
			small.exportAt(i, endpoints)
		}
	}
	ours, floor := large.egress(false), small.egress(true)

	var longer []float64
	started := processorTime(b, ours) - processorTime(b, floor)
	for i := 0; i < services; i += step {
		first := func(proxy *envoy) float64 {
			begun := time.Now()
			large.must(proxy.serves(fmt.Sprint("service-", i, ".shop")))
			return time.Since(begun).Seconds() * 1000
		}
		longer = append(longer, first(ours)-first(floor))
	}
	slices.Sort(longer)

	oursBefore, floorBefore, round := processorTime(b, ours), processorTime(b, floor), 0
	pace := time.NewTicker(changeEach)
	defer pace.Stop()
	for b.Loop() {
		round++
		for i := range services {
			<-pace.C
			large.exportAt(i, endpoints[round%2:])
			if i%step == 0 {
				small.exportAt(i, endpoints[round%2:])
			}
		}
	}
	idle := processorTime(b, ours) - oursBefore
	b.ReportMetric(float64(oursBefore)/float64(floorBefore), "start-cpu/floor")
	b.ReportMetric(float64(idle)/float64(processorTime(b, floor)-floorBefore), "idle-cpu/floor")
	b.ReportMetric(100*idle.Seconds()/b.Elapsed().Seconds(), "idle-%core")
	b.ReportMetric(ours.residentMB()/floor.residentMB(), "memory/floor")
	b.ReportMetric(ours.residentMB(), "MB")
	b.ReportMetric((oursBefore-floorBefore-started).Seconds()*1000/used, "first-call-extra-cpu-ms")
	b.ReportMetric(longer[used/2], "first-call-p50-extra-ms")
	b.ReportMetric(longer[used-1], "first-call-max-extra-ms")
}

// listenAtMany returns endpoints that all lead to the instance in hz-a.
func (s *stand) listenAtMany(count int) (all []*modelpb.Endpoint) {
	for i := range count {
		host := fmt.Sprint("127.0.0.", 100+i)
		listener, err := net.Listen("tcp", host+":0")
		s.must(err)
		go func() { _ = s.servers[center].Serve(listener) }()
		port := uint32(listener.Addr().(*net.TCPAddr).Port)
		all = append(all, &modelpb.Endpoint{Address: host, Ports: []uint32{port}, State: modelpb.EndpointState_ENDPOINT_STATE_READY})
	}
	return all
}

// exportAt exports the service with a number at these endpoints.
func (s *stand) exportAt(number int, endpoints []*modelpb.Endpoint) {
	name := fmt.Sprint("service-", number, ".shop")
	slice, err := model.Encode(&modelpb.EndpointSlice{Service: name, PortNames: []string{"http"}, Endpoints: endpoints})
	s.must(err)
	s.apply(model.FeedID(center, "static"),
		s.record(model.KindService, name, &modelpb.Service{}, "{name: "+name+", ports: [{name: http, number: 80, protocol: PROTOCOL_HTTP}]}"),
		&feed.Record{Kind: model.KindEndpointSlice, Key: model.SliceKey(name, "1"), Value: slice})
}

func (s *stand) egress(allServices bool) *envoy {
	free := freeAddresses(s.T, 2)
	config, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{Config: s.relay(render.ClassEnvoy), Listen: free[0], Admin: free[1], AllServices: allServices})
	s.must(err)
	return startEnvoy(s.T, "Envoy", free[0], free[1], "delta", config)
}

func (e *envoy) residentMB() float64 {
	var size, resident int
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", e.process.Pid))
	if err == nil {
		_, err = fmt.Sscan(string(text), &size, &resident)
	}
	if err != nil {
		e.t.Fatal(err)
	}
	return float64(resident*os.Getpagesize()) / 1e6
}
