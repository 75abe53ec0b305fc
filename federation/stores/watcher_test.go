package stores

import (
	"fmt"
	"testing"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// server is a Watcher with feeds and a clock.
type server struct {
	t testing.TB
	Watcher
	declared declared
	feeds    *feed.Set
	now      time.Time
}

func newServer(t testing.TB, stores ...*v1alpha1.Store) *server {
	t.Helper()
	feeds, err := feed.OpenSet("", feed.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, cluster := range []string{"a-vm", "b-vm", "c-vm"} {
		if _, err := feeds.Log(model.ReportsFeed(cluster)).Begin(1, nil); err != nil {
			t.Fatal(err)
		}
	}
	return &server{t: t, declared: declared{stores: stores}, feeds: feeds, now: start}
}

// receives lets a second pass, and then takes findings from a cluster.
func (s *server) receives(cluster string, f *modelpb.StoreFindings, changes ...func(*modelpb.StoreFindings)) {
	s.t.Helper()
	s.now = s.now.Add(time.Second)
	f.ReportedUnixMs = s.now.UnixMilli()
	for _, change := range changes {
		change(f)
	}
	value, err := model.Encode(f)
	if err == nil {
		_, err = s.feeds.Log(model.ReportsFeed(cluster)).Commit(feed.Change{Kind: model.KindStoreFindings, Key: f.GetStore(), Value: value})
	}
	if err != nil {
		s.t.Fatal(err)
	}
	s.Observe(s.declared, s.feeds, s.now)
}

func (s *server) first() Evidence { return s.Gather(s.declared, s.feeds, s.now)[0] }

func TestOnlyTheClusterThatDrivesAMemberReportsOnIt(t *testing.T) {
	s := newServer(t, newStore("db"))
	s.receives("a-vm", healthyFindings("db", "b"))
	s.receives("c-vm", healthyFindings("db", "c"))
	for _, m := range s.first().Members {
		if got, want := m.Findings != nil, m.Center == "c"; got != want {
			t.Errorf("member %s has findings: %t, want %t", m.Center, got, want)
		}
	}
}

func TestFindingsAgeByTheServersClock(t *testing.T) {
	s := newServer(t, newStore("db"))
	hourBehind := func(f *modelpb.StoreFindings) { f.ReportedUnixMs -= time.Hour.Milliseconds() }
	late := func(f *modelpb.StoreFindings) { f.ReportedUnixMs -= 5000 }
	s.receives("a-vm", healthyFindings("db", "a"), hourBehind, late)
	if m := s.first().Members[0]; m.state() != answers.MemberOpen || m.AgentAhead != nil {
		t.Errorf("after one record, the member is %s, and its agent is %v ahead", m.state(), m.AgentAhead)
	}
	s.receives("a-vm", healthyFindings("db", "a"), hourBehind)
	s.receives("a-vm", healthyFindings("db", "a"), hourBehind, late)
	if got := s.first().Members[0].AgentAhead; got == nil || *got != -time.Hour {
		t.Errorf("the agent is %v ahead, want the offset of the fastest record", got)
	}
	s.now = s.now.Add(staleAfter + time.Second)
	if got := s.first().Members[0].state(); got != answers.MemberUnknown {
		t.Errorf("without new records, the member is %s", got)
	}
}

func TestTheLagBeforeADisasterIsRemembered(t *testing.T) {
	store := newStore("db")
	store.Spec.Replication = v1alpha1.ReplicationAsynchronous
	s := newServer(t, store)
	lag := func(ms uint64) func(*modelpb.StoreFindings) { return func(f *modelpb.StoreFindings) { f.LagMs = ms } }
	s.receives("b-vm", healthyFindings("db", "b"), lag(200))
	s.receives("a-vm", healthyFindings("db", "a"))
	s.receives("b-vm", healthyFindings("db", "b"), lag(90_000))
	s.receives("a-vm", healthyFindings("db", "a"), func(f *modelpb.StoreFindings) { f.Error = "connection refused" })
	if p := precheck(s.first(), v1alpha1.SwitchoverDisaster, "b"); p.Light == answers.Red {
		t.Errorf("the precheck is red: %q", Red(p.Checks))
	}
	// The new primary reports, and then the old one reports late that it is open.
	s.declared.switchovers = []*v1alpha1.Switchover{done("ab", v1alpha1.SwitchoverDisaster, "a", "b", 10).Switchover}
	store.Status.Primary = "b"
	s.receives("b-vm", healthyFindings("db", "b"), func(f *modelpb.StoreFindings) { f.Open = true })
	s.receives("a-vm", healthyFindings("db", "a"))
	if got, want := summary(s.first()), "ab estimated 200ms"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAStandbyThatLostItsSourceLongBeforeADisasterIsRed(t *testing.T) {
	store := newStore("db")
	store.Spec.Replication = v1alpha1.ReplicationAsynchronous
	for seconds, want := range map[int]bool{2: false, 60: true} {
		s := newServer(t, store)
		for range seconds / 2 {
			s.receives("b-vm", healthyFindings("db", "b"), func(f *modelpb.StoreFindings) {
				f.Checks = []*modelpb.StoreCheck{{Name: "role", Light: modelpb.StoreLight_STORE_LIGHT_RED}}
			})
			s.receives("a-vm", healthyFindings("db", "a"))
		}
		s.receives("a-vm", healthyFindings("db", "a"), func(f *modelpb.StoreFindings) { f.Error = "connection refused" })
		if p := precheck(s.first(), v1alpha1.SwitchoverDisaster, "b"); (p.Light == answers.Red) != want {
			t.Errorf("after %d seconds without a source: %+v", seconds, p)
		}
	}
}

func TestAStoreHasOnlyTheSwitchoversThatBeganAfterItsCreation(t *testing.T) {
	s := newServer(t, newStore("db"))
	for _, m := range []Move{
		done("second", v1alpha1.SwitchoverPlanned, "b", "a", 20), done("first", v1alpha1.SwitchoverPlanned, "a", "b", 10),
		done("earlier", v1alpha1.SwitchoverPlanned, "a", "b", -10), moving("planned", v1alpha1.SwitchoverPlanned, "a", "b", 30),
	} {
		s.declared.switchovers = append(s.declared.switchovers, m.Switchover)
	}
	if moves := s.first().Moves; len(moves) != 2 || moves[0].Name != "first" || moves[1].Name != "second" {
		t.Errorf("got %q", summary(s.first()))
	}
}

func TestADeletedStoreIsForgotten(t *testing.T) {
	s := newServer(t, newStore("db"))
	s.receives("a-vm", healthyFindings("db", "a"))
	if s.Observe(declared{}, s.feeds, s.now); len(s.members) != 0 {
		t.Errorf("the Watcher remembers %d members", len(s.members))
	}
}

// BenchmarkPrecheck compares the precheck of 100 stores with its floor, which is to decode their records once.
func BenchmarkPrecheck(b *testing.B) {
	s, all := newServer(b), moving("all", v1alpha1.SwitchoverPlanned, "a", "b", 1).Switchover
	for i := range 100 {
		name := fmt.Sprint("db", i)
		s.declared.stores = append(s.declared.stores, newStore(name))
		all.Status.StorePlan = append(all.Status.StorePlan, v1alpha1.PlannedStore{Store: name, Primary: "a", ToPrimary: "b"})
		for _, center := range []string{"a", "b", "c"} {
			s.receives(center+"-vm", healthyFindings(name, center))
		}
	}
	b.Run("decode", func(b *testing.B) {
		for b.Loop() {
			for _, id := range s.feeds.IDs() {
				for r := range s.feeds.Log(id).All() {
					if _, err := model.DecodeStoreFindings(r.Key, r.Value); err != nil {
						b.Fatal(err)
					}
				}
			}
		}
	})
	b.Run("precheck", func(b *testing.B) {
		for b.Loop() {
			Prechecks(all, s.Gather(s.declared, s.feeds, s.now))
		}
	})
}

func seesPrimary(f *modelpb.StoreFindings) {
	f.Checks = append(f.Checks, &modelpb.StoreCheck{Name: "primary", Light: modelpb.StoreLight_STORE_LIGHT_GREEN, Finding: "open"})
}

func TestALagCountsThatChangedAfterThePrimarysLastRecord(t *testing.T) {
	for _, c := range []struct {
		first, last uint64
		red         bool
	}{{29_000, 36_000, true}, {36_000, 0, false}} {
		store := newStore("db")
		store.Spec.Replication = v1alpha1.ReplicationAsynchronous
		s := newServer(t, store)

		s.receives("b-vm", healthyFindings("db", "b"), seesPrimary, func(f *modelpb.StoreFindings) { f.LagMs = c.first })
		s.receives("a-vm", healthyFindings("db", "a"))
		s.receives("b-vm", healthyFindings("db", "b"), seesPrimary, func(f *modelpb.StoreFindings) { f.LagMs = c.last })
		s.receives("a-vm", healthyFindings("db", "a"), func(f *modelpb.StoreFindings) { f.Error = "connection refused" })

		if p := precheck(s.first(), v1alpha1.SwitchoverDisaster, "b"); (p.Light == answers.Red) != c.red {
			t.Errorf("%+v: got %+v", c, p)
		}
	}
}
