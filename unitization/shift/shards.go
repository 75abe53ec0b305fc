package shift

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/switchover"
)

const (
	// maxFailures is how many switchovers may fail in a row before an operator must act.
	maxFailures = 3
	// retryPause is the shortest time after a failed switchover. An operator may have aborted it to make room for another one.
	retryPause = 30 * time.Second
	// SwitchoverDeadline is the time after which a switchover of a shift rolls back, unless it is committed.
	SwitchoverDeadline = 2 * time.Minute
)

// Moves returns the moves that carry out a plan, or undo it.
func Moves(plan []v1alpha1.PlannedMove, undo bool) (all []v1alpha1.Move) {
	for _, m := range plan {
		if undo {
			m.Unit, m.ToUnit, m.ToCells = m.ToUnit, m.Unit, m.Cells
		}
		move := v1alpha1.Move{Unitization: m.Unitization, Unit: m.Unit, ToUnit: m.ToUnit, Shards: []v1alpha1.ShardRange{m.ShardRange}}
		for _, cell := range m.ToCells {
			move.ToCenters = append(move.ToCenters, switchover.CellCenter(cell))
		}
		all = append(all, move)
	}
	return all
}

// allShards reports whether a condition holds for the present owner of every shard in a plan.
func allShards(plan []v1alpha1.PlannedMove, s switchover.State, holds func(v1alpha1.PlannedMove, switchover.Range) bool) bool {
	for _, m := range plan {
		for _, r := range rangesOf(s, m.Unitization) {
			if r.From <= int(m.To) && r.To >= int(m.From) && !holds(m, r) {
				return false
			}
		}
	}
	return true
}

func rangesOf(s switchover.State, unitization string) []switchover.Range {
	if m := s.Maps[unitization]; m != nil {
		return m.Ranges
	}
	return nil
}

func isHome(m v1alpha1.PlannedMove, r switchover.Range) bool {
	return r.Unit == m.Unit && slices.Equal(r.Cells, m.Cells)
}

func isOut(m v1alpha1.PlannedMove, r switchover.Range) bool {
	return r.Unit == m.ToUnit && slices.Equal(r.Cells, m.ToCells)
}

// hasLeft reports whether shards have left the place that the shift moved them to. After a disaster their home may have other cells.
func hasLeft(m v1alpha1.PlannedMove, r switchover.Range) bool {
	return r.Unit != m.ToUnit || m.Unit == m.ToUnit && !slices.Equal(r.Cells, m.ToCells)
}

