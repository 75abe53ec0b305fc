package survey

import (
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// estate has centers a, b and c, each in its own region and with a cluster of the same name.
type estate struct {
	v1alpha1.Lookup
	t        *testing.T
	feeds    *feed.Set
	centers  []*v1alpha1.Center
	clusters []*v1alpha1.Cluster
	policies []*v1alpha1.ServicePolicy
	units    []*v1alpha1.Unitization
	stores   []*v1alpha1.Store
	silent   string
	begun    uint64 // incarnations of feeds
}

func (e *estate) Centers() iter.Seq[*v1alpha1.Center]           { return slices.Values(e.centers) }
func (e *estate) Clusters() iter.Seq[*v1alpha1.Cluster]         { return slices.Values(e.clusters) }
func (e *estate) Policies() iter.Seq[*v1alpha1.ServicePolicy]   { return slices.Values(e.policies) }
func (e *estate) Unitizations() iter.Seq[*v1alpha1.Unitization] { return slices.Values(e.units) }
func (e *estate) Stores() iter.Seq[*v1alpha1.Store]             { return slices.Values(e.stores) }
func (e *estate) Center(name string) (*v1alpha1.Center, bool) {
	at := slices.IndexFunc(e.centers, func(c *v1alpha1.Center) bool { return c.Name == name })
	if at < 0 {
		return nil, false
	}
	return e.centers[at], true
}

func newEstate(t *testing.T) *estate {
	set, err := feed.OpenSet("", feed.Options{})
	if err != nil {
		t.Fatal(err)
	}
	e := &estate{t: t, feeds: set}
	for _, name := range []string{"a", "b", "c"} {
		e.centers = append(e.centers, &v1alpha1.Center{ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: v1alpha1.CenterSpec{Region: "r" + name, Role: v1alpha1.CenterFull}})
		e.clusters = append(e.clusters, &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.ClusterSpec{Center: name}})
	}
	return e
}

// exports makes a cluster export services, each with one endpoint in a state.
func (e *estate) exports(cluster string, state modelpb.EndpointState, services ...string) {
	e.t.Helper()
	var whole []feed.Change
	add := func(kind, key string, value []byte, err error) {
		if err != nil {
			e.t.Fatal(err)
		}
		whole = append(whole, feed.Change{Kind: kind, Key: key, Value: value})
	}
	for i, name := range services {
		value, err := model.Encode(&modelpb.Service{Name: name, Ports: []*modelpb.Port{{Name: "grpc", Number: 9000}}})
		add(model.KindService, name, value, err)
		value, err = model.Encode(&modelpb.EndpointSlice{Service: name, PortNames: []string{"grpc"}, Endpoints: []*modelpb.Endpoint{{
			Address: fmt.Sprintf("10.0.%d.%d", cluster[0], i+1), Ports: []uint32{9000}, State: state, Weight: 1,
		}}})
		add(model.KindEndpointSlice, name+"/0", value, err)
	}
	e.begun++
	if _, err := e.feeds.Log(feed.ID(cluster+"/vm")).Begin(e.begun, whole); err != nil {
		e.t.Fatal(err)
	}
}

func (e *estate) policy(service string, centers ...string) {
	p := &v1alpha1.ServicePolicy{ObjectMeta: metav1.ObjectMeta{Name: service}, Spec: v1alpha1.ServicePolicySpec{Service: service}}
	if len(centers) > 0 {
		p.Spec.Failover = []v1alpha1.FailoverTier{{Centers: centers}}
	}
	e.policies = append(e.policies, p)
}

