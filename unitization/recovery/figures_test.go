package recovery

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func seconds(n time.Duration) *metav1.Duration { return &metav1.Duration{Duration: n * time.Second} }

// measuredWorld has a run with an RTO of 90 s and an RPO of 5 s as objectives. Its switchover opens after 2 s, and is done after 3 s.
func measuredWorld(t *testing.T, spec v1alpha1.RecoverySpec, m v1alpha1.MeasuredStore) *world {
	w := newWorld(t, stage{{Name: "all", Switchover: []string{"users", "carts"}}})
	w.start("run", spec)
	status := &w.get("run").Status
	status.Objectives, m.Store = v1alpha1.Objectives{RTO: seconds(90), RPO: seconds(5)}, "db"
	w.lead("run", noon)
	sw := &v1alpha1.Switchover{ObjectMeta: named("run-all-1"), Status: v1alpha1.SwitchoverStatus{
		Phase: v1alpha1.PhaseDone, Plan: status.Steps[0].Plan, StorePlan: status.Steps[0].StorePlan, Measured: []v1alpha1.MeasuredStore{m},
	}}
	sw.OwnerReferences = []metav1.OwnerReference{{Name: "run"}}
	for i, phase := range []v1alpha1.SwitchoverPhase{v1alpha1.PhaseFrozen, v1alpha1.PhaseFencing, v1alpha1.PhaseOpened, v1alpha1.PhaseDone} {
		sw.Status.History = append(sw.Status.History, v1alpha1.PhaseTime{Phase: phase, Time: *stamp(noon.Add(time.Duration(i) * time.Second))})
	}
	w.put(sw)
	return w
}

func judged(f v1alpha1.Figure) string {
	if f.Value == nil {
		return string(f.Verdict)
	}
	return fmt.Sprint(f.Verdict, " ", f.Value.Duration)
}

func TestOnlyMeasurementsMeetAnObjective(t *testing.T) {
	type store = v1alpha1.MeasuredStore
	for _, c := range []struct {
		spec     v1alpha1.RecoverySpec
		measured store
		rto, rpo string
	}{
		{planned, store{}, "Unknown", "Unknown"},
		{planned, store{WithoutWrites: seconds(4), Lost: &v1alpha1.LostWrites{}}, "Met 4s", "Met 0s"},
		{drill, store{WithoutWrites: seconds(91)}, "Missed 1m31s", "Unknown"},
		{disaster, store{Estimate: &v1alpha1.LossEstimate{}}, "Met 1m3s", "Unknown"},
		{disaster, store{Lost: &v1alpha1.LostWrites{Transactions: 2}}, "Met 1m3s", "Unknown"},
		{disaster, store{Lost: &v1alpha1.LostWrites{Transactions: 2, Span: *seconds(5)}}, "Met 1m3s", "Met 5s"},
		{disaster, store{Lost: &v1alpha1.LostWrites{Uncounted: "no log"}}, "Met 1m3s", "Unknown"},
		{disaster, store{Lost: &v1alpha1.LostWrites{Transactions: 2, Span: *seconds(6), Uncounted: "a gap"}}, "Met 1m3s", "Missed"},
	} {
		if got := measuredWorld(t, c.spec, c.measured).settle("run").Figures; judged(got.RTO) != c.rto || judged(got.RPO) != c.rpo {
			t.Errorf("%s with %+v: got %s and %s, want %s and %s", c.spec.Mode, c.measured, judged(got.RTO), judged(got.RPO), c.rto, c.rpo)
		}
	}
}

func TestEntriesCountForTheRTOButNeverHoldARun(t *testing.T) {
	w := measuredWorld(t, disaster, v1alpha1.MeasuredStore{})
	spec := v1alpha1.EntrySpec{Addresses: []v1alpha1.EntryAddress{{Center: "hz", IP: "192.0.2.1"}, {Center: "sh", IP: "192.0.2.2"}}}
	for _, c := range []struct {
		answer  string
		written *metav1.MicroTime
		rto     string
	}{
		{"192.0.2.1", stamp(noon), "Unknown"},
		{"192.0.2.2", nil, "Unknown"},
		{"192.0.2.2", stamp(noon.Add(time.Minute)), "Missed 2m0s"},
		{"192.0.2.1", stamp(noon.Add(time.Hour)), "Missed 2m0s"},
	} {
		w.put(&v1alpha1.Entry{ObjectMeta: named("shop"), Spec: spec, Status: v1alpha1.EntryStatus{Answer: []string{c.answer}, WrittenAt: c.written}})
		if got := w.settle("run"); got.Phase != v1alpha1.RecoveryDone || judged(got.Figures.RTO) != c.rto {
			t.Errorf("%+v: got %s with the RTO %+v", c, got.Phase, got.Figures.RTO)
		}
	}
}

