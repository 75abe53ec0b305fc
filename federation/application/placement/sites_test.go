package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// sizes returns scales as in "u0=3 u1=2", by the ends of their names.
func sizes(scales []v1alpha1.Scale) string {
	var all []string
	for _, s := range scales {
		all = append(all, fmt.Sprint(strings.TrimPrefix(s.Workload, orders+"-"), "=", s.Replicas))
	}
	return strings.Join(all, " ")
}

func TestEachCellOfAClusterGetsItsOwnShare(t *testing.T) {
	perCell := manifest.Layout{Cells: true, PerCell: []string{orders}}
	active := manifest.Layout{Cells: true, PerCell: []string{orders}, Active: []string{orders}}
	single := manifest.Layout{Cells: true, PerCell: []string{orders}, Single: []string{orders}}
	favoured := standby("0")
	favoured.Shares = []v1alpha1.ReplicaShare{{In: v1alpha1.ClusterSelector{Units: []string{"u1"}}, Weight: new(int32(3))}, {}}

	for _, c := range []struct {
		units    string
		layout   manifest.Layout
		division v1alpha1.Division
		want     string
	}{
		{"a/b b/a", perCell, standby("20%"), "u0=20 u1=4; u0=4 u1=20"},
		{"ab a/b", perCell, standby("100%"), "u0=10 u1=20; u0=10 u1=20"},
		{"a/b a/b", perCell, favoured, "u0=10 u1=30; u0=0 u1=0"},
		{"a/b b/a", active, standby("100%"), "u0=20 u1=0; u0=0 u1=20"},
		{"a/b b/a", single, standby("100%"), "; "},
	} {
		m := newWorld(t, "ab").run(40, c.division)
		m.units(strings.Fields(c.units)...)
		in := m.input()
		in.Layout = c.layout

		plan := Divide(in)
		if got := sizes(plan.Scales["a"]) + "; " + sizes(plan.Scales["b"]); got != c.want {
			t.Errorf("%s: got %q, want %q", c.units, got, c.want)
		}
	}
}

func TestAMoveScalesAndNeedsOnlyTheCellThatGains(t *testing.T) {
	m := newWorld(t, "ab").run(40, standby("0"))
	u := m.units("a/b", "b/a")
	s := &v1alpha1.Switchover{ObjectMeta: named("out")}
	s.Status = v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhaseApproved, Plan: moveTo(u, "u0.b")}
	m.objects = append(m.objects, s)
	in := m.input()
	in.Layout = manifest.Layout{Cells: true, PerCell: []string{orders}}

	if got := sizes(Divide(in).Scales["b"]); got != "u0=20 u1=20" {
		t.Errorf("got %q in the target, want both cells at 20", got)
	}
	if needs := Needs(in, s.Status.Plan); len(needs) != 1 || sizes(needs[0].Scales) != "u0=20" || sizes(needs[0].Declared) != "u0=40" {
		t.Errorf("got %+v, want 20 replicas of the unit that moves", needs)
	}

	in.Layout.Active = in.Layout.PerCell
	if needs := Needs(in, s.Status.Plan); len(needs) != 1 || len(needs[0].Declared) > 0 {
		t.Errorf("got %+v, want no need for a workload that starts after the move", needs)
	}
}

// choice follows which cluster is chosen for the unit u0.
type choice struct {
	*team
	unleased, stopping []string
}

// want stores the sites in the status, and checks the chosen clusters.
func (c *choice) want(want string) {
	c.t.Helper()
	in := c.input()
	in.Layout.Unleased = c.unleased
	for _, name := range c.stopping {
		in.Clusters[name] = Seen{Holds: []string{"u0"}}
	}

	sites, got := Sites(in), ""
	c.app.Status.Clusters = nil
	for _, name := range c.names {
		c.app.Status.Clusters = append(c.app.Status.Clusters, v1alpha1.Assignment{Cluster: name, Run: &v1alpha1.Variant{Site: sites[name]}})
		if cell := cellIn(sites[name], "u0"); cell != nil && cell.Chosen {
			got += name
		}
	}
	if got != want {
		c.t.Fatalf("got %q chosen, want %q", got, want)
	}
}

