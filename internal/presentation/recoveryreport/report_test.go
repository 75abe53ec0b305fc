package recoveryreport

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

func at(seconds float64) *metav1.MicroTime {
	return &metav1.MicroTime{Time: time.Date(2026, 3, 3, 3, 0, 0, 0, time.UTC).Add(lasting(seconds).Duration)}
}

func lasting(seconds float64) *metav1.Duration {
	return &metav1.Duration{Duration: time.Duration(seconds * float64(time.Second))}
}

// disaster returns a finished run with a step for each of n Unitizations, and a skipped hook.
func disaster(n int) *v1alpha1.Recovery {
	s := v1alpha1.RecoveryStatus{
		Phase: v1alpha1.RecoveryDone, Message: "the run has ended, but step queues was skipped", StartedAt: at(20), EndedAt: at(45),
		Evacuate: v1alpha1.Evacuation{Region: "hangzhou"}, Centers: []string{"hz-a", "hz-b"},
		Objectives: v1alpha1.Objectives{RTO: lasting(40), RPO: lasting(5)}, Approval: &v1alpha1.Approval{By: "li", At: *at(20)},
		Decisions: []v1alpha1.DecisionRecord{
			{At: *at(20), By: "li", Action: "approve", PlanHash: "0123456789abcdef0123456789abcdef"},
			{At: *at(45), By: "wang", Action: "skip", Step: "queues", Reason: "已手动迁移 <b>by hand</b>"},
		},
		Figures: v1alpha1.RecoveryFigures{
			LastSignOfLife: at(0), OpenedAt: at(26), EntriesMovedAt: at(8),
			RTO: v1alpha1.Figure{Value: lasting(26), Verdict: v1alpha1.VerdictMet, Message: "from the last sign of life"},
			RPO: v1alpha1.Figure{Verdict: v1alpha1.VerdictUnknown, Message: "the loss is only estimated"},
		},
	}
	for i := range n {
		name, side, done := fmt.Sprintf("users-%02d", i), "ab"[i%2:i%2+1], at(26-float64(i)/100)
		move := v1alpha1.PlannedMove{Unitization: name, ShardRange: v1alpha1.ShardRange{To: 49}, Cells: []string{"rz01.hz-" + side}, ToCells: []string{"rz01.sh-" + side}}
		sw := v1alpha1.SwitchoverStatus{
			Phase: v1alpha1.PhaseDone, Plan: []v1alpha1.PlannedMove{move},
			StorePlan: []v1alpha1.PlannedStore{{Store: name, Primary: "hz-" + side, ToPrimary: "sh-" + side}},
			Measured:  []v1alpha1.MeasuredStore{{Store: name, WithoutWrites: lasting(25.5), Estimate: &v1alpha1.LossEstimate{Lag: *lasting(0.2)}}},
			History: []v1alpha1.PhaseTime{
				{Phase: v1alpha1.PhaseFrozen, Time: *at(20.1)}, {Phase: v1alpha1.PhaseFencing, Time: *at(25)},
				{Phase: v1alpha1.PhaseOpened, Time: *at(25.3)}, {Phase: v1alpha1.PhaseDone, Time: *done},
			},
		}
		s.Switchovers = append(s.Switchovers, v1alpha1.SwitchoverRecord{Name: "out-" + name + "-1", Step: name, SwitchoverStatus: sw})
		s.Owners = append(s.Owners, v1alpha1.ShardOwner{Unitization: name, ShardRange: move.ShardRange, Cells: move.Cells},
			v1alpha1.ShardOwner{Unitization: name, ShardRange: v1alpha1.ShardRange{From: 50, To: 99}, Cells: []string{"rz02.sz-a"}})
		s.Steps = append(s.Steps, v1alpha1.StepStatus{
			RecoveryStep: v1alpha1.RecoveryStep{Name: name, Switchover: []string{name}}, Stage: 1, Plan: sw.Plan, StorePlan: sw.StorePlan,
			StepState: v1alpha1.StepState{Phase: v1alpha1.StepDone, StartedAt: at(20), EndedAt: done},
		})
	}
	s.Steps = append(s.Steps, v1alpha1.StepStatus{
		RecoveryStep: v1alpha1.RecoveryStep{Name: "queues", Hook: "move-consumers"}, Stage: 2,
		StepState: v1alpha1.StepState{Phase: v1alpha1.StepSkipped, StartedAt: at(26), EndedAt: at(45), Message: "<script>503</script>"},
	})
	return &v1alpha1.Recovery{
		ObjectMeta: metav1.ObjectMeta{Name: "out"}, Status: s,
		Spec: v1alpha1.RecoverySpec{Plan: "leave-hangzhou", Mode: v1alpha1.SwitchoverDisaster, AcceptDataLoss: true, Reason: "power failure"},
	}
}

