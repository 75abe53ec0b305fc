package intent

import (
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// checkConditions does the work of checkOperation for SetConditions.
func checkConditions(s *intentpb.SetConditions) error {
	if err := checkBatch("conditions", len(s.GetConditions())); err != nil {
		return err
	}
	for i, c := range s.GetConditions() {
		at := fmt.Sprintf("conditions[%d].", i)
		err := errors.Join(named(at+"kind", c.GetKind()), named(at+"name", c.GetName()), checkID(at+"uid", c.GetUid()),
			named(at+"type", c.GetType()), named(at+"reason", c.GetReason()), bounded(at+"message", c.GetMessage()))
		if err != nil {
			return err
		}
	}
	return nil
}

// setConditions writes the conditions that the leader reports into the status of objects. It ignores conditions that
// an object already has.
func (e *entry) setConditions(s *intentpb.SetConditions) field.ErrorList {
	changed := map[string]*Object{}
	for i, c := range s.GetConditions() {
		path := field.NewPath("conditions").Index(i)
		stored, ok := e.state.get(c.GetKind(), c.GetName())
		switch {
		case !v1alpha1.Reportable(c.GetKind(), c.GetType()):
			return field.ErrorList{field.Invalid(path.Child("type"), c.GetType(),
				fmt.Sprintf("must be a condition that the leader reports of kind %s", c.GetKind()))}
		case !ok:
			return field.ErrorList{notFound(path.Child("name"), c.GetName(), "must be the name of a declared "+c.GetKind())}
		case string(stored.decoded.GetUID()) != c.GetUid():
			return field.ErrorList{field.Invalid(path.Child("uid"), c.GetUid(),
				fmt.Sprintf("must be %q, that of %s %q", stored.decoded.GetUID(), c.GetKind(), c.GetName()))}
		}
		at := key(c.GetKind(), c.GetName())
		next := changed[at]
		if next == nil {
			next = copied(stored)
		}
		status := metav1.ConditionFalse
		if c.GetIsTrue() {
			status = metav1.ConditionTrue
		}
		condition := metav1.Condition{Type: c.GetType(), Status: status, Reason: c.GetReason(), Message: c.GetMessage()}
		if !v1alpha1.SetReported(next.decoded, condition, e.at) {
			continue
		}
		next.Value = setStatus(next.Value, v1alpha1.Describe(next.Kind).StatusOf(next.decoded))
		if changed[at] == nil {
			changed[at] = next
			e.statusUpdates = append(e.statusUpdates, next)
		}
	}
	return nil
}

// copied returns a copy of an object whose decoded form may be changed, except for the spec of an Application or a Release.
// Those are large, so all versions in the history share them.
func copied(stored *Object) *Object {
	next := *stored
	switch o := stored.decoded.(type) {
	case *v1alpha1.Application:
		next.decoded = &v1alpha1.Application{TypeMeta: o.TypeMeta, ObjectMeta: *o.ObjectMeta.DeepCopy(), Spec: o.Spec, Status: *o.Status.DeepCopy()}
	case *v1alpha1.Release:
		next.decoded = &v1alpha1.Release{TypeMeta: o.TypeMeta, ObjectMeta: *o.ObjectMeta.DeepCopy(), Spec: o.Spec, Status: *o.Status.DeepCopy()}
	default:
		next.decoded = o.DeepCopyObject().(v1alpha1.Object)
	}
	return &next
}

// hasConditions reports whether the estate's level is high enough for objects to have the condition Ready.
func (m membership) hasConditions() bool { return m.level >= v1alpha1.ConditionsLevel }

// setReady writes the condition Ready into an object that is about to be stored. It reports whether this changed the
// object.
func (e *entry) setReady(object *Object) bool {
	if object.decoded == nil || !e.state.members.hasConditions() || !v1alpha1.SetReady(object.decoded, e.at) {
		return false
	}
	object.Value = setStatus(object.Value, v1alpha1.Describe(object.Kind).StatusOf(object.decoded))
	return true
}

// withReady returns all objects. It is used when the estate reaches the level at which objects get the condition
// Ready.
func (e *entry) withReady() []*Object {
	var all []*Object
	for _, kind := range v1alpha1.Kinds() {
		e.state.scan(kind, "", func(stored *Object) bool {
			all = append(all, copied(stored))
			return true
		})
	}
	return all
}
