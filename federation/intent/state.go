package intent

import (
	"iter"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/internal/foundation/audit"
	"pentad.dev/pentad/unitization/switchover"
)

// revisionBits is the number of bits of a revision's counter. The bits above it are the incarnation.
const revisionBits = 31

// maxIncarnation keeps revisions within 63 bits, the largest size that API clients can parse.
const maxIncarnation = 1<<32 - 1

// emptyRevision is the revision before the first command. It isn't 0, because a resourceVersion of 0 has a special
// meaning for API clients.
const emptyRevision = 1

// state is everything that commands read and change, except the answers. It is a value: a copy keeps the state of
// that moment.
type state struct {
	// incarnation is 0 before the first command.
	incarnation uint64
	revision    uint64
	// applied is the Raft index of the last command.
	applied uint64
	objects
	// ownership decides which cells and stores may accept writes. The status of Stores, Unitizations and Switchovers
	// shows it.
	ownership switchover.State
	members   membership
	// identities holds the known and the revoked certificates.
	identities identities
	// leases holds the leases of jobs, by joblease.Key.
	leases tree[*leasepb.Lease]
	trail  audit.Trail
}

func newState() state {
	return state{revision: emptyRevision, objects: newObjects(), members: membership{level: firstLevel}}
}

// objects holds all objects, with indexes to check the references between them. It is immutable, and implements
// v1alpha1.Lookup.
type objects struct {
	// tree holds the objects by kind, a NUL byte, and name.
	tree tree[*Object]
	// references holds the names of objects by what they refer to. See referenceKey.
	references   tree[string]
	world        *lazyWorld
	expiries     expiries
	applications applications
	tenants      tenants
}

func newObjects() objects {
	return objects{world: &lazyWorld{}}
}

func key(kind, name string) string { return kind + "\x00" + name }

func (o objects) get(kind, name string) (*Object, bool) { return o.tree.get(key(kind, name)) }

// with returns a copy of o in which an object is added or replaced.
func (o objects) with(object *Object) objects {
	tree, prev, replaced := o.tree.with(key(object.Kind, object.Name), object)
	next := objects{tree: tree, references: o.references, world: o.worldAfter(prev, object), expiries: o.expiries, applications: o.applications.after(prev, object)}
	next.tenants = o.tenants.after(prev, object)
	k := referenceKey(object)
	if replaced {
		if was := referenceKey(prev); was != k {
			next = next.unrefer(was)
		} else {
			return next
		}
	}
	if k != "" {
		next.references, _, _ = next.references.with(k, object.Name)
	}
	return next
}

// without returns a copy of o without an object, which must be in o.
func (o objects) without(object *Object) objects {
	tree := o.tree.without(key(object.Kind, object.Name))
	next := objects{tree: tree, references: o.references, world: o.worldAfter(object, nil), expiries: o.expiries, applications: o.applications.after(object, nil)}
	next.tenants = o.tenants.after(object, nil)
	if object.Kind == v1alpha1.KindCluster {
		next.expiries = o.expiries.without(object.Name)
	}
	return next.unrefer(referenceKey(object))
}

func (o objects) unrefer(reference string) objects {
	if reference != "" {
		o.references = o.references.without(reference)
	}
	return o
}

// referenceKey returns the key by which an object is found in references. It is empty if the kind has no such key.
func referenceKey(object *Object) string {
	reference := behaviourOf(object.Kind).reference
	if reference == nil {
		return ""
	}
	return object.Kind + "\x00" + reference(object.decoded)
}

// scan calls fn for the objects of a kind, sorted by name, from start on, until fn returns false.
func (o objects) scan(kind, start string, fn func(*Object) bool) {
	o.tree.walk(key(kind, start), func(_ []byte, object *Object) bool { return object.Kind == kind && fn(object) })
}

// Center implements v1alpha1.Lookup.
func (o objects) Center(name string) (*v1alpha1.Center, bool) {
	return find[*v1alpha1.Center](o, v1alpha1.KindCenter, name)
}

// Centers implements v1alpha1.Lookup.
func (o objects) Centers() iter.Seq[*v1alpha1.Center] {
	return decoded[*v1alpha1.Center](o, v1alpha1.KindCenter)
}

// Policies implements v1alpha1.Lookup.
func (o objects) Policies() iter.Seq[*v1alpha1.ServicePolicy] {
	return decoded[*v1alpha1.ServicePolicy](o, v1alpha1.KindServicePolicy)
}

// ClusterIn implements v1alpha1.Lookup.
func (o objects) ClusterIn(center string) (cluster string, ok bool) {
	prefix := v1alpha1.KindCluster + "\x00" + center + "\x00"
	o.references.from(prefix, func(k, name string) bool {
		if ok = strings.HasPrefix(k, prefix); ok {
			cluster = name
		}
		return false
	})
	return cluster, ok
}

// PolicyOf implements v1alpha1.Lookup.
func (o objects) PolicyOf(service string) (string, bool) {
	return o.references.get(v1alpha1.KindServicePolicy + "\x00" + service)
}

func decoded[T v1alpha1.Object](o objects, kind string) iter.Seq[T] {
	return func(yield func(T) bool) {
		o.scan(kind, "", func(object *Object) bool {
			d, ok := object.decoded.(T)
			return !ok || yield(d)
		})
	}
}
