package handlers

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/server/internal/sample"
	"pentad.dev/pentad/federation/whereis"
)

func TestPagesOfServicesHaveTheWorstFirst(t *testing.T) {
	with := func(name, reason string) *answers.Summary {
		return &answers.Summary{Name: name, Problems: []answers.Problem{{Reason: reason}}}
	}
	all := []*answers.Summary{{Name: "a"}, with("b", answers.Unhealthy), {Name: "c"}, with("d", answers.NoHealthyEndpoint), with("e", answers.Unhealthy)}
	for q, want := range map[listQuery]string{
		{limit: 2}: "ab|cd|e|", {limit: 2, problemsFirst: true}: "db|ea|c|", {limit: 3, problems: true}: "bde|", {limit: 1, name: "c"}: "c|",
	} {
		got := ""
		for more := true; more; more = q.after != "" {
			page := q.page(all)
			for _, s := range page.Services {
				got += s.Name
			}
			got, q.after = got+"|", page.Continue
			if q.problemsFirst && *page.Counts != (answers.ServiceCounts{Total: 5, Troubled: 3, Failing: 1}) {
				t.Errorf("got the counts %+v, want 5, 3 and 1", page.Counts)
			}
		}
		if got != want {
			t.Errorf("%+v: got %s, want %s", q, got, want)
		}
	}
}

// placesOnly declares centers and clusters, and nothing else.
type placesOnly struct {
	v1alpha1.Lookup
	centers  map[string]*v1alpha1.Center
	clusters []*v1alpha1.Cluster
}

func (p placesOnly) Centers() iter.Seq[*v1alpha1.Center]         { return maps.Values(p.centers) }
func (p placesOnly) Center(name string) (*v1alpha1.Center, bool) { return p.centers[name], true }
func (p placesOnly) Clusters() iter.Seq[*v1alpha1.Cluster]       { return slices.Values(p.clusters) }
func (placesOnly) Policies() iter.Seq[*v1alpha1.ServicePolicy] {
	return slices.Values([]*v1alpha1.ServicePolicy{})
}
func (placesOnly) Unitizations() iter.Seq[*v1alpha1.Unitization] {
	return slices.Values([]*v1alpha1.Unitization{})
}

// BenchmarkServiceList searches 10,000 services with 300,000 endpoints in five clusters, with the problems first.
func BenchmarkServiceList(b *testing.B) {
	const services = 10_000
	ok := func(_ any, err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	encoded := func(value []byte, err error) []byte { ok(nil, err); return value }
	feeds, err := feed.OpenSet("", feed.Options{})
	ok(nil, err)
	declared := placesOnly{centers: map[string]*v1alpha1.Center{}}
	var objects []feed.Change
	for i, name := range []string{"a", "b", "c", "d", "e"} {
		c := &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ClusterSpec{Center: name}}
		declared.centers[name] = &v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.CenterSpec{Region: "east"}}
		declared.clusters = append(declared.clusters, c)
		objects = append(objects, feed.Change{Kind: v1alpha1.KindCluster, Key: name, Value: encoded(json.Marshal(c))},
			feed.Change{Kind: v1alpha1.KindCenter, Key: name, Value: encoded(json.Marshal(declared.centers[name]))})
		var records []feed.Change
		for service := range services {
			records = append(records, sample.SixEndpoints(b, i, service, 0)...)
		}
		ok(feeds.Log(model.FeedID(name, "vm")).Begin(1, records))
	}
	ok(feeds.Log(feed.IntentID).Begin(1, objects))
	var list ServiceList
	defer list.FreeAfter(0)
	silent, version := false, 0
	run := func(name string, change func()) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				change()
				page := list.page(feeds, func(cluster string) bool { return silent && cluster == "a" }, whereis.Knowledge{Declared: declared},
					listQuery{name: "service", problemsFirst: true, limit: 100})
				if page.Counts.Total != services || page.Services[0].Total != 30 || (page.Counts.Troubled > 0) != silent {
					b.Fatalf("got %+v, beginning with %+v", page.Counts, page.Services[0])
				}
			}
		})
	}
	run("first", func() { list.FreeAfter(0) })
	run("100-services-changed", func() {
		version++
		for service := range 100 {
			ok(feeds.Log(model.FeedID("a", "vm")).Commit(sample.SixEndpoints(b, 0, service, version)...))
		}
	})
	run("all-services-changed", func() { silent = !silent })
}
