package intent

import (
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/internal/control/changecontrol"
	"pentad.dev/pentad/unitization/switchover"
)

// This file applies the rules of package changecontrol to the writes and decisions of users.

func (v View) control(user string, groups []string, at time.Time) changecontrol.Request {
	return changecontrol.Request{Lookup: v.Lookup(), Incarnation: v.Incarnation(), User: user, Groups: groups, At: at}
}

// ControlWrite returns why change control refuses that object replaces old. One of them may be nil. It may write the object's status. A
// write without an actor is Pentad's own, and passes.
func (v View) ControlWrite(actor *intentpb.Actor, object, old v1alpha1.Object, at time.Time) field.ErrorList {
	if actor == nil {
		return nil
	}
	return v.control(actor.GetUser(), actor.GetGroups(), at).Write(object, old)
}

// ControlDecision returns why change control refuses a decision about an object. It doesn't apply the rules of the object's kind.
func (v View) ControlDecision(actor *intentpb.Actor, object v1alpha1.Object, action string, body runtime.Object, at time.Time) field.ErrorList {
	if action == v1alpha1.EstateBreakGlass {
		return nil
	}
	return v.control(actor.GetUser(), actor.GetGroups(), at).Decide(object, action, body).Refused
}

func (e *entry) controlWrite(object, prev *Object) field.ErrorList {
	return e.view().ControlWrite(e.actor, object.Declared(), prev.Declared(), e.at)
}

// act carries out a decision about an object of a kind that acts. A first approval is tried on a copy, so it gets the same errors as the second.
func (e *entry) act(stored *Object, action string, body runtime.Object, by string) Result {
	verdict := e.view().control(by, e.actor.GetGroups(), e.at).Decide(stored.decoded, action, body)
	next := copied(stored)
	errs := e.f.acting(stored.Kind).Act(e.view(), next.decoded, contract.Action{Name: action, Body: body, By: verdict.By, At: e.at})
	if len(errs) > 0 || !verdict.Stores && v1alpha1.StatusEqual(next.decoded, stored.decoded) {
		return e.storeStatus(errs, stored, next, nil)
	}
	if verdict.Waits {
		next = copied(stored)
	}
	verdict.Record(next.decoded)
	return e.storeStatus(verdict.Refused, stored, next, nil)
}

// approvePlan does the work of act for the approval of a Switchover.
func (e *entry) approvePlan(o *v1alpha1.Switchover, a *intentpb.Approve, plan switchover.Plan) field.ErrorList {
	body := &v1alpha1.SwitchoverApproval{IgnorePrecheck: a.GetIgnorePrecheck()}
	verdict := e.view().control(a.GetApprover(), e.actor.GetGroups(), e.at).Decide(o, "approve", body)
	errs := e.advance(switchover.Approve{Name: o.Name, UID: a.GetUid(), Hash: a.GetPlanHash(), Approver: verdict.By, Plan: plan})
	if len(errs) > 0 || sameOwnership(e.before, e.state.ownership) {
		return errs
	}
	e.approvals = map[string][]v1alpha1.Approval{o.Name: verdict.Approvals}
	if verdict.Waits {
		e.state.ownership = e.before
		stored, _ := e.state.get(v1alpha1.KindSwitchover, o.Name)
		e.statusUpdates = append(e.statusUpdates, e.written(stored))
	}
	return verdict.Refused
}

// approvalsOf returns the approvals of a Switchover after this entry.
func (e *entry) approvalsOf(o *v1alpha1.Switchover) []v1alpha1.Approval {
	if next, changed := e.approvals[o.Name]; changed {
		return next
	}
	return o.Status.Approvals
}

// breakGlass begins or ends the actor's break-glass.
func (e *entry) breakGlass(estate *Object, body *v1alpha1.BreakGlassRequest) Result {
	all, errs := e.view().control(e.actor.GetUser(), e.actor.GetGroups(), e.at).BreakGlass(body)
	next := e.setGlasses(estate, all)
	result := e.finish(append(errs, e.validateSizes(e.statusUpdates)...), nil, nil)
	if result.OK {
		result.Current = next
	}
	return result
}

func (e *entry) setGlasses(estate *Object, all []v1alpha1.BrokenGlass) *Object {
	next := copied(estate)
	next.decoded.(*v1alpha1.Estate).Status.BreakGlass = all
	next = e.written(next)
	e.statusUpdates = append(e.statusUpdates, next)
	return next
}

// withdrawUser drops the first approvals of a revoked user. It also ends their break-glass, which may keep a rollout going in a freeze.
func (e *entry) withdrawUser(user string) {
	view := e.view()
	for object, verdict := range changecontrol.Withdraw(view.Lookup(), user) {
		stored, _ := e.state.get(v1alpha1.KindOf(object), object.GetName())
		next := copied(stored)
		verdict.Record(next.decoded)
		e.statusUpdates = append(e.statusUpdates, e.written(next))
	}
	if changecontrol.Glass(view.Lookup(), user, e.at) != nil {
		estate, _ := e.state.get(v1alpha1.KindEstate, v1alpha1.EstateName)
		all, _ := view.control(user, nil, e.at).BreakGlass(&v1alpha1.BreakGlassRequest{End: true}) // an end is never refused
		e.setGlasses(estate, all)
	}
}
