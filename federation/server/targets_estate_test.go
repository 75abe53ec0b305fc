package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/switchover"
)

// runOrders registers an instance of orders in a center, or none, and waits until all servers know that.
func (u *units) runOrders(center string, runs bool) {
	u.t.Helper()
	state := map[bool]string{true: "Ready", false: "Draining"}[runs]
	check(u.t, process.ReplaceFile(u.sites[center].registry, fmt.Appendf(nil, "services:\n- name: orders\n  ports: [{name: grpc, port: 1}]\n"+
		"  instances: [{name: one, address: 127.0.0.1, ports: {grpc: 1}, state: %s}]\n", state), 0o600))
	u.seesOrders(center, runs)
}

func (u *units) seesOrders(center string, runs bool) {
	u.t.Helper()
	plan := []v1alpha1.PlannedMove{{Unitization: "users", ToCells: []string{"rz01." + center}}}
	for _, s := range u.servers {
		comes(u.t, "the instances in "+center, func() error {
			if got := s.observer.ExplainTargets(u.t.Context(), plan); len(got) != 1 || (got[0].Ready > 0) != runs {
				return fmt.Errorf("got %+v", got)
			}
			return nil
		})
	}
}

func TestAMoveToACellWithoutInstancesNeedsAnOverrideOrADisaster(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 1, unitsOptions{})
	eventually(t, "level 5", patient, func() bool { return u.servers[0].machine.Level() >= 5 })
	u.runOrders("hz-a", true)
	const lack = "cell rz01.sh-a has no ready instance of service orders"
	s := u.plan("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	u.plan("stale", moveTo(v1alpha1.SwitchoverPlanned, "sz-a"))
	if e := u.explain("out"); len(e.Targets) != 1 || e.Targets[0].Light != answers.Red || len(e.Steps[len(e.Steps)-1].Problems) == 0 || e.Obsolete {
		t.Errorf("got %+v, want a red target and a step that fails", e)
	}
	_, err := u.api.Switchovers().Approve(t.Context(), "out", s.Status.PlanHash)
	refused(t, err, apierrors.IsInvalid, "status.plan", lack)

	_, err = u.api.Switchovers().ApproveIgnoringPrecheck(t.Context(), "out", s.Status.PlanHash)
	check(t, err)
	u.reaches("out", switchover.PhaseDone, patient)
	u.told(0, "out", reasonPrecheckIgnored, 1)
	if got := u.read("out").Status; got.Phase != v1alpha1.PhaseDone || !strings.Contains(got.Message, lack) ||
		!meta.IsStatusConditionFalse(got.Conditions, v1alpha1.ConditionReady) {
		t.Errorf("got %+v, want Done, but not Ready", got)
	}
	if e := u.explain("stale"); !e.Obsolete {
		t.Errorf("a plan with an earlier owner: got %q, want it to be obsolete", e.Waiting)
	}
	u.begin("lost", moveTo(v1alpha1.SwitchoverDisaster, "sz-a"))
	u.reaches("lost", switchover.PhaseDone, patient)
	if got := u.read("lost").Status; got.Phase != v1alpha1.PhaseDone || !strings.Contains(got.Message, "rz01.sz-a has no ready instance") {
		t.Errorf("got %+v, want Done with a warning", got)
	}
}

func TestAMoveWhoseTargetDiesRollsBackAndSaysWhenTheOldPrimaryIsOpen(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 1, unitsOptions{})
	u.runOrders("sh-a", true)
	u.members["sh-a"].hold(fence.CatchUp)
	u.members["hz-a"].hold(fence.Unfence)
	u.begin("out", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	u.reaches("out", switchover.PhaseCatchingUp, patient)
	u.runOrders("sh-a", false)
	u.members["sh-a"].let(fence.CatchUp)
	u.reaches("out", switchover.PhaseAborted, patient)
	u.unlocked()
	if e := u.explain("out"); !slices.Equal(e.Reopening, []string{"db"}) || !strings.Contains(e.Waiting, "WRITES MAY STILL FAIL") {
		t.Errorf("got %+v, want store db to be closed still", e)
	}
	u.members["hz-a"].let(fence.Unfence)
	comes(t, "the old primary", func() error {
		if e := u.explain("out"); len(e.Reopening) > 0 || !strings.Contains(e.Waiting, "no ready instance of service orders any more") {
			return fmt.Errorf("got %+v", e)
		}
		return nil
	})
}

func TestARestartedServerSaysHowLongToWaitForACenterThatIsBack(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 3, unitsOptions{})
	u.runOrders("sh-a", true)
	u.plan("back", moveTo(v1alpha1.SwitchoverPlanned, "sh-a"))
	u.isolate("sh-a", true)
	u.seesOrders("sh-a", false)
	u.stop(0)
	time.Sleep(3 * time.Second) // the outage
	u.start(0)
	u.isolate("sh-a", false)
	comes(t, "the pause", func() error {
		e, err := u.operator(0).ExplainSwitchover(t.Context(), "back")
		if err == nil && (len(e.Targets) != 1 || e.Targets[0].Reconnect == 0 || !strings.Contains(fmt.Sprint(e.Targets[0].Problems), "until they reconnect: wait")) {
			err = fmt.Errorf("got %+v", e.Targets)
		}
		return err
	})
}

func TestAShiftChecksTheTargetsOfItsMoves(t *testing.T) {
	t.Parallel()
	u := newUnits(t, 1, unitsOptions{})
	eventually(t, "level 4", patient, func() bool { return u.servers[0].machine.Level() >= 4 })
	u.runOrders("hz-a", true)
	create(t, u.api.ServicePolicies(), &v1alpha1.ServicePolicy{ObjectMeta: named("orders"), Spec: v1alpha1.ServicePolicySpec{
		Service: "orders", Capacity: &v1alpha1.Capacity{CallsPerInstance: 100},
	}})
	create(t, u.api.TrafficShifts().Resource, &v1alpha1.TrafficShift{ObjectMeta: named("sale"), Spec: v1alpha1.TrafficShiftSpec{
		End: time.Now().Add(time.Hour).UTC().Format(time.RFC3339), Services: []v1alpha1.ShiftService{{Name: "orders", Peak: 10}},
		Moves: []v1alpha1.Move{{Unitization: "users", Unit: "rz01", ToCenters: []string{"sh-a"}}},
	}})
	got, err := u.api.TrafficShifts().Explain(t.Context(), "sale")
	check(t, err)
	if !strings.Contains(fmt.Sprint(got.Problems), "cell rz01.sh-a has no ready instance of service orders") {
		t.Errorf("got the problems %+v, want the empty cell", got.Problems)
	}
}
