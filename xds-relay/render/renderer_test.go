package render

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

// contents returns the live records of a feed of resources.
func contents(log *feed.Log) map[Name]string {
	out := map[Name]string{}
	for r := range log.All() {
		out[Name{r.Kind, r.Key}] = string(r.Value)
	}
	return out
}

// diverged compares a feed that was updated with a new rendering of the catalog.
func diverged(r *relay) string {
	view := r.renderer.View()
	view.broken = 0
	fresh, _ := New(view)
	log := feed.NewLog("fresh", feed.Filter{}, feed.Options{})
	if _, err := fresh.Begin(r.catalog, 1, log); err != nil {
		return err.Error()
	}
	got := contents(r.log)
	for name, body := range contents(log) {
		if got[name] != body {
			return fmt.Sprintf("%v differs from what is rendered anew", name)
		}
		delete(got, name)
	}
	for name := range got {
		return fmt.Sprintf("%v exists no longer, but was not deleted", name)
	}
	return ""
}

// newFeed returns a relay without clients.
func newFeed(t testing.TB, v View) *relay {
	t.Helper()
	renderer, err := New(v)
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{world: newWorld(t), renderer: renderer, log: feed.NewLog("xds", feed.Filter{}, feed.Options{})}
	if _, err := r.renderer.Begin(r.catalog, 1, r.log); err != nil {
		t.Fatal(err)
	}
	return r
}

// churn makes random changes, several of them between two updates. It describes the first difference.
func churn(t testing.TB, v View, steps int) string {
	r := newFeed(t, v)
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for range steps {
		for range 1 + random.IntN(3) {
			service, cluster := pick("orders", "assets", "catalog"), pick("hz-a", "hz-b", "sh-a")
			switch random.IntN(6) {
			case 0:
				r.withdraw(service, cluster)
			case 1:
				r.silent(cluster, random.IntN(2) == 0)
			case 2:
				r.policy(v1alpha1.ServicePolicySpec{Service: service, Timeouts: timeouts(random.IntN(3), random.IntN(3)), Failover: []v1alpha1.FailoverTier{
					{Scope: v1alpha1.FailoverScope(pick("Center", "Region", "Any"))}}})
			default:
				ports := []exportPort{{Name: pick("grpc", "web"), Number: 9000, Protocol: "GRPC"}}
				if random.IntN(2) == 0 {
					ports = append(ports, exportPort{Name: "admin", Number: 9001, Protocol: "HTTP"})
				}
				r.export(service, export{Cluster: cluster, CreatedMs: random.Int64N(3), Ports: ports})
			}
		}
		before := r.log.Position()
		r.render()
		if after := r.log.Position(); after.Seq > before.Seq+1 {
			return fmt.Sprintf("an update took %d commits", after.Seq-before.Seq)
		}
		if why := diverged(r); why != "" {
			return why
		}
	}
	return ""
}

func TestUpdatesEqualRenderingAnew(t *testing.T) {
	suite.SingleThreaded(t)
	if why := churn(t, hangzhou, 300); why != "" {
		t.Fatal(why)
	}
}

func TestUpdateWritesOnlyWhatDiffers(t *testing.T) {
	r := newFeed(t, hangzhou)
	r.export("orders", export{Cluster: "hz-a", Endpoints: hosts(1, 2, "")})
	r.render()
	at := r.log.Position()
	if _, err := r.renderer.Update(r.catalog, []string{"orders", "nosuch"}, r.log); err != nil || r.log.Position() != at {
		t.Fatalf("nothing changed, and the position went from %s to %s, %v", at, r.log.Position(), err)
	}
	r.export("orders", export{Cluster: "hz-a", Endpoints: hosts(1, 3, "")})
	r.render()
	cursor := r.log.Cursor(at)
	defer cursor.Close()
	b, _ := cursor.Next()
	if len(b.Records) != 1 || b.Records[0].Kind != TypeEndpoint {
		t.Fatalf("one endpoint more wrote %d records, want the endpoints alone", len(b.Records))
	}
}

