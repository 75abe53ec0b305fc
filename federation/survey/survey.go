// Package survey checks the services of the whole estate for operators. It finds service policies without a healthy
// endpoint, endpoints in the wrong cells, and what stays in drained centers. Each check reads the necessary part of the
// server's feeds and keeps nothing, because servers have no permanent catalog.
package survey

import (
	"cmp"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/tiers"
)

// Survey holds the state of the services that have a policy or units, and of those that run in the given centers.
type Survey struct {
	declared v1alpha1.Lookup
	catalog  *catalog.Catalog
	// callers holds the centers with clusters, from which calls come, once for each network.
	callers []tiers.From
}

// New reads the feeds. silent reports whether a cluster is silent. centers holds the centers for which Left will be
// called.
func New(feeds *feed.Set, declared v1alpha1.Lookup, silent func(cluster string) bool, centers []string) *Survey {
	s := &Survey{declared: declared, callers: Callers(declared)}
	concerned := map[string]bool{}
	for p := range declared.Policies() {
		concerned[p.Spec.Service] = true
	}
	for u := range declared.Unitizations() {
		for _, binding := range u.Spec.Services {
			concerned[binding.Name] = true
		}
	}
	for c := range declared.Clusters() {
		if slices.Contains(centers, c.Spec.Center) {
			Exported(feeds, c.Name, concerned)
		}
	}
	s.catalog = Read(feeds, silent, func(service string) bool { return concerned[service] })
	return s
}

// Callers are the places where calls begin: the centers with clusters, once for each network, by region and center.
func Callers(declared v1alpha1.Lookup) (all []tiers.From) {
	for c := range declared.Clusters() {
		center, ok := declared.Center(c.Spec.Center)
		if !ok {
			continue
		}
		from := tiers.From{Region: center.Spec.Region, Center: center.Name, Network: c.Spec.Network, Gateways: true}
		if !slices.Contains(all, from) {
			all = append(all, from)
		}
	}
	slices.SortFunc(all, func(a, b tiers.From) int {
		return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.Center, b.Center), cmp.Compare(a.Network, b.Network))
	})
	return all
}
