package intent

import (
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// Object is a stored object at one revision. It is shared and immutable: callers must not change Value.
type Object struct {
	Kind, Name string
	// Value is the object's JSON as it was proposed, except for a status that the state machine writes. It has no
	// resourceVersion.
	Value []byte
	// Revision is the revision of the last change. It is the object's resourceVersion.
	Revision uint64
	// Created is the revision of the creation.
	Created uint64
	// decoded is Value in its Go type. It is nil for an unchecked kind.
	decoded v1alpha1.Object
}

// Event is one change of one object.
type Event struct {
	// Revision is the revision of this change. No two events have the same one.
	Revision   uint64
	Kind, Name string
	// Object is the object after the change. It is nil for a deletion.
	Object *Object
	// Prev is the object before the change. It is nil for a creation.
	Prev *Object
	// after holds the objects of the kind after the change. The history sets it, for lists at an exact revision.
	after tree[*Object]
	// statusOnly is true if the state machine changed only the status.
	statusOnly bool
}

// Deleted reports whether the change deleted the object.
func (e Event) Deleted() bool { return e.Object == nil }

// Declared returns the object in its Go type, which the caller must not change. It returns nil if there is no object,
// or if the kind is unchecked.
func (o *Object) Declared() v1alpha1.Object {
	if o == nil {
		return nil
	}
	return o.decoded
}

// size returns the bytes of the object's JSON, or 0 if there is no object.
func (o *Object) size() int {
	if o == nil {
		return 0
	}
	return len(o.Value)
}

func (o *Object) proto() *intentpb.Object {
	return &intentpb.Object{Kind: o.Kind, Name: o.Name, Value: o.Value, Revision: o.Revision, Created: o.Created}
}

func objectFromProto(m *intentpb.Object) *Object {
	return &Object{
		Kind: m.GetKind(), Name: m.GetName(), Value: m.GetValue(), Revision: m.GetRevision(), Created: m.GetCreated(),
	}
}