func TestResourcesAreAddedBeforeAndRemovedAfterTheirReferences(t *testing.T) {
	r := newFeed(t, hangzhou)
	order := func() []string {
		cursor := r.log.Cursor(r.log.Position())
		defer cursor.Close()
		r.render()
		b, _ := cursor.Next()
		var kinds []string
		for _, record := range b.Records {
			kinds = append(kinds, record.Kind)
		}
		return kinds
	}
	up := []string{TypeEndpoint, TypeCluster, TypeRoute, TypeListener, TypeListener}
	r.export("orders", export{Cluster: "hz-a", Endpoints: hosts(1, 1, "")})
	if got := order(); !slices.Equal(got, up) {
		t.Errorf("appearing: %q", got)
	}
	r.withdraw("orders", "hz-a")
	slices.Reverse(up)
	if got := order(); !slices.Equal(got, up) {
		t.Errorf("going: %q", got)
	}
}

func TestAServiceThatCannotBeRenderedDelaysNoOther(t *testing.T) {
	r := newFeed(t, hangzhou)
	r.export("orders", export{Cluster: "hz-a", Endpoints: hosts(1, 1, "")})
	r.render()
	served := contents(r.log)
	for slice := range 60 {
		endpoints := hosts(10+slice, 500, "")
		for i := range endpoints {
			endpoints[i].Weight = uint32(1 + 500*slice + i) // each is a locality, so no sample fits
		}
		r.export("orders", export{Cluster: "hz-a", Source: fmt.Sprintf("s%d", slice), Endpoints: endpoints})
	}
	r.export("assets", export{Cluster: "hz-a", Endpoints: hosts(2, 1, "")})
	if _, err := r.renderer.Update(r.catalog, r.news(), r.log); err != nil {
		t.Fatal(err)
	}
	failed := r.renderer.Failed()
	if len(failed) != 1 || failed[0].Service != "orders" || !errors.Is(failed[0].Err, feed.ErrTooLarge) {
		t.Fatalf("failed: %v", failed)
	}
	if got := fmt.Sprint(r.renderer.Problems()); !strings.HasPrefix(got, "[{orders NotServed data planes keep its previous endpoints") {
		t.Errorf("got the problems %s", got)
	}
	now := contents(r.log)
	for name, body := range served {
		if now[name] != body {
			t.Errorf("%v is no longer served as before", name)
		}
	}
	if now[Name{TypeEndpoint, "assets:grpc"}] == "" {
		t.Error("the other service is not served")
	}
	for slice := range 60 {
		r.export("orders", export{Cluster: "hz-a", Source: fmt.Sprintf("s%d", slice)})
	}
	r.render()
	if why := diverged(r); why != "" {
		t.Error(why)
	}
}

func TestAFeedThatRefusesChangesNothing(t *testing.T) {
	r := newFeed(t, hangzhou)
	r.export("orders", export{Cluster: "hz-a"})
	r.log.Resign()
	if _, err := r.renderer.Update(r.catalog, []string{"orders"}, r.log); !errors.Is(err, feed.ErrNotWriter) {
		t.Fatalf("got %v", err)
	}
	if _, err := r.renderer.Begin(r.catalog, 2, r.log); err != nil {
		t.Fatal(err)
	}
	if why := diverged(r); why != "" {
		t.Error(why)
	}
}

func TestBadViewsAndNamesAreRefused(t *testing.T) {
	for _, v := range []View{{}, {Class: 99, Region: "r", Center: "c"}, {Class: ClassGRPC, Center: "c"},
		{Class: ClassGRPC, Region: "r"}} {
		if _, err := New(v); err == nil {
			t.Errorf("%+v is accepted", v)
		}
	}
	for _, name := range []string{"", "x", ServerListenerPrefix, ServerListenerPrefix + "localhost:1",
		ServerListenerPrefix + "1.2.3.4:0", ServerListenerPrefix + "1.2.3.4", ServerListenerPrefix + "1.2.3.4:99999"} {
		if r, err := ServerListener(name, nil); err == nil {
			t.Errorf("%q gives %q", name, r.Name)
		}
	}
	for _, n := range []Name{{"", "x"}, {"type.googleapis.com/x", "x"}, {TypeRoute, ""},
		{TypeListener, ServerListenerPrefix + "x"}} {
		if _, ok := OnDemand(n.Type, n.Name, hangzhou); ok {
			t.Errorf("%v exists on demand", n)
		}
		if _, ok := Absent(n.Type, n.Name, hangzhou); ok {
			t.Errorf("%v has content", n)
		}
	}
}
