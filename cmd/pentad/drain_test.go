package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
)

// TestCentersAreDrainedByCommands drains centers with plain services and units, with a real server process.
func TestCentersAreDrainedByCommands(t *testing.T) {
	a := newAdmin(t)
	kubeconfig, _, pages := a.startEstate()
	settleInParallel(t, pages)

	a.declare(kubeconfig)
	a.declareUnits(kubeconfig)
	by := "--kubeconfig=" + kubeconfig

	demand(t, a.pentad("center", "drain", "hz-a", "--dry-run", by), "Nothing was changed", "unit rz01 of unitization users: 100 shards")
	if said := a.pentad("status", by); strings.Contains(said, "drained") {
		t.Errorf("a dry run drains: %s", said)
	}
	a.until("level of drains", func(context.Context) error {
		if out, err := a.command("region", "drain", "shanghai", by).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	demand(t, a.fails("center", "drain", "hz-a", by), "the units can't", "hz-a")
	demand(t, a.pentad("region", "undrain", "shanghai", by), "Center sh-a gets traffic again")
	said := a.pentad("center", "drain", "hz-a", by)
	demand(t, said, "Center hz-a is drained by alice since", "is planned, and moves the units when you approve it")
	if again := a.pentad("center", "drain", "hz-a", by); again != said {
		t.Errorf("the second time it says %q, the first time %q", again, said)
	}
	demand(t, a.pentad("status", by), "center hz-a is drained by alice", "  - unit rz01 of unitization users: 100 shards")

	name := regexp.MustCompile(`drain-hz-a-\w+`).FindString(said)
	demand(t, a.pentad("switchover", "explain", name, by), "if it began now:", "Frozen", "It waits for the approval")
	demand(t, a.fails("region", "drain", "hangzou", by), `region "hangzou" has no center`, "hangzhou, shanghai")

	// An undrain withdraws the Switchovers of the center's and the region's drains, but not an operator's own.
	ofRegion := regexp.MustCompile(`drain-hangzhou-\w+`).FindString(a.pentad("region", "drain", "hangzhou", by))
	own, err := a.command("switchover", "create", "own", "--from-center=hz-a", "--mode=Drill", by).CombinedOutput()
	if err != nil || !strings.HasPrefix(string(own), "Warning: spec.mode: Drill moves the writers") {
		t.Errorf("got %q, %v, want the API's warning as kubectl prints it", own, err)
	}
	demand(t, string(own), "rz01.sh-a", "To begin it, run: pentad switchover approve own --plan-hash")
	demand(t, a.pentad("center", "undrain", "hz-a", by), "Switchover "+name+" is withdrawn", "Switchover "+ofRegion+" is withdrawn")
	demand(t, a.fails("switchover", "approve", name, by), "(Aborted)")
	demand(t, a.pentad("switchover", "explain", "own", by), "It waits for the approval")

	// A drain doesn't suggest a waiting Disaster.
	a.pentad("switchover", "create", "--from-region=hangzhou", "--mode=Disaster", "--accept-data-loss", by)
	demand(t, a.pentad("region", "drain", "hangzhou", by), "approve drain-hangzhou-")
}

// TestADryRunOfASwitchoverReportsItsSteps also checks that a dry run can't be approved.
func TestADryRunOfASwitchoverReportsItsSteps(t *testing.T) {
	a := newAdmin(t)
	kubeconfig, _, pages := a.startEstate()
	settleInParallel(t, pages)

	a.declare(kubeconfig)
	c := a.declareUnits(kubeconfig)
	a.until("level of dry runs", func(ctx context.Context) error {
		_, err := c.Switchovers().Create(ctx, &v1alpha1.Switchover{ObjectMeta: metav1.ObjectMeta{Name: "try"}, Spec: v1alpha1.SwitchoverSpec{
			Mode: v1alpha1.SwitchoverDrill, DryRun: true, Evacuate: &v1alpha1.Evacuation{Center: "hz-a"},
		}}, metav1.CreateOptions{})
		return err
	})
	by := "--kubeconfig=" + kubeconfig
	demand(t, a.pentad("switchover", "explain", "try", by), "users 0-99", "Approved", "cluster sh-a-vm in center sh-a", "Committed", "It is a dry run: it moves nothing")
	demand(t, a.fails("switchover", "approve", "try", by), "is a dry run and moves nothing")
	_, err := c.Switchovers().Create(t.Context(), &v1alpha1.Switchover{ObjectMeta: metav1.ObjectMeta{Name: "over"}, Spec: v1alpha1.SwitchoverSpec{
		Mode: v1alpha1.SwitchoverPlanned, Evacuate: &v1alpha1.Evacuation{Center: "hz-a"},
	}}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	a.pentad("switchover", "abort", "over", by)
	demand(t, a.fails("switchover", "approve", "over", by), `switchover "over" ended`, "each runs once", "metadata.generateName")
	users, err := c.Unitizations().Get(t.Context(), "users", metav1.GetOptions{})
	if err != nil || len(users.Status.Ranges) != 1 || users.Status.Ranges[0].Cells[0] != "rz01.hz-a" || users.Status.Ranges[0].State != v1alpha1.RangeOpen {
		t.Errorf("afterwards the shards are at %+v, %v", users.Status.Ranges, err)
	}
}

// declareUnits adds center sh-a in region shanghai, with a cluster, and a unit in hz-a that can move there.
func (a *admin) declareUnits(kubeconfig string) *client.Client {
	a.t.Helper()
	c, err := client.FromKubeconfig(kubeconfig)
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(c.Close)
	create := metav1.CreateOptions{}
	_, err = c.Centers().Create(a.t.Context(), &v1alpha1.Center{
		ObjectMeta: metav1.ObjectMeta{Name: "sh-a"}, Spec: v1alpha1.CenterSpec{Region: "shanghai", Role: v1alpha1.CenterFull},
	}, create)
	if err == nil {
		_, err = c.Clusters().Create(a.t.Context(), &v1alpha1.Cluster{
			ObjectMeta: metav1.ObjectMeta{Name: "sh-a-vm"}, Spec: v1alpha1.ClusterSpec{Center: "sh-a", Type: v1alpha1.ClusterVM},
		}, create)
	}
	if err == nil {
		_, err = c.Unitizations().Create(a.t.Context(), &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
			Shards: 100, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyLastDigits}, Guard: true,
			Units: []v1alpha1.Unit{{Name: "rz01", Shards: []v1alpha1.ShardRange{{From: 0, To: 99}}, Cells: []v1alpha1.Cell{
				{Center: "hz-a"}, {Center: "sh-a", Standby: true},
			}}},
		}}, create)
	}
	if err != nil {
		a.t.Fatal(err)
	}
	return c
}

