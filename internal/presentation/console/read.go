package console

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
)

// watchFor is the life of a watch. The next one begins only if a page still needs it.
const watchFor = 5 * time.Minute

// read returns a measurement, which fetch reads every 0.5 to 2 s for all pages that use the same key. It is also read after each change of the
// objects that the page has asked for before. If the server fails, read returns the last value, and the page shows its age.
//
// The caller must not change the value. fetch outlives the request, so it must not use v.
func read[T any](v *view, key string, fetch func(context.Context, *client.Client) (T, error)) (T, error) {
	s := v.console.source
	e, r := s.use(reflect.TypeFor[T]().String()+" "+key, s.pace.poll, v.deadline, polling(fetch))
	if r.at.Before(v.lastEvent) {
		select {
		case e.again <- struct{}{}:
		default:
		}
	}
	return valueOf[T](v, e, r)
}

func polling[T any](fetch func(context.Context, *client.Client) (T, error)) reader {
	return func(ctx context.Context, c *client.Client, publish func(result)) {
		r := result{at: time.Now()}
		if r.value, r.err = fetch(ctx, c); r.err != nil {
			r.value = nil
		}
		publish(r)
	}
}

// valueOf records that the page depends on an entry, and returns its value.
func valueOf[T any](v *view, e *entry, r result) (T, error) {
	v.entries = append(v.entries, e)
	value, ok := r.value.(T)
	if !ok {
		return value, r.err
	}
	if r.at.Before(v.asOf) {
		v.asOf = r.at
	}
	if r.err != nil {
		v.failed = r.err
	}
	return value, nil
}

// objects returns all objects of a kind, sorted by name. A watch keeps them current. The caller must not change the objects.
func objects[T v1alpha1.Object](v *view) ([]T, error) {
	s := v.console.source
	e, r := s.use(kindOf[T](), s.pace.poll, v.deadline, func(ctx context.Context, c *client.Client, publish func(result)) {
		if err := listAndWatch[T](ctx, c, publish); err != nil {
			publish(result{err: err})
		}
	})
	if r.changed.After(v.lastEvent) {
		v.lastEvent = r.changed
	}
	all, err := valueOf[[]T](v, e, r)
	return slices.Clone(all), err
}

// object returns one of objects.
func object[T v1alpha1.Object](v *view, name string) (found T, err error) {
	all, err := objects[T](v)
	if err != nil {
		return found, err
	}
	if i, ok := findNamed(all, name); ok {
		return all[i], nil
	}
	return found, apierrors.NewNotFound(v1alpha1.GroupVersion.WithResource(kindOf[T]()).GroupResource(), name)
}

func kindOf[T v1alpha1.Object]() string { return reflect.TypeFor[T]().Elem().Name() }

func findNamed[T v1alpha1.Object](all []T, name string) (int, bool) {
	return slices.BinarySearchFunc(all, name, func(o T, name string) int { return strings.Compare(o.GetName(), name) })
}

// listAndWatch publishes the server's own copy of the objects, which needs no quorum, and again after each change.
func listAndWatch[T v1alpha1.Object](ctx context.Context, c *client.Client, publish func(result)) error {
	ctx, cancel := context.WithTimeout(ctx, watchFor)
	defer cancel()
	resource := c.OfKind(kindOf[T]())
	list, err := resource.List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return err
	}
	var all []T
	if err := meta.EachListItem(list, func(o runtime.Object) error { all = append(all, o.(T)); return nil }); err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b T) int { return strings.Compare(a.GetName(), b.GetName()) })
	events, err := resource.Watch(ctx, metav1.ListOptions{ResourceVersion: list.(metav1.ListInterface).GetResourceVersion()})
	if err != nil {
		return err
	}
	defer events.Stop()
	publish(result{value: all, at: time.Now(), watched: true})
	for event := range events.ResultChan() {
		changed, ok := event.Object.(T)
		if !ok {
			break // the watch has failed or expired, so the caller lists again
		}
		all = slices.Clone(all)
		i, found := findNamed(all, changed.GetName())
		if found {
			all = slices.Delete(all, i, i+1)
		}
		if event.Type == watch.Added || event.Type == watch.Modified {
			all = slices.Insert(all, i, changed)
		}
		publish(result{value: all, at: time.Now(), watched: true})
	}
	return nil
}
