package v1alpha1

import (
	"fmt"
	"iter"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
)

// Lister is a Lookup that has the objects of every kind. The Lookups of servers implement it.
type Lister interface {
	Lookup
	// Objects returns all objects with the Go type of like, sorted by name. like may be a nil pointer: KindOf accepts that.
	Objects(like Object) iter.Seq[Object]
}

// List returns all objects of type O, sorted by name. It panics if lookup is not a Lister, because an empty result would let checks
// pass without evidence.
func List[O Object](lookup Lookup) iter.Seq[O] {
	var none O
	lister, ok := lookup.(Lister)
	if !ok {
		panic(notALister(lookup, none))
	}
	return func(yield func(O) bool) {
		for object := range lister.Objects(none) {
			if !yield(object.(O)) {
				return
			}
		}
	}
}

// Get returns the object of type O with this name. The Lookups of servers have an index for it. With others it searches List.
func Get[O Object](lookup Lookup, name string) (object O, ok bool) {
	if indexed, has := lookup.(interface {
		Object(like Object, name string) Object
	}); has {
		object, ok = indexed.Object(object, name).(O)
		return object, ok
	}
	for found := range List[O](lookup) {
		if found.GetName() == name {
			return found, true
		}
	}
	return object, false
}

// listOrLog is List for functions that have always accepted any Lookup. It logs an error instead of a panic.
func listOrLog[O Object](lookup Lookup) iter.Seq[O] {
	if _, ok := lookup.(Lister); ok {
		return List[O](lookup)
	}
	var none O
	utilruntime.HandleError(notALister(lookup, none))
	return func(func(O) bool) {}
}

func notALister(lookup Lookup, of Object) error {
	return fmt.Errorf("can't list the objects of type %T: %T must implement v1alpha1.Lister", of, lookup)
}
