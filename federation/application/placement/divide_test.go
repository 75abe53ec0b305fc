package placement

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

func TestASelectorNeedsAllItsFieldsAndKubernetes(t *testing.T) {
	m := newWorld(t, "abcd").run(1, v1alpha1.Division{})
	m.units("a/b", "c")
	m.objects = append(m.objects, &v1alpha1.Cluster{ObjectMeta: named("vm"), Spec: v1alpha1.ClusterSpec{Center: "a", Type: v1alpha1.ClusterVM}})
	for want, selector := range map[string]v1alpha1.ClusterSelector{
		"abcd": {}, "abc": {Unitization: "users"}, "ab": {Units: []string{"u0"}}, "b": {Cells: []string{"u0.b"}}, "": {Unitization: "typo"},
		"c": {Unitization: "users", Regions: []string{"region-c", "region-d"}}, "a": {Centers: []string{"a"}},
		"d": {Clusters: &metav1.LabelSelector{MatchLabels: map[string]string{"name": "d"}}},
	} {
		if got := strings.Join(Select(m.world, selector), ""); got != want {
			t.Errorf("%+v: got %q, want %q", selector, got, want)
		}
	}
	if got := Overrides(m.world, []v1alpha1.Override{{}, {In: in("b")}, {In: in("a")}}, "a"); !slices.Equal(got, []int32{0, 2}) {
		t.Errorf("got the overrides %v, want 0 and 2", got)
	}
}

func TestWeightsMoveRunningReplicasOnlyWithRebalance(t *testing.T) {
	m := newWorld(t, "abc").run(60, v1alpha1.Division{})
	m.settles("20 20 20")
	m.total.Replicas = 30
	m.orders("10 10 10")
	m.app.Spec.Division.Shares = []v1alpha1.ReplicaShare{{In: in("a"), Weight: new(int32(4))}, {}}
	m.settles("10 10 10")
	m.app.Spec.Division.Rebalance = true
	m.orders("20 10 10")
	m.settles("20 5 5")
	m.app.Spec.Division.Shares = []v1alpha1.ReplicaShare{{In: in("x")}}
	if m.settles("20 5 5"); !strings.Contains(m.plan.Problem, "30 of the 30 replicas") {
		t.Errorf("no share matches: got the problem %q", m.plan.Problem)
	}
}

func TestAdoptedReplicasStayWhereTheyAre(t *testing.T) {
	m := newWorld(t, "ab").run(10, v1alpha1.Division{})
	m.pods = map[string]application.Workload{"a": {Name: orders, Wanted: 9, Ready: 9}, "b": {Name: orders, Wanted: 1, Ready: 1}}
	m.settles("9 1")
}

func TestOthersRunWhatAFullClusterHasNoRoomFor(t *testing.T) {
	for rebalance, want := range map[bool][2]string{false: {"4 13 13", "4 13 13"}, true: {"10 13 13", "10 10 10"}} {
		m := newWorld(t, "abc").run(30, v1alpha1.Division{Rebalance: rebalance})
		m.room["a"] = 4
		m.settles(want[0])
		m.room["a"] = 100
		m.settles(want[1])
	}
}

func TestASilentClusterKeepsItsReplicasAndIsCoveredUntilItIsReady(t *testing.T) {
	m := newWorld(t, "abc").run(30, v1alpha1.Division{CoverAfter: &metav1.Duration{Duration: time.Minute}})
	m.settles("10 10 10")
	m.silent["a"] = m.now
	m.settles("10 10 10")
	m.now = m.plan.Next
	m.settles("10 15 15")
	m.silent["a"] = m.now // a new leader counts from 0
	m.settles("10 15 15")
	clear(m.silent)
	m.pods["a"] = application.Workload{Name: orders, Wanted: 10}
	m.orders("10 15 15")
	m.settles("10 10 10")
	m.silent["a"], m.total.Replicas = m.now, 50
	m.settles("10 20 20")
}

func TestADrainedCenterGetsItsReplicasBack(t *testing.T) {
	m := newWorld(t, "abc").run(30, v1alpha1.Division{})
	m.settles("10 10 10")
	m.drain("a", true)
	m.orders("10 15 15")
	m.settles("0 15 15")
	m.drain("a", false)
	m.orders("10 15 15")
	m.settles("10 10 10")
}

func TestTheLimitsOfAnAutoscalerDontFollowItsLoad(t *testing.T) {
	m := newWorld(t, "abc").run(2, v1alpha1.Division{})
	m.total.Max, m.room["a"] = 30, 4
	for _, load := range []int32{0, 50, 3} {
		m.load["a"] = load
		m.settles("1-10 1-10 1-10")
	}
}

func TestASchedulePassesEachTimeOnceWhenTheClocksChange(t *testing.T) {
	d := &v1alpha1.Division{TimeZone: "Europe/Berlin", Schedule: []v1alpha1.ScheduledShares{{From: "22:00", To: "02:30", Shares: []v1alpha1.ReplicaShare{{}}}}}
	for date, want := range map[string]string{"2027-03-27": "[21:00 01:00]", "2027-10-30": "[20:00 00:30]", "2027-07-01": "[20:00 00:30]"} {
		start, _ := time.Parse(time.DateTime, date+" 12:00:00")
		var got []string
		var last int
		var due time.Time
		for now := start; now.Before(start.Add(day)); now = now.Add(10 * time.Minute) {
			shares, next, err := sharesAt(d, now)
			if err != nil || !next.After(now) || len(shares) != last && !due.Equal(now) {
				t.Fatalf("at %v: got %v, next at %v, announced for %v", now, err, next, due)
			}
			if len(shares) != last {
				got = append(got, now.Format("15:04"))
			}
			last, due = len(shares), next
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got changes at %v UTC, want %s", date, got, want)
		}
	}
}

