package intent

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// decides returns an admin's decision, some time after the estate's start.
func (e *estate) decides(user string, after time.Duration, kind, name, action string, body any) *intentpb.Command {
	c := e.command()
	stored, _ := e.View().Get(kind, name)
	c.ProposedAtUnixMs += after.Milliseconds()
	c.Actor = &intentpb.Actor{User: user, Groups: []string{v1alpha1.AdminGroup}}
	c.Operation = &intentpb.Command_Act{Act: &intentpb.Act{Kind: kind, Name: name, Uid: string(stored.decoded.GetUID()), Action: action, Body: toJSON(body)}}
	return c
}

func (e *estate) refusesWith(c *intentpb.Command, want string) {
	e.t.Helper()
	if got := fmt.Sprint(e.do(c).Errors()); !strings.Contains(got, want) {
		e.t.Errorf("got %s, want %q", got, want)
	}
}

// rollsTo returns the leader's step that brings the application to one of three steps with an approval.
func (e *estate) rollsTo(step int32, after time.Duration) *intentpb.Command {
	c := e.command()
	stored, _ := e.View().Get(v1alpha1.KindApplication, "orders")
	o, ask := typed(stored).(*v1alpha1.Application), v1alpha1.PlannedStep{RolloutStep: v1alpha1.RolloutStep{Approval: true}}
	o.Status.Phase = v1alpha1.ApplicationRollingOut
	o.Status.Rollout = &v1alpha1.RolloutState{Steps: []v1alpha1.PlannedStep{ask, ask, ask}, Step: step, Activity: "AwaitingApproval"}
	c.ProposedAtUnixMs += after.Milliseconds()
	c.Operation = &intentpb.Command_UpdateStatus{UpdateStatus: &intentpb.UpdateStatus{
		Kind: stored.Kind, Name: o.Name, Uid: string(o.UID), ExpectRevision: stored.Revision, Status: toJSON(o.Status),
	}}
	return c
}

// withRollout returns an estate that asks for two approvals, and whose application waits at its first step.
func withRollout(t *testing.T) *estate {
	e, settings := withApplication(t, 1), &v1alpha1.Estate{}
	settings.Name, settings.Spec.Approvals = v1alpha1.EstateName, &map[string]int32{v1alpha1.Production: 2}
	e.add(settings)
	stored, _ := e.View().Get(v1alpha1.KindApplication, "orders")
	stored.decoded.(*v1alpha1.Application).Status.Rollout = &v1alpha1.RolloutState{} // as after the leader has made a Release
	e.must(e.rollsTo(0, 0))
	return e
}

func (e *estate) approvesStep(user string, after time.Duration, want string) {
	e.t.Helper()
	r := e.must(e.decides(user, after, v1alpha1.KindApplication, "orders", "approve", struct{}{}))
	if got := typed(r.Current).(*v1alpha1.Application).Status.Rollout.ApprovedBy; got != want {
		e.t.Fatalf("got a step approved by %q, want %q", got, want)
	}
}

func TestAFirstApprovalCountsForOneStepOneSpecAndOneDay(t *testing.T) {
	e := withRollout(t)
	e.approvesStep("alice", 0, "")
	e.refusesWith(e.decides("Alice", 0, v1alpha1.KindApplication, "orders", "approve", struct{}{}), "one person counts once")
	e.refusesWith(e.rollsTo(1, 0), "only an operator approves")
	if err := e.Restore(bytes.NewReader(save(e.FSM))); err != nil {
		t.Fatal(err)
	}
	e.approvesStep("bob", 0, "alice and bob")
	e.must(e.rollsTo(1, 0))
	e.approvesStep("bob", 0, "")
	e.must(e.edit(v1alpha1.KindApplication, "orders", func(o v1alpha1.Object) { o.(*v1alpha1.Application).Spec.Resources = configMap("b", 1) }))
	e.approvesStep("alice", 0, "")
	e.approvesStep("bob", 24*time.Hour, "")
	e.approvesStep("alice", 25*time.Hour, "bob and alice")
}

func TestBreakGlassLetsAFixRollOutForAnHour(t *testing.T) {
	e, freeze := withRollout(t), &v1alpha1.ChangeFreeze{}
	e.approvesStep("alice", 0, "")
	e.approvesStep("bob", 0, "alice and bob")
	freeze.Name, freeze.Spec.Environments = "sale", []string{v1alpha1.Production}
	freeze.Spec.End = time.Unix(epoch, 0).Add(2 * time.Hour).UTC().Format(time.RFC3339)
	e.add(freeze)
	glass := e.decides("alice", 0, v1alpha1.KindEstate, v1alpha1.EstateName, v1alpha1.EstateBreakGlass, v1alpha1.BreakGlassRequest{Reason: "INC-42"})
	e.must(glass)
	e.refusesWith(e.rollsTo(1, 0), "change freeze sale")
	fix := e.edit(v1alpha1.KindApplication, "orders", func(o v1alpha1.Object) { o.(*v1alpha1.Application).Spec.Resources = configMap("b", 1) })
	fix.Actor = glass.GetActor()
	e.must(fix)
	e.must(e.rollsTo(1, 0))
	e.refusesWith(e.decides("alice", time.Hour, v1alpha1.KindApplication, "orders", "approve", struct{}{}), "change freeze sale")
	e.approvesStep("alice", time.Hour-time.Second, "alice (break-glass)")
	e.refusesWith(e.rollsTo(2, time.Hour), "change freeze sale")
	e.must(e.rollsTo(2, 2*time.Hour))
}

func TestAnApprovalThatIgnoresThePrecheckKeepsItsFormAtLevel4(t *testing.T) {
	c := &intentpb.Command{Operation: &intentpb.Command_Approve{Approve: &intentpb.Approve{Approver: "alice", IgnorePrecheck: true}}}
	old := withSale(t).View().Compatible(c)
	if beyond(c, 4) == nil || beyond(old, 4) != nil || old.GetApprove().GetApprover() != "alice" {
		t.Errorf("got %v, want the approval without the new field", old)
	}
}
