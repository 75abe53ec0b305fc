package switchover

import (
	"testing"
	"time"
)

// adopting declares a store at level 6. Nothing is observed yet.
func adopting(t *testing.T, keepers bool, edit func(*DeclareStore)) *lonely {
	declare := maintained()
	edit(&declare)

	l := newLonely(t, "a")
	l.apply(RetireStore{"s"}, declare, AdoptStore{Store: "s", Keepers: keepers, Provable: declare.Provable})
	return l
}

func asDeclared(*DeclareStore) {}

func holding(member string) MemberObserved {
	return MemberObserved{Store: "s", Member: member, Open: member == "a", HoldsPermit: true}
}

func TestALateObservationEndsTheFenceOfARunningDisaster(t *testing.T) {
	l := adopting(t, true, asDeclared)
	l.freeze(moveStore(Disaster, "b"))
	l.apply(WaitedOut{"x", "x", l.Switchovers["x"].Freeze})
	l.report("b")
	mustBe(t, l.State, "x", PhaseFencing)

	l.apply(holding("a"))
	mustBe(t, l.State, "x", PhaseCatchingUp)
	if l.Learns(holding("a")) {
		t.Error("the leader would propose the observation again")
	}
}

func TestOnlyAKeeperHoldsAPermitByItsPromotion(t *testing.T) {
	for _, keepers := range []bool{true, false} {
		l := adopting(t, keepers, asDeclared)
		l.apply(holding("a"))
		l.freeze(moveStore(Planned, "b"))
		l.report("a")
		l.report("b")
		l.finish("b")

		if got := l.Stores["s"].PermitCloses(); got != keepers {
			t.Errorf("with keepers %t: got PermitCloses %t", keepers, got)
		}
	}
}

func TestAnUnseenPermitDoesNotHideBrokenGlass(t *testing.T) {
	l, r := adopting(t, true, asDeclared), moveStore(Disaster, "b")
	r.Facts = map[string]Fact{"s": BreakGlass}
	l.freeze(r)
	l.apply(WaitedOut{"x", "x", l.Switchovers["x"].Freeze})
	l.report("b")

	if got := l.Stores["s"].TwoWritersPossible; got != "x" {
		t.Errorf("got TwoWritersPossible %q, want x", got)
	}
}

func TestAMajorityDoesNotOutvoteAPrimaryThatWasNeverSeen(t *testing.T) {
	l := adopting(t, true, func(d *DeclareStore) { d.HoldsPermit, d.Synchronous, d.Elects = false, true, true })
	l.freeze(moveStore(Disaster, "b"))
	l.report("b")
	l.report("c")
	mustBe(t, l.State, "x", PhaseFencing)

	l.apply(holding("a"))
	mustBe(t, l.State, "x", PhaseCatchingUp)
}

func TestARestoreOpensByAMajorityOnlyWithARecordedPermit(t *testing.T) {
	for _, recorded := range []bool{true, false} {
		l := adopting(t, true, func(d *DeclareStore) { d.Synchronous = true })
		if recorded {
			l.apply(holding("a"))
		}

		l.apply(Reincarnate{Epoch: 100, Wait: 1}, Reconcile{}, holding("a"))
		l.report("b")
		l.report("c")
		if _, got := l.Found()["s"]; got != recorded {
			t.Errorf("with a record %t: got found %t", recorded, got)
		}
	}
}

func TestAnAdoptedStoreIsDegradedUnlessItsCommitsAreSeenToWait(t *testing.T) {
	l := adopting(t, true, func(d *DeclareStore) { d.Synchronous, d.Provable = true, true })
	l.mustRefuse(disasterTo("b"), "spec.acceptDataLoss", unconfirmed)
	same(t, l.State, Resync{Store: "s"})

	waits := MemberObserved{Store: "s", Member: "a", Waits: true}
	l.apply(waits)
	l.mustHave("commits wait", false, false)

	l.apply(MemberObserved{Store: "s", Member: "a", Alone: true})
	l.mustHave("commits no longer wait", true, false)

	l.declare(true, "a", "b")
	l.apply(waits)
	l.mustHave("the members were edited", true, false)
}

func TestAPrimaryThatStopsWaitingAfterASwitchoverDegradesTheStore(t *testing.T) {
	l := adopting(t, true, func(d *DeclareStore) { d.Synchronous, d.Provable = true, true })
	l.apply(holding("a"), MemberObserved{Store: "s", Member: "a", Waits: true})
	l.freeze(moveStore(Planned, "b"))
	l.report("a")
	l.report("b")
	l.finish("b")

	token := l.Stores["s"].Token
	alone := MemberObserved{Store: "s", Member: "b", Token: token, Alone: true}
	l.apply(alone)
	l.mustRefuse(disasterTo("a"), "spec.acceptDataLoss", unconfirmed)
	same(t, l.State, Resync{"s", token})

	l.apply(MemberObserved{Store: "s", Member: "b", Token: token, Waits: true})
	l.mustHave("the standbys may still lack writes", true, false)

	l.apply(Resync{"s", token})
	l.report("b")
	l.apply(alone)
	l.mustHave("after the proof and a late observation", false, false)
}

func TestADisasterThatKeepsAnObservedPrimaryNeedsNoAcceptedLoss(t *testing.T) {
	const field, says = "spec.acceptDataLoss", "acknowledges what only its primary has"

	// The unit runs in b, and its asynchronous store has its primary in a.
	l := newLonely(t, "a")
	l.apply(RetireStore{"s"}, maintained())
	l.w.Unitizations = map[string]Unitization{"users": {Shards: 1, Units: []Unit{
		{Name: "u", Owns: true, Store: "s", Cells: []Cell{{Center: "b"}, {Center: "a", Standby: true}}},
	}}}
	l.apply(DeclareMap{Unitization: "users", Shards: 1, Permit: 5 * time.Second, Baseline: []Range{{Unit: "u", Cells: []string{"u.b"}}}})
	leave := Request{Mode: Disaster, EvacuateRegion: "b"}

	// Below level 6, the released build must decide alike.
	l.mustRefuse(leave, field, says)

	// The writes may be at another member than the declared one.
	l.apply(AdoptStore{Store: "s", Keepers: true})
	l.mustRefuse(leave, field, says)

	l.apply(holding("a"))
	l.mustRefuse(Request{Mode: Disaster, Stores: []StoreRequest{{"s", "c"}}}, field, says)

	// Only the primary's own report ends the fence, even when its permit has ended.
	l.freeze(leave)
	l.apply(WaitedOut{"x", "x", l.Switchovers["x"].Freeze})
	l.report("b")
	l.report("c")
	mustBe(t, l.State, "x", PhaseFencing)

	l.report("a")
	l.finish("a")
	mustBe(t, l.State, "x", PhaseDone)
}
