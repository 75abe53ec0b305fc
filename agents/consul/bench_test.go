//go:build e2e

package consul

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/writer/writertest"
)

// BenchmarkExport exports 10,000 services with one endpoint each, and counts the writes in Consul's own log. It fails if any second has more
// writes than the budget, or if a restart of the writer writes anything. The floor of the time is the number of services divided by the budget.
func BenchmarkExport(b *testing.B) {
	const services, budget = 10_000, 200
	for b.Loop() {
		server := startServer(b, object{"log_level": "debug", "log_json": true})
		scene := conformance.NewScene(b, Adapter(), server)
		scene.Patience = 20 * time.Minute
		sink := scene.NewSink("bench")
		sink.Pace, sink.Spec.Export.WritesPerSecond = 1, budget
		all := make([]writertest.Service, services)
		for i := range all {
			all[i] = writertest.Service{Name: fmt.Sprintf("s%d.default", i), Endpoints: writertest.Endpoints(conformance.Address(scene.Instance(i + 1)))}
		}
		sink.Catalog.Export("a1-vm/file", all...)
		export := func() (elapsed, processor time.Duration) {
			began, before := time.Now(), processorTime(b)
			sink.Start()
			scene.Eventually(func() error {
				time.Sleep(250 * time.Millisecond) // Status visits each service
				status := sink.Writer.Status()
				return wrong(status.Entries-status.Pending, services, "entries")
			})
			return time.Since(began), processorTime(b) - before
		}
		elapsed, processor := export()
		restart, _ := export()
		sink.Stop()

		var listed map[string][]string
		must(b, json.Unmarshal(server.call(b, "GET", "/v1/catalog/services?consistent", nil), &listed))
		must(b, wrong(len(listed)-1, services, "services in Consul"))
		writes, busiest := server.writes(b), 0
		for first, i := 0, 0; i < len(writes); i++ {
			for writes[i].Sub(writes[first]) >= time.Second {
				first++
			}
			busiest = max(busiest, i-first+1)
		}
		if must(b, wrong(len(writes), services, "writes")); busiest > budget {
			b.Errorf("Consul got %d writes in one second, but the budget is %d", busiest, budget)
		}
		b.ReportMetric(float64(busiest)/budget, "busiest-second/budget")
		b.ReportMetric(elapsed.Seconds()/(services/budget), "time/floor")
		b.ReportMetric(float64(processor.Microseconds())/services, "cpu-µs/service")
		b.ReportMetric(restart.Seconds(), "restart-s")
	}
}

// writes returns when Consul has finished each write to its catalog, sorted. It needs a log in JSON at the level debug.
func (s *testServer) writes(t testing.TB) (times []time.Time) {
	log, err := os.ReadFile(filepath.Join(s.dir, "log"))
	must(t, err)
	for line := range bytes.Lines(log) {
		var entry struct {
			At      time.Time `json:"@timestamp"`
			Message string    `json:"@message"`
			URL     string
		}
		if json.Unmarshal(line, &entry) == nil && entry.Message == "Request finished" &&
			(strings.HasPrefix(entry.URL, "/v1/catalog/register") || strings.HasPrefix(entry.URL, "/v1/catalog/deregister")) {
			times = append(times, entry.At)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

func processorTime(t testing.TB) time.Duration {
	var usage syscall.Rusage
	must(t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
