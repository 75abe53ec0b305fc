package switchover

import (
	"fmt"
	"slices"
)

// evacuate moves everything out of a region or a center: the ranges with an active cell there, and those with a
// store that has its primary there.
func (p *planner) evacuate() {
	field, place := "spec.evacuate.center", p.r.EvacuateCenter
	if p.r.EvacuateRegion != "" {
		field, place = "spec.evacuate.region", p.r.EvacuateRegion
	}
	known := false
	for center := range p.w.Centers {
		known = known || p.inside(center)
	}
	if !known {
		p.refuse(field, place, "there is no such place")
		return
	}
	for unitization, m := range sorted(p.chosen()) {
		for _, r := range m.Ranges {
			p.evacuateRange(field, unitization, r)
		}
	}
}

// chosen returns the maps that an evacuation or a return to the baseline moves.
func (p *planner) chosen() map[string]*Map {
	if len(p.r.Unitizations) == 0 {
		return p.s.Maps
	}
	chosen := map[string]*Map{}
	for i, name := range p.r.Unitizations {
		if m := p.s.Maps[name]; m != nil {
			chosen[name] = m
		} else {
			p.refuse(fmt.Sprintf("spec.unitizations[%d]", i), name, "there is no such Unitization")
		}
	}
	return chosen
}

// inside reports whether a center is being evacuated.
func (p *planner) inside(center string) bool {
	if p.r.EvacuateRegion != "" {
		return p.w.Centers[center].Region == p.r.EvacuateRegion
	}
	return center == p.r.EvacuateCenter
}

func (p *planner) evacuateRange(field, unitization string, r Range) {
	unit, known := p.unit(unitization, r.Unit)
	if !known {
		p.refuse(field, r.Unit, "owns shards %s of %s, and is not declared", span(r.From, r.To), unitization)
		return
	}

	stores := unit.AllStores()
	var leaving []string
	for _, name := range stores {
		if p.s.Stores[name] != nil && p.inside(p.primary(name)) {
			leaving = append(leaving, name)
		}
	}

	var cells, centers []string
	for _, cell := range r.Cells {
		if center := CellCenter(cell); !p.inside(center) {
			cells = append(cells, cell)
			centers = append(centers, center)
		}
	}
	if len(cells) == len(r.Cells) && len(leaving) == 0 {
		return
	}

	// While a cell and a store stay outside, the other stores join them. Otherwise the unit gets a new place.
	allLeave := len(leaving) > 0 && len(leaving) == len(stores)
	if len(cells) == 0 || allLeave {
		centers = p.outside(unit)
		if len(centers) == 0 {
			p.refuse(field, unit.Name, "the unit has no cell in an open center outside")
			return
		}
		cells = cellsIn(unit.Name, centers)
	}

	p.move(unitization, r, r.From, r.To, r.Unit, cells)
	for _, name := range leaving {
		p.evacuateStore(field, name, centers)
	}
}

// evacuateStore moves a primary to the member outside that is nearest to centers, unless its target is decided.
func (p *planner) evacuateStore(field, name string, centers []string) {
	primary, ok := p.nearestMember(p.s.Stores[name], centers, func(center string) bool { return !p.inside(center) })
	if !ok {
		p.refuse(field, name, "the store has no member in an open center outside")
		return
	}

	if _, decided := p.targets[name]; !decided {
		p.setTarget(name, primary, field)
	}
}

// outside returns the centers that a unit is evacuated to. It takes the unit's cells outside, in the declared order, and of these
// the cells in the region of the first.
func (p *planner) outside(unit Unit) []string {
	var centers []string
	for _, cell := range unit.Cells {
		if p.inside(cell.Center) || !p.open(cell.Center) {
			continue
		}
		if len(centers) == 0 || p.w.Centers[centers[0]].Region == p.w.Centers[cell.Center].Region {
			centers = append(centers, cell.Center)
		}
	}
	return centers
}

func cellsIn(unit string, centers []string) []string {
	cells := make([]string, 0, len(centers))
	for _, center := range centers {
		cells = append(cells, CellName(unit, center))
	}
	slices.Sort(cells)
	return slices.Compact(cells)
}
