package status

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/cmd/pentad/internal/clitest"
	"pentad.dev/pentad/federation/consensus"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/control/overview"
)

// seen returns the status page of a server in a cluster with the voters a to e.
func seen(name, state, leader string, change ...func(*server.Status)) page {
	s := &server.Status{Name: name, Cluster: "one", Raft: consensus.Status{State: state, Leader: leader, Term: 3, LastContact: time.Minute}}
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		s.Raft.Voters = append(s.Raft.Voters, consensus.Member{ID: id})
		if state == "leader" {
			s.Members = append(s.Members, server.Member{Name: id, Heard: time.Second})
		}
	}
	for _, f := range change {
		f(s)
	}
	return page{name: name, server: s}
}

// silent sets how long the leader has not heard some voters. Negative: not since its election.
func silent(d time.Duration, which ...int) func(*server.Status) {
	return func(s *server.Status) {
		for _, i := range which {
			s.Members[i].Heard = d
		}
	}
}

func TestStatusSaysFirstWhetherWritesGoOn(t *testing.T) {
	full := func(s *server.Status) { s.Raft.DiskFull = true }
	other := func(s *server.Status) { s.Cluster = "two" }
	for name, c := range map[string]struct {
		pages []page
		want  []string
	}{
		"all there": {
			[]page{seen("a", "leader", "a")}, []string{"server a is the leader; 5 of 5 voters are available, 3 are needed: writes go on, 2 more may be lost\n"},
		},
		"a region lost": {
			[]page{seen("a", "leader", "a", silent(time.Minute, 1), silent(-2*time.Second, 2)), {name: "b", err: errors.New("gone")}},
			[]string{"3 of 5", "NOT ONE more may be lost; missing: b (not heard for 1m0s), c (not heard for >2s)\n"},
		},
		"a full disk is no vote that counts": {
			[]page{seen("a", "leader", "a"), seen("b", "follower", "a", full)}, []string{"4 of 5", "1 more may be lost; missing: b (its disk is full)\n"},
		},
		"too few left for a leader that has not noticed": {
			[]page{seen("a", "leader", "a", silent(time.Minute, 1, 2, 3))}, []string{"NO WRITES: server a is the leader; 2 of 5 voters are available, 3 are needed: too few"},
		},
		"an old leader and a new one": {
			[]page{seen("a", "leader", "a"), seen("b", "leader", "b", func(s *server.Status) { s.Raft.Term = 4 })}, []string{"server b is the leader"},
		},
		"no leader": {
			[]page{seen("a", "candidate", ""), seen("b", "follower", "")},
			[]string{"NO WRITES: no leader is known at a, b. 3 of the 5 voters (a, b, c, d, e) must be up", "were not asked: c, d, e", "1m0s ago"},
		},
		"the leader was not asked": {[]page{seen("a", "follower", "b")}, []string{"server b is the leader, according to server a"}},
		"two lives": {
			[]page{seen("a", "leader", "a"), seen("b", "follower", "a"), seen("c", "candidate", "", other)},
			[]string{"cluster one (a, b): server a is the leader", "cluster two (c): NO WRITES", "not of one estate"},
		},
	} {
		var out strings.Builder
		writeVerdict(&out, c.pages)
		for _, want := range c.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: %q lacks %q", name, out.String(), want)
			}
		}
	}
	var out strings.Builder
	if writeVerdict(&out, []page{{name: "a", err: errors.New("gone")}}); out.Len() > 0 {
		t.Errorf("of nobody: %q", out.String())
	}
}

func TestStatusNamesBrokenApplications(t *testing.T) {
	var out strings.Builder
	writeVerdict(&out, []page{seen("a", "leader", "a", func(s *server.Status) {
		s.Applications = []server.ApplicationProblem{{Name: "orders", Reason: "Degraded"}}
	})})
	if want := "applications: 1 NOT READY: orders (Degraded): see pentad app list\n"; !strings.Contains(out.String(), want) {
		t.Errorf("%q lacks %q", out.String(), want)
	}
}

func TestStatusNamesRecoveriesAndPlansThatNeedAttention(t *testing.T) {
	var out strings.Builder
	writeVerdict(&out, []page{seen("a", "leader", "a", func(s *server.Status) {
		s.FailingEntries = []string{"shop"}
		s.LoadTest = &overview.LoadTestStatus{Name: "sale", Phase: "Running", Chain: []string{"orders"}, ApprovedBy: "mei"}
		s.Plans = []server.PlanStatus{{Name: "good", Ready: "True"}, {Name: "bad", Ready: "False"}, {Name: "blind", Ready: "Unknown"}}
		s.Recoveries = []server.RecoveryStatus{
			{Name: "one", Place: "region a", Mode: "Disaster", Phase: "Planned"}, {Name: "draft", Mode: "Drill", Phase: "Planned"},
			{Name: "two", Place: "region b", Mode: "Drill", Phase: "Held", Message: "step go waits"},
			{Name: "three", Place: "region b", Mode: "Planned", Failback: true, Phase: "Running", Message: "step users"},
		}
	})})
	want := `recovery one (Disaster, leaves region a) is PROPOSED: to review it, run pentad recovery approve one
recovery two (Drill, leaves region b) WAITS FOR A PERSON: step go waits
recovery three (Planned, returns to region b) is running: step users
entries (users' DNS names): 1 NOT READY: shop: see pentad entry explain NAME
recovery plans: 2 NOT READY: bad (red), blind (unknown): see pentad recovery check NAME
load test sale is Running for orders, approved by mei: to stop it, run pentad load-test stop sale
`
	if !strings.Contains(out.String(), want) {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

func TestTheVerdictCountsThePrechecks(t *testing.T) {
	pages := []page{seen("a", "leader", "a", func(s *server.Status) {
		s.Stores = []server.StoreStatus{{Name: "x"}, {Name: "y", Yellow: 1}, {Name: "z", Red: []string{"one", "two", "three", "four"}}}
	})}
	var got bytes.Buffer
	writeVerdict(&got, pages)
	writeNotices(&got, pages)
	clitest.Demand(t, got.String(), "may be lost\nprechecks of stores: 1 green, 1 yellow, 1 RED: z\n",
		"  - store z, three\n  - store z has 1 more\n")
}
