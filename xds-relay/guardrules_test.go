package relay

import (
	"context"
	"slices"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

func reservingUsers() []catalog.Rules {
	return []catalog.Rules{{Unitization: "users", Spec: &v1alpha1.UnitizationSpec{
		ReservedKeys: &v1alpha1.ReservedKeys{Prefix: "99", Length: 6},
		Units: []v1alpha1.Unit{
			{Name: "rz01", Store: "plain"}, {Name: "rz02", Store: "shadowed"}, {Name: "rz03"},
			{Name: "rz04", Store: "shadowed", AdditionalStores: []string{"plain"}},
		},
	}}}
}

func TestGuardsGetATestUntilItStopsAndOnlyTheUnitsWithShadows(t *testing.T) {
	feeds, err := feed.OpenSet("", feed.Options{})
	if err == nil {
		_, err = feeds.Log(feed.IntentID).Begin(1, []feed.Change{
			{Kind: v1alpha1.KindStore, Key: "plain", Value: []byte(`{}`)},
			{Kind: v1alpha1.KindStore, Key: "shadowed", Value: []byte(`{"spec": {"shadow": {"database": "tests"}}}`)},
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	for state, want := range map[modelpb.MarkingState]struct{ sent, running bool }{
		modelpb.MarkingState_MARKING_STATE_PREPARING: {true, false},
		modelpb.MarkingState_MARKING_STATE_RUNNING:   {true, true},
		modelpb.MarkingState_MARKING_STATE_STOPPING:  {},
	} {
		got := rulesOf(reservingUsers())
		(&pipeline{feeds: feeds}).addLoadTest(got, reservingUsers(), &modelpb.Marking{State: state})
		shadowed := slices.Equal(got.GetRules()[0].GetShadowedUnits(), []string{"rz02"})
		if (got.GetLoadTest() != nil) != want.sent || got.GetLoadTest().GetRunning() != want.running || shadowed != want.sent {
			t.Errorf("%s: got %v", state, got)
		}
	}
}

// leaseOfMap answers with the map of one Unitization.
type leaseOfMap struct {
	permit.Lease
	unitization string
}

func (l leaseOfMap) Answer(context.Context, *permitpb.Ask) (*permitpb.Answer, error) {
	return &permitpb.Answer{Maps: []*permitpb.Map{{Unitization: l.unitization}}}, nil
}

func TestAPermitAnnouncesTheReservedKeysOfItsOwnUnitization(t *testing.T) {
	p := &pipeline{}
	p.latest.Store(rulesOf(reservingUsers()))
	for name, want := range map[string]bool{"users": true, "merchants": false} {
		if got, err := (reservingLease{leaseOfMap{unitization: name}, p}).Answer(t.Context(), nil); err != nil || got.GetKeysReserved() != want {
			t.Errorf("%s: got %v (%v), want %t", name, got, err, want)
		}
	}
}