func TestTwoApplicationsSwapFullClustersAtNight(t *testing.T) {
	w := newWorld(t, "ab")
	w.room["a"], w.room["b"] = 12, 12
	swap := func(day, night string) *team {
		return w.run(12, v1alpha1.Division{Shares: []v1alpha1.ReplicaShare{{In: in(day)}}, TimeZone: "UTC",
			Schedule: []v1alpha1.ScheduledShares{{From: "22:00", To: "06:00", Shares: []v1alpha1.ReplicaShare{{In: in(night)}}}}})
	}
	one, two := swap("a", "b"), swap("b", "a")
	one.settles("12 0")
	two.settles("0 12")
	w.now = one.plan.Next
	one.settles("12 12") // nobody asks for its room yet
	for range 50 {
		for _, m := range w.teams {
			if m.round(); m.serving() < 9 {
				t.Fatalf("got only %d ready replicas, want three quarters", m.serving())
			}
		}
	}
	one.settles("0 12")
	two.settles("12 0")
}

// disturb makes one random change.
func (m *team) disturb(r *rand.Rand) {
	name, d := m.names[r.IntN(len(m.names))], m.app.Spec.Division
	switch r.IntN(7) {
	case 0:
		m.total.Replicas = 1 + r.Int32N(40)
	case 1:
		m.room[name] = r.Int32N(12)
	case 2:
		m.drain(name, r.IntN(2) == 0)
	case 3:
		m.silent[name] = m.now.Add(-time.Duration(r.IntN(2)) * time.Hour)
	case 4:
		clear(m.silent)
		m.room[name] = 1000
	case 5:
		d.Rebalance = !d.Rebalance
	case 6:
		d.Shares = []v1alpha1.ReplicaShare{{In: in(name), Weight: new(r.Int32N(5)), Min: r.Int32N(6)}, {Min: r.Int32N(3)}}
		if r.IntN(2) == 0 {
			d.Shares[0].Max = new(d.Shares[0].Min + r.Int32N(6))
		}
	}
}

func TestDivisionsConvergeAndAddBeforeTheyRemove(t *testing.T) {
	for seed := range uint64(600) {
		r := rand.New(rand.NewPCG(seed, 0))
		m := newWorld(t, "abcde"[:3+r.IntN(3)]).run(20, v1alpha1.Division{
			Rebalance: r.IntN(2) == 0, CoverAfter: &metav1.Duration{Duration: time.Minute}, Standby: new(intstr.FromString("20%")),
		})
		if seed%4 == 0 {
			m.units("ab/c", "b/a")
		}
		if seed%5 == 0 {
			m.total.Max = 60
		}
		var history []string
		fail := func(what string) {
			spec, _ := json.Marshal(m.app.Spec)
			t.Fatalf("seed %d: %s: total %v, %s, room %v, silent %v, pods %v, history %q", seed, what, m.total, spec, m.room, m.silent, m.pods, slices.Compact(history))
		}
		for step, quiet := 0, 0; quiet < 30; step++ {
			if step < 60 && r.IntN(5) == 0 {
				m.disturb(r)
			}
			before, had := m.serving(), m.plan.Scales
			history = append(history, m.divide())
			if m.serving() < min(before, m.total.Replicas) {
				fail("ready replicas were taken away")
			}
			for _, name := range m.names {
				if _, silent := m.silent[name]; silent && had[name] != nil && m.plan.Scales[name][0].Replicas < had[name][0].Replicas {
					fail("a silent cluster lost replicas")
				}
				if r.IntN(3) > 0 {
					m.follow(name)
				}
			}
			if quiet++; step < 60 || history[step] != history[step-1] {
				quiet = 0
			}
			if step > 200 {
				fail("it doesn't settle")
			}
		}
		clear(m.silent)
		for _, name := range m.names {
			m.room[name] = 1000
			m.drain(name, false)
		}
		for range 20 {
			m.round()
		}
		if extra := seed%4 == 0 || seed%5 == 0; m.serving() < m.total.Replicas || !extra && m.serving() > m.total.Replicas {
			fail("a healthy estate doesn't run the total")
		}
	}
}

func TestARolloutWithAnotherTotalEndsBalanced(t *testing.T) {
	for from := int32(3); from <= 60; from += 9 {
		for to := int32(3); to <= 90; to += 6 {
			m := newWorld(t, "abc").run(from, v1alpha1.Division{})
			m.settles(fmt.Sprint(from/3, from/3, from/3))
			for round := range 30 {
				m.total.Replicas = from
				old := Divide(m.input())
				m.total.Replicas = to
				m.divide()
				for i, name := range m.names {
					want := to / 3
					if i > round/10 { // the rollout has not reached it
						m.plan.Scales[name][0], want = old.Scales[name][0], from/3
					}
					if m.follow(name); m.pods[name].Wanted != want {
						t.Fatalf("from %d to %d, round %d: got %v, want %d in %s", from, to, round, m.plan.Scales, want, name)
					}
				}
			}
		}
	}
}
