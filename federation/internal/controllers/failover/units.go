package failover

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/unitization/switchover"
)

// unit is a unit that owns shards.
type unit struct {
	*v1alpha1.Unit
	unitization string
	// active has the centers of the cells that take writes.
	active []string
}

// unitsOf returns the units that own shards and use a store.
func unitsOf(v contract.View, store string) (all []unit) {
	for declared := range v.Lookup().Unitizations() {
		for i := range declared.Spec.Units {
			u := unit{Unit: &declared.Spec.Units[i], unitization: declared.Name}
			if !u.HasStore(store) {
				continue
			}

			for _, r := range declared.Status.Ranges {
				for _, cell := range r.Cells {
					if r.Unit == u.Name {
						u.active = append(u.active, switchover.CellCenter(cell))
					}
				}
			}
			if len(u.active) > 0 {
				all = append(all, u)
			}
		}
	}
	return all
}

// siblings returns the other stores of the units that use a store, sorted.
func siblings(v contract.View, store string) (names []string) {
	for _, u := range unitsOf(v, store) {
		names = append(names, u.AllStores()...)
	}

	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == store })
}

// followers returns the moves of the units that would otherwise write to another region. A unit follows only if all its
// stores go to one region.
func followers(v contract.View, all []verdict) (moves []v1alpha1.Move) {
	first := all[0].move
	there := func(center string) bool { return regionOf(v, center) == regionOf(v, first.Target) }
	staysBehind := func(store string) bool {
		return !slices.ContainsFunc(all, func(d verdict) bool { return d.move.Store == store && there(d.move.Target) })
	}

	for _, u := range unitsOf(v, first.Store) {
		if there(first.Primary) || slices.ContainsFunc(u.active, there) || slices.ContainsFunc(u.AllStores(), staysBehind) {
			continue
		}

		i := slices.IndexFunc(u.Cells, func(c v1alpha1.Cell) bool { return c.Center == first.Target })
		if i < 0 {
			i = slices.IndexFunc(u.Cells, func(c v1alpha1.Cell) bool { return there(c.Center) })
		}
		if i >= 0 {
			moves = append(moves, v1alpha1.Move{Unitization: u.unitization, Unit: u.Name, ToCenters: []string{u.Cells[i].Center}})
		}
	}
	return moves
}
