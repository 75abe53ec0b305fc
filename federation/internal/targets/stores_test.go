package targets

import (
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// unitWithStore declares the unit u with the store db.
type unitWithStore struct {
	v1alpha1.Lookup
	state   v1alpha1.StoreState
	primary string
}

func (unitWithStore) Unitizations() iter.Seq[*v1alpha1.Unitization] {
	users := &v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{Units: []v1alpha1.Unit{{Name: "u", Store: "db"}}}}
	return slices.Values([]*v1alpha1.Unitization{users})
}

func (u unitWithStore) Store(name string) (*v1alpha1.Store, bool) {
	store := &v1alpha1.Store{Status: v1alpha1.StoreStatus{State: u.state, Primary: u.primary}}
	store.Name = name
	return store, true
}

// unitWithTwoStores adds the store pay.
type unitWithTwoStores struct{ unitWithStore }

func (u unitWithTwoStores) Unitizations() iter.Seq[*v1alpha1.Unitization] {
	all := slices.Collect(u.unitWithStore.Unitizations())
	all[0].Spec.Units[0].AdditionalStores = []string{"pay"}
	return slices.Values(all)
}

func TestAHealthyStoreDoesNotHideTheFailureOfAnother(t *testing.T) {
	var cells Cells
	for i, failing := range []string{"pay", "db", "pay"} {
		before := cells
		cells = Cells{at: time.Unix(int64(i), 0)}
		cells.noteStores(before, unitWithTwoStores{unitWithStore{state: v1alpha1.StoreOpen}}, []string{failing})

		if got := cells.failures["u"].store; got != failing {
			t.Errorf("got the failure of %q, want %q", got, failing)
		}
	}
}

func TestInstancesAreJudgedOnlyWhileTheirStoreWorks(t *testing.T) {
	type seen struct {
		second                int64
		store, source, target string
	}

	for name, c := range map[string]struct {
		history     []seen
		light, says string
	}{
		"closed for a move": {[]seen{{1, "closed", "r", "u"}, {2, "closed", "u", "u"}}, answers.Yellow, "store db is closed or down"},
		"dead for an hour":  {[]seen{{1, "open", "u", "u"}, {6, "dead", "u", "u"}, {3600, "dead", "u", "u"}}, answers.Yellow, "store show db"},
		"just opened":       {[]seen{{1, "dead", "u", "u"}, {99, "dead", "u", "u"}, {105, "open", "r", "u"}}, answers.Yellow, "just opened"},
		"open for long":     {[]seen{{1, "dead", "u", "u"}, {30, "open", "u", "u"}}, answers.Red, "service show orders"},
		"never failed":      {[]seen{{1, "open", "u", "u"}}, answers.Red, "service show orders"},
		"broken before":     {[]seen{{1, "open", "r", "u"}, {30, "open", "r", "u"}, {40, "dead", "u", "u"}}, answers.Red, "service show orders"},
		"others pass":       {[]seen{{1, "dead", "r", "u"}, {30, "dead", "r", "u"}}, answers.Red, "service show orders"},
		"no instances":      {[]seen{{1, "dead", "u", ""}}, answers.Red, "no registry lists one"},
		"cut off from the old primary": {
			[]seen{{1, "open", "r", "u"}, {30, "open", "r", "u"}, {40, "closed", "u", "u"}, {45, "moved", "u", "u"}},
			answers.Yellow, "just opened",
		},
		"moved between two looks": {
			[]seen{{1, "open", "r", "u"}, {30, "open", "r", "u"}, {31, "moved", "r", "u"}, {50, "moved", "r", "u"}},
			answers.Yellow, "just opened",
		},
		"broken with both primaries": {
			[]seen{{1, "open", "r", "u"}, {30, "open", "r", "u"}, {31, "moved", "u", "u"}, {51, "moved", "u", "u"}},
			answers.Red, "service show orders",
		},
		"reopened at the same primary": {
			[]seen{{1, "open", "r", "u"}, {30, "open", "r", "u"}, {40, "closed", "u", "u"}, {45, "open", "r", "u"}},
			answers.Red, "service show orders",
		},
	} {
		var cells Cells
		for _, s := range c.history {
			declared := unitWithStore{state: v1alpha1.StoreOpen, primary: "a"}
			var failing []string
			switch s.store {
			case "closed":
				declared.state = v1alpha1.StoreClosed
			case "moved":
				declared.primary = "b"
			case "dead":
				failing = []string{"db"}
			}

			before := cells
			cells = Cells{
				at:       time.Unix(s.second, 0),
				bound:    map[string][]string{"users": {"orders"}},
				services: catalog.Snapshot{"orders": orders(t, s.source, s.target)},
			}
			cells.noteStores(before, declared, failing)
			cells.count(before, true)
		}

		plan := move(10, "u.a", "u.b")
		if got := cells.Explain(plan, reports())[0]; got.Light != c.light || !strings.Contains(got.Problems[0], c.says) {
			t.Errorf("%s: got %+v, want %s with %q", name, got, c.light, c.says)
		}
		if len(cells.Lacking(plan)) == 0 {
			t.Errorf("%s: a planned move could begin without a ready instance", name)
		}
	}
}
