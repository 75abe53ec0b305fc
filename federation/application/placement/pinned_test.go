package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func (w *world) runPinned(replicas int32, division v1alpha1.Division) *team {
	m := w.run(replicas, division)
	m.pinned = []string{orders}
	return m
}

func TestNoEventMovesAPinnedWorkload(t *testing.T) {
	labelled := v1alpha1.ClusterSelector{Clusters: &metav1.LabelSelector{MatchLabels: map[string]string{"name": "a"}}}
	divisions := []v1alpha1.Division{
		{},
		{Rebalance: true, CoverAfter: &metav1.Duration{Duration: time.Minute}},
		{Shares: []v1alpha1.ReplicaShare{{In: labelled}}},
		{TimeZone: "UTC", Schedule: []v1alpha1.ScheduledShares{{From: "22:00", To: "06:00", Shares: []v1alpha1.ReplicaShare{{In: in("c")}}}}},
	}

	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		m := newWorld(t, "abc").runPinned(1+random.Int32N(7), divisions[seed%4])
		m.total.Max = m.total.Replicas * random.Int32N(3)
		for range 3 {
			m.round()
		}
		want := m.divide()

		for range 40 {
			i := random.IntN(3)
			switch name := m.names[i]; random.IntN(5) {
			case 0:
				m.drain(name, random.IntN(2) == 0)
			case 1:
				m.silent[name] = m.now
			case 2:
				delete(m.silent, name)
			case 3:
				m.room[name] = random.Int32N(4)
			case 4:
				m.objects[2*i+1].SetLabels(map[string]string{"name": m.names[random.IntN(2)]})
			}
			m.now = m.now.Add(time.Hour)
			m.round()

			if got := m.divide(); got != want {
				t.Fatalf("seed %d: got %q, want %q", seed, got, want)
			}
		}
	}
}

func TestADrainLeavesTheOnlyPinnedReplicaAtItsVolume(t *testing.T) {
	m := newWorld(t, "abc").runPinned(1, v1alpha1.Division{})
	m.round()
	want := m.divide()

	m.drain(m.names[slices.Index(strings.Fields(want), "1")], true)
	for range 3 {
		m.round()
		if got := m.divide(); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func TestAPinnedWorkloadFollowsItsTotalAndLimits(t *testing.T) {
	m := newWorld(t, "ab").runPinned(1, v1alpha1.Division{Shares: []v1alpha1.ReplicaShare{{In: in("a")}}})
	m.settles("1 0")
	m.app.Spec.Division.Shares[0].In = in("b")
	m.orders("1 1")
	m.settles("0 1")

	m.app.Spec.Division.Shares = nil
	m.total.Replicas = 6
	m.settles("3 3")
	m.total.Replicas = 4
	m.settles("2 2")

	m.total.Replicas = 1
	m.settles("0 1")
}

func TestAPersonChoosesAmongEquallyOldVolumes(t *testing.T) {
	m := newWorld(t, "ab").runPinned(4, v1alpha1.Division{})
	m.settles("2 2")

	m.total.Replicas = 1
	m.settles("1 1")
	if !strings.Contains(m.plan.Problem, "volumes in more clusters") {
		t.Errorf("got the problem %q, want a request to choose", m.plan.Problem)
	}

	m.app.Spec.Division.Shares = []v1alpha1.ReplicaShare{{In: in("a"), Max: new(int32(0))}, {}}
	m.settles("0 1")
	m.total.Replicas = 0
	m.settles("0 0")
}

func TestCellsKeepTheirPinnedReplicas(t *testing.T) {
	m := newWorld(t, "abc").runPinned(4, v1alpha1.Division{})
	u := m.units("ab", "c")
	m.settles("1 1 2")
	m.drain("a", true)
	m.settles("1 1 2")

	u.Status.Ranges[1].Unit, u.Status.Ranges[1].Cells = "u0", u.Status.Ranges[0].Cells
	m.settles("2 2 2")
}

func TestARecoveryStartsNoPinnedReplica(t *testing.T) {
	m := newWorld(t, "ab").runPinned(4, v1alpha1.Division{})
	m.settles("2 2")

	r := &v1alpha1.Recovery{}
	r.Status.Centers = []string{"a"}
	r.Status.Steps = []v1alpha1.StepStatus{{}}
	r.Status.Steps[0].InForce = true
	r.Status.Steps[0].Scale = []v1alpha1.ScaleTarget{{Application: m.app.Name}}
	m.objects = append(m.objects, r)
	m.settles("2 2")

	needs, unplaced := NeedsWithout(m.input(), r)
	if got := fmt.Sprint(needs[0].Scales[0].Replicas, needs[1].Scales[0].Replicas, unplaced); got != "0 2 0" {
		t.Errorf("got the needs and unplaced replicas %s, want 0 2 0", got)
	}
}
