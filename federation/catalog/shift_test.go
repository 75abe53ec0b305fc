package catalog

import (
	"maps"
	"slices"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func shiftRecord(services ...*modelpb.ShiftedService) feed.Change {
	return feed.Change{Kind: model.KindShift, Key: "sale", Value: encode(&modelpb.Shift{Name: "sale", Services: services})}
}

func steer(service string, rows ...*modelpb.ShiftRow) *modelpb.ShiftedService {
	return &modelpb.ShiftedService{Name: service, Steered: true, Table: rows}
}

func allTo(from, to string) *modelpb.ShiftRow {
	return &modelpb.ShiftRow{From: from, To: map[string]int32{to: model.WholeShare}}
}

func TestAShiftChangesOnlyTheServicesWhoseTableOrDropsChange(t *testing.T) {
	c := declared("a")
	c.Apply(model.FeedID("a", "vm"), batch(service("carts", 1, port("grpc", 9000)), service("orders", 1, port("grpc", 9000)), service("stock", 1, port("grpc", 9000))))
	planned := []*modelpb.PlannedLoad{{Center: "a", CallsPerSecond: 5, Clusters: 1}}
	dropping := &modelpb.ShiftedService{Name: "carts", Steered: true, Drops: []*modelpb.ShiftDrop{{Importance: 4, Share: 1}}}
	for _, step := range []struct {
		what  string
		batch feed.Batch
		want  []string
	}{
		{"the start", batch(shiftRecord(steer("carts"), steer("orders"), &modelpb.ShiftedService{Name: "stock", Planned: planned})), []string{"carts", "orders"}},
		{"planned load", batch(shiftRecord(steer("carts"), &modelpb.ShiftedService{Name: "orders", Steered: true, Planned: planned})), nil},
		{"a table", batch(shiftRecord(steer("carts"), steer("orders", allTo("a", "b")))), []string{"orders"}},
		{"a drop", batch(shiftRecord(dropping, steer("orders", allTo("a", "b")))), []string{"carts"}},
		{"a record that is refused", batch(shiftRecord(steer("orders", &modelpb.ShiftRow{From: "a", To: map[string]int32{"b": -1}}))), nil},
		{"the end", batch(feed.Change{Kind: model.KindShift, Key: "sale"}), []string{"carts", "orders"}},
	} {
		if got := c.Apply(feed.IntentID, step.batch); !slices.Equal(got, step.want) {
			t.Errorf("%s changes %v, want %v", step.what, got, step.want)
		}
	}
}

func TestTheRowOfAShiftReplacesTheWeightsOfThePolicy(t *testing.T) {
	c := declared("a")
	c.Apply(feed.IntentID, batch(object(kindServicePolicy, "orders", &v1alpha1.ServicePolicy{
		Spec: v1alpha1.ServicePolicySpec{Service: "orders", Weights: map[string]int32{"policy": model.WholeShare}},
	})))
	for _, test := range []struct {
		rows []*modelpb.ShiftRow
		want string
	}{
		{nil, "policy"},
		{[]*modelpb.ShiftRow{allTo("b", "b")}, "policy"},
		{[]*modelpb.ShiftRow{allTo("*", "other"), allTo("b", "b")}, "other"},
		{[]*modelpb.ShiftRow{allTo("*", "other"), allTo("a", "own")}, "own"},
	} {
		c.Apply(feed.IntentID, batch(shiftRecord(steer("orders", test.rows...))))
		c.Apply(model.FeedID("a", "vm"), batch(service("orders", 1, port("grpc", 9000)))) // at first, the export comes after the shift
		s, _ := c.Service("orders")
		if got := s.Weights("a"); !maps.Equal(got, allTo("a", test.want).GetTo()) {
			t.Errorf("with %v: got %v, want all for %s", test.rows, got, test.want)
		}
	}
}

func TestAResetOfTheIntentEndsAShiftThatItDoesNotName(t *testing.T) {
	c := New()
	places := []feed.Change{
		object(kindCenter, "a", &v1alpha1.Center{Spec: v1alpha1.CenterSpec{Region: "east"}}),
		object(kindCluster, "a", &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{Center: "a"}}),
	}
	c.Apply(feed.IntentID, batch(append(places, shiftRecord(steer("orders")))...))
	c.Apply(model.FeedID("a", "vm"), batch(service("orders", 1, port("grpc", 9000))))
	reset := batch(places...)
	reset.Reset = true
	changed := c.Apply(feed.IntentID, reset)
	if s, _ := c.Service("orders"); s.Shift != nil || len(changed) != 1 {
		t.Errorf("got the shift %v, and the changed services %v", s.Shift, changed)
	}
}
