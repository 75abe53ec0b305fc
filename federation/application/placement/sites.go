package placement

import (
	"cmp"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// leasedPatience is how long the chosen cluster may be silent before another one gets workloads that leases keep from overlapping.
const leasedPatience = 30 * time.Second

// Sites returns the Site of each cluster that is placed or has one in its Assignment, without overrides. Of in.Layout,
// only Unleased counts; it must cover all releases that the clusters may run, because they share one choice.
func Sites(in Input) map[string]*v1alpha1.Site {
	d := newDivision(in)
	sites := d.placedSites()

	// A cluster that the application leaves, perhaps by mistake, keeps its cells until it has left.
	for _, a := range in.Application.Status.Clusters {
		if stored := siteOf(in.Application, a.Cluster); stored != nil && (sites[a.Cluster] == nil || len(sites[a.Cluster].Cells) == 0) {
			sites[a.Cluster] = stored.DeepCopy()
		}
	}

	ranges := ownershipOf(in.Lookup)
	active := map[string][]string{}
	for cluster, site := range sites {
		for i := range site.Cells {
			c := &site.Cells[i]
			c.Chosen = false
			c.Active = serves(in.Lookup, ranges, site, c)
			if c.Active {
				active[c.Unit] = append(active[c.Unit], cluster)
			}
		}
	}

	for unit, clusters := range active {
		slices.Sort(clusters)
		if chosen := d.choose(unit, clusters); d.holds(chosen, unit) || !d.heldElsewhere(unit, chosen) {
			cellIn(sites[chosen], unit).Chosen = true
		}
	}
	return sites
}

// placedSites returns the Site of each placed cluster, without turns.
func (d *division) placedSites() map[string]*v1alpha1.Site {
	unitizations := map[string]string{}
	for u := range d.Lookup.Unitizations() {
		for _, unit := range u.Spec.Units {
			unitizations[unit.Name] = u.Name
		}
	}

	sites := map[string]*v1alpha1.Site{}
	for c := range d.Lookup.Clusters() {
		if center, ok := d.Lookup.Center(c.Spec.Center); ok && slices.Contains(d.clusters, c.Name) {
			sites[c.Name] = &v1alpha1.Site{Cluster: c.Name, Region: center.Spec.Region, Center: center.Name}
		}
	}

	byUnit := func(a, b cell) int { return cmp.Compare(a.unit, b.unit) }
	for _, c := range slices.SortedFunc(slices.Values(d.cells), byUnit) {
		for _, cluster := range c.clusters {
			site := sites[cluster]
			site.Cells = append(site.Cells, v1alpha1.SiteCell{Unit: c.unit, Unitization: unitizations[c.unit], Stores: c.stores})
		}
	}
	return sites
}

// serves reports whether a cell gets calls: it owns shards, or serves the readers of a city.
func serves(lookup v1alpha1.Lookup, ranges ownership, site *v1alpha1.Site, c *v1alpha1.SiteCell) bool {
	name := site.Cell(c.Unit)
	if slices.ContainsFunc(ranges, func(r owned) bool { return slices.Contains(r.cells, name) }) {
		return true
	}

	declared := cellsOf(lookup, v1alpha1.ClusterSelector{Unitization: c.Unitization, Cells: []string{name}})
	return len(declared) == 1 && declared[0].city
}

// choose returns the best of a unit's active clusters. The one that is chosen already stays while no other is better.
func (d *division) choose(unit string, clusters []string) string {
	flaw := func(cluster string) int {
		seen, holds := d.Clusters[cluster], d.holds(cluster, unit)
		replaceable := d.covered[cluster] || len(d.Layout.Unleased) == 0 && seen.SilentFor >= leasedPatience

		switch {
		case seen.Silent && holds && !replaceable: // it may still run them, even if it is drained or no longer placed
			return 0
		case seen.Silent && !holds:
			return 5
		case seen.Silent:
			return 4
		}

		n := 0
		if d.drained[cluster] || !slices.Contains(d.clusters, cluster) {
			n = 2
		}
		if !holds {
			n++
		}
		return n
	}
	return slices.MinFunc(clusters, func(a, b string) int { return cmp.Compare(flaw(a), flaw(b)) })
}

// holds reports whether a cluster's stored order chooses it for a unit.
func (d *division) holds(cluster, unit string) bool {
	c := cellIn(siteOf(d.Application, cluster), unit)
	return c != nil && c.Chosen
}

// heldElsewhere reports whether another cluster that is heard still has to stop a unit's single workloads.
func (d *division) heldElsewhere(unit, chosen string) bool {
	return slices.ContainsFunc(d.Application.Status.Clusters, func(a v1alpha1.Assignment) bool {
		seen := d.Clusters[a.Cluster]
		return a.Cluster != chosen && !seen.Silent && (d.holds(a.Cluster, unit) || slices.Contains(seen.Holds, unit))
	})
}

// siteOf returns the site in what a cluster is told to run, or nil.
func siteOf(app *v1alpha1.Application, cluster string) *v1alpha1.Site {
	if run := runOf(app, cluster); run != nil {
		return run.Site
	}
	return nil
}

// cellIn returns a unit's cell, or nil. site may be nil.
func cellIn(site *v1alpha1.Site, unit string) *v1alpha1.SiteCell {
	if site != nil {
		for i := range site.Cells {
			if site.Cells[i].Unit == unit {
				return &site.Cells[i]
			}
		}
	}
	return nil
}

// WithoutLostTurns returns a copy of the site had, in which no cell has a turn that it lacks in the site now. now may be nil.
func WithoutLostTurns(had, now *v1alpha1.Site) *v1alpha1.Site {
	next := had.DeepCopy()
	for i := range next.Cells {
		c := &next.Cells[i]
		present := cmp.Or(cellIn(now, c.Unit), &v1alpha1.SiteCell{})
		c.Active = c.Active && present.Active
		c.Chosen = c.Chosen && present.Chosen
	}
	return next
}