// digest identifies the ownership of the units in a plan. Freezes and epochs don't change it.
func digest(plan []v1alpha1.PlannedMove, s switchover.State) string {
	units, h := map[[2]string]bool{}, sha256.New()
	var unitizations []string
	for _, m := range plan {
		units[[2]string{m.Unitization, m.Unit}], units[[2]string{m.Unitization, m.ToUnit}] = true, true
		unitizations = append(unitizations, m.Unitization)
	}
	for _, name := range slices.Compact(unitizations) {
		var last switchover.Range
		for _, r := range rangesOf(s, name) {
			changes := r.Unit != last.Unit || !slices.Equal(r.Cells, last.Cells)
			if changes && units[[2]string{name, r.Unit}] {
				fmt.Fprintf(h, "%q from %d %q %q\n", name, r.From, r.Unit, r.Cells)
			} else if changes && units[[2]string{name, last.Unit}] {
				fmt.Fprintf(h, "%q until %d\n", name, r.From)
			}
			last = r
		}
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// Owners returns the owners of a map. With a plan, it returns them as they are after its moves.
func Owners(unitization string, m *switchover.Map, plan []v1alpha1.PlannedMove) []Owner {
	all := []Owner{}
	add := func(shards int, cells []string) {
		owner := Owner{Part: float64(shards) / float64(m.Shards)}
		for _, cell := range cells {
			owner.Centers = append(owner.Centers, switchover.CellCenter(cell))
		}
		if i := slices.IndexFunc(all, func(o Owner) bool { return slices.Equal(o.Centers, owner.Centers) }); i >= 0 {
			all[i].Part += owner.Part
		} else if shards > 0 {
			all = append(all, owner)
		}
	}
	for _, r := range m.Ranges {
		stay := r.To - r.From + 1
		for _, move := range plan {
			if shared := min(r.To, int(move.To)) - max(r.From, int(move.From)) + 1; move.Unitization == unitization && shared > 0 {
				add(shared, move.ToCells)
				stay -= shared
			}
		}
		add(stay, r.Cells)
	}
	return all
}

// followSwitchover notes where the shards are once the shift's switchover has ended. It looks at the map, because somebody may have deleted
// the Switchover.
func (r *run) followSwitchover() Decision {
	shards, plan, state := &r.state.Shards, r.shift.Status.Plan, r.seen.Ownership
	name := shards.Switchover
	if own := state.Switchovers[name]; name == "" || own != nil && own.Phase.Running() {
		return Decision{}
	}
	shards.Switchover = ""
	switch {
	case shards.Moved == "" && allShards(plan, state, isOut):
		shards.Moved, shards.Failed = digest(plan, state), 0
		return r.commit(r.state.Phase, "switchover "+name+" has moved the shards out")
	case shards.Moved != "" && allShards(plan, state, hasLeft):
		shards.Moved, shards.Failed = "", 0
		return r.commit(r.state.Phase, "switchover "+name+" has moved the shards back")
	}
	shards.Failed++
	return r.commit(r.state.Phase, fmt.Sprintf("switchover %s has not moved the shards: see `pentad switchover explain %s`", name, name))
}

// moveOut starts the switchover that moves the shards out, once their new centers have room for the peak.
func (r *run) moveOut() Decision {
	shards := r.state.Shards
	switch {
	case shards.Switchover != "":
		return waits("switchover " + shards.Switchover + " moves the shards")
	case r.seen.Switchover != "":
		return waits(fmt.Sprintf("switchover %s goes first", r.seen.Switchover))
	case shards.Failed >= maxFailures:
		return r.commit(v1alpha1.ShiftRolledBack, fmt.Sprintf("%d switchovers have failed: after the repair, run `pentad shift resume %s`",
			shards.Failed, r.shift.Name))
	case !allShards(r.shift.Status.Plan, r.seen.Ownership, isHome):
		return waits("the shards are not where the approved plan found them: move them there, or end this shift and create another one")
	}
	if why := cmp.Or(r.storesUnready(), r.unwatched()); why != "" {
		return waits(why)
	}
	after := r.present()
	for _, spec := range r.spec.Services {
		if s := r.seen.Services[spec.Name]; s.Owners != nil {
			after[spec.Name] = s.arrivalOf(nil)
		}
	}
	if lacking := r.shortages(r.present(), after); len(lacking) > 0 {
		return waits(r.describe(lacking[0]))
	}
	if r.seen.Unmovable == "" { // commits depend on an elastic member no earlier than they must
		if d := r.join(); d.State != nil {
			return d
		}
	}
	return r.startSwitchover("out")
}

// moveBack starts the switchover that moves the shards back. If the ownership has changed, the approval doesn't cover that (rule 13).
func (r *run) moveBack() Decision {
	shards, plan := &r.state.Shards, r.shift.Status.Plan
	byHand := fmt.Sprintf("move the shards back with a Switchover, or leave them with `pentad shift end %s --force`", r.shift.Name)
	switch {
	case shards.Switchover != "":
		return waits("switchover " + shards.Switchover + " moves the shards")
	case r.seen.Switchover != "":
		return waits(fmt.Sprintf("switchover %s goes first", r.seen.Switchover))
	case allShards(plan, r.seen.Ownership, hasLeft):
		shards.Moved = ""
		return r.commit(r.state.Phase, "another switchover has moved the shards back")
	case digest(plan, r.seen.Ownership) != shards.Moved && !r.broken.has(brokenBackOnAnyMap):
		return waits("the ownership of the units has changed since the shards moved out: " + byHand)
	case shards.Failed >= maxFailures:
		return waits(fmt.Sprintf("%d switchovers have failed: %s", shards.Failed, byHand))
	}
	for _, spec := range r.spec.Services {
		s := r.seen.Services[spec.Name]
		if s.Owners == nil || s.Unknown != "" && r.overdue() {
			continue
		}
		demand, before := r.demandToTakeBack(spec), amountsOf(r.shifted(spec.Name).Before)
		if _, all := back(s.arrival(nil), before, demand, s.carries()); !all {
			return waits(fmt.Sprintf("the old centers of %s lack instances for %.0f calls/s: add some, or %s", spec.Name, demand, byHand))
		}
	}
	if why := r.storesStuck(); why != "" {
		return waits(why)
	}
	return r.startSwitchover("back")
}

func (r *run) startSwitchover(way string) Decision {
	shards := &r.state.Shards
	switch {
	case r.seen.Unmovable != "":
		return waits("the shards can't move " + way + ": " + r.seen.Unmovable)
	case shards.Failed > 0 && r.seen.Age < retryPause:
		return waits("the last switchover has failed, and the next one begins " + retryPause.String() + " later")
	}
	// An earlier shift with the same name may have left its switchovers.
	for shards.Switchover == "" || r.seen.Ownership.Switchovers[shards.Switchover] != nil {
		shards.Started++
		shards.Switchover = fmt.Sprintf("%s-%d-%s", r.shift.Name, shards.Started, way)
	}
	return r.commit(r.state.Phase, "switchover "+shards.Switchover+" moves the shards "+way)
}
