package stores

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

func TestADisasterIsRedWhileAPrimaryOutlivesItsKeeper(t *testing.T) {
	s := newServer(t, newStore("db"))
	after := func(d time.Duration, keeperError string, seen bool) Evidence {
		s.now = s.now.Add(d - 2*time.Second) // each record takes a second
		a, b := healthyFindings("db", "a"), healthyFindings("db", "b")
		a.Error = keeperError
		if seen {
			b.Checks = append(b.Checks, &modelpb.StoreCheck{Name: fence.CheckPrimary, Light: modelpb.StoreLight_STORE_LIGHT_GREEN, Finding: "open"})
		}

		s.receives("a-vm", a)
		s.receives("b-vm", b)
		e := s.first()
		for i := range e.Members {
			e.Members[i].Heard, e.Members[i].Silence = true, 0
		}
		return e
	}
	expect := func(when string, e Evidence, red bool) {
		t.Helper()
		if got := ObservedKeeper(e); got.Unkept != red || got.Kept {
			t.Errorf("%s: got %+v, want unkept %t", when, got, red)
		}
		got := notGreen(t, precheck(e, v1alpha1.SwitchoverDisaster, "b").Checks)
		if o := Outage(e); strings.Contains(got, "Red a proof") != red || strings.Contains(o.Remedy, "Disaster") == red {
			t.Errorf("%s: got %s and %+v, want red %t", when, got, o, red)
		}
	}

	expect("the keeper has just failed", after(2*time.Second, "refused", true), false)
	expect("the sighting may be stale", after(8*time.Second, "refused", true), false)
	expect("the permit has ended", after(2*time.Second, "refused", true), true)

	for _, center := range []string{"b", "a"} {
		e := after(2*time.Second, "refused", true)
		silentFor(center, map[string]time.Duration{"a": time.Minute, "b": 4 * time.Second}[center])(&e)
		expect("the agent is silent in "+center, e, false)
	}

	expect("the database was stopped", after(2*time.Second, "refused", false), false)
	after(2*time.Second, "", true)
	expect("the keeper fails again", after(2*time.Second, "refused", true), false)
}

func TestASecondWriterWithoutAKeeperIsAnOutage(t *testing.T) {
	e := evidence(fails("a", fence.CheckRivals), dead("b"))
	if got := notGreen(t, State(e).Checks); !strings.Contains(got, answers.Red+" writers") {
		t.Errorf("got %s, want a red check writers", got)
	}
	if o := Outage(e); o == nil || o.Unknown || !strings.Contains(o.Message, "TWO WRITERS") {
		t.Errorf("got %+v, want two writers", o)
	}

	for name, e := range map[string]Evidence{
		"the keeper has closed it":       evidence(fails("a", fence.CheckRivals)),
		"stale findings of a former one": evidence(fails("b", fence.CheckRivals), opened("b")),
	} {
		if o := Outage(e); o != nil {
			t.Errorf("%s: got %+v", name, o)
		}
	}
}

func TestCommitsAreObservedUnderTheStoresToken(t *testing.T) {
	e := evidence(fails("a", fence.CheckReplication))
	e.Store.Status.Token = "7"

	if got := ObservedCommits(e); !got.Alone || got.Token != 7 {
		t.Errorf("got %+v, want alone under the token 7", got)
	}
}

func TestNoDisasterIsAdvisedWhileAServerRunsBesideThePrimarysKeeper(t *testing.T) {
	s := newServer(t, newStore("db"))
	for range 7 { // each record takes a second
		s.receives("b-vm", healthyFindings("db", "b"), seesPrimary)
		s.receives("a-vm", healthyFindings("db", "a"), func(f *modelpb.StoreFindings) {
			f.Checks = []*modelpb.StoreCheck{{Name: fence.CheckProcess, Light: modelpb.StoreLight_STORE_LIGHT_RED, Finding: "another runs"}}
		})
	}

	if o := Outage(s.first()); o == nil || !o.Unknown || !strings.Contains(o.Remedy, "stop that database") {
		t.Errorf("got %+v, want the advice to stop the database", o)
	}
}
