package survey

import (
	"fmt"
	"maps"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/internal/foundation/elide"
)

// Reasons of Misplaced. They are also the reasons of the service's problems.
const (
	// ReasonNoUnit means that endpoints of a guarded service have no unit, in a cluster with several cells. They get the calls of all
	// these cells, and their guards refuse all but those of one.
	ReasonNoUnit = "NoUnit"
	// ReasonUnitWithoutCell means that endpoints have a unit without a cell in their cluster, so they get no calls.
	ReasonUnitWithoutCell = "UnitWithoutCell"
)

// shownNames is how many names a message lists before it counts the rest.
const shownNames = 5

// Misplaced says that endpoints of a service with units are in several cells, or in none.
type Misplaced struct {
	Service string `json:"service"`
	Reason  string `json:"reason"`
	// Message names the clusters, and says what to do.
	Message string `json:"message"`
}

// Misplaced returns the findings for the services of all Unitizations.
func (s *Survey) Misplaced() (all []Misplaced) {
	for u := range s.declared.Unitizations() {
		for _, binding := range u.Spec.Services {
			if service, ok := s.catalog.Service(binding.Name); ok {
				all = append(all, MisplacedIn(service, u)...)
			}
		}
	}
	return all
}

// MisplacedIn returns the findings for a service of a Unitization, at most one for each reason.
func MisplacedIn(service *catalog.Service, u *v1alpha1.Unitization) (found []Misplaced) {
	if service.Units == nil || service.Units.Refused != "" {
		return nil
	}

	var shared, strays []string
	for i := range service.Clusters {
		cluster := &service.Clusters[i]
		cells := service.Units.CellsIn(cluster.Cluster)
		for _, unit := range unitsIn(cluster) {
			switch {
			case unit == "" && u.Spec.Guard && countOwning(cells) > 1:
				shared = append(shared, cluster.Cluster)
			case unit != "" && !service.Units.HasCell(unit, cluster.Cluster):
				strays = append(strays, fmt.Sprintf("%s in %s", unit, cluster.Cluster))
			}
		}
	}

	if shared != nil {
		found = append(found, Misplaced{service.Name, ReasonNoUnit, fmt.Sprintf(
			"endpoints in %s have no unit, so they get the calls of several cells, but a guard serves only one: "+
				"give pods the label %s (perCell of an Application does), and instances of a registry the metadata pentad-unit",
			elide.List(shared, shownNames), v1alpha1.LabelUnit)})
	}
	if strays != nil {
		found = append(found, Misplaced{service.Name, ReasonUnitWithoutCell, fmt.Sprintf(
			"endpoints get no calls, because their unit has no cell in their cluster (%s): correct their unit, or add the cell to Unitization %s",
			elide.List(strays, shownNames), u.Name)})
	}
	return found
}

// unitsIn returns the units of a cluster's endpoints, sorted. "" stands for endpoints without one. Draining endpoints don't count.
func unitsIn(cluster *catalog.ClusterEndpoints) []string {
	units := map[string]bool{}
	for _, slice := range slices.Concat(cluster.Slices, cluster.Remote) {
		for e := range slice.Whole() {
			if e.State != modelpb.EndpointState_ENDPOINT_STATE_DRAINING {
				units[slice.UnitOf(e.Details)] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(units))
}

// countOwning counts the cells whose units own shards. Only their guards admit writes.
func countOwning(cells []*catalog.Cell) (n int) {
	for _, cell := range cells {
		if cell.Type.Owns() {
			n++
		}
	}
	return n
}
