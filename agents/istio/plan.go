package istio

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/kubernetes"
)

// plan returns the steps that turn the existing entries of an import, which are sorted by name, into what is offered. taken reports
// whether another service has an address.
func plan(at cache.ObjectName, existing []*entry, offer imports.Offer, taken func(address string) bool) (p imports.Plan, err error) {
	ours := slices.DeleteFunc(slices.Clone(existing), func(e *entry) bool { return !e.ours() })
	exporting, silent := sources(ours, offer)
	p.Kept = len(silent) > 0
	var wanted []*entry
	if offer.Service != nil {
		wanted = newEntries(at, withSilent(newPools(offer.View, offer.Service), ours, silent))
	} else if p.Kept {
		return p, nil
	}
	var virtual string
	if len(wanted) > 0 {
		if virtual, err = address(at, ours, taken); err != nil {
			return p, err
		}
	}
	clusters := slices.Concat(exporting, silent)
	slices.Sort(clusters)
	var patches []imports.Step
	for _, want := range wanted {
		want.Spec.Addresses = []string{virtual}
		want.Annotations = map[string]string{imports.ManagedBy: kubernetes.Manager, clustersAnnotation: strings.Join(clusters, ",")}
		if owner := offer.View.Owner; owner != nil {
			want.OwnerReferences = []metav1.OwnerReference{*owner}
		}
		switch before := find(existing, want.Name); {
		case before == nil:
			p.Steps = append(p.Steps, imports.Step{Verb: imports.Create, Object: want})
		case !before.ours():
			err = imports.ForeignError("the ServiceEntry " + want.Name)
		default:
			after := *before
			imports.Adopt(&after, want)
			after.Spec = want.Spec
			imports.Change(imports.Patch, before, &after, &patches)
		}
	}
	// In this order, a port that moves to a new entry, or out of a deleted one, is in an entry all the time.
	p.Steps, p.Paced = append(p.Steps, patches...), len(patches) > 0
	for _, e := range ours {
		if find(wanted, e.Name) == nil {
			p.Steps = append(p.Steps, imports.Step{Verb: imports.Delete, Object: e})
		}
	}
	return p, err
}

// find returns the entry with a name, or nil.
func find(entries []*entry, name string) *entry {
	if i := slices.IndexFunc(entries, func(e *entry) bool { return e.Name == name }); i >= 0 {
		return entries[i]
	}
	return nil
}

// sources returns the clusters that export a service according to the catalog, and those that only the entries name and that may still
// export it.
func sources(existing []*entry, offer imports.Offer) (exporting, silent []string) {
	if offer.Service != nil {
		for _, c := range offer.Service.Clusters {
			exporting = append(exporting, c.Cluster)
		}
	}
	for _, e := range existing {
		for c := range strings.SplitSeq(e.Annotations[clustersAnnotation], ",") {
			if !slices.Contains(exporting, c) && !slices.Contains(silent, c) && !offer.Withdrawn(c) {
				silent = append(silent, c)
			}
		}
	}
	return exporting, silent
}

// withSilent keeps the existing endpoints of silent clusters for each port that would have none otherwise.
func withSilent(pools []pool, existing []*entry, silent []string) []pool {
	for _, e := range existing {
		for _, old := range e.pools(silent) {
			i := slices.IndexFunc(pools, func(p pool) bool { return p.Name == old.Name || p.Number == old.Number })
			switch {
			case len(old.targets) == 0:
			case i < 0:
				pools = append(pools, old)
			case len(pools[i].targets) == 0 && pools[i].Number == old.Number:
				pools[i].targets = old.targets
			}
		}
	}
	return pools
}
