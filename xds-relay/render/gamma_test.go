package render

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// route publishes the record of a route, in JSON or YAML, in the relay's own cluster.
func (w *world) route(cluster string, text json.RawMessage) {
	w.t.Helper()
	r := &modelpb.Route{}
	text, err := yaml.YAMLToJSON(text)
	if err == nil {
		err = protojson.Unmarshal(text, r)
	}
	value, _ := model.Encode(r)
	if err != nil {
		w.t.Fatal(err)
	}
	w.note(w.catalog.Keep(cluster))
	w.commit(model.FeedID(cluster, "kubernetes"), feed.Change{Kind: model.KindRoute, Key: model.RouteKey(r), Value: value})
}

// rules gives orders.shop a GRPCRoute in the cluster hz-a.
func (w *world) rules(rules string) {
	w.t.Helper()
	w.route("hz-a", fmt.Appendf(nil, `{grpc: true, namespace: shop, name: a, parents: [{service: orders.shop}], rules: [%s]}`, rules))
}

const toNext = `{matches: [{prefix: /}], backends: [{service: next.shop, port: 9000, weight: 1}]}`

// newShop returns a relay of the cluster hz-a with the services orders.shop and next.shop.
func newShop(t *testing.T, class Class, cluster string) *relay {
	r := newRelay(t, View{Class: class, Region: "hangzhou", Center: "hz-a", Cluster: cluster})
	r.export("orders.shop", export{Cluster: "hz-a", Endpoints: backends(t, "orders", 1)})
	r.export("next.shop", export{Cluster: "hz-a", Endpoints: backends(t, "next", 1)})
	r.render()
	return r
}

func TestAGRPCClientFollowsTheRoutesOfItsCluster(t *testing.T) {
	r := newShop(t, ClassGRPC, "hz-a")
	conn := r.dial("xds:///orders.shop")
	for _, step := range []struct {
		rules string
		want  []string
	}{
		{toNext, []string{"next"}},
		{`{matches: [{exact: /grpc.health.v1.Health/Watch}]}`, []string{codes.Unimplemented.String()}},
		{`{matches: [{prefix: /grpc.health.v1.Health}], backends: [{service: orders.shop, port: 9000, weight: 1}, {service: missing.shop, port: 9000, weight: 1}]}`,
			[]string{codes.Unavailable.String(), "orders"}},
		{`{matches: [{regex: "/[^/]+/Check"}], backends: [{service: orders.shop, port: 9000, weight: 1}, {service: next.shop, port: 9000, weight: 1}]}`,
			[]string{"next", "orders"}},
		{`{matches: [{prefix: /}], redirect: {status: 302}}`, []string{codes.Unavailable.String()}},
	} {
		r.rules(step.rules)
		r.render()
		var got []string
		for deadline := time.Now().Add(patience); !slices.Equal(got, step.want); {
			if time.Now().After(deadline) {
				t.Fatalf("%s: the results are %q, want %q", step.rules, got, step.want)
			}
			seen := map[string]bool{}
			for range 40 {
				name, err := call(conn, "", patience)
				if err != nil {
					name = status.Code(err).String()
				}
				seen[name] = true
			}
			got = slices.Sorted(maps.Keys(seen))
		}
	}
}

func TestRoutesApplyOnlyToEnvoysAndGRPCClientsOfTheCluster(t *testing.T) {
	for _, c := range []struct {
		class   Class
		cluster string
		applies bool
	}{
		{ClassGRPC, "hz-a", true}, {ClassEnvoy, "hz-a", true}, {ClassGRPC, "", false}, {ClassEnvoy, "", false},
		{ClassMOSN, "hz-a", false}, {ClassGateway, "hz-a", false}, {ClassNetworkGateway, "hz-a", false},
	} {
		r := newShop(t, c.class, c.cluster)
		r.declare("Cluster", "hz-a", &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: "hz-a", Gateways: []v1alpha1.ClusterGateway{{Address: "127.0.0.1", Port: 1}}}})
		r.policy(v1alpha1.ServicePolicySpec{Service: "orders.shop", Gateway: &v1alpha1.GatewayRoutes{Port: "grpc"}})
		r.render()
		before := contents(r.log)
		r.rules(toNext)
		r.render()
		if _, served := before[Name{TypeRoute, "orders.shop:grpc"}]; !served || maps.Equal(contents(r.log), before) == c.applies {
			t.Errorf("%s in the cluster %q: has the service: %v, want the route applied: %v", c.class, c.cluster, served, c.applies)
		}
	}
}

func TestTheBareFormHasNoRoutesAndItsVersionFollowsThem(t *testing.T) {
	r := newShop(t, ClassEnvoy, "hz-a")
	want := contents(r.log)[Name{TypeRoute, "orders.shop:grpc"}]
	version := func() string {
		r.render()
		bare, _ := BareOf(barePrefix+TypeRoute, []byte(contents(r.log)[Name{barePrefix + TypeRoute, "orders.shop:grpc"}]))
		if string(bare.Body) != want {
			t.Errorf("the bare form is %q, want %q", bare.Body, want)
		}
		return bare.Version
	}
	r.rules(toNext)
	first := version()
	r.export("next.shop", export{Cluster: "hz-a", Endpoints: hosts(1, 2, "")})
	if version() != first {
		t.Error("the endpoints of a backend change the version")
	}
	if r.rules(`{matches: [{exact: /a}]}`); version() == first {
		t.Error("another rule has the same version")
	}
}

func TestABackendThatGetsUnitsGetsNoMoreCalls(t *testing.T) {
	r := newShop(t, ClassEnvoy, "hz-a")
	r.rules(`{matches: [{prefix: /}], backends: [{service: orders.shop, port: 9000, weight: 1}, {service: next.shop, port: 9000, weight: 1}],
 mirrors: [{service: next.shop, port: 9000, perMillion: 1}]}`)
	named := func() int {
		r.render()
		return strings.Count(contents(r.log)[Name{TypeRoute, "orders.shop:grpc"}], "next.shop")
	}
	if got := named(); got != 2 {
		t.Errorf("the route names the backend %d times, want 2", got)
	}
	r.unitization("users", v1alpha1.UnitizationSpec{
		Shards: 1, Services: []v1alpha1.ServiceBinding{{Name: "next.shop"}}, Units: []v1alpha1.Unit{{Name: "rz01", Cells: []v1alpha1.Cell{{Center: "hz-a"}}}},
	})
	if got := named(); got != 0 {
		t.Errorf("the route still names the backend %d times", got)
	}
}

func TestLanesAreLeftOutIfRoutesWouldBeTooMany(t *testing.T) {
	r := newShop(t, ClassEnvoy, "hz-a")
	instances := hosts(1, maxLanes, "")
	for i := range instances {
		instances[i].Labels = map[string]string{v1alpha1.LabelLane: fmt.Sprint("lane-", i)}
	}
	r.export("next.shop", export{Cluster: "hz-a", Endpoints: instances})
	r.rules(`{matches: [` + strings.Repeat(`{prefix: /a}, `, 63) + `{prefix: /b}], backends: [{service: next.shop, port: 9000, weight: 1}]}`)
	r.render()
	routes := contents(r.log)[Name{TypeRoute, "orders.shop:grpc"}]
	if got := fmt.Sprint(r.renderer.Refused()); !strings.Contains(got, "lanes get no calls") || strings.Contains(routes, "lane-") || !strings.Contains(routes, "next.shop") {
		t.Errorf("the routes have %d bytes, and the renderer reports %s", len(routes), got)
	}
}
