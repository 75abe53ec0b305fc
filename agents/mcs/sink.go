package mcs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/crds/v1alpha1"
)

// Sink writes ServiceImports while the Cluster has spec.imports.
type Sink struct {
	connection *kubernetes.Connection
	// events is set by Watch, before the first Send.
	events record.EventRecorder
	// unsupported has the values of trafficDistribution that the API server has refused. Their hints work all the same.
	unsupported *sync.Map
}

// NewSink returns a Sink that uses the informers of a connection.
func NewSink(c *kubernetes.Connection) *Sink { return &Sink{connection: c, unsupported: &sync.Map{}} }

// Configure implements imports.Sink.
func (*Sink) Configure(spec *v1alpha1.ClusterSpec) *v1alpha1.ClusterImports { return spec.Imports }

// Watch implements imports.Sink.
func (s *Sink) Watch(ctx context.Context, changed func(cache.ObjectName), synced func()) error {
	belongs := func(o metav1.Object) {
		if service := o.GetLabels()[mcsv1beta1.LabelServiceName]; service != "" && ours(o) {
			changed(cache.NewObjectName(o.GetNamespace(), service))
		}
	}
	s.events = s.connection.Events(ctx)
	var h imports.Handlers
	imports.Handle(&h, s.connection.ServiceImports, func(o *mcsv1beta1.ServiceImport) { changed(cache.MetaObjectToName(o)) }, nil)
	imports.Handle(&h, s.connection.Services, func(o *corev1.Service) { belongs(o) }, nil)
	imports.Handle(&h, s.connection.EndpointSlices, func(o *discoveryv1.EndpointSlice) { belongs(o) }, nil)
	return h.Run(ctx, synced)
}

// Existing implements imports.Sink.
func (s *Sink) Existing() (all []cache.ObjectName) {
	keys := slices.Concat(
		s.connection.ServiceImports.GetIndexer().ListKeys(),
		s.connection.Services.GetIndexer().ListIndexFuncValues(kubernetes.ByImport),
		s.connection.EndpointSlices.GetIndexer().ListIndexFuncValues(kubernetes.ByImport))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		at, _ := cache.ParseObjectName(key) // the informers made it
		if e := s.existing(at); e.serviceImport != nil && ours(e.serviceImport) || len(e.services)+len(e.slices) > 0 {
			all = append(all, at)
		}
	}
	return all
}

// Plan implements imports.Sink.
func (s *Sink) Plan(at cache.ObjectName, offer imports.Offer, refused error) (plan imports.Plan, err error) {
	var want *Import
	if offer.Service != nil {
		want = newImport(offer.View, offer.Service)
	}
	if want != nil && want.Service.Spec.TrafficDistribution != nil {
		if _, is := s.unsupported.Load(*want.Service.Spec.TrafficDistribution); is {
			want.Service.Spec.TrafficDistribution = nil
		}
	}
	plan.Steps, plan.Kept, err = s.existing(at).steps(want, offer.Withdrawn, refused)
	plan.Paced = slices.ContainsFunc(plan.Steps, func(step imports.Step) bool {
		_, slice := step.Object.(*discoveryv1.EndpointSlice)
		// A new status causes the next attempt, whose refusal may have another text again.
		return slice && step.Verb == imports.Patch || refused != nil && step.Verb == imports.PatchStatus
	})
	return plan, err
}

// existing returns what there is of an import.
func (s *Sink) existing(at cache.ObjectName) existing {
	return existing{
		serviceImport: imports.Get[mcsv1beta1.ServiceImport](s.connection.ServiceImports.GetIndexer(), at.String()),
		services:      written[*corev1.Service](s.connection.Services.GetIndexer(), at),
		slices:        written[*discoveryv1.EndpointSlice](s.connection.EndpointSlices.GetIndexer(), at),
	}
}

// written returns the objects of an import that agents wrote.
func written[T metav1.Object](from cache.Indexer, at cache.ObjectName) (all []T) {
	found, _ := from.ByIndex(kubernetes.ByImport, at.String()) // fails only without the index
	for _, o := range found {
		if o := o.(T); ours(o) {
			all = append(all, o)
		}
	}
	return all
}

// Send implements imports.Sink.
func (s *Sink) Send(ctx context.Context, step imports.Step) (schema.GroupResource, error) {
	switch o := step.Object.(type) {
	case *mcsv1beta1.ServiceImport:
		err := imports.Send(ctx, s.connection.MCS.MulticlusterV1beta1().ServiceImports(o.Namespace), o, step)
		if imports.Refused(err) && s.events != nil { // there may be no status that can have the reason
			s.events.Event(&corev1.ObjectReference{
				APIVersion: mcsv1beta1.GroupVersion.String(), Kind: mcsv1beta1.ServiceImportKindName, Namespace: o.Namespace, Name: o.Name, UID: o.UID,
			}, corev1.EventTypeWarning, "NotImported", refusal(err).Message)
		}
		return mcsv1beta1.Resource("serviceimports"), err
	case *corev1.Service:
		err := imports.Send(ctx, s.connection.Core.CoreV1().Services(o.Namespace), o, step)
		if d := o.Spec.TrafficDistribution; d != nil && apierrors.IsInvalid(err) && strings.Contains(err.Error(), "spec.trafficDistribution") {
			s.unsupported.Store(*d, true)
		}
		return corev1.Resource("services"), err
	case *discoveryv1.EndpointSlice:
		return discoveryv1.Resource("endpointslices"), imports.Send(ctx, s.connection.Core.DiscoveryV1().EndpointSlices(o.Namespace), o, step)
	}
	panic(fmt.Sprintf("no plan has a %T", step.Object))
}
