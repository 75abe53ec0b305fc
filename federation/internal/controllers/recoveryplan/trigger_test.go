package recoveryplan_test

import (
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

func triggered(action v1alpha1.TriggerAction) v1alpha1.RecoveryPlanSpec {
	return v1alpha1.RecoveryPlanSpec{Trigger: &v1alpha1.RecoveryTrigger{Action: action}}
}

func TestATriggerRunsOnceForEachApproval(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", triggered(v1alpha1.TriggerRun), ask)
		died := time.Now()
		e.kill("hz")
		e.red.Store(true) // the death itself makes the plan red, and takes the leader
		e.elect()
		pass(2 * time.Minute)
		e.want("the trigger fires at")
		pass(30 * time.Second)
		o := e.want("fires again only after", v1alpha1.RecoveryHeld)[0]
		if s := o.Status; s.Approval.By != "ops (trigger)" || !s.Figures.LastSignOfLife.Time.Equal(died) {
			e.Errorf("got the approval %+v and the last sign of life %v", s.Approval, s.Figures.LastSignOfLife)
		}
		e.Must(e.decide(o, v1alpha1.RecoveryAbort, v1alpha1.RecoveryDecision{Reason: "wait"}))
		pass(5 * time.Minute)
		e.want("fires again only after", aborted)
		e.arm("hz")
		pass(time.Minute)
		e.want("the trigger fires at", aborted)
		pass(2 * time.Minute)
		e.want("was aborted during the silence", aborted, planned)
	})
}

func TestAProposalEndsWhenItsRegionReturns(t *testing.T) {
	run(t, func(e *estate) {
		e.declare("hz", triggered(v1alpha1.TriggerPropose))
		e.kill("hz")
		pass(3 * time.Minute)
		e.want("pentad recovery approve hz-trigger-", planned)
		e.edit()
		e.arm("hz")
		e.elect()
		e.died.Delete("hz")
		pass(time.Second)
		o := e.want("withdrew", aborted)[0]
		if e.decide(o, v1alpha1.RecoveryApprove, v1alpha1.RecoveryDecision{PlanHash: o.Status.PlanHash}) == nil || !strings.Contains(o.Status.Message, "in contact again") {
			e.Fatalf("the proposal can be approved, or doesn't say why it ended: %s", o.Status.Message)
		}
		e.kill("hz")
		pass(3 * time.Minute)
		e.want("review the proposed Disaster", aborted, planned)
		e.start("hz", v1alpha1.SwitchoverDisaster)
		pass(time.Minute)
		e.want("by-hand has left it", aborted, aborted)
	})
}

func TestATriggerSaysWhyItDoesNotFire(t *testing.T) {
	for want, prepare := range map[string]func(*estate){
		"until this spec is approved": (*estate).edit,
		"pentad recovery arm hz": func(e *estate) {
			e.Must(e.decide(e.plan("hz"), v1alpha1.RecoveryRevoke, v1alpha1.RecoveryDecision{}))
		},
		"agents of region sz are silent": func(e *estate) { e.kill("sz") },
		"by-hand is leaving it":          func(e *estate) { e.start("hz", v1alpha1.SwitchoverDisaster) },
		"by-hand has left it":            func(e *estate) { e.start("hz", v1alpha1.SwitchoverPlanned) },
	} {
		t.Run(want, func(t *testing.T) {
			run(t, func(e *estate) {
				step := ask
				step.Modes = []v1alpha1.SwitchoverMode{v1alpha1.SwitchoverDisaster}
				e.declare("hz", triggered(v1alpha1.TriggerRun), step)
				prepare(e)
				e.kill("hz")
				pass(5 * time.Minute)
				e.want(want)
			})
		})
	}
}

func TestRunOnlyProposesWhenAPersonMustDecide(t *testing.T) {
	safe := v1alpha1.StoreSpec{Replication: v1alpha1.ReplicationSynchronous, HoldsPermit: true}
	for _, c := range []struct {
		want    string
		store   v1alpha1.StoreSpec
		prepare func(*estate)
	}{
		{"--accept-data-loss", v1alpha1.StoreSpec{HoldsPermit: true}, func(*estate) {}},
		{"db holds no permit", v1alpha1.StoreSpec{Replication: v1alpha1.ReplicationSynchronous}, func(*estate) {}},
		{"db is not known to close by itself", safe, nil},
		{"alice has paused", safe, (*estate).pause},
		{"not Ready before the silence", safe, func(e *estate) { e.red.Store(true); pass(2 * time.Minute); e.red.Store(false) }},
		{"Disaster by-hand is running", safe, func(e *estate) {
			e.declare("sz", v1alpha1.RecoveryPlanSpec{}, ask)
			e.start("sz", v1alpha1.SwitchoverDisaster)
		}},
	} {
		t.Run(c.want, func(t *testing.T) {
			run(t, func(e *estate) {
				e.declare("hz", triggered(v1alpha1.TriggerRun), e.store(c.store))
				if c.prepare != nil {
					e.observePermit()
					c.prepare(e)
				}
				e.kill("hz")
				pass(3 * time.Minute)
				e.want(c.want, planned)
			})
		})
	}
}

// observePermit records that the primary of the store db is open, and holds a permit.
func (e *estate) observePermit() {
	store, _ := e.View().Lookup().Store("db")
	reports := &intentpb.StoreReports{Observations: []*intentpb.MemberObservation{
		{Store: "db", Member: "hz", Version: store.SpecVersion(), Open: true, HoldsPermit: true},
	}}

	e.Must(e.Do(&intentpb.Command{Operation: &intentpb.Command_StoreReports{StoreReports: reports}}))
}
