package v1alpha1

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// taken has the units, services and stores of all other Unitizations, each with the name of its Unitization.
type taken struct{ units, services, stores map[string]string }

func takenByOthers(than string, lookup Lookup) taken {
	t := taken{units: map[string]string{}, services: map[string]string{}, stores: map[string]string{}}
	for other := range lookup.Unitizations() {
		if other.Name == than {
			continue
		}
		for _, unit := range other.Spec.Units {
			t.units[unit.Name] = other.Name
			for _, name := range unit.AllStores() {
				t.stores[name] = other.Name
			}
		}
		for _, service := range other.Spec.Services {
			t.services[service.Name] = other.Name
		}
	}
	return t
}

func validateUnitizationReferences(unitization, old *Unitization, lookup Lookup) field.ErrorList {
	var errs field.ErrorList
	others := takenByOthers(unitization.Name, lookup)
	clusters := map[string][]*Cluster{} // by center
	for cluster := range lookup.Clusters() {
		clusters[cluster.Spec.Center] = append(clusters[cluster.Spec.Center], cluster)
	}
	units, services := field.NewPath("spec", "units"), field.NewPath("spec", "services")
	for i := range unitization.Spec.Units {
		unit, path := &unitization.Spec.Units[i], units.Index(i)
		if other, ok := others.units[unit.Name]; ok {
			errs = append(errs, duplicate(path.Child("name"), unit.Name, fmt.Sprintf(
				"unitization %q has a unit of this name, and unit names are unique in the estate", other)))
		}
		for j := range unit.Cells {
			path, cell := path.Child("cells").Index(j), &unit.Cells[j]
			bad := validateCellCenter(path.Child("center"), unit, cell, old == nil, lookup)
			if len(bad) == 0 {
				bad = validateCellClusters(path, cell, clusters[cell.Center])
			}
			errs = append(errs, bad...)
		}
		for j, name := range unit.AllStores() {
			errs = append(errs, validateUnitStore(storePath(path, j), name, &unitization.Spec, others, lookup)...)
		}
	}
	for i, service := range unitization.Spec.Services {
		if other, ok := others.services[service.Name]; ok {
			errs = append(errs, duplicate(services.Index(i).Child("name"), service.Name, fmt.Sprintf(
				"unitization %q has bound this service, and a service is bound once", other)))
		}
	}
	return errs
}

func validateCellCenter(path *field.Path, unit *Unit, cell *Cell, creating bool, lookup Lookup) field.ErrorList {
	if errs := validateFullCenter(path, cell.Center, "a cell", lookup); len(errs) > 0 {
		return errs
	}
	center, _ := lookup.Center(cell.Center)
	if creating && unit.Type.Owns() && !cell.Standby && !center.Spec.TakesUnits() {
		return field.ErrorList{field.Invalid(path, cell.Center, fmt.Sprintf(
			"is %s: no unit may move into the center; make the cell standby, or the center Open", center.Spec.Phase))}
	}
	return nil
}

// validateCellClusters checks that a cell has at least one cluster. clusters are the clusters in its center.
func validateCellClusters(path *field.Path, cell *Cell, clusters []*Cluster) field.ErrorList {
	if slices.ContainsFunc(clusters, func(c *Cluster) bool { return selects(cell, c) }) {
		return nil
	}
	if cell.Clusters == nil {
		return field.ErrorList{field.Invalid(path.Child("center"), cell.Center,
			"has no cluster: a cell runs in clusters of its center")}
	}
	return field.ErrorList{field.Invalid(path.Child("clusters"), metav1.FormatLabelSelector(cell.Clusters),
		fmt.Sprintf("selects no cluster of center %q: a cell runs in clusters of its center", cell.Center))}
}

func validateUnitStore(path *field.Path, name string, spec *UnitizationSpec, others taken,
	lookup Lookup) field.ErrorList {
	store, ok := lookup.Store(name)
	if !ok {
		return field.ErrorList{notFound(path, name, "must be the name of a declared Store")}
	}
	if other, ok := others.stores[name]; ok {
		return field.ErrorList{duplicate(path, name, fmt.Sprintf(
			"units of unitization %q have their data there, and a store belongs to one Unitization", other))}
	}
	if why := unfit(store, spec, lookup); why != "" {
		return field.ErrorList{field.Invalid(path, name, why)}
	}
	return nil
}
