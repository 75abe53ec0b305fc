package switchover

import "slices"

// ChangeStores announces a new list of stores for a unit that has, or had, several. The list itself is part of the
// World. The event is refused while a switchover or a restore relies on the old list.
type ChangeStores struct {
	Unitization, Unit string
	// Added names the stores that the unit didn't have before.
	Added []string
	// Field is the path that a refusal names.
	Field string
}

func (ChangeStores) event() {}

// AllStores returns Store and then AdditionalStores, or nil for a unit without a store.
func (u Unit) AllStores() []string { return allStores(u.Store, u.AdditionalStores) }

func (m Move) allStores() []string { return allStores(m.Store, m.AdditionalStores) }

func allStores(first string, additional []string) []string {
	if first == "" {
		return nil
	}
	return append([]string{first}, additional...)
}

func (u Unit) uses(store string) bool {
	return u.Store == store || slices.Contains(u.AdditionalStores, store)
}

func (m Move) uses(store string) bool {
	return m.Store == store || slices.Contains(m.AdditionalStores, store)
}

// oneOfSeveral reports whether a store belongs to a moved unit that has other stores too.
func oneOfSeveral(moves []Move, store string) bool {
	return slices.ContainsFunc(moves, func(m Move) bool { return len(m.AdditionalStores) > 0 && m.uses(store) })
}

// allOpen reports whether each of the stores may take writes.
func (s State) allOpen(stores []string) bool {
	return !slices.ContainsFunc(stores, func(name string) bool {
		return s.Stores[name] == nil || !s.Stores[name].Accepting
	})
}

func (d *draft) changeStores(e ChangeStores) []Problem {
	m := d.Maps[e.Unitization]
	if m == nil {
		return problem("metadata.name", e.Unitization, "there is no such Unitization")
	}
	if d.Restored != nil && !d.Restored.Waited {
		return nil // Everything is closed, and the reconciliation has not read any list yet.
	}
	if problems := d.checkUnitAtRest(e); len(problems) > 0 {
		return problems
	}

	var token uint64
	for _, name := range e.Added {
		store := d.Stores[name]
		switch {
		case store == nil:
			return problem(e.Field, name, "there is no such store")
		case store.Lock != "":
			return problem(e.Field, name, "switchover %s moves the store: add it when that has ended", store.Lock)
		case !store.Accepting:
			return problem(e.Field, name, "the store is closed after a restore: add it when it is open again")
		}
		token = max(token, store.Token)
	}

	// A store refuses writes whose Since is below its token, and an added store may have moved later than the unit.
	outdated := func(r Range) bool { return r.Unit == e.Unit && r.Since < token }
	if !slices.ContainsFunc(m.Ranges, outdated) {
		return nil
	}

	m = d.editMap(e.Unitization)
	m.Epoch = d.nextEpoch()
	m.Ranges = change(m.Ranges, 0, m.Shards-1, func(r *Range) {
		if outdated(*r) {
			r.Since = m.Epoch
		}
	})
	return nil
}

// checkUnitAtRest refuses a change while a switchover moves shards from or to the unit, or a restore has frozen them.
func (d *draft) checkUnitAtRest(e ChangeStores) []Problem {
	moved := func(m Move) bool { return m.Unitization == e.Unitization && touches(m, e.Unit) }
	for name, sw := range sorted(d.Switchovers) {
		if sw.Phase.Running() && slices.ContainsFunc(sw.Plan.Moves, moved) {
			return problem(e.Field, e.Unit, "the unit is in switchover %s: change its stores when that has ended", name)
		}
	}

	for _, r := range d.Maps[e.Unitization].Ranges {
		if r.Unit == e.Unit && r.restored() {
			return problem(e.Field, e.Unit, "the unit is frozen after a restore: change its stores when it is open")
		}
	}
	return nil
}
