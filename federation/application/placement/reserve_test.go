package placement

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// autoscaled returns an application of one replica in the clusters a and b, whose own autoscalers run 8 replicas in a.
func autoscaled(t *testing.T, division *v1alpha1.Division) *shop {
	s := newWorld(t, "ab").open(v1alpha1.Division{}, 1)
	s.app.Spec.Division = division
	s.autoscalers["a"], s.autoscalers["b"], s.load["a"] = 20, 20, 8
	return s
}

func (s *shop) wantPods(a, b int32) {
	s.t.Helper()
	s.settle()
	if gotA, gotB := s.running["a"][idOf("w0")].Ready, s.running["b"][idOf("w0")].Ready; gotA != a || gotB != b {
		s.t.Fatalf("got %d and %d pods, want %d and %d", gotA, gotB, a, b)
	}
}

func TestATargetGetsWhatAnAutoscalerRunsAtTheSource(t *testing.T) {
	for name, test := range map[string]struct {
		division *v1alpha1.Division
		standby  int32
		silent   bool
	}{
		"divided": {&v1alpha1.Division{}, 1, false}, "cold": {new(standby("0")), 0, false},
		"undivided": {nil, 1, false}, "disaster": {new(standby("0")), 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := autoscaled(t, test.division)
			u := s.units("a/b")
			s.wantPods(8, test.standby)
			if test.silent {
				s.silent["a"] = s.now
			}

			plan := moveTo(u, "u0.b")
			if got := Needs(s.input(), plan)[0].Reserved[idOf("w0")]; got != 8 {
				t.Errorf("got a need of %d, want 8", got)
			}
			out := &v1alpha1.Switchover{ObjectMeta: named("out"), Status: v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhaseApproved, Plan: plan}}
			s.objects = append(s.objects, out)
			s.wantPods(8, 8)

			// The source shrinks as its calls leave, before and after the end of the move.
			clear(s.silent)
			s.load["a"] = 2
			s.wantPods(2, 8)
			out.Status.Phase, out.Status.History = v1alpha1.PhaseDone, []v1alpha1.PhaseTime{{Time: metav1.NewMicroTime(s.now)}}
			u.Status.Ranges[0].Cells, s.load["a"], s.load["b"] = []string{"u0.b"}, 0, 5
			s.wantPods(1, 8)

			s.now = s.now.Add(Linger)
			s.wantPods(test.standby, 5)
		})
	}
}

func TestNothingIsReservedBelowLevel6OrWithoutAnAutoscaler(t *testing.T) {
	for level, most := range map[uint32]int32{5: 20, 6: 0} {
		s := autoscaled(t, nil)
		s.in.Lookup, s.autoscalers["a"] = atLevel{s.world, level}, most
		plan := moveTo(s.units("a/b"), "u0.b")
		s.objects = append(s.objects, &v1alpha1.Switchover{Status: v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhaseApproved, Plan: plan}})

		if s.settle(); runOf(s.app, "b").Scales != nil || Needs(s.input(), plan)[0].Reserved[idOf("w0")] != 0 {
			t.Errorf("level %d, maximum %d: got %v, want no scale", level, most, runOf(s.app, "b").Scales)
		}
	}
}

func TestSurvivorsGetTheAutoscaledReplicasOnTopOfTheirOwn(t *testing.T) {
	for _, division := range []*v1alpha1.Division{nil, {}} {
		s := autoscaled(t, division)
		s.in.Totals[0].Replicas, s.load["b"] = 2, 3
		s.wantPods(8, 3)

		s.silent["a"] = s.now
		r := s.scaleWithout("a")
		s.wantPods(8, 11)
		if needs, _ := NeedsWithout(s.input(), r); needs[1].Reserved[idOf("w0")] != 11 || len(needs[1].Declared) != 1 {
			t.Errorf("got %+v, want b to need 11", needs)
		}

		r.Status.Steps[0].InForce = false
		s.wantPods(8, 3)
	}
}

func TestOppositeMovesDontMultiplyTheirReservations(t *testing.T) {
	s := autoscaled(t, nil)
	s.autoscalers["a"], s.autoscalers["b"] = 1000, 1000
	u := s.units("a/b", "b/a")
	s.wantPods(8, 1)

	back := moveTo(u, "u1.a")
	back[0].ShardRange, back[0].Unit, back[0].Cells = u.Status.Ranges[1].ShardRange, "u1", []string{"u1.b"}
	s.scaleWithout("a").Status.Steps[0].Plan = moveTo(u, "u0.b")
	s.wantPods(8, 16)
	s.scaleWithout("b").Status.Steps[0].Plan = back
	s.wantPods(32, 32)
}
