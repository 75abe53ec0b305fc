package intent

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
	kjson "sigs.k8s.io/json"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/unitization/switchover"
)

// This file carries out the commands of the kinds that act. Their rules are in federation/internal/controllers.

const (
	// maxOwned is the largest number of objects that one step creates.
	maxOwned = 64
	// maxActor is the largest size of all fields of an actor together, in bytes.
	maxActor = 64 << 10
)

func checkUpdateStatus(u *intentpb.UpdateStatus) error {
	err := errors.Join(checkSubject(u), checkID("uid", u.GetUid()), checkValue(u.GetStatus()),
		positive("expect_revision", u.GetExpectRevision(), "the revision of the object that the status follows"))
	if n := len(u.GetOwned()); n > maxOwned {
		return fmt.Errorf("owned: %d objects: must be at most %d", n, maxOwned)
	}
	for _, owned := range u.GetOwned() {
		err = errors.Join(err, checkSubject(owned), checkValue(owned.GetValue()))
	}
	return err
}

func checkAct(a *intentpb.Act) error {
	return errors.Join(checkSubject(a), checkID("uid", a.GetUid()), named("action", a.GetAction()), checkValue(a.GetBody()))
}

func checkActor(a *intentpb.Actor) error {
	if size := len(a.GetUser()) + len(a.GetReason()) + len(a.GetImpersonated()) + len(strings.Join(a.GetGroups(), " ")); size > maxActor {
		return fmt.Errorf("actor %.64q: the name and the groups have %d bytes: must have at most %d", a.GetUser(), size, maxActor)
	}
	return nil
}

// acting returns the rules of a kind, or nil if it doesn't act.
func (f *FSM) acting(kind string) *contract.Any {
	for _, k := range f.config.acting {
		if k.Name == kind {
			return k
		}
	}
	return nil
}

// Admit returns why the rules of an object's kind would refuse to create it now. The API server calls it, so that a dry run gets the
// same answer as a write.
func (f *FSM) Admit(object v1alpha1.Object, now time.Time) field.ErrorList {
	if k := f.acting(v1alpha1.KindOf(object)); k != nil {
		return k.Admit(f.View(), object.DeepCopyObject().(v1alpha1.Object), nil, now)
	}
	return nil
}

// Plan returns the shards and the stores that a switchover would move, or what is wrong with it.
func (v View) Plan(spec v1alpha1.SwitchoverSpec) (moves []v1alpha1.PlannedMove, stores []string, errs field.ErrorList) {
	plan, problems := switchover.MakePlan(World(v), v.ownership, request(&v1alpha1.Switchover{Spec: spec}))
	for _, s := range plan.Stores {
		stores = append(stores, s.Store)
	}
	return plannedMoves(plan), stores, fieldErrors(problems)
}

// World is the function World, for controllers.
func (v View) World() switchover.World { return World(v) }

// Deadline is the function Deadline, for controllers.
func (View) Deadline(o *v1alpha1.Switchover) time.Time { return Deadline(o) }

func (e *entry) view() View { return e.state.view() }

// target returns the stored object that a command names.
func (e *entry) target(kind, name, uid string) (*Object, field.ErrorList) {
	if e.f.acting(kind) == nil {
		return nil, field.ErrorList{field.Invalid(kindPath, kind, "must be a kind that acts")}
	}
	return e.named(kind, name, uid)
}

// named is target for any kind that has a description.
func (e *entry) named(kind, name, uid string) (*Object, field.ErrorList) {
	stored, ok := e.state.get(kind, name)
	if !ok || string(stored.decoded.GetUID()) != uid {
		return nil, field.ErrorList{notFound(namePath, name,
			"there is no such "+v1alpha1.Describe(kind).Called().Words()+", or it was created again")}
	}
	return stored, nil
}

// decodeStrictly decodes JSON, and refuses unknown and repeated fields.
func decodeStrictly(name string, value []byte, into any) field.ErrorList {
	strict, err := kjson.UnmarshalStrict(value, into, kjson.DisallowDuplicateFields, kjson.DisallowUnknownFields)
	if err = errors.Join(append(strict, err)...); err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath(name), err.Error())}
	}
	return nil
}

