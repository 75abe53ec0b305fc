package stores

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

func reportsCheck(center, name string, light modelpb.StoreLight) edit {
	return at(center, func(m *Member) {
		m.Findings.Checks = append(m.Findings.Checks, &modelpb.StoreCheck{Name: name, Light: light, Finding: "it is so", Remedy: "look"})
	})
}

func TestCommitsThatHangAreRedButRefuseNoSwitchover(t *testing.T) {
	for _, name := range []string{fence.CheckCommits, fence.CheckStall} {
		e := evidence(reportsCheck("a", name, modelpb.StoreLight_STORE_LIGHT_YELLOW))

		if got := notGreen(t, State(e).Checks); got != "Red a "+name {
			t.Errorf("the store: got %q, want a red check %s", got, name)
		}
		if got := notGreen(t, plannedChecks(e, moving("away", v1alpha1.SwitchoverPlanned, "a", "b", 2))); got != "Yellow a "+name {
			t.Errorf("the precheck: got %q, want a yellow check %s", got, name)
		}
		if got := Outage(e); got == nil || e.Now.Sub(got.Since) != fence.HangsAfter {
			t.Errorf("%s: got %+v, want an outage that began before its report", name, got)
		}
	}
}

func TestAPrimaryThatStartsOpenIsNotKnownToHoldAPermit(t *testing.T) {
	obeys := reportsCheck("a", fence.CheckOrder, modelpb.StoreLight_STORE_LIGHT_GREEN)

	if got := ObservedKeeper(evidence(obeys, fails("a", fence.CheckStart))); !got.Unkept || got.Kept {
		t.Errorf("with a red check: got %+v, want only Unkept", got)
	}

	yellow := reportsCheck("a", fence.CheckStart, modelpb.StoreLight_STORE_LIGHT_YELLOW)
	if got := ObservedKeeper(evidence(obeys, yellow)); got.Unkept || !got.Kept {
		t.Errorf("with a yellow check: got %+v, want only Kept", got)
	}
}

func TestAPrimaryThatAcknowledgedAloneDegradesItsStoreAndStopsAFailover(t *testing.T) {
	green := modelpb.StoreLight_STORE_LIGHT_GREEN
	edits := []edit{
		reportsCheck("a", fence.CheckReplication, green),
		reportsCheck("b", fence.CheckProbes, green),
		fails("a", fence.CheckAlone),
	}

	if got := ObservedCommits(evidence(edits...)); !got.Alone {
		t.Errorf("got %+v, want Alone", got)
	}
	if got := Unfit(evidence(append(edits, dead("a"))...), "b"); !strings.Contains(got, "alone is red at a") {
		t.Errorf("after its death: got the obstacle %q, want the check alone", got)
	}
}

func TestAFormerPrimaryIsUnseenUntilItReports(t *testing.T) {
	replaced := func(e *Evidence) { e.Moves = []Move{done("flood", v1alpha1.SwitchoverDisaster, "b", "a", 1)} }

	if got := Unseen(evidence(replaced, dead("b"))); len(got) != 1 || !strings.Contains(got[0], "in b has not been seen") {
		t.Errorf("while it is silent: got %q", got)
	}
	if got := Unseen(evidence(replaced)); len(got) > 0 {
		t.Errorf("when it is back: got %q, want nothing", got)
	}
}
