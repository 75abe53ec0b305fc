package intent

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// affect adds to the entry what the change of an object that acts does to other objects.
func (e *entry) affect(object *Object, old v1alpha1.Object) {
	effects := e.f.acting(object.Kind).Effects(e.view(), object.decoded, old, e.at)
	for _, abort := range effects.Aborts {
		e.advance(abort) // a refused abort changes nothing
	}
	for _, name := range slices.Sorted(maps.Keys(effects.Drains)) {
		stored, _ := e.state.get(v1alpha1.KindCenter, name)
		next := copied(stored)
		center := next.decoded.(*v1alpha1.Center)
		delete(center.Annotations, v1alpha1.DrainAnnotation)
		if drain := effects.Drains[name]; drain != nil {
			metav1.SetMetaDataAnnotation(&center.ObjectMeta, v1alpha1.DrainAnnotation, drain.String())
		}
		next.Value = setMetadata(next.Value, "annotations", center.Annotations)
		e.drained = append(e.drained, next)
	}
	for _, name := range slices.Sorted(maps.Keys(effects.Joins)) {
		stored, _ := e.state.get(v1alpha1.KindStore, name)
		store := *stored.decoded.(*v1alpha1.Store)
		store.Status.ElasticJoined = effects.Joins[name] // the stored status follows from the ownership
		e.advance(declareStore(&store, e.state.members.level))
	}
	for _, name := range effects.Proofs {
		e.advance(switchover.RequireProof{Store: name}) // it is never refused
	}
	for _, changed := range effects.Statuses {
		stored, _ := e.state.get(v1alpha1.KindOf(changed), changed.GetName())
		next := *stored
		next.decoded = changed
		e.statusUpdates = append(e.statusUpdates, e.written(&next))
	}
}
