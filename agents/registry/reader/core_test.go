package reader

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

var epoch = time.Unix(1e9, 0)

func connectedCore(t testing.TB) *core {
	cfg := Config{Estate: "here", Cluster: "east", Spec: &v1alpha1.RegistrySpec{
		Import: &v1alpha1.RegistryImport{Clusters: []v1alpha1.RegistryCluster{{Name: "east"}}, Labels: []string{"version"}},
	}}
	m, err := newMapping(cfg)
	if err != nil {
		t.Fatal(err)
	}
	c := newCore(cfg, m, jitter)
	c.resume(nil)
	c.connect(epoch)
	return c
}

func (c *core) mustStep(t testing.TB) []feed.Change {
	did, err := c.step(epoch)
	if err != nil {
		t.Fatal(err)
	}
	return did.changes
}

func numbered(n int) registry.Instance {
	return registry.Instance{
		ID: fmt.Sprint("instance-", n), Host: fmt.Sprintf("127.1.%d.%d", n/250, n%250+1), Port: 9000,
		Metadata: map[string]string{"version": fmt.Sprint("v", n%3), "owner": "team-a"},
	}
}

func serviceName(n int) string { return fmt.Sprint("com.example.Service", n) }

// registryOf returns a registry whose services have size instances each.
func registryOf(instances, size int) map[string][]registry.Instance {
	all := map[string][]registry.Instance{}
	for n := range instances {
		all[serviceName(n/size)] = append(all[serviceName(n/size)], numbered(n))
	}
	return all
}

func TestALimitRefusesNewcomersAndKeepsTheRest(t *testing.T) {
	c := connectedCore(t)
	c.limits = limits{services: 2, instances: 4, serviceInstances: 3}
	c.setWhole(map[string][]registry.Instance{"m": {numbered(5), numbered(6)}}, true)
	c.mustStep(t)
	c.setWhole(map[string][]registry.Instance{
		"a": {numbered(1), numbered(2)}, "b": {numbered(1)}, "m": {numbered(1), numbered(2), numbered(5), numbered(6)},
	}, true)
	c.put("m", numbered(7))
	c.mustStep(t)
	if got := c.status(); got.Services != 2 || got.Instances != 4 || got.LeftOut != 4 || len(got.Examples) != 3 {
		t.Errorf("got %+v, want 2 services, 4 instances and 4 left out", got)
	}
	for _, n := range []int{5, 6} {
		if e, _ := c.mapping.entry(numbered(n)); c.services["m"].endpoint(e.at) == nil {
			t.Errorf("the instance %d was displaced", n)
		}
	}
}

func TestAChangeRewritesOneSliceAndARestartNone(t *testing.T) {
	c, all := connectedCore(t), registryOf(3*source.SliceSize, 1000)
	c.setWhole(all, true)
	content := map[string]feed.Change{}
	for _, change := range c.mustStep(t) {
		content[change.Key] = change
	}
	c.delete(serviceName(0), numbered(0).ID)
	changes := c.mustStep(t)
	if len(content) != 4 || len(changes) != 1 {
		t.Fatalf("got %d records and then %d changes, want 4 and 1", len(content), len(changes))
	}
	content[changes[0].Key] = changes[0]
	var last []*feed.Record
	for _, change := range content {
		last = append(last, &feed.Record{Kind: change.Kind, Key: change.Key, Value: change.Value})
	}
	c = connectedCore(t)
	c.resume(last)
	c.setService(serviceName(0), all[serviceName(0)][1:])
	c.setWhole(nil, false)
	for _, change := range c.mustStep(t) {
		if string(change.Value) != string(content[change.Key].Value) {
			t.Errorf("the restart has changed %s", change.Key)
		}
		delete(content, change.Key)
	}
	if len(content) > 0 {
		t.Errorf("the restart has lost %d records", len(content))
	}
}

func heap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// bytesPerInstance returns the memory that a core keeps after an import.
func bytesPerInstance(t testing.TB, instances, size int) float64 {
	before := heap()
	c := connectedCore(t)
	c.setWhole(registryOf(instances, size), true)
	c.mustStep(t)
	defer runtime.KeepAlive(c)
	return (heap() - before) / float64(instances)
}

func TestAnInstanceTakesAtMost300Bytes(t *testing.T) {
	suite.SingleThreaded(t)
	if got := bytesPerInstance(t, 10_000, 5); got > 300 {
		t.Errorf("got %.0f bytes for each instance, in services of 5", got)
	}
}

// BenchmarkImport measures a first import without the client.
func BenchmarkImport(b *testing.B) {
	for _, shape := range [][2]int{{5000, 10}, {50_000, 10}, {50_000, 1}, {50_000, 50_000}} {
		b.Run(fmt.Sprintf("instances=%d/service=%d", shape[0], shape[1]), func(b *testing.B) {
			all := registryOf(shape[0], shape[1])
			for b.Loop() {
				c := connectedCore(b)
				c.setWhole(all, true)
				c.mustStep(b)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*shape[0]), "ns/instance")
			b.ReportMetric(bytesPerInstance(b, shape[0], shape[1]), "bytes/instance")
		})
	}
}

// BenchmarkChange measures one change and its step.
func BenchmarkChange(b *testing.B) {
	for _, shape := range [][2]int{{5000, 10}, {50_000, 10}, {50_000, 50_000}} {
		b.Run(fmt.Sprintf("instances=%d/service=%d", shape[0], shape[1]), func(b *testing.B) {
			c := connectedCore(b)
			c.setWhole(registryOf(shape[0], shape[1]), true)
			c.mustStep(b)
			for i := 0; b.Loop(); i++ {
				n := i * 7919 % shape[0]
				changed := numbered(n)
				changed.Weight = uint32(i%60_000 + 1)
				c.put(serviceName(n/shape[1]), changed)
				c.mustStep(b)
			}
		})
	}
}
