package rollout

import "testing"

// spend lets time pass while a cluster's pods are dead or ready.
func (e *estate) spend(ticks int, cluster string, dead bool) *estate {
	e.site(cluster).dead = dead
	e.work(e.site(cluster))
	for range ticks {
		e.lead()
		e.wait()
	}
	return e
}

func TestACrashLoopAfterTheRolloutNeedsAPerson(t *testing.T) {
	const why = "a hasn't stayed ready"
	e := running(t, "ab")
	e.spend(4, "a", true).says(Reconciling, "Progressing").spend(1, "a", false).says("Ready", "")
	e.spend(4, "a", true).says(Stalled, why).spend(2, "a", false).says(Stalled, why).is("RolledOut", "v1 v1")
	e.watch = Watch{}
	e.spend(1, "a", true).says(Stalled, why)
	e.clone().spend(7, "a", false).says("Ready", "release 1")
	e.spend(1, "a", false).declare("v2").until(func() bool { return e.app.Status.LastGood.Number == 2 })
	e.spend(1, "a", false).require(e.app.Status.Conditions[0].Reason != degraded, "a new release starts without a lapse")
}

func TestShortLapsesOfDifferentClustersDoNotAddUp(t *testing.T) {
	e := running(t, "abc")
	for _, name := range []string{"a", "b", "c", "a", "b", "c"} {
		e.spend(4, name, true).says(Reconciling, "Progressing").spend(0, name, false)
	}
}
