package recovery

import (
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

func TestStateIsCoveredOnlyByTheLastCallOfItsHook(t *testing.T) {
	const done, failed, skipped, running = v1alpha1.StepDone, v1alpha1.StepFailed, v1alpha1.StepSkipped, v1alpha1.StepRunning
	type calls = []v1alpha1.StepPhase

	for _, c := range []struct {
		hook  string
		run   v1alpha1.RecoveryPhase
		calls calls
		want  string
	}{
		{"", v1alpha1.RecoveryDone, calls{done}, "not covered: Pentad doesn't move it"},
		{"copy", v1alpha1.RecoveryDone, nil, "not covered: no step calls the hook copy"},
		{"copy", v1alpha1.RecoveryDone, calls{failed, done}, "covered: the hook copy has reported success"},
		{"copy", v1alpha1.RecoveryDone, calls{done, skipped}, "not covered: step"},
		{"copy", v1alpha1.RecoveryRunning, calls{done, failed}, "not covered: step"},
		{"copy", v1alpha1.RecoveryRunning, calls{done, running}, "to be covered by the hook copy"},
		{"copy", v1alpha1.RecoverySuperseded, calls{done, running}, "not covered: step"},
	} {
		status := &v1alpha1.RecoveryStatus{Phase: c.run, OtherState: []v1alpha1.OtherState{{Name: "uploads", Hook: c.hook}}}
		for _, phase := range c.calls {
			var step v1alpha1.StepStatus
			step.Hook, step.Phase = "copy", phase
			status.Steps = append(status.Steps, step)
		}

		got := OtherState(status)
		if len(got) != 1 || !strings.HasPrefix(got[0].Verdict, c.want) || got[0].Covered == strings.HasPrefix(c.want, "not") {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestAPlanAndItsRPOSayWhatIsNotMoved(t *testing.T) {
	uploads := []v1alpha1.OtherState{{Name: "uploads"}}
	w := measuredWorld(t, planned, v1alpha1.MeasuredStore{Lost: &v1alpha1.LostWrites{}})
	w.get("run").Status.OtherState = uploads
	if got := w.settle("run").Figures.RPO; judged(got) != "Met 0s" || !strings.Contains(got.Message, "this was not moved: uploads") {
		t.Errorf("got the RPO %+v, want 0s and the name of the state", got)
	}

	plan := &v1alpha1.RecoveryPlanSpec{
		Evacuate:   v1alpha1.Evacuation{Region: planned.Plan},
		Stages:     []v1alpha1.RecoveryStage{{Steps: stage{{Name: "all", Switchover: []string{"users", "carts"}}}}},
		OtherState: uploads,
	}
	spec := planned
	if got := Plan(newWorld(t).Estate, plan, &spec).Notes; !strings.Contains(strings.Join(got, "\n"), "no hook covers it: uploads") {
		t.Errorf("got the notes %q, want the name of the state", got)
	}
}
