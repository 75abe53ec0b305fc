package intent

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
)

// declared is the part of an object that the intent feed contains: what relays and agents act on. It omits the
// status, managed fields, most annotations and timestamps, so that changes of them cause no work.
type declared struct {
	metav1.TypeMeta `json:",inline"`
	Metadata        declaredMeta `json:"metadata"`
	Spec            any          `json:"spec"`
}

type declaredMeta struct {
	Name       string            `json:"name"`
	UID        types.UID         `json:"uid"`
	Generation int64             `json:"generation"`
	Labels     map[string]string `json:"labels,omitempty"`
	// Annotations contains only v1alpha1.DrainAnnotation. It isn't part of a center's spec, but relays act on it.
	Annotations map[string]string `json:"annotations,omitempty"`
}

// drainOf returns the drain of a center. It returns an empty string if there is none, or for other kinds.
func drainOf(object v1alpha1.Object) string {
	if center, ok := object.(*v1alpha1.Center); ok {
		if drain, drained := center.Drained(); drained {
			return drain.String()
		}
	}
	return ""
}

// declaration returns the value of an object's feed record. It is JSON that decodes into the kind's Go type.
func (f *FSM) declaration(object *Object) []byte {
	return f.declarationAt(object, f.state.members.level)
}

// declarationAt returns the declaration at a level of the estate.
func (f *FSM) declarationAt(object *Object, level uint32) []byte {
	if f.config.broken.has(brokenFeedSpecs) {
		return object.Value
	}
	d := declared{
		TypeMeta: metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: object.Kind},
		Metadata: declaredMeta{
			Name:       object.Name,
			UID:        object.decoded.GetUID(),
			Generation: object.decoded.GetGeneration(),
			Labels:     object.decoded.GetLabels(),
		},
		Spec: specInForce(object),
	}
	if drain := drainOf(object.decoded); drain != "" && level >= v1alpha1.DrainLevel {
		d.Metadata.Annotations = map[string]string{v1alpha1.DrainAnnotation: drain}
	}
	encoded, err := json.Marshal(d)
	if err != nil {
		panic(fmt.Sprintf("intent: %s %q: the declaration cannot be encoded: %v", object.Kind, object.Name, err))
	}
	return encoded
}

// sameDeclaration reports whether two objects of one name have the same declaration, byte for byte. It doesn't encode
// them, because most changes are outside the declaration. It may return false for two equal declarations.
func sameDeclaration(a, b *Object, level uint32) bool {
	x, y := a.decoded, b.decoded
	if x == nil || y == nil || x.GetUID() != y.GetUID() || x.GetGeneration() != y.GetGeneration() ||
		!maps.Equal(x.GetLabels(), y.GetLabels()) || level >= v1alpha1.DrainLevel && drainOf(x) != drainOf(y) {
		return false
	}
	return reflect.DeepEqual(specInForce(a), specInForce(b))
}

// specInForce returns the spec for the feed. A Store's spec changes when its elastic member joins or retires, so agents fetch new tasks.
func specInForce(object *Object) any {
	decoded := object.decoded
	if store, ok := decoded.(*v1alpha1.Store); ok {
		decoded = store.InForce()
	}
	return v1alpha1.Describe(object.Kind).SpecOf(decoded)
}

// position returns the feed's position. It is unknown before the first command.
func (s *state) position() feed.Position {
	if s.incarnation == 0 {
		return feed.Position{}
	}
	return feed.Position{Incarnation: s.incarnation, Seq: s.revision}
}

// restartFeed fills the feed from the state. No older changes are known, so the floor is the present revision.
func (f *FSM) restartFeed() {
	var whole []feed.Change
	for _, kind := range v1alpha1.Kinds() {
		if !inFeed(kind) {
			continue
		}
		f.state.scan(kind, "", func(object *Object) bool {
			whole = append(whole, feed.Change{Kind: kind, Key: object.Name, Value: f.declaration(object)})
			return true
		})
	}
	for _, kind := range f.config.acting {
		f.state.scan(kind.Name, "", func(object *Object) bool {
			whole = append(whole, kind.Records(object.decoded)...)
			return true
		})
	}
	o := f.state.ownership
	for _, name := range touched(nil, o.Maps) {
		whole = append(whole, ownershipChange(name, o.Maps[name]))
	}
	for _, name := range touched(nil, o.Stores) {
		if o.Stores[name].Order != nil {
			whole = append(whole, orderChange(name, o.Stores[name]))
		}
	}
	whole = append(whole, expiries(nil).livenessChanges(f.state.expiries)...)
	f.state.identities.known.from("", func(name string, _ *intentpb.Identity) bool {
		if change := f.state.identities.change(name); change.Value != nil {
			whole = append(whole, change)
		}
		return true
	})
	whole = append(whole, levelChanges(0, f.state.members.level)...)
	if f.config.broken.has(brokenFeedRestart) && !f.feed.Position().IsZero() {
		_ = f.feed.CommitAt(f.state.position(), whole...)
		return
	}
	if err := f.feed.Restart(f.state.position(), whole); err != nil {
		panic(fmt.Sprintf("intent: cannot restart the feed at revision %d: %v", f.state.revision, err))
	}
}

// same reports whether the feed contains the changes already.
func (f *FSM) same(changes []feed.Change) bool {
	for _, c := range changes {
		record, ok := f.feed.Get(c.Kind, c.Key)
		if ok != (c.Value != nil) || ok && string(record.Value) != string(c.Value) {
			return false
		}
	}
	return true
}
