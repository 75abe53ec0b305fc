package app

import (
	"context"
	"errors"
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
)

// estate is a v1alpha1.Lister with the objects that placement depends on, by kind.
type estate map[string][]v1alpha1.Object

func readEstate(ctx context.Context, c *client.Client) (estate, error) {
	e, all := estate{}, metav1.ListOptions{}
	add := func(list runtime.Object, err error) error {
		if err != nil {
			return err
		}
		return meta.EachListItem(list, func(o runtime.Object) error { e.add(o.(v1alpha1.Object)); return nil })
	}
	return e, errors.Join(add(c.Estates().List(ctx, all)), add(c.Centers().List(ctx, all)), add(c.Clusters().List(ctx, all)),
		add(c.Unitizations().List(ctx, all)), add(c.Switchovers().List(ctx, all)), add(c.TrafficShifts().List(ctx, all)))
}

func (e estate) add(o v1alpha1.Object) { e[v1alpha1.KindOf(o)] = append(e[v1alpha1.KindOf(o)], o) }

func (e estate) Objects(like v1alpha1.Object) iter.Seq[v1alpha1.Object] {
	return slices.Values(e[v1alpha1.KindOf(like)])
}

func (e estate) Centers() iter.Seq[*v1alpha1.Center]   { return v1alpha1.List[*v1alpha1.Center](e) }
func (e estate) Clusters() iter.Seq[*v1alpha1.Cluster] { return v1alpha1.List[*v1alpha1.Cluster](e) }
func (e estate) Stores() iter.Seq[*v1alpha1.Store]     { return v1alpha1.List[*v1alpha1.Store](e) }

func (e estate) Policies() iter.Seq[*v1alpha1.ServicePolicy] {
	return v1alpha1.List[*v1alpha1.ServicePolicy](e)
}

func (e estate) Unitizations() iter.Seq[*v1alpha1.Unitization] {
	return v1alpha1.List[*v1alpha1.Unitization](e)
}

func (e estate) Switchovers() iter.Seq[*v1alpha1.Switchover] {
	return v1alpha1.List[*v1alpha1.Switchover](e)
}

func (e estate) Center(name string) (*v1alpha1.Center, bool) {
	return v1alpha1.Get[*v1alpha1.Center](e, name)
}

func (e estate) Store(name string) (*v1alpha1.Store, bool) {
	return v1alpha1.Get[*v1alpha1.Store](e, name)
}

func (e estate) Unitization(name string) (*v1alpha1.Unitization, bool) {
	return v1alpha1.Get[*v1alpha1.Unitization](e, name)
}

// PolicyOf finds nothing, because readEstate reads no policies.
func (e estate) PolicyOf(string) (string, bool) { return "", false }

func (e estate) ClusterIn(center string) (string, bool) {
	for c := range e.Clusters() {
		if c.Spec.Center == center {
			return c.Name, true
		}
	}
	return "", false
}

// Expiry finds nothing. Placement learns of silence from placement.Seen.
func (e estate) Expiry(string) (v1alpha1.Expiry, bool) { return v1alpha1.Expiry{}, false }
