package imports

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/agents/kubernetes"
)

// Verb is what a Step does, as in a Role.
type Verb string

// The verbs of steps.
const (
	Create      Verb = "create"
	Patch       Verb = "patch"
	PatchStatus Verb = "patch status"
	Delete      Verb = "delete"
)

// Step is one request to the API server.
type Step struct {
	Verb   Verb
	Object metav1.Object
	// Patch is a JSON merge patch.
	Patch []byte
}

// Adopt gives an object the labels, annotations and owners that are wanted. It leaves those that others have added.
func Adopt(o, want metav1.Object) {
	labels, annotations := maps.Clone(o.GetLabels()), maps.Clone(o.GetAnnotations())
	if labels == nil {
		labels = map[string]string{}
	}
	if annotations == nil && len(want.GetAnnotations()) > 0 {
		annotations = map[string]string{}
	}
	maps.Copy(labels, want.GetLabels())
	maps.Copy(annotations, want.GetAnnotations())
	o.SetLabels(labels)
	o.SetAnnotations(annotations)
	owners := slices.Clone(o.GetOwnerReferences())
	for _, owner := range want.GetOwnerReferences() {
		if at := slices.IndexFunc(owners, func(r metav1.OwnerReference) bool { return r.Kind == owner.Kind && r.Name == owner.Name }); at >= 0 {
			owners[at] = owner
		} else {
			owners = append(owners, owner)
		}
	}
	o.SetOwnerReferences(owners)
}

// Change adds a step if an object differs.
func Change(verb Verb, before, after metav1.Object, all *[]Step) {
	if equality.Semantic.DeepEqual(before, after) {
		return
	}
	was, err := runtime.DefaultUnstructuredConverter.ToUnstructured(before)
	var is map[string]any
	if err == nil {
		is, err = runtime.DefaultUnstructuredConverter.ToUnstructured(after)
	}
	if err != nil {
		panic(fmt.Sprintf("%T: %v", before, err)) // these types always convert
	}
	differs := difference(was, is)
	if len(differs) == 0 {
		return
	}
	// Somebody else may have changed it since.
	metadata, _ := differs["metadata"].(map[string]any)
	if metadata == nil {
		metadata = map[string]any{}
		differs["metadata"] = metadata
	}
	metadata["resourceVersion"] = before.GetResourceVersion()
	encoded, err := json.Marshal(differs)
	if err != nil {
		panic(err) // it was made from JSON's types
	}
	*all = append(*all, Step{Verb: verb, Object: after, Patch: encoded})
}

// difference is the JSON merge patch (RFC 7386) that makes one object another.
func difference(before, after map[string]any) map[string]any {
	differs := map[string]any{}
	for key := range before {
		if _, stays := after[key]; !stays {
			differs[key] = nil
		}
	}
	for key, is := range after {
		was, known := before[key]
		a, both := was.(map[string]any)
		b, maps := is.(map[string]any)
		switch {
		case both && maps:
			if inner := difference(a, b); len(inner) > 0 {
				differs[key] = inner
			}
		case !known || !reflect.DeepEqual(was, is):
			differs[key] = is
		}
	}
	return differs
}

// Client is what Send needs of a typed client.
type Client[T metav1.Object] interface {
	Create(context.Context, T, metav1.CreateOptions) (T, error)
	Patch(context.Context, string, types.PatchType, []byte, metav1.PatchOptions, ...string) (T, error)
	Delete(context.Context, string, metav1.DeleteOptions) error
}

// Send sends the request of a step. o is its object, in the type of the client.
func Send[T metav1.Object](ctx context.Context, to Client[T], o T, s Step) (err error) {
	switch s.Verb {
	case Create:
		_, err = to.Create(ctx, o, metav1.CreateOptions{FieldManager: kubernetes.Manager})
	case Patch:
		_, err = to.Patch(ctx, o.GetName(), types.MergePatchType, s.Patch, metav1.PatchOptions{FieldManager: kubernetes.Manager})
	case PatchStatus:
		_, err = to.Patch(ctx, o.GetName(), types.MergePatchType, s.Patch, metav1.PatchOptions{FieldManager: kubernetes.Manager}, "status")
	case Delete:
		uid := o.GetUID()
		err = to.Delete(ctx, o.GetName(), metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid}})
		if apierrors.IsNotFound(err) {
			return nil // Kubernetes deletes what a deleted import owns
		}
	}
	return err
}
