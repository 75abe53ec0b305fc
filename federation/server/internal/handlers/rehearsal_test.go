package handlers

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/switchover"
)

// rehearsed is an estate with cluster vm-a in center a, vm-b in center b, a store with members in both, and a finished
// switchover.
type rehearsed struct{ v1alpha1.Lookup }

func (rehearsed) Clusters() iter.Seq[*v1alpha1.Cluster] {
	var all []*v1alpha1.Cluster
	for _, center := range []string{"a", "b"} {
		all = append(all, &v1alpha1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "vm-" + center}, Spec: v1alpha1.ClusterSpec{Center: center}})
	}
	return slices.Values(all)
}

func (rehearsed) Store(name string) (*v1alpha1.Store, bool) {
	return &v1alpha1.Store{Spec: v1alpha1.StoreSpec{Members: []v1alpha1.StoreMember{{Center: "a", Cluster: "vm-a"}, {Center: "b", Cluster: "vm-b"}}}}, name == "db"
}

func (rehearsed) Switchovers() iter.Seq[*v1alpha1.Switchover] {
	at := time.Unix(1_800_000_000, 0)
	return slices.Values([]*v1alpha1.Switchover{{Status: v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhaseDone, History: []v1alpha1.PhaseTime{
		{Phase: v1alpha1.PhaseFrozen, Time: metav1.NewMicroTime(at)},
		{Phase: v1alpha1.PhaseFencing, Time: metav1.NewMicroTime(at.Add(120 * time.Millisecond))},
	}}}})
}

// steps returns a line for each problem, and the expected time of the freeze.
func steps(r rehearsal) (held []string, freeze string) {
	for _, s := range r.steps() {
		if s.Phase == "Frozen" {
			freeze = s.Takes
		}
		for _, problem := range s.Problems {
			held = append(held, s.Phase+": "+problem)
		}
	}
	return held, freeze
}

func TestARehearsalSaysWhatWouldHoldEachStepUp(t *testing.T) {
	state := switchover.State{
		Maps:     map[string]*switchover.Map{"users": {Permit: 5 * time.Second}},
		Sessions: map[string]*switchover.Session{"r": {ID: "r", Name: "vm-a/one", Center: "a", Holder: switchover.Relay}},
	}
	o := &switchover.Switchover{Name: "s", Mode: switchover.Planned, Phase: switchover.PhasePlanned, Plan: switchover.Plan{
		Moves:  []switchover.Move{{Unitization: "users", Unit: "x", ToUnit: "x", Cells: []string{"x.a"}, ToCells: []string{"x.b"}}},
		Stores: []switchover.StoreMove{{Store: "db", Primary: "a", Target: "b"}},
	}}
	well := rehearsal{
		state: state, declared: rehearsed{}, o: o, relays: map[string]*intentpb.SessionProgress{"r": {Session: "r"}},
		agents: map[string]time.Duration{"vm-a": 0, "vm-b": 0}, report: func(string, string) string { return "" },
	}
	if held, freeze := steps(well); len(held) > 0 || freeze != "at most 120ms in 1 earlier switchovers" {
		t.Errorf("when all is well: %q, the freeze takes %q", held, freeze)
	}
	ill := well
	ill.relays, ill.agents = nil, map[string]time.Duration{"vm-a": 0, "vm-b": time.Minute}
	ill.report = func(store, member string) string { return fmt.Sprintf("%s at %s hangs", store, member) }
	held, _ := steps(ill)
	want := []string{"Approved: cluster vm-b in center b", "Frozen: relay vm-a/one is silent: its permits must end first, which takes 5s",
		"Fencing: store db, member a: db at a hangs", "CatchingUp: store db, member b: the agent of cluster vm-b is silent"}
	if !slices.EqualFunc(held, want, strings.HasPrefix) {
		t.Errorf("held up by %q, want %q", held, want)
	}
}
