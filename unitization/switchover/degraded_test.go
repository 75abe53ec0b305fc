package switchover

import "testing"

// lonely is an estate with one synchronous store, which no unit uses.
type lonely struct {
	t *testing.T
	w World
	State
}

func newLonely(t *testing.T, members ...string) *lonely {
	l := &lonely{t: t, w: World{Centers: map[string]Center{}, Stores: map[string]StoreBaseline{"s": {Primary: "a", Keepers: true}}}}
	for _, center := range []string{"a", "b", "c"} {
		l.w.Centers[center] = Center{Region: center, Full: true, Open: true}
	}
	l.declare(true, members...)
	return l
}

func (l *lonely) apply(events ...Event) { l.t.Helper(); l.State = mustApply(l.t, l.State, events...) }

func (l *lonely) declare(synchronous bool, members ...string) {
	l.t.Helper()
	l.apply(DeclareStore{Store: "s", Members: members, Primary: "a", Synchronous: synchronous, Provable: synchronous})
}

func (l *lonely) report(member string) {
	l.t.Helper()
	l.apply(reportOf(l.State, "s", member, Position{}))
}

// freeze takes the switchover x to its fence.
func (l *lonely) freeze(r Request) {
	l.t.Helper()
	plan, problems := MakePlan(l.w, l.State, r)
	if len(problems) > 0 {
		l.t.Fatal(problems)
	}
	l.apply(Retire{"x"}, Declare{Name: "x", UID: "x", Request: r, Plan: plan}, Approve{Name: "x", UID: "x", Hash: plan.Hash(), Plan: plan}, Freeze{"x", "x"})
}

// finish takes the switchover x from the end of its fence to Done.
func (l *lonely) finish(target string) {
	l.t.Helper()
	l.report(target)
	l.apply(Commit{"x", "x"})
	l.report(target)
	l.report(target)
	l.apply(Converged{Name: "x", UID: "x"})
}

func (l *lonely) mustRefuse(r Request, field, says string) {
	l.t.Helper()
	_, problems := MakePlan(l.w, l.State, r)
	mustName(l.t, problems, field, says)
}

func (l *lonely) mustHave(when string, degraded, withoutStandby bool) {
	l.t.Helper()
	if s := l.Stores["s"]; (s.Degraded != "") != degraded || s.WithoutStandby != withoutStandby {
		l.t.Fatalf("%s: got %+v, want degraded %t and without a standby %t", when, s, degraded, withoutStandby)
	}
}

func disasterTo(center string, withoutStandby ...string) Request {
	return Request{Mode: Disaster, Stores: []StoreRequest{{"s", center}}, Facts: map[string]Fact{"s": PoweredOff}, WithoutStandby: withoutStandby}
}

func TestAPairIsDegradedUntilItsPrimaryProvesTheGuarantee(t *testing.T) {
	l := newLonely(t, "a", "b")
	l.freeze(disasterTo("b"))
	l.report("b")
	mustBe(t, l.State, "x", PhaseFencing)
	l.apply(Abort{Name: "x", UID: "x"})

	l.freeze(disasterTo("b", "s"))
	l.report("b")
	l.finish("b")
	l.mustHave("after the Disaster", true, true)
	l.mustRefuse(disasterTo("a", "s"), "spec.acceptDataLoss", "switchover x opened it without a standby")

	late, token := reportOf(l.State, "s", "b", Position{}), l.Stores["s"].Token
	same(t, l.State, Resync{"s", token - 1})
	l.apply(Resync{"s", token}, late)
	l.report("a")
	same(t, l.State, Resync{"s", l.Stores["s"].Token})
	l.mustHave("before the primary's report", true, false)
	l.report("b")
	l.mustHave("after the primary's report", false, false)
}

func TestAPlannedMoveEndsADegradation(t *testing.T) {
	l := newLonely(t, "a", "b")
	l.freeze(disasterTo("a", "s"))
	l.report("a")
	l.finish("a")
	l.mustHave("without the standby", true, true)
	l.freeze(Request{Mode: Planned, Stores: []StoreRequest{{"s", "b"}}})
	l.report("a")
	l.report("b")
	l.finish("b")
	l.mustHave("after the move", false, false)
}

func TestOneOfThreeMembersGoesOnOnlyIfLossIsAccepted(t *testing.T) {
	l, r := newLonely(t, "a", "b", "c"), disasterTo("b", "s")
	l.mustRefuse(r, "spec.acceptDataLoss", "has 3 members")
	r.AcceptDataLoss = true
	l.freeze(r)
	l.report("b")
	mustBe(t, l.State, "x", PhaseFencing)
	l.apply(WaitedOut{"x", "x", l.Switchovers["x"].Freeze})
	l.finish("b")
	l.mustHave("after the Disaster", true, true)
}

func TestAnEditGuaranteesNothingUntilItIsProved(t *testing.T) {
	l := newLonely(t, "a", "b")
	l.declare(false, "a", "b")
	l.declare(true, "a", "b")
	l.mustRefuse(disasterTo("b"), "spec.acceptDataLoss", "spec.replication was changed")

	// The primary may carry out this order while the store is asynchronous, so its report proves nothing.
	l.apply(Resync{"s", 0})
	l.declare(false, "a", "b")
	l.declare(true, "a", "b")
	l.report("a")
	l.mustHave("after two more edits", true, false)
	l.apply(Resync{"s", l.Stores["s"].Token})
	l.report("a")
	l.mustHave("after the proof", false, false)

	l.declare(true, "a", "c")
	l.mustRefuse(disasterTo("c"), "spec.acceptDataLoss", "spec.members was changed")
}

func TestWithoutStandbyIsRefusedWhereItCannotWork(t *testing.T) {
	l := newLonely(t, "a", "b")
	l.mustRefuse(disasterTo("b", "other"), "spec.withoutStandby[0]", "no such store")
	l.mustRefuse(disasterTo("c", "s"), "spec.stores[0].toPrimary", "no member")
	l.w.Stores["s"] = StoreBaseline{Primary: "a"}
	l.mustRefuse(disasterTo("b", "s"), "spec.withoutStandby[0]", "webhook")
	l.declare(false, "a", "b")
	l.mustRefuse(disasterTo("b", "s"), "spec.withoutStandby[0]", "Asynchronous")
}

func TestTheHashCoversTheTermsOfADisaster(t *testing.T) {
	l := newLonely(t, "a", "b")
	hash := func(edit func(*Request)) string {
		r := Request{Mode: Disaster, Stores: []StoreRequest{{"s", "b"}}, HashTerms: true}
		edit(&r)
		plan, problems := MakePlan(l.w, l.State, r)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		return plan.Hash()
	}
	seen := map[string]string{}
	for name, edit := range map[string]func(*Request){
		"planned":        func(r *Request) { r.Mode = Planned },
		"disaster":       func(*Request) {},
		"acceptDataLoss": func(r *Request) { r.AcceptDataLoss = true },
		"PoweredOff":     func(r *Request) { r.Facts = map[string]Fact{"s": PoweredOff} },
		"BreakGlass":     func(r *Request) { r.Facts = map[string]Fact{"s": BreakGlass} },
		"withoutStandby": func(r *Request) { r.WithoutStandby = []string{"s"} },
	} {
		if other, ok := seen[hash(edit)]; ok {
			t.Errorf("%s and %s have the same hash", name, other)
		}
		seen[hash(edit)] = name
	}
	if got := seen[hash(func(r *Request) { r.HashTerms, r.AcceptDataLoss = false, true })]; got != "planned" {
		t.Errorf("below level 5, a Disaster has the hash of %q, want that of a planned move", got)
	}
}
