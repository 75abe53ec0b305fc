package intent

import (
	"k8s.io/apimachinery/pkg/util/validation/field"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

// behaviour is what the state machine does with the objects of a kind, beyond their description in crds/v1alpha1. It
// says how they take part in the ownership of shards and stores, and how their status shows it. A nil function does
// nothing. A kind without such behaviour has no entry in behaviours. Of the kinds that act (acting.go), only Store has one.
type behaviour struct {
	kind string
	// status returns a copy of an object with its present status, and that status. It must be set for exactly those
	// kinds whose status shows what happened, and can't be derived from what is declared.
	status func(e *entry, object v1alpha1.Object) (v1alpha1.Object, any)
	// declare updates the ownership with what an object declares. Current is nil for a creation. retire removes the
	// object's part of the ownership.
	declare func(e *entry, object v1alpha1.Object, current *Object) field.ErrorList
	retire  func(name string) switchover.Event
	// touched returns the names of the objects whose part of the ownership differs, sorted. It is nil if the kind has
	// no part.
	touched func(before, after switchover.State) []string
	// planned is true if the plans of switchovers depend on the specs of the kind. See World.
	planned bool
	// reference returns a second key by which objects of the kind are found. See referenceKey.
	reference func(object v1alpha1.Object) string
}

// behaviours has the order in which an entry writes the objects that it affects.
var behaviours = []behaviour{
	{kind: v1alpha1.KindCenter, planned: true},
	{
		kind: v1alpha1.KindCluster,
		reference: func(o v1alpha1.Object) string {
			return o.(*v1alpha1.Cluster).Spec.Center + "\x00" + o.GetName()
		},
	},
	{
		kind:      v1alpha1.KindServicePolicy,
		reference: func(o v1alpha1.Object) string { return o.(*v1alpha1.ServicePolicy).Spec.Service },
	},
	{
		kind: v1alpha1.KindStore, planned: true,
		status: func(e *entry, o v1alpha1.Object) (v1alpha1.Object, any) {
			c := *o.(*v1alpha1.Store)
			c.Status = storeStatus(&c, e.state.ownership.Stores[c.Name])
			return &c, c.Status
		},
		declare: (*entry).declareAndAdopt,
		retire:  func(name string) switchover.Event { return switchover.RetireStore{Store: name} },
		touched: func(a, b switchover.State) []string { return touched(a.Stores, b.Stores) },
	},
	{
		kind: v1alpha1.KindUnitization, planned: true,
		status: func(e *entry, o v1alpha1.Object) (v1alpha1.Object, any) {
			c := *o.(*v1alpha1.Unitization)
			c.Status = unitizationStatus(&c, e.state.ownership.Maps[c.Name])
			return &c, c.Status
		},
		declare: (*entry).declareUnits,
		retire:  func(name string) switchover.Event { return switchover.RetireMap{Unitization: name} },
		touched: func(a, b switchover.State) []string { return touched(a.Maps, b.Maps) },
	},
	{
		kind: v1alpha1.KindSwitchover,
		status: func(e *entry, o v1alpha1.Object) (v1alpha1.Object, any) {
			c := *o.(*v1alpha1.Switchover)
			c.Status = e.switchoverStatus(&c, e.state.ownership.Switchovers[c.Name])
			return &c, c.Status
		},
		declare: (*entry).declareSwitchover,
		retire:  func(name string) switchover.Event { return switchover.Retire{Name: name} },
		touched: func(a, b switchover.State) []string { return touched(a.Switchovers, b.Switchovers) },
	},
	{
		kind: v1alpha1.KindRelease, reference: byController,
		status: func(_ *entry, o v1alpha1.Object) (v1alpha1.Object, any) {
			c := *o.(*v1alpha1.Release)
			c.Status.ObservedGeneration = c.Generation
			return &c, c.Status
		},
	},
	{
		kind: v1alpha1.KindEstate,
		status: func(_ *entry, o v1alpha1.Object) (v1alpha1.Object, any) {
			c := *o.(*v1alpha1.Estate)
			c.Status.ObservedGeneration = c.Generation
			return &c, c.Status
		},
	},
}

// behaviourOf returns the behaviour of a kind, or an empty one.
func behaviourOf(kind string) *behaviour {
	for i := range behaviours {
		if behaviours[i].kind == kind {
			return &behaviours[i]
		}
	}
	return &behaviour{}
}
