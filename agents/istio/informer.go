package istio

import (
	"cmp"
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/kubernetes"
)

// Indexes of the informer: by NAMESPACE/NAME of the import, and by virtual address.
const byService, byAddress = "service", "address"

// retryEvery is how often the informer asks again while the CRD or a right is missing.
const retryEvery = 2 * time.Second

const errNoIstio = kubernetes.MissingError("the Kubernetes cluster has no resource serviceentries.networking.istio.io in version v1: " +
	"install Istio 1.22 or later, or remove spec.serviceEntries from the Cluster")

func (s *Sink) newInformer() kubernetes.Informer[*entry] {
	objects := s.connection.Dynamic.Resource(resource)
	calls := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return untilServed(ctx, s, "list", objects.List, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			return untilServed(ctx, s, "watch", objects.Watch, options)
		},
	}
	informer := cache.NewSharedIndexInformerWithOptions(cache.ToListWatcherWithWatchListSemantics(calls, s.connection.Dynamic),
		&unstructured.Unstructured{}, cache.SharedIndexInformerOptions{ObjectDescription: resource.Resource, Indexers: cache.Indexers{
			byAddress: func(o any) ([]string, error) { return o.(*entry).Spec.Addresses, nil },
			byService: func(o any) ([]string, error) {
				if at, ok := o.(*entry).service(); ok {
					return []string{at.String()}, nil
				}
				return nil, nil
			},
		}})
	_ = informer.SetTransform(decode) // fails only once the informer runs
	return cache.NewTypedSharedIndexInformer[*entry](informer)
}

// decode turns an object of the API server into an entry, without what no plan reads.
func decode(object any) (any, error) {
	u, ok := object.(*unstructured.Unstructured)
	if !ok {
		return object, nil // it is decoded already
	}
	e := &entry{}
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, e)
	if e.ManagedFields = nil; !e.ours() {
		e.Annotations, e.Spec = nil, spec{Addresses: e.Spec.Addresses}
	}
	return e, err
}

// untilServed repeats a call while the CRD or the right for it is missing, and reports that in the Cluster's conditions. While the sink is
// off, it only waits: an agent in a cluster without Istio asks once. Other errors are left to the informer and are not reported, because
// the agent would take the cluster's own Services for lost.
func untilServed[T any](
	ctx context.Context, s *Sink, verb string, call func(context.Context, metav1.ListOptions) (T, error), options metav1.ListOptions,
) (T, error) {
	for {
		result, err := call(ctx, options)
		if apierrors.IsNotFound(err) {
			err = errNoIstio
		} else if !apierrors.IsForbidden(err) {
			s.refused.Store(false)
			s.connection.Note(verb, resource.GroupResource(), nil)
			return result, err
		}
		s.refused.Store(true)
		for again := false; !again; {
			if again = s.on.Load(); again {
				s.connection.Note(verb, resource.GroupResource(), err)
			} else {
				s.connection.Forget(resource.GroupResource())
			}
			select {
			case <-ctx.Done():
				return result, ctx.Err()
			case <-time.After(retryEvery):
			}
		}
	}
}

// entries returns those with a key of an index, sorted by name. They are shared: don't change them. A sink that is off and has lost its
// rights has none, so that it doesn't try to delete them for ever.
func (s *Sink) entries(index, key string) (all []*entry) {
	if s.refused.Load() && !s.on.Load() {
		return nil
	}
	found, _ := s.informer.GetIndexer().ByIndex(index, key) // fails only without the index
	for _, o := range found {
		all = append(all, o.(*entry))
	}
	slices.SortFunc(all, func(a, b *entry) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
