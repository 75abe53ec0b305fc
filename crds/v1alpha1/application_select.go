package v1alpha1

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Select returns the names of the Kubernetes clusters that the selector matches, sorted.
func (s ClusterSelector) Select(lookup Lookup) (names []string) {
	var inCells []string
	s.EachCell(lookup, func(_ *Unit, _ string, clusters []string) { inCells = append(inCells, clusters...) })
	labelled := labels.Everything()
	if s.Clusters != nil {
		var err error
		if labelled, err = metav1.LabelSelectorAsSelector(s.Clusters); err != nil { // validation refuses these
			return nil
		}
	}
	for c := range lookup.Clusters() {
		center, ok := lookup.Center(c.Spec.Center)
		switch {
		case !ok || c.Spec.Type != ClusterKubernetes:
		case !emptyOrHas(s.Names, c.Name) || !emptyOrHas(s.Centers, center.Name) || !emptyOrHas(s.Regions, center.Spec.Region):
		case !labelled.Matches(labels.Set(c.Labels)):
		case s.HasUnits() && !slices.Contains(inCells, c.Name):
		default:
			names = append(names, c.Name)
		}
	}
	return names
}

// HasUnits reports whether the selector selects cells.
func (s ClusterSelector) HasUnits() bool {
	return s.Unitization != "" || len(s.Units) > 0 || len(s.Cells) > 0
}

// EachCell visits the cells that match the fields unitization, units and cells, or none if these are empty.
func (s ClusterSelector) EachCell(lookup Lookup, visit func(unit *Unit, cell string, clusters []string)) {
	if !s.HasUnits() {
		return
	}
	among := lookup.Unitizations()
	if u, ok := lookup.Unitization(s.Unitization); ok {
		among = slices.Values([]*Unitization{u})
	} else if s.Unitization != "" {
		return
	}
	for u := range among {
		for i := range u.Spec.Units {
			unit := &u.Spec.Units[i]
			for _, c := range unit.Cells {
				if name := unit.Name + "." + c.Center; emptyOrHas(s.Units, unit.Name) && emptyOrHas(s.Cells, name) {
					visit(unit, name, ClusterSelector{Centers: []string{c.Center}, Clusters: c.Clusters}.Select(lookup))
				}
			}
		}
	}
}

func emptyOrHas(names []string, name string) bool {
	return len(names) == 0 || slices.Contains(names, name)
}
