// Package placement decides which clusters run an Application, and how many replicas each of them gets. It is pure. Only the leader and
// pages for operators call Divide: its result depends on reports, on the clock and on the database of time zones. See DESIGN.md.
package placement

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Select returns the names of the Kubernetes clusters that a selector matches, sorted.
func Select(lookup v1alpha1.Lookup, in v1alpha1.ClusterSelector) (names []string) {
	cells, labelled := cellsOf(lookup, in), labelSelector(in.Clusters)
	for c := range lookup.Clusters() {
		center, ok := lookup.Center(c.Spec.Center)
		switch {
		case !ok || c.Spec.Type != v1alpha1.ClusterKubernetes:
		case !allows(in.Names, c.Name) || !allows(in.Centers, center.Name) || !allows(in.Regions, center.Spec.Region):
		case !labelled.Matches(labels.Set(c.Labels)):
		case HasUnits(in) && !slices.ContainsFunc(cells, func(of cell) bool { return slices.Contains(of.clusters, c.Name) }):
		default:
			names = append(names, c.Name)
		}
	}
	return names
}

// Overrides returns the indexes of the overrides that apply to a cluster.
func Overrides(lookup v1alpha1.Lookup, overrides []v1alpha1.Override, cluster string) (indexes []int32) {
	for i, o := range overrides {
		if slices.Contains(Select(lookup, o.In), cluster) {
			indexes = append(indexes, int32(i))
		}
	}
	return indexes
}

// HasUnits reports whether a selector selects cells. An application with such a placement follows the ownership of shards.
func HasUnits(in v1alpha1.ClusterSelector) bool {
	return in.Unitization != "" || len(in.Units) > 0 || len(in.Cells) > 0
}

// cell is a cell with the names of its clusters.
type cell struct {
	name, unit string
	// city marks a cell that serves readers without owning a shard.
	city     bool
	clusters []string
}

// cellsOf returns the cells that match the fields unitization, units and cells, or none if these are empty.
func cellsOf(lookup v1alpha1.Lookup, in v1alpha1.ClusterSelector) (cells []cell) {
	if !HasUnits(in) {
		return nil
	}
	for u := range lookup.Unitizations() {
		for _, unit := range u.Spec.Units {
			if in.Unitization != "" && in.Unitization != u.Name || !allows(in.Units, unit.Name) {
				continue
			}
			for _, c := range unit.Cells {
				if name := unit.Name + "." + c.Center; allows(in.Cells, name) {
					clusters := Select(lookup, v1alpha1.ClusterSelector{Centers: []string{c.Center}, Clusters: c.Clusters})
					cells = append(cells, cell{name, unit.Name, unit.Type == v1alpha1.UnitCity, clusters})
				}
			}
		}
	}
	return cells
}

func allows(names []string, name string) bool { return len(names) == 0 || slices.Contains(names, name) }

func labelSelector(declared *metav1.LabelSelector) labels.Selector {
	if declared == nil {
		return labels.Everything()
	}
	selector, err := metav1.LabelSelectorAsSelector(declared)
	if err != nil { // validation refuses these
		return labels.Nothing()
	}
	return selector
}
