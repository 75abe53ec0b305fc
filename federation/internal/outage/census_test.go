package outage

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// published is an estate with its feeds.
type published struct {
	*estate
	set   *feed.Set
	begun uint64
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newPublished() *published {
	p := &published{estate: newEstate(), set: must(feed.OpenSet("", feed.Options{}))}
	p.restrict()
	return p
}

func (p *published) PolicyOf(service string) (string, bool) {
	return "near", service == "catalog" && len(p.policies) > 0
}

func (p *published) write(id feed.ID, whole []feed.Change) {
	p.begun++
	must(p.set.Log(id).Begin(p.begun, whole))
}

// restrict writes the intent. With centers, it has a policy that keeps the calls of catalog there.
func (p *published) restrict(centers ...string) {
	objects := []v1alpha1.Object{p.users}
	for i := range p.centers {
		objects = append(objects, p.centers[i], p.clusters[i])
	}
	if p.policies = nil; len(centers) > 0 {
		p.policies = []*v1alpha1.ServicePolicy{{ObjectMeta: metav1.ObjectMeta{Name: "near"}, Spec: v1alpha1.ServicePolicySpec{
			Service: "catalog", Failover: []v1alpha1.FailoverTier{{Centers: centers}},
		}}}
		objects = append(objects, p.policies[0])
	}
	var whole []feed.Change
	for _, o := range objects {
		whole = append(whole, feed.Change{Kind: v1alpha1.KindOf(o), Key: o.GetName(), Value: must(json.Marshal(o))})
	}
	p.write(feed.IntentID, whole)
}

// export replaces the services of a cluster. Each has one endpoint, which is ready or not.
func (p *published) export(cluster string, ready map[string]bool) {
	var whole []feed.Change
	for _, name := range slices.Sorted(maps.Keys(ready)) {
		state := modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
		if ready[name] {
			state = modelpb.EndpointState_ENDPOINT_STATE_READY
		}
		whole = append(whole,
			feed.Change{Kind: model.KindService, Key: name, Value: must(model.Encode(&modelpb.Service{Name: name, Ports: []*modelpb.Port{{Name: "grpc", Number: 9000}}}))},
			feed.Change{Kind: model.KindEndpointSlice, Key: name + "/0", Value: must(model.Encode(&modelpb.EndpointSlice{
				Service: name, PortNames: []string{"grpc"},
				Endpoints: []*modelpb.Endpoint{{Address: fmt.Sprintf("10.0.%d.%d", cluster[0], cluster[1]), Ports: []uint32{9000}, State: state, Weight: 1}},
			}))})
	}
	p.write(feed.ID(cluster+"/vm"), whole)
}

func TestTheCensusCountsOnlyReadyInstancesThatCallersMayUse(t *testing.T) {
	p := newPublished()
	p.export("a1", map[string]bool{"orders": true, "catalog": true})
	p.export("b1", map[string]bool{"orders": false, "catalog": true})
	var c Census
	if got, want := fmt.Sprint(c.Count(p.set, p)["orders"].Cells), "map[one.a1:[a1] two.b1:[]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if p.restrict("b1"); !reflect.DeepEqual(c.Count(p.set, p)["catalog"], Presence{Clusters: []string{"b1"}}) {
		t.Errorf("got %+v, want only the cluster of the policy", c.Count(p.set, p)["catalog"])
	}
	if p.restrict("a2"); !strings.Contains(c.Count(p.set, p)["catalog"].Unserved, "spec.failover omits a1, b1") {
		t.Errorf("got %+v, want the fault of the policy", c.Count(p.set, p)["catalog"])
	}
}

func TestACensusThatFollowsChangesEqualsANewOne(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, places := newPublished(), rapid.SampledFrom([]string{"a1", "a2", "b1"})
		var c Census
		for range 8 {
			if rapid.Bool().Draw(t, "declares") {
				p.clusters[1].Spec.Center = places.Draw(t, "center")
				p.restrict(rapid.SliceOfN(places, 0, 1).Draw(t, "centers")...)
			} else {
				p.export(places.Draw(t, "cluster"), rapid.MapOfN(rapid.SampledFrom([]string{"orders", "catalog"}), rapid.Bool(), 0, 2).Draw(t, "ready"))
			}
			if got, want := c.Count(p.set, p), new(Census).Count(p.set, p); !reflect.DeepEqual(got, want) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	})
}

func TestAnInstanceThatOnlyHoldsRequestsIsAnOutage(t *testing.T) {
	for label, unknown := range map[string]bool{v1alpha1.LabelNotServing: false, v1alpha1.LabelUnusedStore: true} {
		slice, err := catalog.NewSlice(&modelpb.EndpointSlice{Service: "orders", PortNames: []string{"http"}, Endpoints: []*modelpb.Endpoint{{
			Address: "10.0.0.1", Ports: []uint32{1}, Weight: 1, State: modelpb.EndpointState_ENDPOINT_STATE_READY,
			Details: &modelpb.EndpointDetails{Labels: map[string]string{label: "x"}},
		}}})
		if err != nil {
			t.Fatal(err)
		}

		e := newEstate()
		orders := e.facts.Services["orders"]
		orders.Programs = map[string]targets.Programs{"one.a1": targets.ProgramsOf(&catalog.Service{
			Name: "orders", Ports: []*modelpb.Port{{Name: "http", Number: 1}},
			Clusters: []catalog.ClusterEndpoints{{Cluster: "a1", Center: "a1", Slices: []*catalog.Slice{slice}}},
		})}
		e.facts.Services["orders"] = orders

		found := new(Watcher).Look(e.facts).List
		if len(found) != 1 || found[0].Unknown != unknown || !strings.Contains(found[0].Message, "in cluster a1") || found[0].Remedy == "" {
			t.Errorf("%s: got %+v, want one outage in cluster a1 with a remedy, unknown: %t", label, found, unknown)
		}
	}
}
