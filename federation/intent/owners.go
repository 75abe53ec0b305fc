package intent

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/unitization/switchover"
)

// createOwned checks the objects that a step of owner creates, and returns them with their status. The caller stores them.
func (e *entry) createOwned(owner *Object, all []*intentpb.Create, referenced bool) ([]*Object, field.ErrorList) {
	rules := e.f.acting(owner.Kind)
	var created []*Object
	// Each object is checked against those before it, but nothing is stored until the whole command is accepted.
	defer func(before objects) { e.state.objects = before }(e.state.objects)
	for _, c := range all {
		path := field.NewPath(strings.ToLower(c.GetKind()))
		if rules.Owns[c.GetKind()] == 0 {
			return nil, field.ErrorList{field.NotSupported(field.NewPath("owned", "kind"), c.GetKind(), slices.Sorted(maps.Keys(rules.Owns)))}
		}
		if _, exists := e.state.get(c.GetKind(), c.GetName()); exists {
			return nil, field.ErrorList{field.Duplicate(path, c.GetName())}
		}
		object, errs := e.f.validateObject(&e.state, c.GetKind(), c.GetName(), c.GetValue(), nil)
		if len(errs) == 0 && referenced && !metav1.IsControlledBy(object.decoded, owner.decoded) {
			errs = field.ErrorList{field.Required(metadataPath.Child("ownerReferences"), "must name the owner as the controller")}
		}
		if len(errs) == 0 {
			errs = e.declare(object, nil)
		}
		if len(errs) > 0 {
			return nil, errs
		}
		approver, errs := rules.Own(e.view(), owner.decoded, e.written(object).decoded)
		if len(errs) == 0 && approver != "" {
			errs = e.approveOwned(object, approver)
		}
		if len(errs) == 0 {
			if ownsStatus(object.Kind) {
				object = e.written(object)
			}
			errs = e.validateDeclaration(object)
		}
		if len(errs) > 0 {
			return nil, errs
		}
		created, e.state.objects = append(created, object), e.state.with(object)
	}
	return created, nil
}

// approveOwned approves a new object in the name of its owner's approver.
func (e *entry) approveOwned(object *Object, approver string) (errs field.ErrorList) {
	if s := e.state.ownership.Switchovers[object.Name]; object.Kind == v1alpha1.KindSwitchover {
		return e.advance(switchover.Approve{Name: s.Name, UID: s.UID, Hash: s.Hash, Plan: s.Plan, Approver: approver})
	}
	if rules := e.f.acting(object.Kind); rules != nil {
		old := copied(object).decoded
		if errs = rules.Approve(e.view(), object.decoded, approver, e.at); len(errs) == 0 {
			e.affect(object, old)
		}
	}
	return errs
}

// byController is the reference of the kinds whose objects are tended by their owners.
func byController(o v1alpha1.Object) string {
	var uid types.UID
	if owner := metav1.GetControllerOfNoCopy(o); owner != nil {
		uid = owner.UID
	}
	return key(string(uid), o.GetName())
}

// tend lets the rules of a stored owner write the status of its objects, or delete those that nothing needs.
func (e *entry) tend(owner *Object) {
	rules := e.f.acting(owner.Kind)
	if rules.Tend == nil {
		return
	}
	view := e.view()
	for _, kind := range slices.Sorted(maps.Keys(rules.Owns)) {
		prefix := key(kind, key(string(owner.decoded.GetUID()), ""))
		view.objects.references.from(prefix, func(k, name string) bool {
			if !strings.HasPrefix(k, prefix) {
				return false
			}
			stored, _ := e.state.get(kind, name)
			next := copied(stored)
			switch keep := rules.Tend(view, owner.decoded, next.decoded); {
			case !keep && len(e.f.validateNotNeeded(&e.state, stored)) == 0:
				e.remove(stored)
			case !v1alpha1.StatusEqual(next.decoded, stored.decoded):
				next.Value = setStatus(next.Value, v1alpha1.Describe(kind).StatusOf(next.decoded))
				e.put(next, stored, true)
			}
			return true
		})
	}
}

