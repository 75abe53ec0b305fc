package switchover

import (
	"fmt"
	"maps"
	"slices"
)

// setTarget sets the center that a store's primary moves to. Two decisions for one store must agree.
func (p *planner) setTarget(store, center, field string) {
	have, decided := p.targets[store]
	if decided && have.center != center {
		p.refuse(field, center, "%s has the primary of %s move to %s", have.field, store, have.center)
		return
	}
	p.targets[store] = target{center, field}
}

// moveStores sets the targets that spec.stores names. They come first, so that they decide where an evacuation takes a store.
func (p *planner) moveStores() {
	for i, r := range p.r.Stores {
		path, store := fmt.Sprintf("spec.stores[%d]", i), p.s.Stores[r.Store]
		switch {
		case store == nil:
			p.refuse(path+".store", r.Store, "there is no such store")
		case !slices.Contains(store.Members, r.ToPrimary):
			p.refuse(path+".toPrimary", r.ToPrimary, "is no member of store %s", r.Store)
		case p.inside(r.ToPrimary):
			p.refuse(path+".toPrimary", r.ToPrimary, "is in the place that spec.evacuate leaves")
		case r.ToPrimary == p.primary(r.Store) || p.checkCenter(path+".toPrimary", r.ToPrimary):
			p.setTarget(r.Store, r.ToPrimary, path+".toPrimary")
		}
	}
}

// primary returns the center of a store's primary, or the center that the superseded switchover moves it to.
func (p *planner) primary(name string) string {
	if old := p.s.Switchovers[p.r.Supersedes]; old != nil {
		for _, move := range old.Plan.Stores {
			if move.Store == name {
				return move.Target
			}
		}
	}
	return p.s.Stores[name].Primary
}

// closeStores finds the stores that close, and adds every range whose unit uses one of them: a fence stops the writes of all these
// ranges, so they move together.
func (p *planner) closeStores() {
	names := map[string]bool{}
	for _, m := range p.moves {
		for _, name := range m.allStores() {
			names[name] = true
			if p.s.Stores[name] == nil {
				p.refuse("spec", name, "there is no such store, and unit %s needs it", m.Unit)
			}
		}
	}
	for name := range p.targets {
		names[name] = true
	}
	for _, name := range p.r.WithoutStandby {
		names[name] = true
	}

	for queue := slices.Sorted(maps.Keys(names)); len(queue) > 0; queue = queue[1:] {
		name, known := queue[0], len(p.moves)
		if store := p.s.Stores[name]; store != nil && p.closes(name, store) {
			p.close(name, store)
		}

		// The added ranges may have other stores that a restore has closed. They must not open without these.
		for _, m := range p.moves[known:] {
			for _, other := range m.allStores() {
				if !names[other] {
					names[other] = true
					queue = append(queue, other)
				}
			}
		}
	}

	for i, move := range p.stores {
		p.stores[i].MayFallBehind = p.mayLose(move) && oneOfSeveral(p.moves, move.Store)
	}
}

// mayLose reports whether a store may lack acknowledged writes after its move.
func (p *planner) mayLose(move StoreMove) bool {
	store := p.s.Stores[move.Store]
	guaranteed := store.Guaranteed() && (!move.WithoutStandby || len(store.Members) <= 2 && !store.Restored)
	stays := move.Target == move.Primary && !store.Restored

	return p.r.Mode == Disaster && !guaranteed && !stays
}

func (p *planner) closes(name string, store *Store) bool {
	if aimed, ok := p.targets[name]; ok && aimed.center != store.Primary || !store.Accepting || slices.Contains(p.r.WithoutStandby, name) {
		return true
	}

	// A switchover that one store of a unit holds up has locked the others too, and its successor needs every lock.
	if old := p.s.Switchovers[p.r.Supersedes]; old != nil && old.Plan.has(name) && oneOfSeveral(old.Plan.Moves, name) {
		return true
	}

	return p.r.Mode == Disaster && slices.ContainsFunc(p.moves, func(m Move) bool {
		return m.uses(name) && len(minus(m.Cells, m.ToCells)) > 0
	})
}

func (p *planner) close(name string, store *Store) {
	aimed, ok := p.targets[name]
	if !ok {
		aimed = target{center: store.Primary}
	}
	move := StoreMove{Store: name, Primary: store.Primary, Target: aimed.center, WithoutStandby: slices.Contains(p.r.WithoutStandby, name)}
	p.stores = append(p.stores, move)
	p.checkLoss(store, move)
	for unitization := range sorted(p.s.Maps) {
		p.keep(unitization, func(r Range) bool {
			unit, _ := p.unit(unitization, r.Unit)
			return unit.uses(name)
		})
	}
	if p.r.Mode == Disaster && !store.Synchronous && !p.r.AcceptDataLoss && !store.keepsPrimary(move) {
		p.refuse("spec.acceptDataLoss", false, "store %s acknowledges what only its primary has: a Disaster may "+
			"lose the last "+
			"writes, and must say that this is accepted", name)
	}
}

// keepsPrimary reports whether a move only closes and reopens a primary that was seen open. That loses no write, because the fence needs
// this member's own report. It is false below level 6, which has no Adoption: older servers refuse such a plan.
func (s *Store) keepsPrimary(move StoreMove) bool {
	return move.Target == s.Primary && s.Accepting && s.Adoption != nil && s.Adoption.PrimarySeen
}

// NothingToMove is the Detail of the Problem of an empty plan.
const NothingToMove = "there is nothing to move"

// checkPlan refuses a plan that is empty, or conflicts with another one.
func (p *planner) checkPlan(plan Plan) {
	if len(p.problems) > 0 {
		return
	}
	if len(plan.Moves) == 0 && len(plan.Stores) == 0 {
		p.problems = []Problem{{Field: "spec", Value: p.requested(), Detail: NothingToMove, EmptyPlan: true}}
		return
	}
	for store, fact := range sorted(p.r.Facts) {
		if !plan.has(store) {
			p.refuse(fmt.Sprintf("spec.oldPrimaries[%s]", store), fact, "the switchover does not close that store")
		}
	}
	p.problems = append(p.problems, conflicts(p.s, plan, "", p.r.Supersedes)...)
}

func (p *planner) requested() string {
	switch {
	case p.r.ToBaseline:
		return "returnToBaseline"
	case len(p.r.Moves) > 0:
		return "moves"
	case len(p.r.Stores) > 0:
		return "stores"
	}
	return p.r.EvacuateRegion + p.r.EvacuateCenter
}

// nearestMember chooses the member that a store's primary moves to. It prefers the given centers, in their order, then other
// centers in their regions, then any center for which allowed returns true.
func (p *planner) nearestMember(store *Store, centers []string, allowed func(center string) bool) (string, bool) {
	takes := func(center string) bool {
		return slices.Contains(store.Members, center) && p.open(center) && allowed(center)
	}
	for _, center := range centers {
		if takes(center) {
			return center, true
		}
	}
	for _, center := range centers {
		for _, member := range store.Members {
			if p.w.Centers[member].Region == p.w.Centers[center].Region && takes(member) {
				return member, true
			}
		}
	}
	for _, member := range store.Members {
		if takes(member) {
			return member, true
		}
	}
	return "", false
}

// open reports whether a center accepts units.
func (p *planner) open(center string) bool {
	c, known := p.w.Centers[center]
	return known && c.takes()
}

// minus returns the elements of a that are not in b.
func minus(a, b []string) []string {
	var rest []string
	for _, x := range a {
		if !slices.Contains(b, x) {
			rest = append(rest, x)
		}
	}
	return rest
}
