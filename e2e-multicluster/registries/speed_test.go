//go:build linux && e2e

package registries

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// BenchmarkInstanceChange registers one instance again and again. It measures the time until etcd's own client gets the event, and until a
// gRPC client in another center has connected to the instance and has its first answer. The way leads through the agent, two servers and a
// relay. The aim is at most 50 ms more than the own client.
func BenchmarkInstanceChange(b *testing.B) {
	e := newEstate(b)
	stable, added := []string{e.instance(), e.instance(), e.instance()}, e.instance()
	for _, address := range stable {
		e.register("payments", address)
	}
	e.apply("old", fmt.Sprintf(`{type: Etcd, addresses: [%q], import: {clusters: [{name: hz-a-vm}]}}`, e.etcdAt))
	call := e.caller("hz-b", "payments.default")
	e.reaches("the stable instances", call, stable...)
	events := e.etcd.Watch(b.Context(), "payments/"+added, clientv3.WithFilterDelete(), clientv3.WithCreatedNotify())
	<-events

	var own, more []time.Duration
	for b.Loop() {
		event, answer := make(chan time.Time, 1), make(chan time.Time, 1)
		ctx, cancel := context.WithTimeout(b.Context(), patience)
		go func() { <-events; event <- time.Now() }()
		go func() {
			for address := ""; address != added && ctx.Err() == nil; {
				address, _ = call(ctx)
			}
			answer <- time.Now()
		}()
		began := time.Now()
		e.register("payments", added)
		answered := <-answer
		e.must(ctx.Err())
		cancel()
		seen := <-event
		own, more = append(own, seen.Sub(began)), append(more, answered.Sub(seen))

		e.deregister("payments", added)
		e.reaches("the removal", call, stable...)
	}
	b.ReportMetric(0, "ns/op")
	for name, times := range map[string][]time.Duration{"own-client": own, "more": more} {
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2].Seconds()*1000, name+"-p50-ms")
		b.ReportMetric(times[len(times)*99/100].Seconds()*1000, name+"-p99-ms")
	}
}
