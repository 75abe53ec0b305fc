package registry

import (
	"context"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/actor"
)

// stampPause records in a new or changed pause of the controllers which user requested it, and when. So no user can
// pause in the name of another, or for longer than a pause lasts. Old is nil for a creation.
func stampPause(ctx context.Context, object, old v1alpha1.Object, now time.Time) {
	if estate, ok := object.(*v1alpha1.Estate); ok && changesAnnotation(object, old, v1alpha1.PauseAnnotation) {
		estate.Annotations[v1alpha1.PauseAnnotation] = v1alpha1.Pause{By: callerOf(ctx), Since: now}.String()
	}
}

// changesAnnotation reports whether an object has an annotation that is new or has another value than before. Old is
// nil for a creation.
func changesAnnotation(object, old v1alpha1.Object, name string) bool {
	value, asked := object.GetAnnotations()[name]
	if !asked || old == nil {
		return asked
	}
	was, had := old.GetAnnotations()[name]
	return !had || was != value
}

// callerOf returns the name of the user who sent a request.
func callerOf(ctx context.Context) string {
	if user, ok := actor.User(ctx); ok && user.GetName() != "" {
		return user.GetName()
	}
	return "unknown"
}
