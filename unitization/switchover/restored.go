package switchover

import (
	"fmt"
	"slices"
	"time"
)

// Restored describes what is still unknown after an estate was restored from an older state. That state says which members and
// cells took writes at that time, but not which took them last. It is nil in every other estate.
type Restored struct {
	// Epoch is the first epoch after the restore. Everything that was restored is frozen in it.
	Epoch uint64
	// Wait is the longest time for which a permit from before the restore may be valid. The maps of the restored state may not show
	// it.
	Wait time.Duration
	// Waited says that every permit from before the restore has ended.
	Waited bool
	// Recoveries contains the stores that are not open again, by name.
	Recoveries map[string]*Recovery
}

// Recovery is the progress of one store.
type Recovery struct {
	// Phase is PhaseFrozen until the wait is over, then PhaseFencing. It is PhaseCommitted when the primary is chosen, and
	// PhaseOpened when the primary may take writes.
	Phase Phase
	// Step is the number of the last order.
	Step int
	// Reports contains the members' reports on the order in force.
	Reports map[string]Report
	// Plan contains the moves of the store and of the ranges that use it. It is empty before PhaseCommitted.
	Plan Plan
}

// restoredName stands in orders that belong to no switchover.
const restoredName = "restored"

// UID returns the UID in the orders of this reconciliation. Each restore has another one.
func (r *Restored) UID() string { return fmt.Sprintf("%s-%d", restoredName, r.Epoch) }

// recovery returns the progress of a store, or nil if the store needs no reconciliation.
func (s State) recovery(store string) *Recovery {
	if s.Restored == nil {
		return nil
	}
	return s.Restored.Recoveries[store]
}

// restored reports whether a range is frozen because its present owner is unknown after a restore.
func (r *Range) restored() bool { return r.Frozen && r.Lock == "" }

// reincarnate starts the estate again from an older state: all stores and ranges are closed, all sessions are removed, and all
// running switchovers end. Declared objects stay.
func (d *draft) reincarnate(e Reincarnate) []Problem {
	if e.Epoch <= d.Epoch {
		return problem("epoch", e.Epoch, "must be above %d, that of the state", d.Epoch)
	}
	d.Epoch = e.Epoch
	if !d.broken.has(brokenSessionsKept) {
		d.Sessions = nil
	}
	for name, sw := range sorted(d.Switchovers) {
		if !sw.Phase.Running() {
			continue
		}
		phase := PhaseAborted
		if sw.NoReturn {
			phase = PhaseSuperseded
		}
		d.end(name, phase, fmt.Sprintf("ended in phase %s: the estate was restored from an older state", sw.Phase))
	}
	d.Restored = &Restored{Epoch: e.Epoch, Wait: e.Wait}
	if d.broken.has(brokenRestoredOpen) {
		d.openRestored()
		return nil
	}
	for name := range d.Maps {
		m := d.editMap(name)
		m.Epoch = e.Epoch
		m.Ranges = change(m.Ranges, 0, m.Shards-1, func(r *Range) { r.Frozen, r.Since, r.Left = true, e.Epoch, nil })
	}
	for name := range d.Stores {
		d.closeRestored(name)
	}
	return nil
}

// closeRestored closes a store until it is reconciled.
func (d *draft) closeRestored(name string) {
	store := d.editStore(name)
	store.Accepting, store.Fenced, store.Restored, store.Order, store.Proof = false, false, true, nil, 0
	store.editAdoption(func(a *Adoption) { a.Floor = d.Restored.Epoch })
	d.editRestored().Recoveries = put(d.Restored.Recoveries, name, &Recovery{Phase: PhaseFrozen})
	if d.Restored.Waited {
		d.fenceRestored(name)
	}
}

func (d *draft) editRestored() *Restored {
	r := *d.Restored
	d.Restored = &r
	return &r
}

func (d *draft) editRecovery(name string) *Recovery {
	r := *d.Restored.Recoveries[name]
	d.editRestored().Recoveries = put(d.Restored.Recoveries, name, &r)
	return &r
}

// reconcile continues a reconciliation. After the wait, it fences every store at every member, with a token above all earlier ones.
// Later it chooses the primaries of the named stores, if enough members have reported.
func (d *draft) reconcile(e Reconcile) []Problem {
	if d.Restored == nil {
		return nil
	}
	if !d.Restored.Waited {
		d.editRestored().Waited = true
		for name := range sorted(d.Restored.Recoveries) {
			d.fenceRestored(name)
		}
	}
	for _, name := range e.Stores {
		r := d.recovery(name)
		if r == nil || r.Phase != PhaseFencing {
			continue
		}
		if target, _ := d.found(name); target != "" {
			d.follow(e.World, name, target)
		}
	}
	d.endRestore()
	return nil
}

