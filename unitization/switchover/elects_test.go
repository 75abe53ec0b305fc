package switchover

import (
	"strings"
	"testing"
	"time"
)

// electing declares the store s of the small estate again, as a store that elects its leader and holds no permit.
var electing = DeclareStore{Store: "s", Members: []string{"sz-a", "hz-a", "sh-a"}, Primary: "hz-a", Synchronous: true, Elects: true}

// fencingElecting returns a state in which the switchover x waits for the fence of the electing store.
func fencingElecting(t *testing.T, r Request) State {
	t.Helper()
	r.EvacuateRegion = "hz"
	s := approved(t, mustApply(t, smallState(t), electing), "x", r)
	return acked(t, mustApply(t, s, Freeze{"x", "uid-x"}), "x")
}

func TestAMajorityFencesAStoreThatElectsInADisaster(t *testing.T) {
	for _, facts := range []map[string]Fact{nil, {"s": BreakGlass}} {
		s := report(t, fencingElecting(t, Request{Mode: Disaster, Facts: facts}), "s", "sz-a", Position{1, 5})
		mustBe(t, s, "x", PhaseFencing)
		if got := s.Waiting("x"); !strings.Contains(got, "store s: 1 more of the members hz-a, sh-a") {
			t.Errorf("the explanation is %q, want it to ask only for a majority", got)
		}
		s = report(t, s, "s", "sh-a", Position{1, 5})
		mustBe(t, s, "x", PhaseCatchingUp)
		if got := s.Stores["s"].TwoWritersPossible; got != "" {
			t.Errorf("TwoWritersPossible is %q, although a majority has reported the fence", got)
		}
	}
}

func TestAPlannedSwitchoverWaitsForThePrimaryOfAStoreThatElects(t *testing.T) {
	s := report(t, fencingElecting(t, Request{Mode: Planned}), "s", "sz-a", Position{1, 5})
	s = report(t, s, "s", "sh-a", Position{1, 5})
	mustBe(t, s, "x", PhaseFencing)
	mustBe(t, report(t, s, "s", "hz-a", Position{1, 5}), "x", PhaseCatchingUp)
}

func TestAMajorityReconcilesARestoredStoreThatElects(t *testing.T) {
	s := mustApply(t, smallState(t), electing, Reincarnate{Epoch: 1000, Wait: time.Minute}, Reconcile{World: smallWorld()})
	s = report(t, s, "s", "sz-a", Position{1, 5})
	if _, found := s.Found()["s"]; found {
		t.Fatal("the report of one member is enough")
	}
	if _, found := report(t, s, "s", "sh-a", Position{1, 5}).Found()["s"]; !found {
		t.Fatal("the reports of a majority are not enough")
	}
}

func TestAStoreThatElectsIsSynchronousAndStaysSoDuringASwitchover(t *testing.T) {
	changed := electing
	changed.Synchronous = false
	refused(t, smallState(t), changed, "spec.replication", "must be Synchronous")
	changed.Synchronous, changed.Elects = true, false
	refused(t, fencingElecting(t, Request{Mode: Disaster}), changed, "spec.members", "switchover x moves the store")
}
