package placement

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// atLevel is a world whose estate has a level.
type atLevel struct {
	*world
	level uint32
}

func (l atLevel) Level() uint32 { return l.level }

// shop is an application with several workloads. It uses its team only for the Application and the estate.
type shop struct {
	*team
	in Input
	// running has the pods by cluster and workload. autoscalers has the maximum of an autoscaler outside the application, by cluster.
	running     map[string]map[string]application.Workload
	autoscalers map[string]int32
}

// idOf returns the ID of a workload. The planner would give names that differ only at their end the same cluster.
func idOf(name string) string { return "Deployment.apps/shop/" + name + "-service" }

// open starts an application with a workload for each total, named w0, w1 and so on. Each has a Service.
func (w *world) open(division v1alpha1.Division, totals ...int32) *shop {
	s := &shop{team: w.run(0, division), running: map[string]map[string]application.Workload{}, autoscalers: map[string]int32{}}
	s.in = Input{Lookup: atLevel{w, v1alpha1.CellsLevel}, Application: s.app}
	for _, total := range totals {
		s.add(total)
	}
	return s
}

func (s *shop) add(total int32) string {
	id := idOf(fmt.Sprint("w", len(s.in.Totals)))
	s.in.Totals = append(s.in.Totals, v1alpha1.Scale{Workload: id, Replicas: total})
	s.in.Layout.Callees = append(s.in.Layout.Callees, manifest.Callee{Workload: id, Service: "Service/shop/any"})
	return id
}

func (s *shop) input() Input {
	in := s.in
	in.Now, in.Clusters = s.now, map[string]Seen{}
	for _, name := range s.names {
		since, silent := s.silent[name]
		in.Clusters[name] = Seen{Silent: silent, SilentFor: s.now.Sub(since), Workloads: slices.Collect(maps.Values(s.running[name]))}
	}
	return in
}

// divide stores a division, and returns the replicas of each cluster's workloads, as in "211 000".
func (s *shop) divide() string {
	s.plan = Divide(s.input())
	next := s.app.Status
	next.Clusters = nil

	var all []string
	for _, name := range s.names {
		scales, text := s.plan.WithReserved(name, s.in.Totals), ""
		for _, scale := range scales {
			text += fmt.Sprint(max(scale.Replicas, scale.Reserved))
		}
		all = append(all, text)
		next.Clusters = append(next.Clusters, v1alpha1.Assignment{Cluster: name, Run: &v1alpha1.Variant{Scales: scales}})
	}

	next.Volumes = Volumes(s.input(), &next)
	s.app.Status = next
	return strings.Join(all, " ")
}

// follow lets a cluster start or stop the pods of a workload. A cluster without room starts none.
func (s *shop) follow(name string, total v1alpha1.Scale) {
	if _, silent := s.silent[name]; silent {
		return
	}

	scale := total
	for _, ordered := range runOf(s.app, name).Scales {
		if ordered.Workload == total.Workload {
			scale = ordered
		}
	}
	pods := application.Workload{Name: scale.Workload, Wanted: max(scale.Replicas, scale.Reserved)}
	if most := s.autoscalers[name]; most > 0 && pods.Wanted > 0 {
		pods.Max, pods.Wanted = most, min(max(s.load[name], scale.Reserved, 1), most)
	}

	pods.Ready = pods.Wanted
	if s.room[name] == 0 {
		pods.Ready = min(pods.Wanted, s.running[name][pods.Name].Ready)
		pods.Unschedulable = pods.Wanted - pods.Ready
	}
	if s.running[name] == nil {
		s.running[name] = map[string]application.Workload{}
	}
	s.running[name][pods.Name] = pods
}

func (s *shop) settle() (division string) {
	s.t.Helper()
	for round := range 20 {
		before := division
		if division = s.divide(); round > 15 && division != before {
			s.t.Fatalf("got %q after %q, want no further change", division, before)
		}
		for _, name := range s.names {
			for _, total := range s.in.Totals {
				s.follow(name, total)
			}
		}
	}
	return division
}

// settles checks the division at rest, and that its problem contains a text. An empty text means no problem.
func (s *shop) settles(want, problem string) {
	s.t.Helper()
	if got := s.settle(); got != want || !strings.Contains(s.plan.Problem, problem) || (problem == "") != (s.plan.Problem == "") {
		s.t.Fatalf("got %q with the problem %q, want %q with %q", got, s.plan.Problem, want, problem)
	}
}

// holeIn returns a callee that a cluster lacks although it has other replicas, or "".
func (s *shop) holeIn(name string) string {
	scales := s.plan.Scales[name]
	if !slices.ContainsFunc(scales, func(scale v1alpha1.Scale) bool { return scale.Replicas > 0 }) {
		return ""
	}
	for _, callee := range s.in.Layout.Callees {
		if slices.ContainsFunc(scales, func(scale v1alpha1.Scale) bool { return scale.Workload == callee.Workload && scale.Replicas == 0 }) {
			return callee.Workload
		}
	}
	return ""
}