func (e *estate) survey(centers ...string) *Survey {
	e.t.Helper()
	var whole []feed.Change
	add := func(kind string, o v1alpha1.Object) {
		value, err := json.Marshal(o)
		if err != nil {
			e.t.Fatal(err)
		}
		whole = append(whole, feed.Change{Kind: kind, Key: o.GetName(), Value: value})
	}
	for i := range e.centers {
		add(v1alpha1.KindCenter, e.centers[i])
		add(v1alpha1.KindCluster, e.clusters[i])
	}
	for _, p := range e.policies {
		add(v1alpha1.KindServicePolicy, p)
	}
	e.begun++
	if _, err := e.feeds.Log(feed.IntentID).Begin(e.begun, whole); err != nil {
		e.t.Fatal(err)
	}
	return New(e.feeds, e, func(cluster string) bool { return cluster == e.silent }, centers)
}

const (
	healthy = modelpb.EndpointState_ENDPOINT_STATE_READY
	sick    = modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY
)

func TestAPolicyIsUnreachableWhileOnlyAStandbyCellIsHealthy(t *testing.T) {
	e := newEstate(t)
	e.exports("a", sick, "orders")
	e.exports("b", healthy, "orders")
	e.policy("orders")
	for active, want := range map[string]int{"rz01.a": 1, "rz01.b": 0} {
		owners, err := model.Encode(&modelpb.Ownership{Unitization: "users", Shards: 1, Epoch: 1, Ranges: []*modelpb.OwnedRange{
			{Unit: "rz01", Cells: []string{active}, Since: 1, State: modelpb.RangeState_RANGE_STATE_OPEN},
		}})
		if err != nil {
			t.Fatal(err)
		}
		s := e.survey()
		s.catalog.Apply(feed.IntentID, feed.Batch{Records: []*feed.Record{
			{Kind: model.KindOwnership, Key: "users", Value: owners},
			{Kind: v1alpha1.KindUnitization, Key: "users", Value: []byte(
				`{"spec": {"shards": 1, "units": [{"name": "rz01", "cells": [{"center": "a"}, {"center": "b"}]}], "services": [{"name": "orders"}]}}`)},
		}})
		if got := s.Unreachable(); len(got) != want {
			t.Errorf("%s is active: got %v", active, got)
		}
	}
}

func TestPoliciesWithoutHealthyEndpointsAreFound(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*estate)
		want   string // empty if nothing is found
	}{
		"well":                       {func(e *estate) { e.policy("orders", "a") }, ""},
		"its only tier is unhealthy": {func(e *estate) { e.exports("a", sick, "orders"); e.policy("orders", "a") }, "callers everywhere find no healthy endpoint: spec.failover omits b"},
		"its only tier is silent":    {func(e *estate) { e.silent = "a"; e.policy("orders", "a") }, "spec.failover omits b"},
		"its only tier is empty":     {func(e *estate) { e.policy("orders", "c") }, "spec.failover omits a, b"},
		"any center will do":         {func(e *estate) { e.silent = "a"; e.policy("orders") }, ""},
		"nothing is healthy anywhere": {func(e *estate) { e.exports("a", sick, "orders"); e.exports("b", sick, "orders"); e.policy("orders") },
			"no center has any"},
		"only its own center": {func(e *estate) {
			e.policy("orders")
			e.policies[0].Spec.Failover = []v1alpha1.FailoverTier{{Scope: v1alpha1.ScopeCenter}}
		}, ""},
		"only its own center, and one is sick": {func(e *estate) {
			e.exports("a", sick, "orders")
			e.policy("orders")
			e.policies[0].Spec.Failover = []v1alpha1.FailoverTier{{Scope: v1alpha1.ScopeCenter}}
		}, "callers in a find no healthy endpoint"},
		"the healthy ones are in another network": {func(e *estate) {
			e.exports("c", sick, "orders")
			e.policy("orders")
			e.clusters[2].Spec.Network = "office"
		}, "callers in c find no healthy endpoint: there are some in a, b, but in another network"},
		"a service that nobody has": {func(e *estate) { e.policy("assets") }, `no cluster exports service "assets"`},
	} {
		e := newEstate(t)
		e.exports("a", healthy, "orders")
		e.exports("b", healthy, "orders")
		c.change(e)
		found := e.survey().Unreachable()
		if (len(found) == 0) != (c.want == "") || len(found) > 0 && !strings.Contains(found[0].Message, c.want) {
			t.Errorf("%s: found %+v, want %q", name, found, c.want)
		}
	}
}

