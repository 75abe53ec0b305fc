package serve

import (
	"fmt"
	"strings"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"

	"pentad.dev/pentad/federation/feed"
)

// demandRelay returns a relay with on-demand discovery and the services a and b.
func demandRelay(t *testing.T) *scriptRelay {
	view := scriptConfig().View
	view.OnDemand = func(_, name string) ([]byte, bool) { return []byte("marker"), strings.HasPrefix(name, "uses/") }
	view.Demand = &Demand{
		Start:   func(Node, []string) *Start { return &Start{Workload: "web"} },
		Service: func(name string) string { return strings.TrimPrefix(name, "uses/")[:1] },
		Marker:  "uses/", CallsKind: "calls", Clusters: scriptClusters,
	}
	log := feed.NewLog("resources", feed.Filter{}, feed.Options{})
	r := &scriptRelay{log: log, cursor: log.Cursor(feed.Position{}), table: newTable(view, faults{})}
	if _, err := log.Begin(1, nil); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"a1", "b1"} {
		for _, url := range []string{ClusterType, ScopeType, RouteType} {
			r.write(t, url, name, name)
		}
	}
	return r
}

func (r *scriptRelay) write(t *testing.T, kind, name, content string) {
	t.Helper()
	if _, err := r.log.Commit(feed.Change{Kind: kind, Key: name, Value: []byte(content)}); err != nil {
		t.Fatal(err)
	}
	(&script{}).pump(r)
}

// onDemand returns a client that has nothing yet.
func onDemand(t *testing.T, r *scriptRelay) *deltaClient {
	c := newDeltaClient(r)
	c.cache[ScopeType], c.versions[ScopeType] = map[string]string{}, map[string]string{}
	c.connectOnDemand(r)
	expect(t, c.settle(t), "CDS", shortType(ScopeType))
	return c
}

func (c *deltaClient) connectOnDemand(r *scriptRelay) {
	c.core.close()
	c.core = newDelta(scriptConfig().withDefaults(), r.table)
	c.core.beginDemand(Node{})
	for _, url := range []string{ClusterType, ScopeType} {
		c.ask(&discovery.DeltaDiscoveryRequest{TypeUrl: url, InitialResourceVersions: c.versions[url]})
	}
}

func TestAMarkerFollowsItsWholeService(t *testing.T) {
	c := onDemand(t, demandRelay(t))
	c.subscribe(ClusterType, "uses/a")
	expect(t, c.receive(t), "CDS a1=a1", shortType(ScopeType)+" a1=a1")
	c.subscribe(RouteType, "a1")
	expect(t, c.receive(t))
	c.answer()
	expect(t, c.receive(t), "RDS a1=a1")
	c.answer()
	expect(t, c.receive(t), "CDS uses/a=marker")
}

func TestRoutesWaitForANewlyUsedServiceButAFreezeDoesNot(t *testing.T) {
	r := demandRelay(t)
	c := onDemand(t, r)
	c.subscribe(RouteType, "a1")
	c.settle(t)
	r.write(t, RouteType, "a1", "b1")
	expect(t, c.receive(t), "CDS b1=b1", shortType(ScopeType)+" b1=b1")
	r.write(t, RouteType, "a1", "a1@2")
	expect(t, c.receive(t), "RDS a1=a1@2")
}

func TestOnlyUsedServicesLeaveAStreamBehind(t *testing.T) {
	r := demandRelay(t)
	c := onDemand(t, r)
	r.write(t, "calls", "web", "a c")
	c.settle(t)
	for _, step := range []struct {
		cluster string
		want    bool
	}{{"b2", false}, {"a2", true}, {"c1", true}} {
		r.write(t, ClusterType, step.cluster, "new")
		if uses, lacks := c.core.census(time.Now()); !uses || lacks != step.want {
			t.Errorf("after %s: got uses %t and lacks %t, want true and %t", step.cluster, uses, lacks, step.want)
		}
		if got := c.settle(t); (len(got) > 0) != step.want {
			t.Errorf("after %s: sent %q", step.cluster, got)
		}
	}
}

func TestAnotherRelayLearnsFromWhatTheClientHas(t *testing.T) {
	first, second := demandRelay(t), demandRelay(t)
	c := onDemand(t, first)
	first.write(t, "calls", "web", "a")
	c.settle(t)
	second.write(t, ClusterType, "a2", "new")
	c.connectOnDemand(second)
	expect(t, c.settle(t), "CDS a2=new", shortType(ScopeType))
	if sets := first.table.shelf("calls").sets; len(sets) > 0 {
		t.Errorf("the first relay keeps %d subscriptions of the ended stream", len(sets))
	}
}

func TestUsedServicesThatDoNotExistTakeLimitedMemory(t *testing.T) {
	r := demandRelay(t)
	c := onDemand(t, r)
	r.table.demand.Service = func(name string) string { return name }
	c.core.budget = (&budgets{bytes: 1 << 20, backlog: 1 << 10}).of("web")
	for i := range 1000 {
		name := fmt.Sprint("uses/nosuch-", i)
		c.subscribe(ClusterType, name)
		c.unsubscribe(ClusterType, name)
		c.settle(t)
	}
	if err := c.core.checkBacklog(0); err == nil {
		t.Error("the stream goes on beyond its budget")
	}
}