func TestSingleReplicasLandTogether(t *testing.T) {
	for _, rebalance := range []bool{false, true} {
		s := newWorld(t, "ab").open(v1alpha1.Division{Rebalance: rebalance}, 1, 1, 1, 1, 1, 1)
		if got := s.settle(); got != "111111 000000" && got != "000000 111111" || s.plan.Problem != "" || len(s.plan.Idle) != 1 {
			t.Errorf("got %q, the problem %q and the idle clusters %v, want all in one cluster", got, s.plan.Problem, s.plan.Idle)
		}

		s.in.Totals[3].Replicas = 4
		if got := s.settle(); strings.Contains(got, "0") || strings.Count(got, "1") < 10 || s.plan.Problem != "" {
			t.Errorf("got %q and the problem %q, want a whole in both clusters", got, s.plan.Problem)
		}
	}
}

func TestAWholeExceedsATotalOnlyIfItMust(t *testing.T) {
	s := newWorld(t, "abc").open(v1alpha1.Division{Rebalance: true}, 9, 4, 2, 1, 0)
	s.in.Layout.Callees = slices.Delete(s.in.Layout.Callees, 3, 4) // a worker without a Service
	s.settle()

	for i, want := range []int32{9, 4, 3, 1, 0} {
		var got int32
		for _, scales := range s.plan.Scales {
			got += scales[i].Replicas
		}
		if got != want || s.plan.Problem != "" {
			t.Errorf("w%d: got %v and the problem %q, want %d replicas", i, s.plan.Scales, s.plan.Problem, want)
		}
	}
}

func TestAWholeThatIsRuledOutIsAProblem(t *testing.T) {
	w1 := &v1alpha1.ResourceSelector{Name: "w1-service"}
	for name, test := range map[string]struct {
		change  func(*shop)
		problem string
	}{
		"volumes":   {func(s *shop) { s.in.Pinned = []string{idOf("w1")} }, "starts no second copy"},
		"singleton": {func(s *shop) { s.in.Layout.Callees[1].Single = true }, "run only once"},
		"max": {func(s *shop) {
			s.app.Spec.Division.Shares = []v1alpha1.ReplicaShare{{In: in("b"), Target: w1, Max: new(int32(0))}, {}}
		}, "shares allow it none"},
		"weight": {func(s *shop) {
			s.app.Spec.Division.Shares = []v1alpha1.ReplicaShare{{In: in("b"), Target: w1, Weight: new(int32(0))}, {}}
		}, "shares allow it none"},
		"target": {func(s *shop) {
			s.app.Spec.Division.Shares = []v1alpha1.ReplicaShare{{In: in("a"), Target: w1}}
		}, "shares allow it none"},
	} {
		s := newWorld(t, "ab").open(v1alpha1.Division{}, 2, 1)
		test.change(s)
		if got := s.settle(); got != "11 10" && got != "10 11" || !strings.Contains(s.plan.Problem, test.problem) {
			t.Errorf("%s: got %q and the problem %q, want one replica of w1, and %q", name, got, s.plan.Problem, test.problem)
		}

		s.in.Layout.Callees = s.in.Layout.Callees[:1] // its callers reach it in any cluster
		if s.settle(); s.plan.Problem != "" {
			t.Errorf("%s: got the problem %q for a workload that nobody needs nearby", name, s.plan.Problem)
		}
	}
}

func TestNewVolumesLieBesideTheOthers(t *testing.T) {
	s := newWorld(t, "abc").open(v1alpha1.Division{}, 1, 1, 1, 1)
	s.in.Pinned = []string{idOf("w1"), idOf("w2"), idOf("w3")}
	if got := s.settle(); !strings.Contains(got, "1111") || s.plan.Problem != "" {
		t.Errorf("got %q and the problem %q, want all in one cluster", got, s.plan.Problem)
	}

	for _, home := range []string{"a", "b"} {
		s := newWorld(t, "ab").open(v1alpha1.Division{Shares: []v1alpha1.ReplicaShare{{In: in(home)}}}, 1, 1)
		s.in.Pinned = []string{idOf("w0")}
		s.settle()

		s.app.Spec.Division.Shares = nil
		s.in.Pinned = append(s.in.Pinned, s.add(1))
		s.settles(map[string]string{"a": "111 000", "b": "000 111"}[home], "")
	}
}