func (d *draft) fenceRestored(name string) {
	d.editRecovery(name).Phase = PhaseFencing
	d.orderRestored(name, Fence, "", d.Restored.Epoch)
}

func (d *draft) orderRestored(name string, action Action, member string, token uint64) {
	r := d.editRecovery(name)
	r.Step++
	r.Reports = nil
	store := d.editStore(name)
	store.Token = token
	store.Order = &Order{Action: action, Member: member, Token: token, Switchover: restoredName, UID: d.Restored.UID(),
		Step: r.Step}
}

// follow makes target the primary of a store, and gives the ranges that use the store to a cell beside it. The cells of
// a unit with several stores follow only Unit.Store, so the order of the reports doesn't matter.
func (d *draft) follow(w World, name, target string) {
	plan := Plan{Stores: []StoreMove{{Store: name, Primary: d.Stores[name].Primary, Target: target}}}
	for unitization, m := range sorted(d.Maps) {
		for _, r := range m.Ranges {
			unit, _ := w.unit(unitization, r.Unit)
			if !r.restored() || !unit.uses(name) {
				continue
			}

			cells := r.Cells
			if name == unit.Store {
				cells = w.beside(unit, target, r.Cells)
			}
			plan.Moves = append(plan.Moves, Move{
				Unitization: unitization, From: r.From, To: r.To,
				Unit: r.Unit, ToUnit: r.Unit,
				Cells: r.Cells, ToCells: cells,
				Store: unit.Store, AdditionalStores: unit.AdditionalStores,
			})
		}
	}
	epoch := d.nextEpoch()
	d.changeMoves(plan, true, func(m Move, r *Range) { r.Cells, r.Since = m.ToCells, epoch })
	d.editStore(name).Fenced = true
	r := d.editRecovery(name)
	r.Phase, r.Plan = PhaseCommitted, plan
	d.orderRestored(name, Promote, target, epoch)
}

// reportedRestored applies a member's report on the order in force, for a store that is being reconciled.
func (d *draft) reportedRestored(e StoreReported) {
	r, order := d.recovery(e.Store), d.Stores[e.Store].Order
	late := e.UID != order.UID || e.Report.Step != order.Step || e.Report.Token < order.Token
	if r == nil || late && !d.broken.has(brokenReportOfAnyStep) || order.Member != "" && order.Member != e.Member {
		return
	}
	if had, ok := r.Reports[e.Member]; ok && had == e.Report {
		return
	}
	r = d.editRecovery(e.Store)
	r.Reports = put(r.Reports, e.Member, e.Report)
	switch r.Phase {
	case PhaseCommitted:
		d.reopen(e.Store)
	case PhaseOpened:
		d.forget(e.Store)
	}
	d.endRestore()
}

// reopen ends the freeze of a store and of the ranges that have no other closed store, in one entry.
func (d *draft) reopen(name string) {
	r := d.editRecovery(name)
	r.Phase = PhaseOpened
	target := r.Plan.Stores[0].Target
	d.openStore(name, target)

	epoch := d.nextEpoch()
	d.changeMoves(r.Plan, true, func(m Move, r *Range) {
		if r.restored() && d.allOpen(m.allStores()) {
			r.Frozen, r.Since = false, epoch
		}
	})
	d.orderRestored(name, Open, target, epoch)
}

// forget ends the reconciliation of a store.
func (d *draft) forget(name string) {
	d.editRestored().Recoveries = without(d.Restored.Recoveries, name)
}

// endRestore ends the reconciliation when no store and no range needs it any more.
func (d *draft) endRestore() {
	if d.Restored == nil || !d.Restored.Waited || len(d.Restored.Recoveries) > 0 {
		return
	}
	for _, m := range d.Maps {
		if slices.ContainsFunc(m.Ranges, func(r Range) bool { return r.restored() }) {
			return
		}
	}
	d.Restored = nil
}

// openRestored opens everything that was closed in the older state, if brokenRestoredOpen is planted.
func (d *draft) openRestored() {
	for name := range d.Maps {
		m := d.editMap(name)
		m.Epoch = d.Epoch
		m.Ranges = change(m.Ranges, 0, m.Shards-1, func(r *Range) { r.Frozen, r.Since, r.Left = false, d.Epoch, nil })
	}
	for name, store := range sorted(d.Stores) {
		d.openStore(name, store.Primary)
		d.editStore(name).Token, d.editStore(name).Order = d.Epoch, &Order{Action: Open, Member: store.Primary,
			Token: d.Epoch, Switchover: restoredName, UID: d.Restored.UID(), Step: 1}
	}
	d.Restored = nil
}