// applyStep carries out a step that the leader has decided. referenced says that the owned objects must name their owner.
func (e *entry) applyStep(u *intentpb.UpdateStatus, referenced bool) Result {
	stored, errs := e.target(u.GetKind(), u.GetName(), u.GetUid())
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	if stored.Revision != u.GetExpectRevision() {
		return e.lost(stored)
	}
	step := contract.Step[v1alpha1.Object]{Proposed: v1alpha1.New(stored.Kind), Waits: u.GetWaits(), At: e.at}
	for _, owned := range u.GetOwned() {
		step.Owned = append(step.Owned, owned.GetName())
	}
	next := copied(stored)
	if errs = decodeStrictly("status", u.GetStatus(), v1alpha1.Describe(stored.Kind).StatusOf(step.Proposed)); len(errs) == 0 {
		errs = e.f.acting(stored.Kind).Step(e.view(), next.decoded, step)
	}
	if len(errs) == 0 && e.f.acting(stored.Kind).Finished(next.decoded) {
		return e.delete(&intentpb.Delete{Kind: stored.Kind, Name: stored.Name, ExpectRevision: stored.Revision})
	}
	var created []*Object
	if len(errs) == 0 {
		created, errs = e.createOwned(stored, u.GetOwned(), referenced)
	}
	return e.storeStatus(errs, stored, next, created)
}

// applyAct carries out a decision of an operator.
func (e *entry) applyAct(a *intentpb.Act, by string) Result {
	target := e.target
	if a.GetKind() == v1alpha1.KindEstate { // it has an action, but no controller
		target = e.named
	}
	stored, errs := target(a.GetKind(), a.GetName(), a.GetUid())
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	actions := v1alpha1.Describe(stored.Kind).Decisions()
	if actions[a.GetAction()] == nil {
		return e.refuse(field.ErrorList{field.NotSupported(field.NewPath("action"), a.GetAction(), slices.Sorted(maps.Keys(actions)))})
	}
	body := actions[a.GetAction()]()
	if errs = decodeStrictly("body", a.GetBody(), body); len(errs) == 0 {
		errs = v1alpha1.ValidateAction(a.GetAction(), body)
	}
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	if glass, ok := body.(*v1alpha1.BreakGlassRequest); ok {
		return e.breakGlass(stored, glass)
	}
	return e.act(stored, a.GetAction(), body, by)
}

// storeStatus ends a command that has written a status into next, a copy of stored. If nothing has changed, it takes no revision.
func (e *entry) storeStatus(errs field.ErrorList, stored, next *Object, created []*Object) Result {
	if len(errs) > 0 {
		return e.refuse(errs)
	}
	if len(created) == 0 && v1alpha1.StatusEqual(next.decoded, stored.decoded) {
		return Result{OK: true, Revision: e.state.revision, Current: stored}
	}
	next.Value = setStatus(next.Value, v1alpha1.Describe(next.Kind).StatusOf(next.decoded))
	e.affect(next, stored.decoded)
	if behaviourOf(next.Kind).status != nil { // the step may have changed the ownership that the status shows
		next = e.written(next)
	}
	e.statusUpdates = append(e.statusUpdates, next)
	result := e.finish(e.validateSizes(append([]*Object{next}, created...)), nil, nil)
	if result.OK {
		e.tend(next)
		for _, object := range created {
			e.put(object, nil, false)
		}
		result.Revision, result.Current = e.state.revision, next
	}
	return result
}

// recordsOf returns the records that the rules of its kind give an object, which may be nil.
func (f *FSM) recordsOf(object *Object) []feed.Change {
	if object == nil || f.acting(object.Kind) == nil {
		return nil
	}
	return f.acting(object.Kind).Records(object.decoded)
}

// actingChanges returns the records of kinds that act which the entry adds, changes or deletes.
func (e *entry) actingChanges() (changes []feed.Change) {
	for _, event := range e.events {
		before, was := e.f.recordsOf(event.Prev), map[string][]byte{}
		for _, r := range before {
			was[key(r.Kind, r.Key)] = r.Value
		}
		for _, r := range e.f.recordsOf(event.Object) {
			if !bytes.Equal(r.Value, was[key(r.Kind, r.Key)]) {
				changes = append(changes, r)
			}
			delete(was, key(r.Kind, r.Key))
		}
		for _, r := range before {
			if _, gone := was[key(r.Kind, r.Key)]; gone {
				changes = append(changes, feed.Change{Kind: r.Kind, Key: r.Key})
			}
		}
	}
	return changes
}
