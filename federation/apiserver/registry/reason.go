package registry

import (
	"context"
	"reflect"

	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/actor"
)

// changeCause is the annotation in which users of Kubernetes say why they change an object.
const changeCause = "kubernetes.io/change-cause"

// noteCause makes a new change cause the actor's reason. An unchanged one describes an earlier change. old is nil for a creation.
func noteCause(ctx context.Context, object, old v1alpha1.Object) {
	if cause := object.GetAnnotations()[changeCause]; old == nil || cause != old.GetAnnotations()[changeCause] {
		actor.SetReason(ctx, cause)
	}
}

// noteReason makes the reason in the body of a decision the actor's reason.
func noteReason(ctx context.Context, body runtime.Object) {
	if reason := reflect.ValueOf(body).Elem().FieldByName("Reason"); reason.IsValid() {
		actor.SetReason(ctx, reason.String())
	}
}
