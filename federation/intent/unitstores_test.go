package intent

import (
	"slices"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/shift"
	"pentad.dev/pentad/unitization/switchover"
)

const additionalStores = "spec.units[0].additionalStores"

// setsStores returns the command that sets the additional stores of rz01.
func (e *estate) setsStores(names ...string) *intentpb.Command {
	return e.edit(v1alpha1.KindUnitization, "users", func(o v1alpha1.Object) {
		o.(*v1alpha1.Unitization).Spec.Units[0].AdditionalStores = names
	})
}

// withSecondStore returns an estate in which rz01 also has the store pay. Its primary is far from the unit, in sz-a.
func withSecondStore(t *testing.T) *estate {
	e := withUnits(t, Config{}).raisedTo(Level)
	e.add(store("pay", "sz-a", "hz-b", "sh-a"))
	e.must(e.setsStores("pay"))
	return e
}

func TestAdditionalStoresNeedLevel6(t *testing.T) {
	e := withUnits(t, Config{}).raisedTo(5)
	e.refusesWith(e.setsStores("orders-rz02"), "level 6")
}

func TestWrongAdditionalStoresAreRefusedByField(t *testing.T) {
	e := withSecondStore(t)

	e.refused(t, e.setsStores("pay", "pay"), additionalStores+"[1]", "already has")
	e.refused(t, e.setsStores("pay", "orders-rz01"), additionalStores+"[1]", "already has")
	e.refused(t, e.setsStores("pay", "missing"), additionalStores+"[1]", "declared Store")
	e.refused(t, e.setsStores(slices.Repeat([]string{"pay"}, 32)...), additionalStores, "31")

	e.add(store("own", "hz-b", "sh-b"))
	other := func(first string, additional ...string) *intentpb.Command {
		o := users()
		o.Name = "other"
		o.Spec.Services = nil
		o.Spec.Units = []v1alpha1.Unit{unit("other", first, 0, 9, "hz-b")}
		o.Spec.Units[0].AdditionalStores = additional
		return e.creation(v1alpha1.KindUnitization, o.Name, toJSON(e.fresh(o, e.View().Lookup())))
	}
	e.refused(t, other("", "own"), additionalStores, "without store")
	e.refused(t, other("pay"), "spec.units[0].store", "belongs to one Unitization")
	e.refused(t, other("own", "pay"), additionalStores+"[0]", "belongs to one Unitization")
	e.refused(t, other("own", "orders-rz01"), additionalStores+"[0]", "belongs to one Unitization")
}

func TestAStoreLeavesAUnitOnlyWithTheAnnotationAndAtRest(t *testing.T) {
	e := withSecondStore(t)
	e.refusesWith(e.remove(v1alpha1.KindStore, "pay"), "additionalStores")
	e.refused(t, e.setsStores(), additionalStores, v1alpha1.UnusedStoresAnnotation)

	e.add(evacuation("out", "hangzhou"))
	e.drive("out", switchover.PhaseApproved)
	e.must(e.edit(v1alpha1.KindUnitization, "users", func(o v1alpha1.Object) {
		o.SetAnnotations(map[string]string{v1alpha1.UnusedStoresAnnotation: "other, pay"})
	}))
	e.refused(t, e.setsStores(), additionalStores, "in switchover out")

	e.drive("out", switchover.PhaseDone)
	e.must(e.setsStores())
	e.must(e.remove(v1alpha1.KindStore, "pay"))
}

func TestAnEvacuatedSecondStoreJoinsItsUnit(t *testing.T) {
	e := withSecondStore(t)
	e.add(evacuation("out", "shenzhen"))

	got := e.switchover("out").Plan
	want := []switchover.StoreMove{{Store: "pay", Primary: "sz-a", Target: "hz-b"}}
	if !slices.Equal(got.Stores, want) || !slices.Equal(got.Moves[0].Cells, got.Moves[0].ToCells) {
		t.Errorf("got %+v, want the same cells and %+v", got, want)
	}
}

func TestAShiftMovesAllPrimariesOfAUnitOrNone(t *testing.T) {
	for toPrimary, want := range map[string]int{"": 0, "sh-a": 2} {
		e := withSecondStore(t)
		search := policy("search", "search")
		search.Spec.Capacity = &v1alpha1.Capacity{CallsPerInstance: 100}
		e.add(search)

		o := sale("sale")
		o.Spec.Moves[0].ToPrimary = toPrimary
		e.add(o)

		status := e.shift("sale").Status
		if len(status.StorePlan) != want {
			t.Errorf("toPrimary %q: got %+v, want %d stores", toPrimary, status.StorePlan, want)
		}

		e.add(moving("shards", ShiftSwitchover(e.View(), shift.Moves(status.Plan, false))))
		if got := e.switchover("shards").Plan.Stores; len(got) > 0 {
			t.Errorf("got %+v, want each primary to stay", got)
		}
	}
}
