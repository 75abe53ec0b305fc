package server

import (
	"fmt"
	"runtime"
	"testing"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// BenchmarkEndpointHeap reports by how much a running server's heap grows for each of 300,000 endpoints. Each cluster exports all
// 10,000 services. The floor is the size of the records' keys and values.
func BenchmarkEndpointHeap(b *testing.B) {
	const perService = 30
	services := 10_000
	if testing.Short() {
		services = 1000
	}
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	for _, clusters := range []int{3, 5} {
		b.Run(fmt.Sprintf("%d clusters", clusters), func(b *testing.B) {
			e := newEstate(b, 1)
			api, s := e.api(e.leader(), patient), e.servers[0]
			create(b, api.Centers(), center("c", "r"))
			for c := range clusters {
				create(b, api.Clusters(), clusterIn(fmt.Sprint("c", c), "c"))
			}
			empty, floor := heap(), 0
			for c := range clusters {
				records := exportsOfCluster(b, c, services, perService/clusters)
				for _, r := range records {
					floor += len(r.Key) + len(r.Value)
				}
				_, err := s.feeds.Log(model.FeedID(cluster(fmt.Sprint("c", c)), "vms")).Begin(1, records)
				check(b, err)
			}
			s.ports.Read(s.feeds.IDs())
			eventually(b, "a census of all exports", patient, func() bool { // it needs more heap while it runs
				counted := 0
				for _, presence := range s.observer.Census() {
					counted += len(presence.Clusters)
				}
				return counted == services*clusters
			})
			var grown float64
			for b.Loop() {
				grown = min(heap(), heap(), heap()) - empty
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(grown/float64(services*perService), "heap-B/endpoint")
			b.ReportMetric(grown/float64(floor), "x-records")
		})
	}
}

func exportsOfCluster(b *testing.B, cluster, services, endpoints int) (records []feed.Change) {
	for n := range services {
		name := fmt.Sprintf("service-%d.shop", n)
		slice := &modelpb.EndpointSlice{Service: name, PortNames: []string{"grpc"}}
		for i := range endpoints {
			address := fmt.Sprintf("10.%d.%d.%d", n/250, n%250, 1+endpoints*cluster+i)
			slice.Endpoints = append(slice.Endpoints, &modelpb.Endpoint{Address: address, Ports: []uint32{9000}, Weight: 1})
		}
		value, err := model.Encode(slice)
		check(b, err)
		records = append(records, feed.Change{Kind: model.KindEndpointSlice, Key: name + "/0", Value: value})
		value, err = model.Encode(&modelpb.Service{Name: name, CreatedUnixMs: 1<<40 + int64(cluster), Ports: []*modelpb.Port{{Name: "grpc", Number: 9000}}})
		check(b, err)
		records = append(records, feed.Change{Kind: model.KindService, Key: name, Value: value})
	}
	return records
}