func TestAnUpgradeMovesNoPodButCorrectsTheStatus(t *testing.T) {
	w := newWorld(t, "ab")
	s := w.open(v1alpha1.Division{Rebalance: true}, 1, 1, 1, 1, 1, 1)
	s.in.Lookup, s.in.Earlier = atLevel{w, 5}, true
	apart := s.settle()
	s.settles(apart, "")

	s.in.Lookup = atLevel{w, 6}
	s.settles(apart, "make any new release")

	s.in.Earlier = false
	if got := s.settle(); !strings.Contains(got, "111111") || s.plan.Problem != "" {
		t.Errorf("got %q and the problem %q after a new release, want a whole", got, s.plan.Problem)
	}
}

func TestAClusterKeepsItsWholeUntilAllOfItIsReplaced(t *testing.T) {
	shares := []v1alpha1.ReplicaShare{{In: in("a"), Weight: new(int32(9))}, {}}
	s := newWorld(t, "ab").open(v1alpha1.Division{Rebalance: true, Shares: shares}, 1, 1, 1)
	s.settles("111 000", "")

	s.drain("a", true)
	s.divide()
	s.follow("b", s.in.Totals[0])
	s.follow("b", s.in.Totals[1])
	if got := s.divide(); got != "111 111" {
		t.Errorf("got %q while w2 isn't ready in b, want a whole in both", got)
	}
	s.settles("000 111", "")
}

func TestCoversAndRecoveriesStartAWhole(t *testing.T) {
	shares := []v1alpha1.ReplicaShare{{In: in("a"), Weight: new(int32(9))}, {}}
	division := v1alpha1.Division{Rebalance: true, Shares: shares, CoverAfter: &metav1.Duration{Duration: time.Minute}}
	s := newWorld(t, "abc").open(division, 1, 1, 1, 1, 1)
	s.settles("11111 00000 00000", "")
	s.silent["a"] = s.now
	s.settles("11111 00000 00000", "")

	wantTwoWholes := func() {
		t.Helper()
		if got := s.settle(); got != "11111 11111 00000" && got != "11111 00000 11111" {
			t.Fatalf("got %q, want a second whole in one cluster", got)
		}
	}
	s.now = s.now.Add(time.Hour)
	wantTwoWholes()
	clear(s.silent)
	s.settles("11111 00000 00000", "")

	r := s.scaleWithout("a")
	wantTwoWholes()
	needs, _ := NeedsWithout(s.input(), r)
	for _, need := range needs[1:] {
		if !slices.Equal(need.Scales, s.plan.Scales[need.Cluster]) {
			t.Errorf("%s needs %v, but gets %v", need.Cluster, need.Scales, s.plan.Scales[need.Cluster])
		}
	}
}

func TestEachClusterThatServesHasAWholeOrIsAProblem(t *testing.T) {
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 1))
		division := v1alpha1.Division{Rebalance: r.IntN(2) == 0, CoverAfter: &metav1.Duration{Duration: time.Minute}}
		s := newWorld(t, "abcd"[:2+r.IntN(3)]).open(division, 1, 1, 1+r.Int32N(3), 1+r.Int32N(6))
		if seed%4 == 0 {
			s.in.Pinned = []string{idOf("w1")}
		}

		var history []string
		var limited bool
		holes := map[string]string{}
		fail := func(format string, args ...any) {
			t.Fatalf("seed %d: %s: totals %v, room %v, silent %v, history %q",
				seed, fmt.Sprintf(format, args...), s.in.Totals, s.room, s.silent, slices.Compact(history))
		}

		for step := 0; step < 80; step++ {
			if step < 50 && r.IntN(5) == 0 {
				s.disturb(r)
				s.in.Totals[2+r.IntN(2)].Replicas = 1 + r.Int32N(6)
			}
			history = append(history, s.divide())

			for _, name := range s.names {
				_, silent := s.silent[name]
				hole := s.holeIn(name)
				if hole != "" && holes[name] == "" && len(s.in.Pinned) == 0 && !silent && s.plan.Problem == "" {
					fail("%s has lost %s", name, hole)
				}
				holes[name] = hole

				for _, total := range s.in.Totals {
					if r.IntN(3) > 0 {
						s.follow(name, total)
					}
				}
			}

			limited = limited || slices.ContainsFunc(s.app.Spec.Division.Shares, func(share v1alpha1.ReplicaShare) bool { return share.Max != nil })
			if volumes := storedHistory(&s.app.Status, idOf("w1")).all().sum(); volumes > 1 && !limited {
				fail("w1 has %d volumes, although no limit has moved it", volumes)
			}
			if step > 72 && history[step] != history[step-1] {
				fail("it doesn't settle")
			}
		}

		clear(s.silent)
		for _, name := range s.names {
			s.room[name] = 1000
			s.drain(name, false)
		}
		s.settle()
		for _, name := range s.names {
			if s.holeIn(name) != "" && s.plan.Problem == "" {
				fail("in a healthy estate, %s lacks %s", name, s.holeIn(name))
			}
		}
	}
}
