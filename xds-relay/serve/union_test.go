package serve

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"pentad.dev/pentad/federation/feed"
)

// resetClusters replaces the content of a feed with clusters of these names.
func resetClusters(t testing.TB, log *feed.Log, names ...string) *feed.Log {
	t.Helper()
	var whole []feed.Change
	for _, name := range names {
		whole = append(whole, feed.Change{Kind: ClusterType, Key: name, Value: []byte(name)})
	}
	if _, err := log.Begin(log.Position().Incarnation+1, whole); err != nil {
		t.Fatal(err)
	}
	return log
}

// unionOf returns a server for base, and a function that opens a session with a supplement.
func unionOf(t testing.TB, base, added *feed.Log) (*Server, func() *core) {
	t.Helper()
	s, err := New(Config{View: View{Resources: base}, Supplement: func(string, string) *Supplement {
		return &Supplement{Prefix: "old_", Resources: added, Close: func() {}}
	}})
	if err != nil {
		t.Fatal(err)
	}
	return s, func() *core {
		c := newSotw(s.cfg, s.views.usual.table).shared()
		s.addSupplement(c, s.views.usual)
		return c
	}
}

func emptyFeed() *feed.Log { return feed.NewLog("test", feed.Filter{}, feed.Options{}) }

func TestAResetOfOneFeedLeavesTheOtherInTheUnion(t *testing.T) {
	base, added := resetClusters(t, emptyFeed(), "a"), resetClusters(t, emptyFeed(), "old_a", "foreign")
	_, open := unionOf(t, base, added)
	c := open()
	defer c.close()
	check := func(want ...string) {
		t.Helper()
		c.supplement.union.update()
		var got []string
		for r := range c.supplement.union.Resources.All() {
			got = append(got, r.Key)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	check("a", "old_a")
	resetClusters(t, base, "b")
	check("b", "old_a")
	resetClusters(t, added, "old_b")
	check("b", "old_b")
}

func TestStreamsShareAUnionUntilTheLastOneEnds(t *testing.T) {
	s, open := unionOf(t, resetClusters(t, emptyFeed()), emptyFeed())
	first, second := open(), open()
	if first.close(); first.table != second.table || len(s.views.unions) != 1 {
		t.Errorf("got %d unions, want one for both streams", len(s.views.unions))
	}
	if second.close(); len(s.views.unions) != 0 {
		t.Error("a union without streams remains")
	}
	s.views.close() // waits for the union's goroutines
}

func TestTheProbeOfASidecarBuildsNoUnion(t *testing.T) {
	s, _ := unionOf(t, resetClusters(t, emptyFeed()), emptyFeed())
	c := newSotw(s.cfg, s.views.usual.table).shared()
	defer c.close()
	c.inbox.node = ProbeNode
	if s.addSupplement(c, s.views.usual); len(s.views.unions) > 0 {
		t.Error("got a union, want none")
	}
}

// BenchmarkUnionMemory reports what a union takes for each resource of its view.
func BenchmarkUnionMemory(b *testing.B) {
	names := make([]string, 10_000)
	for i := range names {
		names[i] = fmt.Sprintf("service-%d:grpc", i)
	}
	s, open := unionOf(b, resetClusters(b, emptyFeed(), names...), emptyFeed())
	for b.Loop() {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		c := open()
		runtime.GC()
		runtime.ReadMemStats(&after)
		b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/float64(len(names)), "B/resource")
		c.close()
		s.views.running.Wait()
	}
}
