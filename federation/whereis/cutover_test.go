package whereis

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// imports lets a cluster read instances of orders from a Registry with a cutover.
func (w *world) imports(cluster, registry string, percent int, endpoints ...*modelpb.Endpoint) {
	w.change(feed.IntentID, &feed.Record{Kind: v1alpha1.KindRegistry, Key: registry, Value: fmt.Appendf(nil,
		`{"spec": {"cutover": {"percent": %d}, "import": {"clusters": [{"name": "a"}, {"name": "b"}, {"name": "c"}]}}}`, percent)})
	port := &modelpb.Port{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_GRPC}
	w.change(model.FeedID(cluster, registry),
		w.record(model.KindService, "orders", &modelpb.Service{Name: "orders", Ports: []*modelpb.Port{port}}),
		w.record(model.KindEndpointSlice, "orders/0", &modelpb.EndpointSlice{Service: "orders", PortNames: []string{"grpc"}, Endpoints: endpoints}))
}

// halfMigrated has both sides in center a, only the registry in b, and only new instances in c. Both sources of a name 10.1.0.3.
func halfMigrated(t *testing.T) *world {
	w := newWorld(t)
	w.imports("a", "old", 30, at("10.1.0.1", ready), at("10.1.0.2", ready), at("10.1.0.3", ready))
	w.exports("a", "orders", 1, at("10.1.0.3", ready))
	w.imports("b", "old", 30, at("10.2.0.1", ready), at("10.2.0.2", draining))
	w.exports("c", "orders", 1, at("10.3.0.1", ready))
	return w
}

func (w *world) lose(cluster, registry string) {
	w.change(model.FeedID(cluster, registry),
		w.record(model.KindSourceReport, registry, &modelpb.SourceReport{Source: registry, State: modelpb.SourceState_SOURCE_STATE_LOST}))
}

func TestACutoverSaysHowFarTheCallersOfEachCenterHaveMoved(t *testing.T) {
	want := []answers.Cutover{{
		Registry: "old", Percent: 30, Port: "grpc", Inside: answers.Instances{Ready: 3, Total: 4}, Outside: answers.Instances{Ready: 2, Total: 2},
		Results: []answers.CutoverResult{
			{Center: "a", Percent: 30},
			{Center: "b", Percent: 0, Why: "no instance outside the registry is ready in b"},
			{Center: "c", Percent: 100, Why: "no instance inside the registry is ready in c"},
		},
	}}
	if got := ask(t, halfMigrated(t), "").Cutovers; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestACutoverSaysWhyAShareDiffers(t *testing.T) {
	for _, test := range []struct {
		change  func(*world)
		percent float64
		why     string
	}{
		{func(w *world) { w.lose("a", "old") }, 100, "the registry doesn't answer, so its instances in a are demoted"},
		{func(w *world) { w.imports("a", "old", 30, at("10.1.0.1", ready), at("10.1.0.2", unhealthy)) }, 51, "too few instances inside the registry are ready in a"},
		{func(w *world) { w.exports("a", "orders", 1, at("10.1.0.3", ready), at("10.1.0.4", unhealthy)) }, 21, "too few instances outside the registry are ready in a"},
		{func(w *world) { w.imports("a", "other", 30, at("10.1.0.9", ready)) }, 50, "the cutovers of several Registries can't all hold in a"},
		{func(w *world) {
			w.policy("orders")
			w.policies[0].Spec.Weights = map[string]int32{"a": 1, "b": 1}
		}, 15, "no instance outside the registry is ready in b"},
		{func(w *world) {
			w.clusters = append(w.clusters, &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "a2"}, Spec: v1alpha1.ClusterSpec{Center: "a"}})
			w.exports("a2", "orders", 1, at("10.4.0.1", ready))
			w.cluster("a").Spec.Network, w.cluster("a").Spec.Gateways = "vms", []v1alpha1.ClusterGateway{{Address: "10.9.0.1", Port: 15080}}
		}, 40.5, "network gateways in a divide the calls to their own cluster again"},
	} {
		w := halfMigrated(t)
		test.change(w)
		want := answers.CutoverResult{Center: "a", Percent: test.percent, Why: test.why}
		if got := ask(t, w, "").Cutovers[0].Results; !slices.Contains(got, want) {
			t.Errorf("got %+v, want %+v among them", got, want)
		}
	}
}

func TestEndpointsSayWhetherTheyAreInsideARegistryThatIsLost(t *testing.T) {
	w := halfMigrated(t)
	w.lose("a", "old")
	got := map[string]string{}
	for _, e := range ask(t, w, "").Endpoints {
		got[e.Address] = e.State + " " + e.Inside
	}
	want := map[string]string{
		"10.1.0.1": "Demoted old", "10.1.0.2": "Demoted old", "10.1.0.3": "Ready ", "10.2.0.1": "Ready old", "10.2.0.2": "Draining old", "10.3.0.1": "Ready ",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACutoverOfAServiceWithUnitsIsShownForEachActiveCell(t *testing.T) {
	w := halfMigrated(t)
	w.units = []*v1alpha1.Unitization{{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards: 1, Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
		Units: []v1alpha1.Unit{{Name: "rz01", Cells: []v1alpha1.Cell{{Center: "a"}, {Center: "c"}}}},
	}}}
	w.change(feed.IntentID, w.record(model.KindOwnership, "users", &modelpb.Ownership{Unitization: "users", Shards: 1, Epoch: 1,
		Ranges: []*modelpb.OwnedRange{{Unit: "rz01", Cells: []string{"rz01.a"}, State: modelpb.RangeState_RANGE_STATE_OPEN, Since: 1}}}))
	if got, want := ask(t, w, "").Cutovers[0].Results, []answers.CutoverResult{{Cell: "rz01.a", Percent: 30}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
