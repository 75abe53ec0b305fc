package conformance

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/federation/feed"
)

// MeasureImport registers instances in services of ten, and reports the time and the memory of their import. floor reads the same entries
// with the registry's own client.
func MeasureImport(b *testing.B, adapter registry.Adapter, server Server, instances int, floor func()) {
	s := NewScene(b, adapter, server)
	s.Pace = 1
	for n := 0; n < instances; n += 10 {
		server.Register(b, server.Name(fmt.Sprint("service", n)), s.Instances(n+1, n+2, n+3, n+4, n+5, n+6, n+7, n+8, n+9, n+10)...)
	}
	var ours, theirs time.Duration
	var bytes float64
	for b.Loop() {
		began := time.Now()
		floor()
		theirs += time.Since(began)

		before := heap()
		r, err := reader.New(reader.Config{
			Estate: sceneEstate, Cluster: sceneCluster, Spec: &s.Spec, Open: func() (registry.Client, error) { return adapter.Open(s.Connection()) },
		})
		if err != nil {
			b.Fatal(err)
		}
		began = time.Now()
		stop := s.inBackground(func(ctx context.Context) error { return r.Run(ctx, &discard{}) })
		s.Eventually(func() error {
			status := r.Status()
			return errorIf(status.Instances != instances, "got the status %+v, want %d instances", status, instances)
		})
		ours += time.Since(began)
		bytes = heap() - before
		stop()
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ours.Seconds()*1000/float64(b.N), "ms/import")
	b.ReportMetric(float64(ours)/float64(theirs), "x-client")
	b.ReportMetric(bytes/float64(instances), "bytes/instance")
}

// discard is a source.Sink that keeps no records.
type discard struct{ Recorder }

func (*discard) Replace([]feed.Change) error { return nil }
func (*discard) Apply([]feed.Change) error   { return nil }

func heap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
