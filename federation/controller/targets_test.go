package controller

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

func emptyTarget(string) []string { return []string{"cell x.b is empty"} }

func TestOnlyAPlannedSwitchoverIsAbortedWhenItLosesItsTarget(t *testing.T) {
	for want, f := range map[string]*fixture{"Abort": newFixture(switchover.PhaseCatchingUp), "Commit": newFixture(switchover.PhaseCatchingUp).disaster()} {
		f.expect(t, 7, "")
		f.heard.unserved, f.state.Switchovers["s"].Phase = emptyTarget, switchover.PhaseCaughtUp
		f.expect(t, 7, want)
	}
}

func TestTheEndOfASwitchoverNamesWhatHasNotFollowed(t *testing.T) {
	for _, level := range []uint32{4, 5} {
		f := newFixture(switchover.PhaseOpened)
		f.heard.unserved, f.heard.level = emptyTarget, level
		f.expect(t, 7, "")
		f.pass(reachable)
		delete(f.heard.sessions, "r2")
		f.state.Switchovers["s"].Reports = map[string]map[string]switchover.Report{"db": {"b": {Step: 4}}}
		f.expect(t, 7, "Converged")
		proposals, _ := next(f.state, f.memory, f.heard, f.now)
		got, marked := strings.CutPrefix(proposals[0].command.GetConverged().GetMessage(), v1alpha1.SwitchoverUnserved)
		if marked != (level == 5) || !strings.HasPrefix(got, "cell x.b is empty") || !strings.HasSuffix(got, "ended without vm-b/one") {
			t.Errorf("level %d: got %q, marked: %t, want the empty cell and the silent relay", level, got, marked)
		}
	}
}

func TestInstancesThatAwaitTheStoreAreJudgedAfterItOpens(t *testing.T) {
	f := newFixture(switchover.PhaseCatchingUp)
	f.expect(t, 7, "")

	o := f.state.Switchovers["s"]
	f.heard.awaitingStore = emptyTarget
	f.heard.healthCheckWait = 20 * time.Second
	o.Phase = switchover.PhaseCaughtUp
	f.expect(t, 7, "Commit")

	// The time that the new primary needs to open doesn't count.
	o.Phase = switchover.PhaseOpened
	f.expect(t, 7, "")
	f.pass(f.heard.healthCheckWait)
	o.Reports = map[string]map[string]switchover.Report{"db": {"b": {Step: 4}}}
	f.expect(t, 7, "")

	f.pass(f.heard.healthCheckWait)
	f.expect(t, 7, "Converged")
}

func TestAPlannedSwitchoverRecordsThatCallersMayStillReconnect(t *testing.T) {
	for level, want := range map[uint32]uint32{5: 0, 6: 8} {
		f := newFixture(switchover.PhaseOpened)
		f.heard.level = level
		f.heard.reconnect = func(string) time.Duration { return 7500 * time.Millisecond }
		f.expect(t, 7, "")

		f.pass(time.Millisecond)
		f.state.Switchovers["s"].Reports = map[string]map[string]switchover.Report{"db": {"b": {Step: 4}}}
		f.expect(t, 7, "Converged")

		proposals, _ := next(f.state, f.memory, f.heard, f.now)
		if got := proposals[0].command.GetConverged().GetReconnectSeconds(); got != want {
			t.Errorf("level %d: got %d s, want %d", level, got, want)
		}
	}
}