func TestWhatIsLeftInADrainedCenter(t *testing.T) {
	e := newEstate(t)
	e.exports("a", healthy, "orders", "ledger")
	e.exports("b", healthy, "orders", "assets")
	e.units = []*v1alpha1.Unitization{{ObjectMeta: metav1.ObjectMeta{Name: "users"},
		Spec: v1alpha1.UnitizationSpec{Units: []v1alpha1.Unit{{Name: "rz01"}, {Name: "rz02"}}},
		Status: v1alpha1.UnitizationStatus{Ranges: []v1alpha1.OwnedRange{
			{ShardRange: v1alpha1.ShardRange{From: 0, To: 24}, Unit: "rz01", Cells: []string{"rz01.a"}},
			{ShardRange: v1alpha1.ShardRange{From: 25, To: 99}, Unit: "rz02", Cells: []string{"rz02.a", "rz02.b"}},
		}}}}
	e.stores = []*v1alpha1.Store{{ObjectMeta: metav1.ObjectMeta{Name: "db"}, Status: v1alpha1.StoreStatus{Primary: "a"}}}
	left := e.survey("a").Left([]string{"a"})
	if left.Moved != 1 || len(left.Services) != 1 || !strings.HasPrefix(left.Services[0], "service ledger: callers in a, b, c") {
		t.Errorf("of the plain services: %+v", left)
	}
	if want := []string{"unit rz01 of unitization users: 25 shards", "store db: its primary is in a"}; !slices.Equal(left.Units, want) {
		t.Errorf("of the units: %q, want %q", left.Units, want)
	}
	e.stores, e.units = nil, nil
	if left := e.survey("c").Left([]string{"c"}); left.Moved+len(left.Services)+len(left.Units) > 0 {
		t.Errorf("in a center where nothing runs: %+v", left)
	}
}

func TestCallsStayInADrainedCellIfTheOtherActiveCellsCannotServe(t *testing.T) {
	for state, want := range map[modelpb.EndpointState]int{healthy: 0, sick: 1} {
		e := newEstate(t)
		e.exports("a", healthy, "orders")
		e.exports("b", state, "orders")
		s := e.survey("a")
		owners, err := model.Encode(&modelpb.Ownership{Unitization: "users", Epoch: 1, Shards: 1, Ranges: []*modelpb.OwnedRange{
			{Unit: "u", Cells: []string{"u.a", "u.b"}, State: modelpb.RangeState_RANGE_STATE_OPEN, Since: 1},
		}})
		if err != nil {
			t.Fatal(err)
		}
		const users = `{"spec": {"shards": 1, "services": [{"name": "orders"}], "units": [{"name": "u", "cells": [{"center": "a"}, {"center": "b"}]}]}}`
		s.catalog.Apply(feed.IntentID, feed.Batch{Records: []*feed.Record{
			{Kind: v1alpha1.KindUnitization, Key: "users", Value: []byte(users)}, {Kind: model.KindOwnership, Key: "users", Value: owners},
		}})
		if got := s.Left([]string{"a"}).Services; len(got) != want {
			t.Errorf("the other cell is %s: got %q, want %d services that stay", state, got, want)
		}
	}
}

func TestAPortWithoutEndpointsIsNamed(t *testing.T) {
	e := newEstate(t)
	e.exports("a", healthy, "orders")
	s := e.survey("a")
	value, err := model.Encode(&modelpb.Service{Name: "orders", Ports: []*modelpb.Port{{Name: "admin", Number: 90}}})
	if err != nil {
		t.Fatal(err)
	}
	s.catalog.Apply("b/vm", feed.Batch{Records: []*feed.Record{{Kind: model.KindService, Key: "orders", Value: value}}})
	service, _ := s.catalog.Service("orders")
	if got, want := Unserved(service, s.callers), "for port admin, though"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