// TestAnApprovalShowsThePrecheckAndCanIgnoreIt uses a real server. No agent runs, so the precheck is red.
func TestAnApprovalShowsThePrecheckAndCanIgnoreIt(t *testing.T) {
	a := newAdmin(t)
	kubeconfig, _, pages := a.startEstate()
	settleInParallel(t, pages)

	a.declare(kubeconfig)
	c, by := a.declareUnits(kubeconfig), "--kubeconfig="+kubeconfig
	a.until("level of keepers", func(ctx context.Context) error {
		_, err := c.Stores().Create(ctx, &v1alpha1.Store{ObjectMeta: metav1.ObjectMeta{Name: "db"}, Spec: v1alpha1.StoreSpec{
			Primary: "hz-a", Members: []v1alpha1.StoreMember{
				{Center: "hz-a", Cluster: "hz-a-vm", Postgres: &v1alpha1.DatabaseDriver{Address: "127.0.0.1:1", Keeper: "127.0.0.1:2"}},
				{Center: "sh-a", Cluster: "sh-a-vm", Postgres: &v1alpha1.DatabaseDriver{Address: "127.0.0.1:3", Keeper: "127.0.0.1:4"}},
			},
		}}, metav1.CreateOptions{})
		return err
	})
	units, err := c.Unitizations().Get(t.Context(), "users", metav1.GetOptions{})
	if err == nil {
		err = c.Unitizations().Delete(t.Context(), "users", metav1.DeleteOptions{}) // a unit's store can't be changed
	}
	if err == nil {
		units.Spec.Units[0].Store = "db"
		_, err = c.Unitizations().Create(t.Context(), &v1alpha1.Unitization{
			ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: units.Spec,
		}, metav1.CreateOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	var hash string
	for _, name := range []string{"try", "out"} {
		meta := metav1.ObjectMeta{Name: name}
		s, err := c.Switchovers().Create(t.Context(), &v1alpha1.Switchover{ObjectMeta: meta, Spec: v1alpha1.SwitchoverSpec{
			Mode: v1alpha1.SwitchoverPlanned, DryRun: name == "try", Evacuate: &v1alpha1.Evacuation{Center: "hz-a"},
		}}, metav1.CreateOptions{})
		if err != nil {
			t.Fatal(err)
		}
		hash = "--plan-hash=" + s.Status.PlanHash
	}
	const title, finding = "precheck of store db: Red", "this server has no reports from the agent of cluster sh-a-vm"
	demand(t, a.pentad("store", "list", by), "db ", "0/2", "Red")
	demand(t, a.pentad("store", "show", "db", by), "Unknown", finding)
	demand(t, a.pentad("store", "show", "db", "-o", "json", by), `"light": "Red"`)
	demand(t, a.fails("store", "show", "other", by), "knows no such store")
	demand(t, a.pentad("status", by), "1 RED: db", finding)
	demand(t, a.pentad("switchover", "explain", "try", by), title, finding)
	demand(t, a.fails("switchover", "approve", "out", by), title, "not approved: the precheck of db is red")
	demand(t, a.fails("switchover", "approve", "out", hash, by), title, "store db, check findings of member sh-a", "--ignore-precheck")
	demand(t, a.pentad("switchover", "approve", "out", hash, "--ignore-precheck", by), title, "out: Approved")
}
