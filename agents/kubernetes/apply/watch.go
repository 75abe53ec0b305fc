package apply

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"pentad.dev/pentad/process/backoff"
)

// scope identifies a watch.
type scope struct {
	resource            schema.GroupVersionResource
	namespace, selector string
	asDeployer          bool
}

// place identifies an object in a watch.
type place struct{ namespace, name string }

// interest says that an application has read an object, and needs a pass when it changes.
type interest struct {
	watch *watch
	place
}

// watches has the watches that all applications share.
type watches struct {
	ctx     context.Context
	group   *sync.WaitGroup
	cluster *cluster

	mu  sync.Mutex // also guards each watch
	all map[scope]*watch
}

// watch is a cache of objects. Unlike an informer, it knows whether it is connected, and it accepts the results of the agent's own writes.
type watch struct {
	scope
	stop  context.CancelFunc
	tried chan struct{}     // closed after the first attempt to connect
	found func(name string) // called for each object; may be nil

	mu      *sync.Mutex
	err     error
	version string
	objects map[string]map[string]cached // by namespace and name
	readers map[place]map[*app]bool
}

// cached is an object in a watch. It has either JSON or a decoded object, which is never changed.
type cached struct {
	version string
	json    []byte
	decoded *unstructured.Unstructured
}

// object returns nil for the zero value.
func (c cached) object() *unstructured.Unstructured {
	if c.json == nil {
		return c.decoded
	}
	object := &unstructured.Unstructured{}
	_ = kjson.Unmarshal(c.json, &object.Object) // store has encoded it
	return object
}

// start begins a watch. The caller holds mu, or is the only user.
func (s *watches) start(of scope, found func(name string)) {
	ctx, stop := context.WithCancel(s.ctx)
	if of.asDeployer {
		ctx = s.cluster.asDeployer(ctx, of.namespace)
	}
	w := &watch{
		scope: of, stop: stop, tried: make(chan struct{}), found: found, mu: &s.mu,
		objects: map[string]map[string]cached{}, readers: map[place]map[*app]bool{},
	}
	s.all[of] = w
	s.group.Go(func() {
		retry := backoff.Backoff{First: firstRetry, Longest: 5 * time.Second}
		for ctx.Err() == nil {
			if err := w.follow(ctx, s.cluster.Resource(of.resource).Namespace(of.namespace)); !apierrors.IsResourceExpired(err) {
				w.setError(err)
			} else {
				retry.Reset()
			}
			backoff.Sleep(ctx, retry.Next())
		}
	})
}

// subscribe registers an interest, and starts the watch if necessary.
func (s *watches) subscribe(reader *app, of scope, at place) *watch {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[of] == nil {
		s.start(of, nil)
	}
	w := s.all[of]
	if w.readers[at] == nil {
		w.readers[at] = map[*app]bool{}
	}
	w.readers[at][reader] = true
	return w
}

// keep ends an application's other interests, and the deployers' watches that no application needs any more.
func (s *watches) keep(reader *app, interests map[interest]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for old := range reader.interests {
		if interests[old] {
			continue
		}
		w := old.watch
		if delete(w.readers[old.place], reader); len(w.readers[old.place]) == 0 {
			delete(w.readers, old.place)
		}
		if len(w.readers) == 0 && w.asDeployer {
			w.stop()
			delete(s.all, w.scope)
		}
	}
	reader.interests = interests
}

// follow lists and then watches, until an error occurs.
func (w *watch) follow(ctx context.Context, client dynamic.ResourceInterface) error {
	list, err := client.List(ctx, metav1.ListOptions{LabelSelector: w.selector})
	if err != nil {
		return err
	}
	w.replace(list)
	for {
		events, err := client.Watch(ctx, metav1.ListOptions{LabelSelector: w.selector, ResourceVersion: w.version, AllowWatchBookmarks: true})
		if err != nil {
			return err
		}
		w.setError(nil)
		for event := range events.ResultChan() {
			object, ok := event.Object.(*unstructured.Unstructured)
			if !ok || event.Type == apiwatch.Error {
				events.Stop()
				return apierrors.FromObject(event.Object)
			}
			w.observe(event.Type, object)
		}
		backoff.Sleep(ctx, firstRetry)
	}
}

func (w *watch) replace(list *unstructured.UnstructuredList) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.version = list.GetResourceVersion()
	clear(w.objects) // also objects with higher versions, because etcd may have been restored
	for i := range list.Items {
		w.store(&list.Items[i])
	}
	for at := range w.readers {
		w.wake(at)
	}
}

func (w *watch) observe(event apiwatch.EventType, object *unstructured.Unstructured) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.version = object.GetResourceVersion()
	at := place{object.GetNamespace(), object.GetName()}
	old, exists := w.objects[at.namespace][at.name]
	switch {
	case event == apiwatch.Bookmark, exists && !newer(w.version, old.version):
		return
	case event == apiwatch.Deleted:
		delete(w.objects[at.namespace], at.name)
	default:
		w.store(object)
	}
	w.wake(at)
}

// written stores the result of a write, unless the watch is past it. So no later pass reads an older version.
func (w *watch) written(object *unstructured.Unstructured) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if newer(object.GetResourceVersion(), w.version) {
		w.store(object)
	}
}

// newer compares resource versions. An aggregated API may have versions without an order; then the last to arrive wins.
func newer(a, b string) bool {
	order, err := resourceversion.CompareResourceVersion(a, b)
	return err != nil || order > 0
}

func (w *watch) store(object *unstructured.Unstructured) {
	namespace := object.GetNamespace()
	if w.objects[namespace] == nil {
		w.objects[namespace] = map[string]cached{}
	}
	entry := cached{version: object.GetResourceVersion()}
	if w.selector == "" { // passes of many applications read it
		entry.decoded = object
	} else {
		entry.json, _ = kjson.Marshal(object.Object) // all values come from JSON
	}
	w.objects[namespace][object.GetName()] = entry
	if w.found != nil {
		w.found(object.GetName())
	}
}

func (w *watch) wake(at place) {
	for reader := range w.readers[at] {
		reader.wake.send()
	}
}

func (w *watch) setError(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if (err == nil) != (w.err == nil) {
		for at := range w.readers {
			w.wake(at)
		}
	}
	w.err = err
	select {
	case <-w.tried:
	default:
		close(w.tried)
	}
}

// get returns an object or nil, and an error unless the watch is connected.
func (w *watch) get(ctx context.Context, at place) (*unstructured.Unstructured, error) {
	select {
	case <-w.tried:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	w.mu.Lock()
	entry, err := w.objects[at.namespace][at.name], w.err
	w.mu.Unlock()
	return entry.object(), err
}

// list returns the objects of a namespace, sorted by name. keep selects them, unless it is nil.
func (w *watch) list(namespace string, keep func(*unstructured.Unstructured) bool) (objects []*unstructured.Unstructured) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, entry := range w.objects[namespace] {
		if object := entry.object(); keep == nil || keep(object) {
			objects = append(objects, object)
		}
	}
	slices.SortFunc(objects, func(a, b *unstructured.Unstructured) int { return cmp.Compare(a.GetName(), b.GetName()) })
	return objects
}