// stuck returns a run whose last switchover has not got past its fence.
func stuck(n int) *v1alpha1.Recovery {
	o := disaster(n)
	s, sw := &o.Status, &o.Status.Switchovers[n-1]
	s.Phase, s.Message, s.EndedAt, s.Decisions = v1alpha1.RecoveryHeld, "a step is late", nil, s.Decisions[:1]
	s.Figures = v1alpha1.RecoveryFigures{LastSignOfLife: at(0)}
	s.Steps[n-1].Phase, s.Steps[n-1].EndedAt, s.Steps[n].StepState = v1alpha1.StepRunning, nil, v1alpha1.StepState{Phase: v1alpha1.StepPending}
	sw.Phase, sw.History, sw.Measured = v1alpha1.PhaseFencing, sw.History[:2], nil
	return o
}

// To look at the pages, run the test with -artifacts.
func TestThePageSaysWhatHappened(t *testing.T) {
	unapproved, aborted, superseded := stuck(1), stuck(1), stuck(1)
	unapproved.Status = v1alpha1.RecoveryStatus{Phase: v1alpha1.RecoveryPlanned, Steps: unapproved.Status.Steps[1:]}
	for phase, o := range map[v1alpha1.SwitchoverPhase]*v1alpha1.Recovery{v1alpha1.PhaseAborted: aborted, v1alpha1.PhaseSuperseded: superseded} {
		s := &o.Status
		s.Phase, s.EndedAt, s.Figures, o.Spec.Mode = v1alpha1.RecoveryPhase(phase), at(30), v1alpha1.RecoveryFigures{}, v1alpha1.SwitchoverPlanned
		s.Steps[0].Phase, s.Steps[0].EndedAt = v1alpha1.StepFailed, at(30)
		s.Switchovers[0].History = append(s.Switchovers[0].History, v1alpha1.PhaseTime{Phase: phase, Time: *at(30)})
	}
	for _, c := range []struct {
		name      string
		run       *v1alpha1.Recovery
		want, not []string
	}{
		{"one", disaster(1), []string{
			"approved by <bdi>li<", "wang skipped step queues: 已手动迁移 &lt;b&gt;", "objective of 40 s met", "objective of 5 s not proved",
			"allowed to lose", ">26 s</text>", ">sh-a</text>",
		}, []string{"not over", "≥"}},
		{"fifty", disaster(50), []string{">users-00 0–49 +24</text>", ">users-00 +49</text>", "store users-49"}, nil},
		{"held", stuck(50), []string{"not over", ">users-49 0–49</text>", ">≥ 100 s</text>", "still held"}, []string{" met<"}},
		{"unapproved", unapproved, []string{"not approved", "nothing has been measured", "call the hook"}, []string{"<svg"}},
		{"aborted", aborted, []string{">9.9 s</text>", "Step users-00 failed"}, []string{">sh-a</text>", "≥"}},
		{"superseded", superseded, []string{">≥ 9.9 s</text>"}, []string{">sh-a</text>"}},
	} {
		page := render(t, New(c.run, at(100).Time, "v1"))
		if err := os.WriteFile(filepath.Join(t.ArtifactDir(), c.name+".html"), []byte(page), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, want := range c.want {
			if !strings.Contains(page, want) {
				t.Errorf("%s: the page lacks %q", c.name, want)
			}
		}
		for _, not := range append(c.not, "<script", "<b>by hand", "ZgotmplZ", "src=", "href=", "url(", "@import") {
			if strings.Contains(page, not) {
				t.Errorf("%s: the page has %q", c.name, not)
			}
		}
	}
}

func render(t *testing.T, r Report) string {
	t.Helper()
	var b strings.Builder
	if err := r.HTML(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestTheJSONHasEverythingThatThePageShows(t *testing.T) {
	want := New(disaster(1), at(100).Time, "v1")
	encoded, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got Report
	if err := json.Unmarshal(encoded, &got); err != nil || render(t, got) != render(t, want) {
		t.Errorf("the page from this JSON differs (%v): %s", err, encoded)
	}
}

func TestOnlyACountSaysThatNothingWasLost(t *testing.T) {
	for want, m := range map[string]v1alpha1.MeasuredStore{
		"not measured":                           {},
		"none":                                   {Lost: &v1alpha1.LostWrites{}},
		"unknown; the last reported lag was 0 s": {Estimate: &v1alpha1.LossEstimate{}},
		"unknown, at least 0: no log":            {Lost: &v1alpha1.LostWrites{Uncounted: "no log"}},
		"2, at unknown times":                    {Lost: &v1alpha1.LostWrites{Transactions: 2}},
		"2, within 3 s":                          {Lost: &v1alpha1.LostWrites{Transactions: 2, Span: *lasting(3)}},
	} {
		if got := cost([]v1alpha1.MeasuredStore{m}, "")[1]; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestThePageNamesStateThatWasNotMoved(t *testing.T) {
	o := disaster(1)
	o.Status.OtherState = []v1alpha1.OtherState{{Name: "<uploads>"}}

	page := render(t, New(o, time.Time{}, "v1"))
	for _, want := range []string{"State outside the stores", "&lt;uploads&gt;", "not covered"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