// succeed creates the objects that a deleted one leaves behind. Their uids follow from its uid, so all servers get the same ones.
func (e *entry) succeed(deleted *Object) {
	for _, rules := range e.f.config.acting {
		object, ok := rules.Succeed(e.view(), deleted.decoded, e.at)
		if !ok {
			continue
		}
		object.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(rules.Name))
		sum := sha256.Sum256([]byte(key(rules.Name, string(deleted.decoded.GetUID()))))
		object.SetUID(types.UID(uuid.UUID(sum[:16]).String()))
		object.SetGeneration(1)
		object.SetCreationTimestamp(metav1.NewTime(e.at.Truncate(time.Second)))
		value, _ := json.Marshal(object) // the types of the API can always be encoded
		prev, _ := e.state.get(rules.Name, object.GetName())
		e.put(&Object{Kind: rules.Name, Name: object.GetName(), Value: value, decoded: object}, prev, false)
	}
}

// dependent is an object whose owner the entry deletes.
type dependent struct {
	kind, name string
	owner      types.UID
	deleted    bool
}

// findDependents adds the objects that a deleted one owns to e.dependents, and retires those that go with it. It returns an error
// if one of those can't be deleted. remaining is the state without the objects that are deleted so far.
func (e *entry) findDependents(owner *Object, remaining *state) (errs field.ErrorList) {
	rules := e.f.acting(owner.Kind)
	if rules == nil || e.state.members.level < actsFrom(owner.Kind) {
		return nil
	}
	uid := owner.decoded.GetUID()
	for _, kind := range slices.Sorted(maps.Keys(rules.Owns)) {
		remaining.scan(kind, "", func(o *Object) bool {
			references := o.decoded.GetOwnerReferences()
			if !slices.ContainsFunc(references, func(r metav1.OwnerReference) bool { return r.UID == uid }) {
				return true
			}
			d := dependent{kind: kind, name: o.Name, owner: uid, deleted: rules.Owns[kind] == contract.Deleted && len(references) == 1}
			e.dependents = append(e.dependents, d)
			if !d.deleted {
				return true
			}
			if errs = e.f.validateNotNeeded(remaining, o); len(o.decoded.GetFinalizers()) > 0 {
				errs = append(errs, field.Invalid(namePath, owner.Name, fmt.Sprintf("owns %s %q, which has finalizers: delete that first", kind, o.Name)))
			}
			if len(errs) == 0 {
				remaining.objects = remaining.without(o)
				errs = append(e.retire(o), e.findDependents(o, remaining)...)
			}
			return len(errs) == 0
		})
		if len(errs) > 0 {
			return errs
		}
	}
	return nil
}

// releaseDependents deletes the dependents, or removes their references to the owner.
func (e *entry) releaseDependents() {
	for _, d := range e.dependents {
		stored, _ := e.state.get(d.kind, d.name)
		if d.deleted {
			e.remove(stored)
			continue
		}
		next := copied(stored)
		kept := slices.DeleteFunc(next.decoded.GetOwnerReferences(), func(r metav1.OwnerReference) bool { return r.UID == d.owner })
		next.decoded.SetOwnerReferences(kept)
		next.Value = setMetadata(next.Value, "ownerReferences", kept)
		e.put(next, stored, true)
	}
}

// setMetadata replaces one field of the metadata in an object's JSON, and keeps every other byte.
func setMetadata(value []byte, name string, content any) []byte {
	var object struct {
		Metadata json.RawMessage `json:"metadata"`
	}
	encoded, _ := json.Marshal(content) // metadata can always be encoded
	err := json.Unmarshal(value, &object)
	if err == nil {
		encoded, err = splice(object.Metadata, name, encoded)
	}
	if err == nil {
		value, err = splice(value, "metadata", encoded)
	}
	if err != nil {
		panic(fmt.Sprintf("intent: the metadata of a valid object cannot be written: %v", err))
	}
	return value
}
