package switchover

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
)

// MakePlan expands a request into a plan, or returns what is wrong with the request. The same world, state and request always give
// the same plan. Approval calls it again, and refuses a plan that has changed since (rule 22).
func MakePlan(w World, s State, r Request) (Plan, []Problem) {
	p := &planner{w: w, s: s, r: r, targets: map[string]target{}}
	p.expand()
	if len(p.problems) > 0 {
		return Plan{}, p.problems
	}
	p.keepSuperseded()
	p.closeStores()
	plan := p.plan()
	p.checkPlan(plan)
	if len(p.problems) > 0 {
		return Plan{}, p.problems
	}
	return plan, nil
}

// planner makes one plan.
type planner struct {
	w        World
	s        State
	r        Request
	moves    []Move
	targets  map[string]target // by store: primaries that the request decides
	stores   []StoreMove
	problems []Problem
}

// target is the center that a primary moves to, and the field of the request that decides it.
type target struct{ center, field string }

func (p *planner) refuse(field string, value any, format string, args ...any) {
	p.problems = append(p.problems, problem(field, value, format, args...)...)
}

func (p *planner) expand() {
	p.checkTerms()
	asked := 0
	for _, is := range []bool{p.r.EvacuateRegion != "", p.r.EvacuateCenter != "", len(p.r.Moves) > 0, p.r.ToBaseline} {
		if is {
			asked++
		}
	}
	if asked > 1 || asked == 0 && len(p.r.Stores) == 0 {
		p.refuse("spec", asked, "exactly one of evacuate.region, evacuate.center, moves and returnToBaseline must "+
			"be set")
		return
	}
	p.moveStores()
	switch {
	case p.r.EvacuateRegion != "" || p.r.EvacuateCenter != "":
		p.evacuate()
	case p.r.ToBaseline:
		p.toBaseline()
	default:
		for i, move := range p.r.Moves {
			p.addMove(fmt.Sprintf("spec.moves[%d]", i), move)
		}
		p.refuseOverlaps()
	}
}

func (p *planner) checkTerms() {
	if p.r.Mode != Planned && p.r.Mode != Disaster {
		p.refuse("spec.mode", p.r.Mode, "must be Planned or Disaster")
	}
	for store, fact := range sorted(p.r.Facts) {
		path := fmt.Sprintf("spec.oldPrimaries[%s]", store)
		switch {
		case p.r.Mode != Disaster:
			p.refuse(path, fact, "only in a Disaster")
		case p.s.Stores[store] == nil:
			p.refuse(path, fact, "there is no such store")
		case fact != PoweredOff && fact != BreakGlass:
			p.refuse(path, fact, "must be PoweredOff or BreakGlass")
		}
	}
	p.checkWithoutStandby()
	d := draft{State: p.s}
	if old := p.s.Switchovers[p.r.Supersedes]; p.r.Supersedes != "" && (p.r.Mode != Disaster || old == nil ||
		!old.Phase.Running() || !old.NoReturn) {
		p.problems = append(p.problems, d.checkSupersedes(&Switchover{Mode: p.r.Mode, Supersedes: p.r.Supersedes})...)
	}
}

// keepSuperseded adds everything that the superseded switchover holds and this one would not move. It stays where it is.
func (p *planner) keepSuperseded() {
	old := p.s.Switchovers[p.r.Supersedes]
	if old == nil {
		return
	}
	for _, move := range old.Plan.Moves {
		p.keep(move.Unitization, func(r Range) bool { return r.Lock == old.Name })
	}
	for _, move := range old.Plan.Stores {
		if _, decided := p.targets[move.Store]; !decided {
			p.targets[move.Store] = target{move.Target, "spec.supersedes"}
		}
	}
}

// keep adds ranges that are frozen during the switchover, but keep their owner.
func (p *planner) keep(unitization string, which func(Range) bool) {
	m := p.s.Maps[unitization]
	if m == nil {
		return
	}
	for _, r := range m.Ranges {
		if which(r) {
			p.move(unitization, r, r.From, r.To, r.Unit, r.Cells)
		}
	}
}