func TestTheTurnPassesOnlyWhenTheOldClusterHasStopped(t *testing.T) {
	c := &choice{team: newWorld(t, "abc").run(1, v1alpha1.Division{}), unleased: []string{orders}}
	u := c.units("ab/c")
	c.want("a")

	c.drain("a", true)
	c.want("")
	c.stopping = []string{"a"}
	c.want("")
	c.stopping = nil
	c.want("b")
	c.drain("a", false)
	c.want("b")

	c.silent["b"] = c.now.Add(-time.Hour)
	c.want("b") // it may still run them
	u.Status.Ranges[0].Cells = []string{"u0.c"}
	c.want("c")
}

func TestASilentClusterLosesItsTurnOnlyWithLeasesOrACover(t *testing.T) {
	for _, leased := range []bool{true, false} {
		c := &choice{team: newWorld(t, "ab").run(1, v1alpha1.Division{})}
		if !leased {
			c.unleased, c.app.Spec.Division.CoverAfter = []string{orders}, &metav1.Duration{Duration: leasedPatience}
		}
		c.units("ab")
		c.want("a")

		c.silent["a"] = c.now
		c.want("a")
		c.now = c.now.Add(leasedPatience)
		c.want("b")
	}
}

func TestAMistakenPlacementStopsNoJob(t *testing.T) {
	c := &choice{team: newWorld(t, "ab").run(1, v1alpha1.Division{})}
	c.units("a/b")
	c.want("a")

	c.app.Spec.Placement.Names = []string{"typo"}
	c.want("a")
}

func TestAnOverrideForAUnitReachesOnlyItsCell(t *testing.T) {
	m := newWorld(t, "ab").run(1, v1alpha1.Division{})
	m.units("a/b", "b/a")
	overrides := []v1alpha1.Override{{In: v1alpha1.ClusterSelector{Units: []string{"u1"}}}, {In: in("a")}, {In: in("b")}}

	cells := Variant(m.world, overrides, "a", Sites(m.input())["a"]).Site.Cells
	if !slices.Equal(cells[0].Overrides, []int32{1}) || !slices.Equal(cells[1].Overrides, []int32{0, 1}) {
		t.Errorf("got %+v, want the first override only in u1", cells)
	}
}

func TestAClusterMustGrantTheCellsOfInjectedPods(t *testing.T) {
	m := newWorld(t, "ab").run(1, standby("0"))
	m.units("a/b")
	in := m.input()
	in.Layout.Accounts = []manifest.Account{{Namespace: "shop", Name: "orders"}}

	for _, c := range []struct {
		entry v1alpha1.ClusterWorkload
		want  bool
	}{
		{v1alpha1.ClusterWorkload{Namespace: "shop", ServiceAccount: "orders", Unitizations: []string{"users"}}, true},
		{v1alpha1.ClusterWorkload{Namespace: "shop", ServiceAccount: "orders", Names: []string{"cell/u0.b"}}, true},
		{v1alpha1.ClusterWorkload{Namespace: "shop", ServiceAccount: "orders", Unitizations: []string{"other"}}, false},
		{v1alpha1.ClusterWorkload{Namespace: "shop", ServiceAccount: "default", Unitizations: []string{"users"}}, false},
	} {
		for cluster := range m.Clusters() {
			cluster.Spec.Workloads = []v1alpha1.ClusterWorkload{c.entry}
		}
		if got := Ungranted(in, "b"); (got == "") != c.want || !c.want && !strings.Contains(got, "of Cluster b") {
			t.Errorf("%+v: got %q", c.entry, got)
		}
	}
}
