package istio

import (
	"context"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/crds/v1alpha1"
)

// Sink writes ServiceEntries while the Cluster has spec.serviceEntries.
type Sink struct {
	connection *kubernetes.Connection
	// informer has all ServiceEntries of the cluster, with the indexes byService and byAddress.
	informer kubernetes.Informer[*entry]
	// on is true while the Cluster has spec.serviceEntries, and refused while the informer lacks the CRD or a right.
	on, refused atomic.Bool
}

// NewSink returns a Sink. It doesn't call the API server before Watch, which may be called once.
func NewSink(c *kubernetes.Connection) *Sink {
	s := &Sink{connection: c}
	s.informer = s.newInformer()
	return s
}

// Configure implements imports.Sink.
func (s *Sink) Configure(spec *v1alpha1.ClusterSpec) *v1alpha1.ClusterImports {
	if on := spec.ServiceEntries != nil; s.on.Swap(on) && !on {
		s.connection.Forget(resource.GroupResource())
	}
	return spec.ServiceEntries
}

// Watch implements imports.Sink.
func (s *Sink) Watch(ctx context.Context, changed func(cache.ObjectName), synced func()) error {
	var h imports.Handlers
	imports.Handle(&h, s.informer, func(e *entry) {
		if at, ok := e.service(); ok {
			changed(at)
		}
	}, nil)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { s.informer.RunWithContext(ctx); return nil })
	group.Go(func() error { return h.Run(ctx, synced) })
	return group.Wait()
}

// Existing implements imports.Sink.
func (s *Sink) Existing() (all []cache.ObjectName) {
	for _, key := range s.informer.GetIndexer().ListIndexFuncValues(byService) {
		if entries := s.entries(byService, key); slices.ContainsFunc(entries, (*entry).ours) {
			at, _ := entries[0].service()
			all = append(all, at)
		}
	}
	return all
}

// Plan implements imports.Sink.
func (s *Sink) Plan(at cache.ObjectName, offer imports.Offer, _ error) (imports.Plan, error) {
	return plan(at, s.entries(byService, at.String()), offer, func(address string) bool {
		return slices.ContainsFunc(s.entries(byAddress, address), func(e *entry) bool {
			of, ok := e.service()
			return !ok || of != at
		})
	})
}

// Send implements imports.Sink.
func (s *Sink) Send(ctx context.Context, step imports.Step) (schema.GroupResource, error) {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(step.Object)
	if err == nil {
		to := client{s.connection.Dynamic.Resource(resource).Namespace(step.Object.GetNamespace())}
		err = imports.Send(ctx, to, &unstructured.Unstructured{Object: fields}, step)
	}
	return resource.GroupResource(), err
}

// client gives a dynamic client the methods of a typed one.
type client struct{ dynamic.ResourceInterface }

func (c client) Create(ctx context.Context, o *unstructured.Unstructured, options metav1.CreateOptions) (*unstructured.Unstructured, error) {
	return c.ResourceInterface.Create(ctx, o, options)
}

func (c client) Delete(ctx context.Context, name string, options metav1.DeleteOptions) error {
	return c.ResourceInterface.Delete(ctx, name, options)
}
