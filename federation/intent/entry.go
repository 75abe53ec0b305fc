package intent

import (
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/unitization/switchover"
)

// entry carries out one command on a copy of the state. Readers don't see the copy until the whole entry is
// published.
type entry struct {
	f *FSM
	// before is the ownership before the command.
	before switchover.State
	state  state
	// at is the time on the proposer's clock.
	at time.Time
	// events holds the changes of objects, in the order of their revisions. Each has its own revision.
	events []Event
	// reports holds the reports about stores in the command.
	reports []switchover.StoreReported
	// converged is the command if it ends a switchover, or else nil.
	converged *intentpb.Converged
	// owned is true if the entry changed the ownership state. Some of these changes appear in no object, such as
	// those of sessions and acknowledgements.
	owned bool
	// membersMoved is true if the entry changed servers, tokens, certificates or the level.
	membersMoved bool
	// certified holds the identities whose certificates the entry changed.
	certified []string
	// held is why withdrawals are held back, according to a SetLiveness command. It is nil if they aren't.
	held *intentpb.Held
	// statusUpdates holds further objects whose status the entry changed.
	statusUpdates []*Object
	// drained holds the Centers whose drain the entry changed as an effect of another object.
	drained []*Object
	// dependents holds the objects whose owner the entry deletes.
	dependents []dependent
	// actor is the user who asked for the command, or nil.
	actor *intentpb.Actor
	// approvals holds the new status.approvals of Switchovers, by name.
	approvals map[string][]v1alpha1.Approval
}

// execute carries out a command. The caller keeps the changed state only if the result is OK.
func (e *entry) execute(command *intentpb.Command) Result {
	if err := e.state.members.allowed(command); err != nil && !e.f.config.broken.has(brokenLevelGate) {
		return e.refuse(field.ErrorList{field.Forbidden(field.NewPath("kind"), err.Error())})
	}
	switch o := command.GetOperation().(type) {
	case *intentpb.Command_Create:
		return e.create(o.Create)
	case *intentpb.Command_Update:
		return e.update(o.Update)
	case *intentpb.Command_Delete:
		return e.delete(o.Delete)
	case *intentpb.Command_UpdateStatus:
		return e.applyStep(o.UpdateStatus, true)
	case *intentpb.Command_Act:
		return e.applyAct(o.Act, command.GetActor().GetUser())
	case *intentpb.Command_StepShift:
		return e.stepShift(o.StepShift)
	case *intentpb.Command_DecideShift:
		return e.decideShift(o.DecideShift)
	case *intentpb.Command_ChangeLease:
		return e.changeLease(o.ChangeLease, command.GetId())
	}
	return e.transition(command)
}

func (e *entry) create(c *intentpb.Create) Result {
	if current, ok := e.state.get(c.GetKind(), c.GetName()); ok {
		return e.lost(current)
	}
	object, errs := e.f.validateObject(&e.state, c.GetKind(), c.GetName(), c.GetValue(), nil)
	if len(errs) == 0 {
		errs = e.declare(object, nil)
	}
	return e.finish(errs, object, nil)
}

func (e *entry) update(u *intentpb.Update) Result {
	current, ok := e.state.get(u.GetKind(), u.GetName())
	if !ok || current.Revision != u.GetExpectRevision() {
		return e.lost(current)
	}
	object, errs := e.f.validateObject(&e.state, u.GetKind(), u.GetName(), u.GetValue(), current)
	if len(errs) == 0 {
		errs = e.declare(object, current)
	}
	return e.finish(errs, object, current)
}

func (e *entry) delete(d *intentpb.Delete) Result {
	current, ok := e.state.get(d.GetKind(), d.GetName())
	if !ok || current.Revision != d.GetExpectRevision() ||
		d.GetUid() != "" && current.decoded != nil && string(current.decoded.GetUID()) != d.GetUid() {
		return e.lost(current)
	}
	errs := e.f.validateNotNeeded(&e.state, current)
	if len(errs) == 0 {
		remaining := e.state
		remaining.objects = remaining.without(current)
		errs = append(e.retire(current), e.findDependents(current, &remaining)...)
	}
	return e.finish(errs, nil, current)
}

// lost returns the answer to a command that lost a race against another change.
func (e *entry) lost(current *Object) Result {
	return Result{Revision: e.state.revision, Current: current}
}

// refuse returns the answer to an invalid command, and restores the ownership.
func (e *entry) refuse(errs field.ErrorList) Result {
	e.state.ownership, e.state.expiries = e.before, e.f.state.expiries
	return Result{Revision: e.state.revision, Refused: refusals(errs)}
}

// finish ends a command. It first writes the other objects whose status shows the new ownership, and then the
// command's own object. So the revision in the result is the last one of the entry. Object is nil for a deletion, and
// prev for a creation. Both are nil for a command that isn't about one object.
func (e *entry) finish(errs field.ErrorList, object, prev *Object) Result {
	if len(errs) == 0 && (object != nil || prev != nil) {
		errs = e.controlWrite(object, prev)
	}
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	shown, errs := e.updateStatus(object, prev)
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	e.owned = !sameOwnership(e.before, e.state.ownership)
	for _, o := range e.drained {
		was, _ := e.state.get(o.Kind, o.Name)
		e.put(o, was, false)
	}
	for _, o := range append(shown, e.statusUpdates...) {
		was, _ := e.state.get(o.Kind, o.Name)
		e.put(o, was, true)
	}
	e.releaseDependents()
	added := false
	switch {
	case object != nil:
		added = e.put(object, prev, false)
	case prev != nil:
		e.succeed(prev)
		e.remove(prev)
	}
	if (e.owned || e.membersMoved) && len(e.events) == 0 && !e.f.config.broken.has(brokenSilentSessions) {
		e.step() // no object changed, but callers that wait for this change need a revision
	}
	result := Result{OK: true, Revision: e.state.revision}
	if object != nil && (added || ownsStatus(object.Kind)) {
		result.Current = object
	}
	return result
}

// step returns the revision for one more changed object. After 2³¹ changes the counter overflows into the bits of the
// incarnation. Revisions still grow then, and the next incarnation is chosen above them.
func (e *entry) step() uint64 {
	s := &e.state
	if e.f.config.broken.has(brokenOneRevision) && len(e.events) > 0 {
		return s.revision
	}
	s.revision++
	if e.f.config.broken.has(brokenRevisionIsIndex) {
		s.revision = s.incarnation<<revisionBits + s.applied
	}
	return s.revision
}

// put stores an object. It reports whether this changed the condition Ready from the proposed one.
func (e *entry) put(object, prev *Object, statusOnly bool) (added bool) {
	added = e.setReady(object)
	object.Revision = e.step()
	object.Created = object.Revision
	if prev != nil {
		object.Created = prev.Created
	}
	e.state.objects = e.state.with(object)
	if prev == nil && object.Kind == v1alpha1.KindCluster {
		e.setDeleted(object.Name, false)
	}
	e.events = append(e.events, Event{
		Revision: object.Revision, Kind: object.Kind, Name: object.Name, Object: object, Prev: prev, statusOnly: statusOnly,
	})
	return added
}

func (e *entry) remove(prev *Object) {
	revision := e.step()
	before := e.state.expiries
	e.state.objects = e.state.without(prev)
	if prev.Kind == v1alpha1.KindCluster {
		e.setDeleted(prev.Name, true)
	}
	if e.f.config.broken.has(brokenExpiryStays) {
		e.state.expiries = before
	}
	e.events = append(e.events, Event{
		Revision: revision, Kind: prev.Kind, Name: prev.Name, Prev: prev,
	})
}
