package controller

import (
	"testing"
	"time"

	"pentad.dev/pentad/unitization/switchover"
)

// newScaling returns a switchover that has waited ten minutes for an empty target, and a function that makes the target ready.
func newScaling(t *testing.T) (f *fixture, ready func()) {
	f = newFixture(switchover.PhaseApproved)
	why := "0 of 4 replicas are ready"
	f.heard.unready, f.heard.redStores, f.heard.unserved = func(string) string { return why }, func(string) []string { return nil }, emptyTarget
	f.heard.deadlines["s"] = f.now.Add(time.Hour)
	f.expect(t, 7, "")
	f.pass(10 * time.Minute)
	f.expect(t, 7, "")
	f.pass(time.Second)
	return f, func() { why, f.heard.unserved = "", nil }
}

func TestAfterScalingASwitchoverChecksRelaysAndTargetsAgain(t *testing.T) {
	f, ready := newScaling(t)
	ready()
	f.expect(t, 7, "")
	f.pass(time.Millisecond)
	f.expect(t, 7, "Freeze")
	f.heard.unserved, f.state.Switchovers["s"].Phase = emptyTarget, switchover.PhaseCaughtUp
	f.expect(t, 7, "Abort")
}

func TestAStoreThatTurnedRedDuringScalingIsNotFrozen(t *testing.T) {
	f, ready := newScaling(t)
	ready()
	f.heard.redStores = func(string) []string { return []string{"store db: the disk is full"} }
	f.expect(t, 7, "Abort")
}

func TestScalingEndsBeforeTheDeadline(t *testing.T) {
	f, _ := newScaling(t)
	f.pass(49 * time.Minute)
	f.expect(t, 7, "Abort")
}

func TestADisasterDoesNotWaitForScaling(t *testing.T) {
	f, _ := newScaling(t)
	f.disaster().expect(t, 7, "Freeze")
}
