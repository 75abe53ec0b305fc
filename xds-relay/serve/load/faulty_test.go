//go:build linux

package load

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/xds-relay/serve"
)

// faults are what clients do after their first request, which they get as an argument, until their stream ends.
var faults = map[string]func(*client, request){
	"never-read": func(*client, request) {},
	"never-acknowledge": func(c *client, _ request) {
		for c.RecvMsg(nil) == nil {
		}
	},
	"refuse-everything": func(c *client, r request) {
		r.added, r.refusal = nil, &rpcstatus.Status{Code: 3, Message: "no"}
		for c.RecvMsg(&r.header) == nil && c.send(r) == nil {
		}
	},
	"ask-without-pause": func(c *client, r request) {
		r.added = nil
		for i := 0; c.send(r) == nil; i++ {
			name := fmt.Sprintf("%p-%d", c, i)
			r.names, r.added, r.dropped = []string{r.names[0], name}, []string{name}, r.added
		}
	},
	"ask-with-each-answer": func(c *client, r request) {
		for i := 0; c.RecvMsg(&r.header) == nil; i++ {
			r.names = []string{serviceName(1 + i%2)}
			_ = c.send(r)
		}
	},
}

// faultyConfig describes the streams of a faulty workload. They are spread over four connections.
type faultyConfig struct {
	Protocol       protocol
	Address, Fault string
	Streams        int
	Certificate    *identity.Contents
}

func (f faultyConfig) start() {
	const connections = 4
	first := request{header: header{url: serve.EndpointType}, names: []string{serviceName(0)}, added: []string{serviceName(0)}}
	for range connections {
		conn := dial(f.Address, credentialsOf(f.Certificate), 64<<10)
		for range f.Streams / connections {
			if c := f.Protocol.open(conn); c.send(first) == nil {
				go faults[f.Fault](c, first)
			}
		}
	}
}

// BenchmarkBesideFaultyClients measures the time in which a change reaches 100 good clients at two relays in turns. One relay also has
// the streams of a faulty workload, which request the same service. MB is how much more live memory that relay has.
func BenchmarkBesideFaultyClients(b *testing.B) {
	for _, p := range fullOrShort(slices.Concat(aggregated, separate), aggregated[:1]) {
		run := func(fault string, streams int) {
			b.Run(fmt.Sprintf("%s/%s/%d", p.Name, fault, streams), func(b *testing.B) {
				besideFaulty(b, faultyConfig{Protocol: p, Fault: fault, Streams: streams})
			})
		}
		for _, fault := range slices.Sorted(maps.Keys(faults)) {
			run(fault, 4)
		}
		run("ask-without-pause", 200)
		run("refuse-everything", 200)
		run("never-read", 20_000)
	}
}

func besideFaulty(b *testing.B, faulty faultyConfig) {
	issue := newIssuer()
	start := func() *fleet {
		return fleetConfig{
			protocol: faulty.Protocol, streams: 100, connections: 10, services: 1, types: onlyEndpoints, certificate: issue("good"),
		}.connect(b, startChild(b, role{Server: &serverConfig{Program: "relay", Bytes: 1000, Certificate: issue("server")}}))
	}
	usual, troubled := start(), start()
	faulty.Address, faulty.Certificate = troubled.address, issue("faulty")
	workload := startChild(b, role{Faulty: &faulty})
	time.Sleep(time.Second) // the workload uses up its burst of requests
	var alone, beside []time.Duration
	for b.Loop() {
		for range fullOrShort(10, 1) {
			for range fullOrShort(100, 10) {
				beside = append(beside, troubled.push())
			}
			// The faulty workload and its relay must not take processor time from the other relay.
			resume := suspend(workload, troubled.child)
			for range fullOrShort(100, 10) {
				alone = append(alone, usual.push())
			}
			resume()
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(quantile(alone, 99), "usual-p99-ms")
	b.ReportMetric(quantile(beside, 99)/quantile(alone, 99), "p99/usual")
	b.ReportMetric(quantile(beside, 50)/quantile(alone, 50), "p50/usual")
	b.ReportMetric((troubled.do(commandMeasure).Live-usual.do(commandMeasure).Live)/1e6, "MB")
}