// move adds the shards from from to to of a range, as far as they don't move yet.
func (p *planner) move(unitization string, r Range, from, to int, toUnit string, toCells []string) {
	for _, m := range p.moves {
		if m.Unitization != unitization || m.To < from || m.From > to {
			continue
		}
		if from < m.From {
			p.move(unitization, r, from, m.From-1, toUnit, toCells)
		}
		if to > m.To {
			p.move(unitization, r, m.To+1, to, toUnit, toCells)
		}
		return
	}
	unit, _ := p.unit(unitization, r.Unit)
	p.moves = append(p.moves, Move{Unitization: unitization, From: from, To: to, Unit: r.Unit, ToUnit: toUnit,
		Cells: r.Cells, ToCells: toCells, Store: unit.Store, AdditionalStores: unit.AdditionalStores})
}

func (p *planner) unit(unitization, name string) (Unit, bool) {
	return p.w.unit(unitization, name)
}

// plan sorts and joins the moves, so that equal plans are equal byte by byte.
func (p *planner) plan() Plan {
	slices.SortFunc(p.moves, func(a, b Move) int {
		return cmp.Or(cmp.Compare(a.Unitization, b.Unitization), cmp.Compare(a.From, b.From))
	})
	var moves []Move
	for _, m := range p.moves {
		if last := len(moves) - 1; last >= 0 && joins(moves[last], m) {
			moves[last].To = m.To
			continue
		}
		moves = append(moves, m)
	}
	slices.SortFunc(p.stores, func(a, b StoreMove) int { return cmp.Compare(a.Store, b.Store) })
	return Plan{Moves: moves, Stores: p.stores, Terms: p.r.terms()}
}

// terms returns Plan.Terms. With them, the hash of a Planned switchover doesn't approve a Disaster that has the same name and moves.
func (r Request) terms() string {
	if !r.HashTerms || r.Mode != Disaster {
		return ""
	}
	terms := fmt.Sprintf("Disaster acceptDataLoss=%t supersedes=%q", r.AcceptDataLoss, r.Supersedes)
	for store, fact := range sorted(r.Facts) {
		terms += fmt.Sprintf(" %q=%s", store, fact)
	}
	return terms
}

func joins(a, b Move) bool {
	return a.Unitization == b.Unitization && a.To+1 == b.From && a.Unit == b.Unit && a.ToUnit == b.ToUnit &&
		a.Store == b.Store && slices.Equal(a.Cells, b.Cells) && slices.Equal(a.ToCells, b.ToCells)
}

// Hash identifies a plan for its approval. It has 32 hexadecimal digits, and is the same on every machine.
func (p Plan) Hash() string {
	h := sha256.New()
	for _, m := range p.Moves {
		fmt.Fprintf(h, "move %q %d %d %q %q %q %q %q\n", m.Unitization, m.From, m.To, m.Unit, m.ToUnit, m.Cells,
			m.ToCells, m.Store)
		if len(m.AdditionalStores) > 0 {
			fmt.Fprintf(h, "additional stores %q\n", m.AdditionalStores)
		}
	}
	for _, m := range p.Stores {
		fmt.Fprintf(h, "store %q %q %q\n", m.Store, m.Primary, m.Target)
		if m.WithoutStandby {
			fmt.Fprintln(h, "without standby")
		}
		if m.MayFallBehind {
			fmt.Fprintln(h, "may fall behind")
		}
	}
	if p.Terms != "" {
		fmt.Fprintf(h, "terms %s\n", p.Terms)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// After returns the owners and the primaries as they are when a plan is done, and the switchover named ended has gone. It is for planning
// what follows: the result has no valid epochs or orders.
func (s State) After(p Plan, ended string) State {
	d := &draft{State: s}
	d.changeMoves(p, false, func(m Move, r *Range) {
		r.Unit, r.Cells, r.Frozen, r.Left, r.Lock = m.ToUnit, m.ToCells, false, nil, ""
	})
	for _, move := range p.Stores {
		d.openStore(move.Store, move.Target)
		d.Stores[move.Store].Lock, d.Stores[move.Store].WithoutStandby = "", move.WithoutStandby // openStore has copied the store
	}
	if ended != "" {
		d.Switchovers = without(d.Switchovers, ended)
	}
	return d.State
}
