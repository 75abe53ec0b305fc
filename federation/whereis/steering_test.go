package whereis

import (
	"fmt"
	"testing"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func TestRoutesFollowTheRowOfAShiftWithoutAPolicy(t *testing.T) {
	w := newWorld(t)
	w.exports("a", "orders", 1, at("10.0.0.1", ready))
	w.exports("c", "orders", 1, at("10.0.2.1", ready))
	w.change(feed.IntentID, w.record(model.KindShift, "sale", &modelpb.Shift{Name: "sale", Services: []*modelpb.ShiftedService{{
		Name: "orders", Steered: true, Table: []*modelpb.ShiftRow{{From: "a", To: map[string]int32{"a": 2250, "c": 7750}}},
		Drops: []*modelpb.ShiftDrop{{Importance: 4, Share: 10}},
	}}}))
	s := ask(t, w, "")
	if got, want := fmt.Sprint(s.Routes[0].Tiers), "[{[{a a 22.5 1 false} {c c 77.5 1 false}]}]"; got != want {
		t.Errorf("callers in a: got %s, want %s", got, want)
	}
	if got, want := fmt.Sprint(s.Steering), "&{sale map[a:map[a:22.5 c:77.5]] map[4:0.1]}"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