func TestAnIncompleteFigureSaysWhatWasMeasured(t *testing.T) {
	got := measuredWorld(t, planned, v1alpha1.MeasuredStore{}).settle("run").Figures.RTO
	want := "the measured part is 3s, but no keeper or webhook has measured these stores: db"
	if got.Message != want || got.Value != nil {
		t.Errorf("got %+v, want no value and %q", got, want)
	}
}

func TestAFigureNamesTheWebhooksThatMeasuredIt(t *testing.T) {
	m := v1alpha1.MeasuredStore{Store: "db", Lost: &v1alpha1.LostWrites{}, By: v1alpha1.MeasuredByWebhook}
	got := measuredWorld(t, planned, m).settle("run").Figures.RPO

	want := "the longest time span of the writes that a store has lost; measured by the webhooks of db"
	if got.Message != want {
		t.Errorf("got %q, want %q", got.Message, want)
	}
}

func TestASecondDisasterDoesNotHideTheLossOfTheFirst(t *testing.T) {
	for ago, want := range map[time.Duration]string{time.Second: "Unknown", time.Hour: "Met 0s"} {
		w := measuredWorld(t, disaster, v1alpha1.MeasuredStore{Lost: &v1alpha1.LostWrites{}})
		moved := v1alpha1.SwitchoverStatus{Phase: v1alpha1.PhaseDone, StorePlan: []v1alpha1.PlannedStore{{Store: "billing"}}}
		w.put(&v1alpha1.Recovery{ObjectMeta: named("first"), Spec: disaster, Status: v1alpha1.RecoveryStatus{
			Phase: v1alpha1.RecoverySuperseded, Centers: []string{"hz"}, StartedAt: stamp(noon.Add(-2 * ago)), EndedAt: stamp(noon.Add(-ago)),
			Switchovers: []v1alpha1.SwitchoverRecord{{SwitchoverStatus: moved}},
		}})
		if got := w.settle("run").Figures.RPO; judged(got) != want {
			t.Errorf("%s after the first: got %+v, want %s", ago, got, want)
		}
	}
}

func TestShardsWithoutAStoreAreOpenOnlyWhenTheRelaysHaveFollowed(t *testing.T) {
	for want, spec := range map[string]v1alpha1.RecoverySpec{"Met 3s": planned, "Met 1m3s": disaster} {
		w := measuredWorld(t, spec, v1alpha1.MeasuredStore{})
		sw, _ := v1alpha1.Get[*v1alpha1.Switchover](w.Lookup, "run-all-1")
		sw.Status.StorePlan = nil
		if got := judged(w.settle("run").Figures.RTO); got != want {
			t.Errorf("%s: got %s, want %s", spec.Mode, got, want)
		}
	}
}

func TestALeaderMayLearnTheLastSignOfLifeDuringTheRun(t *testing.T) {
	for contact, want := range map[time.Duration]bool{-time.Second: true, time.Second: false} {
		w := measuredWorld(t, disaster, v1alpha1.MeasuredStore{})
		o := w.get("run")
		o.Status.Figures.LastSignOfLife = nil
		next, _ := Next(w.Estate, o, Seen{Now: noon.Add(2 * time.Second), LastContact: func([]string) time.Time { return noon.Add(contact) }})
		if got := next.Figures.LastSignOfLife; (got != nil) != want {
			t.Errorf("a contact %s after the approval: got %v, want that it counts: %v", contact, got, want)
		}
	}
}

func TestTheRTOIsUnknownWhileCallersMayPauseBeforeTheyReconnect(t *testing.T) {
	w := measuredWorld(t, planned, v1alpha1.MeasuredStore{WithoutWrites: seconds(4), Lost: &v1alpha1.LostWrites{}})
	sw, _ := v1alpha1.Get[*v1alpha1.Switchover](w.Lookup, "run-all-1")
	sw.Status.Reconnect = seconds(30)

	got := w.settle("run").Figures.RTO
	want := "the measured part is 4s, but instances had just returned, so gRPC callers may have failed for longer"
	if judged(got) != "Unknown" || got.Message != want {
		t.Errorf("got %s: %s; want Unknown: %s", judged(got), got.Message, want)
	}
}

func TestTheRTOIncludesTheStartOfPrograms(t *testing.T) {
	for spec, want := range map[*v1alpha1.RecoverySpec]string{&planned: "Met 20s", &disaster: "Met 1m20s"} {
		w := measuredWorld(t, *spec, v1alpha1.MeasuredStore{WithoutWrites: seconds(4), Lost: &v1alpha1.LostWrites{}})
		w.notServing = "gitea is starting"
		if got := judged(w.settle("run").Figures.RTO); got != "Unknown" {
			t.Errorf("%s, while the program starts: got %s, want Unknown", spec.Mode, got)
		}

		w.notServing = ""
		w.lead("run", noon.Add(20*time.Second))
		if got := judged(w.settle("run").Figures.RTO); got != want {
			t.Errorf("%s: got %s, want %s", spec.Mode, got, want)
		}
	}
}
