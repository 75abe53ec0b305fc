package recovery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

func want(t *testing.T, got *v1alpha1.RecoveryStatus, phase v1alpha1.RecoveryPhase, text string) {
	t.Helper()
	if got.Phase != phase || !strings.Contains(got.Message, text) {
		t.Fatalf("got %s: %s; want %s with %q", got.Phase, got.Message, phase, text)
	}
}

func refused(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q", err, text)
	}
}

func TestAFailbackUndoesWhatRanAndUndrainsBeforeItMoves(t *testing.T) {
	hook, approval := hook, approval
	hook.Modes, approval.Modes = []v1alpha1.SwitchoverMode{v1alpha1.SwitchoverDisaster}, []v1alpha1.SwitchoverMode{v1alpha1.SwitchoverPlanned}
	w := newWorld(t, stage{scale, drain}, stage{users, carts}, stage{approval}, stage{hook})
	w.answer = v1alpha1.StepDone
	w.start("out", disaster)
	want(t, w.settle("out"), v1alpha1.RecoveryDone, "all steps")
	var got string
	for _, s := range w.plan("back", failback).Status.Steps {
		got += fmt.Sprintf("%d:%s%s ", s.Stage, s.Name, s.Problem)
	}
	if want := "1:pentad-rejoin 2:hook 3:drain 4:users 4:carts 5:scale 6:go "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestADisasterDoesNotWaitForAScaleThatLastsUntilTheFailback(t *testing.T) {
	w := newWorld(t, stage{scale}, stage{users, carts})
	w.start("slow", planned)
	want(t, w.settle("slow"), v1alpha1.RecoveryRunning, "step scale")
	w.start("out", disaster)
	if w.lead("out", noon); len(w.Ownership.Switchovers) != 2 {
		t.Errorf("the first step has started %v, want both switchovers", sorted(w.Ownership.Switchovers))
	}
	want(t, w.settle("out"), v1alpha1.RecoveryDone, "not ready yet")
	if !w.get("out").Status.Steps[0].InForce || w.get("slow").Status.Steps[0].InForce {
		t.Error("only the newest scale must be in force")
	}
	w.start("back", failback)
	if w.settle("back"); w.get("out").Status.Steps[0].InForce {
		t.Error("the scale is in force after the failback")
	}
}

func TestARunIsDoneOnlyWhenItsProgramsServe(t *testing.T) {
	w := newWorld(t, stage{users, carts}, stage{hook})
	w.answer, w.notServing = v1alpha1.StepDone, "gitea is starting"
	w.start("out", planned)

	status := w.settle("out")
	want(t, status, v1alpha1.RecoveryRunning, "everything has moved, but gitea is starting")
	if last := status.Steps[2]; last.Phase != v1alpha1.StepDone {
		t.Errorf("the step after the moves is %s, want Done", last.Phase)
	}

	w.lead("out", noon.Add(programsStartWithin))
	want(t, &w.get("out").Status, v1alpha1.RecoveryHeld, "pentad recovery abort out")
	w.notServing = ""
	want(t, w.settle("out"), v1alpha1.RecoveryDone, "all steps")
}

func TestChangedMovesNeedANewApproval(t *testing.T) {
	w := newWorld(t, stage{approval}, stage{users, carts})
	old := v1alpha1.DecisionRecord{Action: v1alpha1.RecoveryApprove, PlanHash: w.plan("run", planned).Status.PlanHash}
	w.setDrain("sh", &v1alpha1.Drain{By: "ops"})
	refused(t, w.decide("run", old), "what would move now")
	w.settle("run")
	w.must("run", v1alpha1.RecoveryApprove, "")
	want(t, w.settle("run"), v1alpha1.RecoveryHeld, "approve run --step go")
	w.setDrain("sh", nil)
	w.must("run", v1alpha1.RecoveryApprove, "go")
	if want(t, w.settle("run"), v1alpha1.RecoveryHeld, "the moves have changed"); len(w.Ownership.Switchovers) > 0 {
		t.Fatal("a switchover has begun")
	}
	w.must("run", v1alpha1.RecoveryApprove, "")
	want(t, w.settle("run"), v1alpha1.RecoveryDone, "all steps")
}

func TestAStoreWithoutUnitsLeavesAndReturns(t *testing.T) {
	w := newWorld(t, stage{users, billing})
	w.declareStore("billing", false)
	w.start("first", disaster)
	want(t, w.settle("first"), v1alpha1.RecoveryHeld, "--accept-data-loss")
	lossy := disaster
	lossy.AcceptDataLoss, lossy.OldPrimaries = true, []v1alpha1.OldPrimary{{Store: "billing", Fact: v1alpha1.OldPrimaryPoweredOff}}
	w.start("out", lossy)
	if got := w.propose(w.get("out"), noon).created; len(got) != 1 || len(got[0].(*v1alpha1.Switchover).Spec.OldPrimaries) != 1 {
		t.Errorf("got %+v, want one switchover with the operator's fact", got)
	}
	want(t, w.settle("out"), v1alpha1.RecoveryDone, "no step moved unitization carts")
	away := w.Ownership.Stores["billing"].Primary
	w.start("back", failback)
	if w.settle("back"); away != "sz" || w.Ownership.Stores["billing"].Primary != "hz" {
		t.Errorf("the primary went to %s and %s, want sz and hz", away, w.Ownership.Stores["billing"].Primary)
	}
}

func TestUnitizationsThatShareAStoreLeaveTogether(t *testing.T) {
	w := newWorld(t, stage{users, carts})
	w.declareUnits("carts", "db")
	w.start("run", disaster)
	want(t, w.settle("run"), v1alpha1.RecoveryDone, "all steps")
	if at, _ := w.owner("carts"); at != "sh" || len(w.Ownership.Switchovers) != 1 {
		t.Errorf("carts is in %s after %v, want sh after one switchover", at, sorted(w.Ownership.Switchovers))
	}
}

func TestARedPrecheckAndAFailedSwitchoverHoldTheRun(t *testing.T) {
	hook := hook
	hook.OnFailure = v1alpha1.FailureContinue
	w := newWorld(t, stage{hook}, stage{users}, stage{drain})
	w.red, w.answer = "store db lags", v1alpha1.StepFailed
	w.start("run", disaster)
	want(t, w.settle("run"), v1alpha1.RecoveryHeld, "store db lags")
	for range 2 { // a client may repeat its request
		if err := w.decide("run", v1alpha1.DecisionRecord{Action: v1alpha1.RecoveryRetry, Step: "users", IgnorePrecheck: true}); err != nil {
			t.Fatal(err)
		}
		w.lead("run", noon)
	}
	refused(t, w.decide("run", v1alpha1.DecisionRecord{Action: v1alpha1.RecoverySkip, Step: "users"}), "must end first")
	refused(t, w.decide("run", v1alpha1.DecisionRecord{Action: v1alpha1.RecoverySkip, Step: "user"}), "no such step")
	w.apply(switchover.Abort{Name: "run-users-2", UID: "run-users-2", Reason: "by hand"})
	want(t, w.settle("run"), v1alpha1.RecoveryHeld, "Aborted: by hand")
	other := w.plan("other", planned)
	refused(t, w.decide("other", v1alpha1.DecisionRecord{Action: v1alpha1.RecoveryApprove, PlanHash: other.Status.PlanHash}), "only a Disaster")
	w.red = ""
	w.must("run", v1alpha1.RecoveryRetry, "users")
	want(t, w.settle("run"), v1alpha1.RecoveryDone, "step hook failed")
}

func TestAFailbackKeepsTheDrainOfAnOperator(t *testing.T) {
	w := newWorld(t, stage{drain})
	w.setDrain("hz", &v1alpha1.Drain{By: "alice"})
	w.start("out", planned)
	w.settle("out")
	w.start("back", failback)
	want(t, w.settle("back"), v1alpha1.RecoveryHeld, "pentad center undrain hz")
}

func TestARestoreOrAnHourWithoutApprovalEndsARun(t *testing.T) {
	w := newWorld(t, stage{users})
	want(t, w.propose(w.plan("run", disaster), noon.Add(61*time.Minute)).status, v1alpha1.RecoveryAborted, "within an hour")
	w.must("run", v1alpha1.RecoveryApprove, "")
	before := w.propose(w.get("run"), noon)
	if w.Incarnation = "2"; w.deliver(before) == "" {
		t.Error("a step has begun after a restore")
	}
	want(t, w.settle("run"), v1alpha1.RecoveryAborted, "restored")
}

func TestTheStateMachineRefusesAWrongLeader(t *testing.T) {
	for text, change := range map[string]func(*proposal){
		"can't be done":         func(p *proposal) { p.status.Phase = v1alpha1.RecoveryDone },
		"can't follow":          func(p *proposal) { p.status.Phase = v1alpha1.RecoveryPlanned },
		"switchover is not":     func(p *proposal) { p.status.Steps[0].Phase = v1alpha1.StepDone },
		"something to move":     func(p *proposal) { p.status.Steps[0].Phase, p.status.Steps[0].Object = v1alpha1.StepDone, "" },
		"Pending to Skipped":    func(p *proposal) { p.status.Steps[0].Phase = v1alpha1.StepSkipped },
		"Pending to Done":       func(p *proposal) { p.status.Steps[1].Phase = v1alpha1.StepDone },
		"earlier stages":        func(p *proposal) { p.status.Steps[2].StepState = p.status.Steps[1].StepState },
		"must create":           func(p *proposal) { p.created = nil },
		"valid, or not approve": func(p *proposal) { p.created[0].(*v1alpha1.Switchover).Spec.Unitizations = nil },
		"not approved":          func(p *proposal) { p.created[0].(*v1alpha1.Switchover).Spec.Mode = v1alpha1.SwitchoverDisaster },
	} {
		w := newWorld(t, stage{users, approval}, stage{drain})
		w.start("run", planned)
		p := w.propose(w.get("run"), noon)
		change(&p)
		if got := w.deliver(p); !strings.Contains(got, text) {
			t.Errorf("got the refusal %q, want one with %q", got, text)
		}
	}
}

// BenchmarkPlan plans a Disaster for 50 Unitizations, each with a store and a step.
func BenchmarkPlan(b *testing.B) {
	w := newWorld(b, nil)
	for i := range 50 {
		name := fmt.Sprint("u", i)
		w.declareStore(name, true)
		w.declareUnits(name, name)
		w.stages[0] = append(w.stages[0], v1alpha1.RecoveryStep{Name: name, Switchover: []string{name}})
	}
	for b.Loop() {
		w.plan("run", disaster)
	}
}
