package switchover

import (
	"strings"
	"testing"
)

// maintained declares an asynchronous store with permits, with some members in maintenance.
func maintained(members ...string) DeclareStore {
	return DeclareStore{Store: "s", Members: []string{"a", "b", "c"}, Primary: "a", HoldsPermit: true, Maintenance: members}
}

func moveStore(mode Mode, to string) Request {
	return Request{Mode: mode, Stores: []StoreRequest{{"s", to}}, AcceptDataLoss: mode == Disaster}
}

// approval declares the switchover y, and returns the event that approves it.
func (l *lonely) approval(r Request) Approve {
	l.t.Helper()
	plan, problems := MakePlan(l.w, l.State, r)
	if len(problems) > 0 {
		l.t.Fatal(problems)
	}
	l.apply(Declare{Name: "y", UID: "y", Request: r, Plan: plan})
	return Approve{Name: "y", UID: "y", Hash: plan.Hash(), Plan: plan}
}

func TestAMaintenanceRefusesOnlyPlannedMovesOfItsMember(t *testing.T) {
	for _, mode := range []Mode{Planned, Disaster} {
		for _, member := range []string{"a", "b", "c"} {
			l := newLonely(t, "a")
			l.apply(maintained())
			approve := l.approval(moveStore(mode, "b"))
			l.apply(maintained(member))
			if mode == Planned && member != "c" {
				refused(t, l.State, approve, "status.storePlan[0]", "member "+member+" is in maintenance")
				continue
			}
			l.apply(approve)
			refused(t, l.State, maintained(), "spec.members", "moves the store")
		}
	}
}

func TestTheEndOfAPermitDoesNotCloseAPrimaryInMaintenance(t *testing.T) {
	for name, c := range map[string]struct {
		member string
		facts  map[string]Fact
		want   Phase
	}{
		"the target":  {"b", nil, PhaseCatchingUp},
		"the primary": {"a", nil, PhaseFencing},
		"powered off": {"a", map[string]Fact{"s": PoweredOff}, PhaseCatchingUp},
	} {
		t.Run(name, func(t *testing.T) {
			l, r := newLonely(t, "a"), moveStore(Disaster, "b")
			r.Facts = c.facts
			l.apply(maintained(c.member))
			l.freeze(r)
			l.apply(WaitedOut{"x", "x", l.Switchovers["x"].Freeze})
			l.report("b")
			mustBe(t, l.State, "x", c.want)
			if got := l.Waiting("x"); c.want == PhaseFencing && !strings.Contains(got, "it is in maintenance") {
				t.Errorf("got %q, want the reason", got)
			}
			l.report("a")
			mustBe(t, l.State, "x", PhaseCatchingUp)
		})
	}
}

func TestOnlyTheOrdersOfARunningDisasterAreUrgent(t *testing.T) {
	l := newLonely(t, "a")
	wantUrgent := func(when string, want bool) {
		t.Helper()
		if got := l.Urgent("s"); got != want {
			t.Errorf("%s: got %t, want %t", when, got, want)
		}
	}
	l.apply(maintained("c"))
	wantUrgent("without an order", false)
	l.freeze(moveStore(Disaster, "b"))
	wantUrgent("in a Disaster", true)
	l.report("a")
	l.report("b")
	l.finish("b")
	wantUrgent("after it", false)
	l.apply(l.approval(moveStore(Planned, "a")))
	wantUrgent("in a planned move, while the last order of the Disaster is in force", false)
}
