package intent

import (
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/switchover"
)

func TestTheHashOfAPlannedMoveApprovesNoDisasterFromLevel5On(t *testing.T) {
	spec := v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned, Moves: []v1alpha1.Move{
		{Unitization: "users", Unit: "rz01", ToCenters: []string{"sh-a"}, ToPrimary: "sh-a"},
	}}
	e := withUnits(t, Config{}).raisedTo(termsLevel - 1)
	e.add(moving("planned", spec))
	planned := e.switchover("planned").Hash

	spec.Mode, spec.AcceptDataLoss = v1alpha1.SwitchoverDisaster, true
	spec.OldPrimaries = []v1alpha1.OldPrimary{{Store: "orders-rz01", Fact: v1alpha1.OldPrimaryBreakGlass}}
	e.add(moving("before", spec))
	if got := e.switchover("before").Hash; got != planned {
		t.Errorf("at level 4: got the hash %s, want %s, as in the logs of that level", got, planned)
	}

	e.raisedTo(termsLevel).add(moving("after", spec))
	approval := &intentpb.Approve{Switchover: "after", Uid: e.switchover("after").UID, PlanHash: planned, Approver: "ann"}
	if result := e.do(e.transition(approval)); result.OK {
		t.Error("the hash of the Planned switchover approves the Disaster")
	}
	e.drive("before", switchover.PhaseDone) // a plan from before the rise keeps its hash
}
