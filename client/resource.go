package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Resource is the client for one kind. T is a pointer to the type of the kind, and L is a pointer to the type of its list.
type Resource[T v1alpha1.Object, L runtime.Object] struct {
	client       *Client
	kind, plural string
	newObject    func() T
	newList      func() L
}

// resourceOf returns the client for a kind whose types are T and L.
func resourceOf[T v1alpha1.Object, L runtime.Object](c *Client, kind string) Resource[T, L] {
	d := v1alpha1.Describe(kind)
	return Resource[T, L]{
		client: c, kind: kind, plural: d.Called().Plural,
		newObject: func() T { return v1alpha1.New(kind).(T) },
		newList:   func() L { return d.EmptyList().(L) },
	}
}

// Get reads an object. With ResourceVersion "0" it reads the server's own copy, which may be old. That also works without a quorum.
func (r Resource[T, L]) Get(ctx context.Context, name string, options metav1.GetOptions) (T, error) {
	out := r.newObject()
	err := r.client.call(ctx, repeatable, func(ctx context.Context, c rest.Interface) error {
		return r.into(ctx, c.Get().Name(name), &options, out)
	})
	return r.result(out, "get", name, err)
}

// List reads all objects that the options select, or one page of them.
func (r Resource[T, L]) List(ctx context.Context, options metav1.ListOptions) (L, error) {
	out := r.newList()
	err := r.client.call(ctx, repeatable, func(ctx context.Context, c rest.Interface) error {
		return r.into(ctx, c.Get(), &options, out)
	})
	if err != nil {
		return out, fmt.Errorf("list %s: %w", r.plural, err)
	}
	return out, nil
}

// Create creates an object.
func (r Resource[T, L]) Create(ctx context.Context, object T, options metav1.CreateOptions) (T, error) {
	out := r.newObject()
	err := r.client.call(ctx, once, func(ctx context.Context, c rest.Interface) error {
		return r.into(ctx, c.Post().Body(r.typed(object)), &options, out)
	})
	return r.result(out, "create", object.GetName(), err)
}

// Update replaces an object. If the object has a resourceVersion, Update fails if the stored object has another one.
func (r Resource[T, L]) Update(ctx context.Context, object T, options metav1.UpdateOptions) (T, error) {
	out := r.newObject()
	err := r.client.call(ctx, once, func(ctx context.Context, c rest.Interface) error {
		return r.into(ctx, c.Put().Name(object.GetName()).Body(r.typed(object)), &options, out)
	})
	return r.result(out, "update", object.GetName(), err)
}

// Apply declares an object by server-side apply. options.FieldManager must be set. Fields that this manager owned and doesn't send
// any more are removed, unless another manager owns them too. A field with another value that another manager owns is a conflict,
// unless options.Force is set. Apply sends only the name, labels, annotations and spec of the object.
func (r Resource[T, L]) Apply(ctx context.Context, object T, options metav1.ApplyOptions) (T, error) {
	out := r.newObject()
	if options.FieldManager == "" {
		return r.result(out, "apply", object.GetName(), errors.New("options: fieldManager: must be set"))
	}
	body, err := r.declaration(object)
	if err != nil {
		return r.result(out, "apply", object.GetName(), err)
	}
	patch := options.ToPatchOptions()
	err = r.client.call(ctx, repeatable, func(ctx context.Context, c rest.Interface) error {
		return r.into(ctx, c.Patch(types.ApplyPatchType).Name(object.GetName()).Body(body), &patch, out)
	})
	return r.result(out, "apply", object.GetName(), err)
}

// Delete deletes an object.
func (r Resource[T, L]) Delete(ctx context.Context, name string, options metav1.DeleteOptions) error {
	err := r.client.call(ctx, once, func(ctx context.Context, c rest.Interface) error {
		return c.Delete().Resource(r.plural).Name(name).Body(&options).MaxRetries(0).Do(ctx).Error()
	})
	if err != nil {
		return fmt.Errorf("delete %s %q: %w", r.kind, name, err)
	}
	return nil
}

// Watch opens a watch at the first server that accepts it. The watch ends with ctx, with Stop, or with its connection. To continue
// it at any server, use the resourceVersion of the last event, which may be a bookmark, until the answer is 410 Gone.
func (r Resource[T, L]) Watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	options.Watch = true
	stream, err := r.client.open(ctx, func(ctx context.Context, c rest.Interface) (watch.Interface, error) {
		return c.Get().Resource(r.plural).VersionedParams(&options, r.client.parameters).MaxRetries(0).Watch(ctx)
	})
	if err != nil {
		return nil, fmt.Errorf("watch %s: %w", r.plural, err)
	}
	return stream, nil
}

func (r Resource[T, L]) into(ctx context.Context, request *rest.Request, options, out runtime.Object) error {
	return request.Resource(r.plural).VersionedParams(options, r.client.parameters).MaxRetries(0).Do(ctx).Into(out)
}

func (r Resource[T, L]) result(out T, verb, name string, err error) (T, error) {
	if err != nil {
		return out, fmt.Errorf("%s %s %q: %w", verb, r.kind, name, err)
	}
	return out, nil
}

// typed returns a copy of the object with its kind, which callers don't set.
func (r Resource[T, L]) typed(object T) runtime.Object {
	out := object.DeepCopyObject()
	out.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(r.kind))
	return out
}

func (r Resource[T, L]) declaration(object T) ([]byte, error) {
	encoded, err := json.Marshal(object)
	if err != nil {
		return nil, err
	}
	var whole struct {
		Spec json.RawMessage `json:"spec"`
	}
	if err := json.Unmarshal(encoded, &whole); err != nil {
		return nil, err
	}
	metadata := map[string]any{"name": object.GetName()}
	if labels := object.GetLabels(); len(labels) > 0 {
		metadata["labels"] = labels
	}
	if annotations := object.GetAnnotations(); len(annotations) > 0 {
		metadata["annotations"] = annotations
	}
	return json.Marshal(map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": r.kind, "metadata": metadata, "spec": whole.Spec,
	})
}

// decide posts a decision to a subresource, and returns the object after it.
func (r Resource[T, L]) decide(ctx context.Context, name, decision string, body runtime.Object) (T, error) {
	out := r.newObject()
	err := r.client.call(ctx, repeatable, func(ctx context.Context, c rest.Interface) error {
		request := c.Post().Name(name).SubResource(decision).Body(body)
		return r.into(ctx, request, &metav1.CreateOptions{}, out)
	})
	return r.result(out, decision, name, err)
}
