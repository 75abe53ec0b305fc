package switchover

import (
	"slices"
	"testing"
	"time"
)

var addT = ChangeStores{Unitization: "users", Unit: "u", Added: []string{"t"}, Field: "stores"}

// twoStoresWorld declares unit u with the store s, and unit v with the store t. With both, u has t too.
func twoStoresWorld(both bool) World {
	cells := []Cell{{Center: "a"}, {Center: "b", Standby: true}}
	u := Unit{Name: "u", Owns: true, Baseline: []Shards{{0, 0}}, Cells: cells, Store: "s"}
	v := Unit{Name: "v", Owns: true, Baseline: []Shards{{1, 1}}, Cells: cells, Store: "t"}
	if both {
		u.AdditionalStores = []string{"t"}
	}

	return World{
		Centers:      map[string]Center{"a": {Full: true, Open: true}, "b": {Full: true, Open: true}},
		Unitizations: map[string]Unitization{"users": {Shards: 2, Units: []Unit{u, v}}},
		Stores:       map[string]StoreBaseline{"s": {Primary: "a"}, "t": {Primary: "a"}},
	}
}

// twoStores returns the baseline of twoStoresWorld. Only s is synchronous.
func twoStores(t *testing.T) State {
	return mustApply(t, State{},
		DeclareStore{Store: "s", Members: []string{"a", "b"}, Primary: "a", Synchronous: true},
		DeclareStore{Store: "t", Members: []string{"a", "b"}, Primary: "a"},
		DeclareMap{Unitization: "users", Shards: 2, Permit: time.Second, Baseline: []Range{
			{From: 0, To: 0, Unit: "u", Cells: []string{"u.a"}},
			{From: 1, To: 1, Unit: "v", Cells: []string{"v.a"}},
		}})
}

func beginning(name string, r Request, plan Plan) []Event {
	return []Event{
		Declare{Name: name, UID: name, Request: r, Plan: plan},
		Approve{Name: name, UID: name, Hash: plan.Hash(), Plan: plan},
		Freeze{name, name},
	}
}

func planTwoStores(t *testing.T, both bool, s State, r Request) Plan {
	t.Helper()

	plan, problems := MakePlan(twoStoresWorld(both), s, r)
	if len(problems) > 0 {
		t.Fatalf("no plan for %+v: %v", r, problems)
	}
	return plan
}

func TestAPlanClosesTheStoresThatItsRequestNeeds(t *testing.T) {
	moveU := []MoveRequest{{Unitization: "users", Unit: "u", ToCenters: []string{"b"}}}
	first := StoreMove{Store: "s", Primary: "a", Target: "b"}
	second := StoreMove{Store: "t", Primary: "a", Target: "b"}
	behind := StoreMove{Store: "t", Primary: "a", Target: "b", MayFallBehind: true}

	for name, c := range map[string]struct {
		request Request
		want    []StoreMove
	}{
		"a move":        {Request{Mode: Planned, Moves: moveU}, []StoreMove{first, second}},
		"an evacuation": {Request{Mode: Planned, EvacuateCenter: "a"}, []StoreMove{first, second}},
		"a Disaster":    {Request{Mode: Disaster, Moves: moveU, AcceptDataLoss: true}, []StoreMove{first, behind}},
		"one alone":     {Request{Mode: Disaster, Stores: []StoreRequest{{"s", "b"}}}, []StoreMove{first}},
		"one stays":     {Request{Mode: Planned, Moves: moveU, Stores: []StoreRequest{{"t", "a"}}}, []StoreMove{first}},
	} {
		if got := planTwoStores(t, true, twoStores(t), c.request).Stores; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestAnAddedStoreInvalidatesAPlanThatIsNotApproved(t *testing.T) {
	s, r := twoStores(t), Request{Mode: Planned, EvacuateCenter: "a"}
	old := planTwoStores(t, false, s, r)
	s = mustApply(t, s, Declare{Name: "x", UID: "x", Request: r, Plan: old}, addT)

	now := planTwoStores(t, true, s, r)
	refused(t, s, Approve{Name: "x", UID: "x", Hash: old.Hash(), Plan: now}, "planHash", "another plan")
}

func TestARestoreTakesAnAddedStoreOnlyDuringItsWait(t *testing.T) {
	s := mustApply(t, twoStores(t), Reincarnate{Epoch: 100, Wait: 1})
	same(t, s, addT)
	refused(t, mustApply(t, s, Reconcile{}), addT, "stores", "frozen after a restore")
}

func TestOneStoreCanFailOverWhileItsUnitOpens(t *testing.T) {
	s, out := twoStores(t), Request{Mode: Planned, EvacuateCenter: "a"}
	s = mustApply(t, s, beginning("x", out, planTwoStores(t, true, s, out))...)

	obey := func(members ...string) {
		for _, member := range members {
			s = report(t, s, "s", member, Position{})
			s = report(t, s, "t", member, Position{})
		}
	}
	obey("a", "b", "b")
	s = mustApply(t, s, Commit{"x", "x"})
	obey("b")
	mustBe(t, s, "x", PhaseOpened)

	back := Request{Mode: Disaster, Supersedes: "x", AcceptDataLoss: true, Stores: []StoreRequest{{"t", "a"}}}
	s = mustApply(t, s, beginning("y", back, planTwoStores(t, true, s, back))...)
	mustBe(t, s, "y", PhaseFencing)
}
