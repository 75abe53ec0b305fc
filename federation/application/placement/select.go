// Package placement decides which clusters run an Application, and how many replicas each of them gets. It is pure. Only the leader and
// pages for operators call Divide: its result depends on reports, on the clock and on the database of time zones. See DESIGN.md.
package placement

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Select returns the names of the Kubernetes clusters that a selector matches, sorted.
func Select(lookup v1alpha1.Lookup, in v1alpha1.ClusterSelector) []string { return in.Select(lookup) }

// Overrides returns the indexes of the overrides that apply to a cluster.
func Overrides(lookup v1alpha1.Lookup, overrides []v1alpha1.Override, cluster string) (indexes []int32) {
	for i, o := range overrides {
		if slices.Contains(Select(lookup, o.In), cluster) {
			indexes = append(indexes, int32(i))
		}
	}
	return indexes
}

// Variant returns what a cluster gets of a release, without the release's name and scales. site may be nil, and isn't changed.
func Variant(lookup v1alpha1.Lookup, overrides []v1alpha1.Override, cluster string, site *v1alpha1.Site) v1alpha1.Variant {
	v := v1alpha1.Variant{Overrides: Overrides(lookup, overrides, cluster), Site: site.DeepCopy()}
	if site == nil {
		return v
	}

	for i := range v.Site.Cells {
		c := &v.Site.Cells[i]
		c.Overrides = nil
		for _, index := range v.Overrides {
			if SelectsCell(lookup, overrides[index].In, c.Unit, cluster) {
				c.Overrides = append(c.Overrides, index)
			}
		}
	}
	return v
}

// SelectsCell reports whether a selector that matches a cluster also matches a unit's cell there.
func SelectsCell(lookup v1alpha1.Lookup, in v1alpha1.ClusterSelector, unit, cluster string) bool {
	return !in.HasUnits() || hasUnit(cellsOf(lookup, in), unit, cluster)
}

// HasUnits reports whether a selector selects cells. An application with such a placement follows the ownership of shards.
func HasUnits(in v1alpha1.ClusterSelector) bool { return in.HasUnits() }

// cell is a cell with the names of its clusters.
type cell struct {
	name, unit string
	stores     []string
	// city marks a cell that serves readers without owning a shard.
	city     bool
	clusters []string
}

// cellsOf returns the cells that match the fields unitization, units and cells, or none if these are empty.
func cellsOf(lookup v1alpha1.Lookup, in v1alpha1.ClusterSelector) (cells []cell) {
	in.EachCell(lookup, func(unit *v1alpha1.Unit, name string, clusters []string) {
		cells = append(cells, cell{name, unit.Name, unit.AllStores(), unit.Type == v1alpha1.UnitCity, clusters})
	})
	return cells
}
