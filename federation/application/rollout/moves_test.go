package rollout

import "testing"

func TestAStandbyThatBecomesActiveRepeatsItsStep(t *testing.T) {
	e := running(t, "ab", step{In: in("a"), Traffic: []int32{50}, Soak: lasting(2)}, step{In: in("b"), Approval: true})
	a := e.site("a")
	a.Idle = true
	e.declare("v2").until(func() bool {
		e.require(e.has("a").Canary == nil, "no canary without calls")
		return e.doing(approving)
	}).says(Reconciling, "no calls are expected in a")
	e.world.Switchover, a.Target = "out", true
	e.must("approve").settle().is("RollingOut", "v1 v1").says(Reconciling, "switchover out holds the rollout")
	e.world.Switchover, a.Target, a.Idle = "", false, false
	e.reach(soaking).is("RollingOut", "v1+v2 v1")
}

// restoredWithoutA restores a backup while cluster a is silent and runs a release. Cluster b must grow without an operator.
func restoredWithoutA(t *testing.T, release string) *estate {
	e := running(t, "ab", step{In: in("a")}, step{In: in("b"), Approval: true})
	backup := e.app
	e.declare(release).settle().site("a").silence(true)
	e.app, e.watch, e.world.Incarnation, e.world.Digest = backup, Watch{}, "2", "v1"
	e.site("b").share = 20
	e.settle().says(Stalled, "no order goes to a")
	e.require(sizeOf(e.site("b").order.Run) == 20 && Unscaled(e.app, "b") == "" && Unscaled(e.app, "a") != "", "only b is scaled")
	e.site("a").silence(false)
	return e.settle()
}

func TestARestoreScalesOnlyTheClustersThatReportItsOrders(t *testing.T) {
	restoredWithoutA(t, "v1").says("Ready", "release 1")

	e := restoredWithoutA(t, "v2").is("RolledOut", "v2 v1").says(Stalled, "no order goes to a")
	confirmed := e.clone().must("confirm")
	confirmed.require(len(confirmed.app.Status.Confirmed) == 0, "no removal is confirmed")
	confirmed.settle().is("RolledOut", "v1 v1")
	e.declare("v2").settle().is("Checking", "v2 v1").require(Unscaled(e.app, "b") != "", "a new spec waits for the confirmation")
	e.must("confirm").until(func() bool {
		e.require(releaseOf(e.has("a").Run).Digest != "v1", "no detour through the old release")
		return e.doing(approving)
	})
}
