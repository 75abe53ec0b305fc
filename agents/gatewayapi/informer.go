package gatewayapi

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/kubernetes"
)

// lookForCRDEvery is how often the agent checks whether a missing CRD has been installed.
const lookForCRDEvery = 3 * time.Second

// informer holds the routes of one kind. A cluster without the CRD has none.
type informer struct {
	cache.SharedIndexInformer
	kind       kind
	connection *kubernetes.Connection
	client     dynamic.ResourceInterface
	// missing is true if the last list found no CRD, and failed once a list has failed for another reason.
	missing, failed atomic.Bool
}

// newInformer returns an informer that calls changed after each change.
func newInformer(k kind, connection *kubernetes.Connection, changed func()) *informer {
	i := &informer{kind: k, connection: connection, client: connection.Dynamic.Resource(k.resource)}
	calls := &cache.ListWatch{ListWithContextFunc: i.list, WatchFuncWithContext: i.watch}
	i.SharedIndexInformer = cache.NewSharedIndexInformerWithOptions(cache.ToListWatcherWithWatchListSemantics(calls, i),
		&unstructured.Unstructured{}, cache.SharedIndexInformerOptions{ObjectDescription: k.resource.Resource})
	// These calls fail only once the informer runs.
	_ = i.SetTransform(func(object any) (any, error) {
		if u, ok := object.(*unstructured.Unstructured); ok {
			return read(k, u), nil
		}
		return object, nil
	})
	_, _ = i.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(any) { changed() }, UpdateFunc: func(_, _ any) { changed() }, DeleteFunc: func(any) { changed() },
	})
	return i
}

// IsWatchListSemanticsUnSupported makes client-go begin with a list, which can be empty if the CRD is missing.
func (*informer) IsWatchListSemanticsUnSupported() bool { return true }

func (i *informer) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	list, err := i.client.List(ctx, options)
	if i.missing.Store(apierrors.IsNotFound(err)); i.missing.Load() {
		list, err = &unstructured.UnstructuredList{}, nil
	}
	if err != nil {
		i.failed.Store(true)
	}
	i.note("list", err)
	return list, err
}

// watch waits for a missing CRD. A watch without a resource version then begins with all routes. If the CRD was deleted since the list, the
// error makes the informer list again.
func (i *informer) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	for {
		stream, err := i.client.Watch(ctx, options)
		if i.note("watch", err); err == nil {
			i.missing.Store(false)
		}
		if !apierrors.IsNotFound(err) || !i.missing.Load() {
			return stream, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(lookForCRDEvery):
		}
	}
}

// note reports the result of a call in the Cluster's conditions. The agent's other informers report an API server that doesn't answer.
func (i *informer) note(verb string, err error) {
	switch resource := i.kind.resource.GroupResource(); {
	case err == nil || apierrors.IsNotFound(err):
		i.connection.Note(verb, resource, nil)
	case apierrors.IsForbidden(err):
		i.connection.Note(verb, resource, err)
	case apierrors.IsInternalError(err):
		i.connection.Note(verb, resource, kubernetes.MissingError(fmt.Sprintf("the API server fails to %s %s, so the last routes stay: check their CRD", verb, resource)))
	}
}

// routes returns the routes that the informer has.
func (i *informer) routes() (all []*route) {
	for _, object := range i.GetStore().List() {
		all = append(all, object.(*route))
	}
	return all
}
