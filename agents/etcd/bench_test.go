//go:build e2e

package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/endpoints"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/registry/conformance"
	"pentad.dev/pentad/agents/registry/reader"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/suite"
)

const (
	serviceSize = 10
	// changeLabel holds the number of the last change of an instance.
	changeLabel = "change"
)

// put returns the write that gives an instance the number of a change.
func put(instance, change int) clientv3.Op {
	at := fmt.Sprintf("127.1.%d.%d:9000", instance/250, instance%250+1)
	return clientv3.OpPut(fmt.Sprintf("%sservice%d/%s", testPrefix, instance/serviceSize, at),
		fmt.Sprintf(`{"Op":0,"Addr":%q,"Metadata":{%q:"%d","owner":"team-a"}}`, at, changeLabel, change))
}

func filledServer(t testing.TB, instances int) *testServer {
	server := startServer(t, "")
	for first := 0; first < instances; first += 100 {
		var puts []clientv3.Op
		for n := range 100 {
			puts = append(puts, put(first+n, 0))
		}
		_, err := server.admin.Txn(bounded(t)).Then(puts...).Commit()
		must(t, err)
	}
	return server
}

// arrivals has the time at which each change arrived. Changes arrive in order.
type arrivals struct {
	mu    sync.Mutex
	times []time.Time
}

func (a *arrivals) upTo(change int) (arrived int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.times) < change {
		a.times = append(a.times, time.Now())
	}
	return len(a.times)
}

// timingSink keeps no records. It decodes each change, as the agent does.
type timingSink struct {
	conformance.Recorder
	arrivals
	imported chan struct{}
}

func (s *timingSink) Replace([]feed.Change) error {
	close(s.imported)
	return nil
}

func (s *timingSink) Apply(changes []feed.Change) error {
	latest := 0
	for _, c := range changes {
		slice, err := model.DecodeEndpointSlice(c.Key, c.Value)
		if err != nil {
			return err
		}
		for _, e := range slice.GetEndpoints() {
			change, _ := strconv.Atoi(e.GetDetails().GetLabels()[changeLabel])
			latest = max(latest, change)
		}
	}
	s.upTo(latest)
	return nil
}

// importAll starts a reader, and returns when it has delivered everything.
func importAll(t testing.TB, server *testServer) (sink *timingSink, stop func()) {
	scene := conformance.NewScene(t, Adapter(), server)
	scene.Pace, scene.Spec.Import.Labels = 1, []string{changeLabel}
	r, err := reader.New(reader.Config{
		Estate: "here", Cluster: scene.Spec.Import.Clusters[0].Name, Spec: &scene.Spec,
		Open: func() (registry.Client, error) { return open(scene.Connection()) },
	})
	must(t, err)
	sink = &timingSink{imported: make(chan struct{})}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx, sink) }()
	select {
	case <-sink.imported:
	case <-time.After(patience):
		t.Errorf("nothing was imported: %+v", r.Status())
	}
	return sink, func() { cancel(); must(t, <-done) }
}

func heap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkImport compares an import with a list of the same keys by etcd's package for gRPC naming. The memory includes the adapter's.
func BenchmarkImport(b *testing.B) {
	for _, instances := range []int{5000, 50_000} {
		b.Run(fmt.Sprint("instances=", instances), func(b *testing.B) {
			server := filledServer(b, instances)
			manager, err := endpoints.NewManager(server.admin, testPrefix[:len(testPrefix)-1])
			must(b, err)
			var ours, theirs []time.Duration
			var bytes float64
			for b.Loop() {
				began := time.Now()
				_, err := manager.List(bounded(b))
				must(b, err)
				theirs = append(theirs, time.Since(began))
				before := heap()
				began = time.Now()
				_, stop := importAll(b, server)
				ours = append(ours, time.Since(began))
				bytes = heap() - before
				stop()
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(quantile(ours, 0.5).Seconds()*1000, "ms/import")
			b.ReportMetric(float64(quantile(ours, 0.5))/float64(quantile(theirs, 0.5)), "x-etcd-client")
			b.ReportMetric(bytes/float64(instances), "bytes/instance")
		})
	}
}

func quantile(times []time.Duration, q float64) time.Duration {
	return slices.Sorted(slices.Values(times))[int(q*float64(len(times)-1))]
}

// churn changes 1,000 instances a second, ten in each transaction. It returns how much later each change reached the sink than a watch of
// etcd's own client, and the rate that etcd took.
func churn(t testing.TB, instances, seconds int) (lags []time.Duration, rate float64) {
	server := filledServer(t, instances)
	sink, stop := importAll(t, server)
	defer stop()
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	var theirs arrivals
	watch := server.admin.Watch(ctx, testPrefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	<-watch
	watching.Go(func() {
		for answer := range watch {
			for _, event := range answer.Events {
				var value struct{ Metadata map[string]string }
				_ = json.Unmarshal(event.Kv.Value, &value)
				change, _ := strconv.Atoi(value.Metadata[changeLabel])
				theirs.upTo(change)
			}
		}
	})
	began, changes := time.Now(), 1000*seconds
	for change := 0; change < changes; {
		time.Sleep(time.Until(began.Add(time.Duration(change) * time.Millisecond)))
		var puts []clientv3.Op
		for range 10 {
			change++
			puts = append(puts, put(change*7919%instances, change))
		}
		_, err := server.admin.Txn(bounded(t)).Then(puts...).Commit()
		must(t, err)
	}
	rate = float64(changes) / time.Since(began).Seconds()
	for deadline := time.Now().Add(patience); sink.upTo(0) < changes || theirs.upTo(0) < changes; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d of %d changes have arrived", sink.upTo(0), changes)
		}
	}
	for i := range changes {
		lags = append(lags, sink.times[i].Sub(theirs.times[i]))
	}
	return lags, rate
}

// growth returns how much the median lag of the last fifth is above the median lag of the first fifth.
func growth(lags []time.Duration) time.Duration {
	fifth := len(lags) / 5
	return quantile(lags[4*fifth:], 0.5) - quantile(lags[:fifth], 0.5)
}

// BenchmarkChanges measures the lag behind etcd's own client during ten seconds.
func BenchmarkChanges(b *testing.B) {
	for _, instances := range []int{5000, 50_000} {
		b.Run(fmt.Sprint("instances=", instances), func(b *testing.B) {
			for b.Loop() {
				lags, rate := churn(b, instances, 10)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(rate, "changes/s")
				b.ReportMetric(quantile(lags, 0.5).Seconds()*1000, "ms-later-p50")
				b.ReportMetric(quantile(lags, 0.99).Seconds()*1000, "ms-later-p99")
				b.ReportMetric(growth(lags).Seconds()*1000, "ms-growth")
			}
		})
	}
}

// Only soak has a quiet machine, so only the long form judges the lag. The short form checks that all changes arrive.
func TestAThousandChangesASecondArriveWithoutAGrowingLag(t *testing.T) {
	instances, seconds := 1000, 1
	if suite.Soak() {
		instances, seconds = 50_000, 60
	}
	lags, rate := churn(t, instances, seconds)
	t.Logf("%.0f changes a second; later than etcd's client: p50 %s, p99 %s; growth %s", rate, quantile(lags, 0.5), quantile(lags, 0.99), growth(lags))
	if suite.Soak() && (rate < 950 || growth(lags) > 50*time.Millisecond) {
		t.Error("want 1,000 changes a second, and a growth of at most 50 ms")
	}
}
