//go:build linux

package load

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// result is what pushes cost with one server.
type result struct {
	// times has the time of each push to all streams.
	times []time.Duration
	// cpu is the server's processor time for a response and its acknowledgement, in µs. memory is its live memory for a stream, in KB.
	cpu, memory float64
}

// quantile returns milliseconds.
func quantile(times []time.Duration, percent int) float64 {
	return slices.Sorted(slices.Values(times))[len(times)*percent/100].Seconds() * 1000
}

// fullOrShort returns short with the flag -short, which only checks that the benchmarks work.
func fullOrShort[T any](full, short T) T {
	if testing.Short() {
		return short
	}
	return full
}

// compare lets servers push in turns, so that other work on the machine affects all alike.
func compare(b *testing.B, clients fleetConfig, bytes int, programs ...string) []result {
	const turn = 200 * time.Millisecond
	rounds := fullOrShort(8, 1)
	fleets, results := make([]*fleet, len(programs)), make([]result, len(programs))
	empty, start := make([]report, len(programs)), make([]report, len(programs))
	for i, program := range programs {
		server := startChild(b, role{Server: &serverConfig{Program: program, Bytes: bytes, Delta: clients.Delta}})
		empty[i] = server.do(commandMeasure)
		own := clients
		if program != "relay" {
			own.types = onlyEndpoints
		}
		fleets[i] = own.connect(b, server)
		fleets[i].push()
		start[i] = server.do(commandTime)
	}
	for b.Loop() {
		for range rounds {
			for i, f := range fleets {
				for end := time.Now().Add(turn); time.Now().Before(end); {
					results[i].times = append(results[i].times, f.push())
				}
			}
		}
	}
	for i, f := range fleets {
		r := &results[i]
		r.cpu = float64((f.do(commandTime).CPU - start[i].CPU).Microseconds()) / float64(len(r.times)*f.streams)
		r.memory = (f.do(commandMeasure).Live - empty[i].Live) / 1000 / float64(f.streams)
	}
	b.ReportMetric(0, "ns/op")
	return results
}

// BenchmarkBesideBareGRPC sends changed endpoints of 1 KB to 5,000 streams over 50 connections. The relay's clients also have a
// listener, routes and a cluster.
func BenchmarkBesideBareGRPC(b *testing.B) {
	for _, p := range fullOrShort(aggregated, aggregated[:1]) {
		b.Run(p.Name, func(b *testing.B) {
			r := compare(b, fleetConfig{protocol: p, streams: 5000, connections: 50, services: 1, types: allTypes}, 1000, "relay", "bare", "loop")
			b.ReportMetric(quantile(r[0].times, 50), "ms")
			b.ReportMetric(quantile(r[0].times, 50)/quantile(r[1].times, 50), "time/bare")
			b.ReportMetric(quantile(r[0].times, 50)/quantile(r[2].times, 50), "time/loop")
			b.ReportMetric(r[0].cpu, "cpu-µs")
			b.ReportMetric(r[0].cpu/r[1].cpu, "cpu/bare")
			b.ReportMetric(r[0].memory, "KB/stream")
			b.ReportMetric(r[1].memory, "KB/bare-stream")
		})
	}
}

// BenchmarkBesideGoControlPlane compares the processor time of servers for one response. Large ones go to fewer streams, because the
// snapshot cache would need minutes.
func BenchmarkBesideGoControlPlane(b *testing.B) {
	for _, p := range fullOrShort(aggregated, aggregated[:1]) {
		for _, size := range []struct{ kb, streams int }{{1, 5000}, {25, 500}, {300, 50}} {
			b.Run(fmt.Sprintf("%s/%dKB", p.Name, size.kb), func(b *testing.B) {
				programs := []string{"relay", "snapshot", "linear", "bare"}
				r := compare(b, fleetConfig{protocol: p, streams: size.streams, connections: 50, services: 1, types: onlyEndpoints},
					1000*size.kb, programs...)
				b.ReportMetric(r[0].cpu, "cpu-µs")
				for i := 1; i < len(r); i++ {
					b.ReportMetric(r[0].cpu/r[i].cpu, "cpu/"+programs[i])
				}
			})
		}
	}
}

// BenchmarkClientsReturnAtOnce connects 5,000 replicas of one workload to a server that has just started, each with mutual TLS on a
// connection of its own. The relay sends each four types of ten services. The bare server sends as many bytes in one response.
func BenchmarkClientsReturnAtOnce(b *testing.B) {
	issue := newIssuer()
	for _, p := range fullOrShort(aggregated, aggregated[:1]) {
		b.Run(p.Name, func(b *testing.B) {
			storm := func(program string, bytes int, types []string) (seconds float64, _ report) {
				server := startChild(b, role{Server: &serverConfig{Program: program, Bytes: bytes, Delta: p.Delta, Certificate: issue("server")}})
				start := time.Now()
				f := fleetConfig{
					protocol: p, streams: 5000, connections: 5000, services: services, types: types, certificate: issue("client"),
				}.connect(b, server)
				defer f.close()
				return time.Since(start).Seconds(), server.do(commandMeasure)
			}
			for b.Loop() {
				seconds, used := storm("relay", 500, allTypes)
				bareSeconds, bare := storm("bare", 500*services*len(allTypes), onlyEndpoints)
				b.ReportMetric(seconds, "s")
				b.ReportMetric(seconds/bareSeconds, "time/bare")
				b.ReportMetric(used.CPU.Seconds(), "cpu-s")
				b.ReportMetric(used.Peak/1e6, "peak-MB")
				b.ReportMetric(used.Peak/bare.Peak, "peak/bare")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}
