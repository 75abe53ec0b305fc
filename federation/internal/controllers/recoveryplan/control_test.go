package recoveryplan_test

import (
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

func (e *estate) freeze() {
	e.Create("sale", &v1alpha1.ChangeFreeze{
		Spec: v1alpha1.ChangeFreezeSpec{Environments: []string{v1alpha1.Production}, End: "2099-01-01T00:00:00Z"},
	})
}

func TestAFreezeSkipsADrill(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(0))
		e.freeze()
		pass(15 * time.Minute)
		e.want("is Skipped: 10 minutes have passed, and it can't begin, because change freeze sale")
	})
}

func TestATriggerRunsDuringAFreeze(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", triggered(v1alpha1.TriggerRun))
		e.freeze()
		e.kill("hz")
		pass(4 * time.Minute)
		e.want("fires again only after", done)
	})
}

func TestADrillNeedsTwoPeopleAndReturnsDuringAFreeze(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", daily(5*time.Minute))
		e.Create(v1alpha1.EstateName, &v1alpha1.Estate{Spec: v1alpha1.EstateSpec{Approvals: &map[string]int32{v1alpha1.Production: 2}}})
		for _, user := range []string{"alice", "bob"} {
			pass(30 * time.Second)
			e.want("nothing runs by itself")
			p := e.plan("hz")
			e.Must(e.Do(&intentpb.Command{Actor: &intentpb.Actor{User: user}, Operation: &intentpb.Command_Act{Act: &intentpb.Act{
				Kind: v1alpha1.KindRecoveryPlan, Name: p.Name, Uid: string(p.UID), Action: v1alpha1.RecoveryApprove,
				Body: encode(v1alpha1.RecoveryDecision{PlanHash: p.Status.PlanHash}),
			}}}))
		}
		pass(3 * time.Minute)
		e.freeze()
		pass(10 * time.Minute)
		if got := e.want("is Passed", done, done)[0].Status.Approval.By; got != "alice and bob (drill)" {
			e.Errorf("got an approval by %q, want both people", got)
		}
	})
}
