package placement

import (
	"maps"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"pentad.dev/pentad/crds/v1alpha1"
)

func standby(share string) v1alpha1.Division {
	return v1alpha1.Division{Standby: new(intstr.Parse(share))}
}

func TestCellsGetReplicasByTheirShards(t *testing.T) {
	for _, c := range []struct {
		total                int32
		units, standby, want string
	}{
		{40, "a/c b/d", "20%", "20 20 4 4"}, {40, "a/c b/d", "3", "20 20 3 3"}, {40, "a/c b/d", "0", "20 20 0 0"},
		{40, "a/b b/a", "20%", "24 24"}, {40, "ab/d c/d", "100%", "10 10 20 40"}, {2, "a b c/d", "1%", "1 1 1 1"}, {0, "a/b", "2", "0 0"},
	} {
		m := newWorld(t, "abcd").run(c.total, standby(c.standby))
		m.units(strings.Fields(c.units)...)
		m.settles(c.want)
	}
	m := newWorld(t, "abcd").run(10, v1alpha1.Division{})
	m.units("a", "b", "c", "d")
	if got := slices.Sorted(strings.FieldsSeq(m.divide())); strings.Join(got, " ") != "2 2 3 3" {
		t.Errorf("got %v, want equal cells to differ by at most 1", got)
	}
}

func TestOnlyClustersWithTheSameShardsStandInForEachOther(t *testing.T) {
	m := newWorld(t, "abc").run(40, v1alpha1.Division{})
	m.units("ab", "c")
	m.room["a"] = 4
	m.settles("10 16 20")
	m.drain("a", true)
	m.drain("c", true)
	m.settles("10 20 20")
}

func moveTo(u *v1alpha1.Unitization, cell string) []v1alpha1.PlannedMove {
	r := u.Status.Ranges[0]
	return []v1alpha1.PlannedMove{{Unitization: u.Name, ShardRange: r.ShardRange, Unit: r.Unit, Cells: r.Cells, ToUnit: cell[:2], ToCells: []string{cell}}}
}

func TestBothSidesOfASwitchoverRunTheLargerShareUntilTenMinutesAfterIt(t *testing.T) {
	for most, want := range map[int32][3]string{0: {"10 2 10", "10 10 10", "2 10 10"}, 100: {"10-50 2-50 10-50", "10-50 30-50 10-50", "2-50 10-50 10-50"}} {
		m := newWorld(t, "abc").run(20, standby("20%"))
		m.total.Max, m.load["a"] = most, 30
		u := m.units("a/b", "c")
		s := &v1alpha1.Switchover{ObjectMeta: named("out"), Status: v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhasePlanned, Plan: moveTo(u, "u0.b")}}
		m.objects = append(m.objects, s)
		m.settles(want[0])
		needs := Needs(m.input(), s.Status.Plan)
		s.Status.Phase = v1alpha1.PhaseApproved
		m.settles(want[1])
		if len(needs) != 1 || needs[0].Scales[0].Replicas != m.plan.Scales["b"][0].Replicas || m.plan.Switchover != "out" || !m.plan.Targets["b"] {
			t.Errorf("got %+v and %+v, want b to be the target with what it needs", needs, m.plan)
		}
		s.Status.Phase = v1alpha1.PhaseAborted
		m.settles(want[0])
		s.Status.Phase = v1alpha1.PhaseApproved
		m.settles(want[1])
		s.Status.Phase, s.Status.History = v1alpha1.PhaseDone, []v1alpha1.PhaseTime{{Time: metav1.NewMicroTime(m.now)}}
		u.Status.Ranges[0].Cells, m.load["a"] = []string{"u0.b"}, 0
		if m.settles(want[1]); m.plan.Switchover != "" || m.plan.Next.Sub(m.now) != Linger || !m.plan.Standby["a"] {
			t.Errorf("got %+v, want rollouts to go on, and a change in ten minutes", m.plan)
		}
		m.now = m.plan.Next
		m.settles(want[2])
	}
}

func TestAShiftScalesBeforeItMovesSomeShardsOutAndBack(t *testing.T) {
	m := newWorld(t, "ab").run(20, v1alpha1.Division{})
	u := m.units("a", "b")
	s := &v1alpha1.TrafficShift{ObjectMeta: named("sale"), Status: v1alpha1.TrafficShiftStatus{Plan: moveTo(u, "u1.b")}}
	m.objects, s.Status.Phase, s.Status.Plan[0].From = append(m.objects, s), v1alpha1.ShiftScheduled, 6
	m.settles("10 10")
	s.Status.Phase = v1alpha1.ShiftPreparing
	m.settles("10 14")
	s.Status.Phase, s.Status.Shards.Moved, u.Status.Ranges[0].To, u.Status.Ranges[1].From = v1alpha1.ShiftInForce, "hash", 5, 6
	m.settles("6 14")
	s.Status.Phase = v1alpha1.ShiftReturning
	m.settles("10 14")
}

func TestOnlyClustersWithoutCallsAreIdle(t *testing.T) {
	for _, c := range []struct{ units, drained, want string }{{"a/b", "a", "b"}, {"a/b b/a", "", ""}, {"", "a", "a"}, {"", "ab", ""}} {
		m := newWorld(t, "ab").run(4, v1alpha1.Division{})
		if c.units != "" {
			m.units(strings.Fields(c.units)...)
		}
		m.divide()
		for _, name := range c.drained {
			m.drain(string(name), true)
		}
		m.divide()
		if got := strings.Join(slices.Sorted(maps.Keys(m.plan.Idle)), ""); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
