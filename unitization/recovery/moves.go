package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	apiequality "k8s.io/apimachinery/pkg/api/equality"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/shift"
	"pentad.dev/pentad/unitization/switchover"
)

// scope is what a step may move.
type scope struct{ unitizations, stores map[string]bool }

// scopeOf includes the Unitizations that share a store with the named ones, because a store is fenced as a whole.
func scopeOf(w switchover.World, steps ...step) scope {
	in := scope{map[string]bool{}, map[string]bool{}}
	add := func(name string) {
		in.unitizations[name] = true
		for _, unit := range w.Unitizations[name].Units {
			for _, store := range unit.AllStores() {
				in.stores[store] = true
			}
		}
	}
	for _, s := range steps {
		for _, name := range s.Switchover {
			add(name)
		}
		for _, name := range s.Stores {
			in.stores[name] = true
		}
	}
	for known := 0; known < len(in.stores); {
		known = len(in.stores)
		for name, u := range w.Unitizations {
			if slices.ContainsFunc(u.Units, in.hasStoreOf) {
				add(name)
			}
		}
	}
	return in
}

func (in scope) hasStoreOf(unit switchover.Unit) bool {
	return slices.ContainsFunc(unit.AllStores(), func(name string) bool { return in.stores[name] })
}

func (in scope) meets(p switchover.Plan) bool {
	return slices.ContainsFunc(p.Moves, func(m switchover.Move) bool { return in.unitizations[m.Unitization] }) ||
		slices.ContainsFunc(p.Stores, func(m switchover.StoreMove) bool { return in.stores[m.Store] })
}

func (in scope) meetsStep(s *step) bool {
	return slices.ContainsFunc(s.Switchover, func(name string) bool { return in.unitizations[name] }) ||
		slices.ContainsFunc(s.Stores, func(name string) bool { return in.stores[name] })
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// planStep returns the Switchover that a step would start in an estate, and its plan. The plan is empty if there is nothing to move.
func (r *run) planStep(e Estate, s *step) (spec v1alpha1.SwitchoverSpec, plan switchover.Plan, problem string) {
	in := scopeOf(e.World, *s)
	spec = v1alpha1.SwitchoverSpec{Mode: r.spec.Mode, AcceptDataLoss: r.spec.AcceptDataLoss}
	// What was deleted since the plan was written must not keep the rest from leaving.
	spec.Unitizations = slices.DeleteFunc(sorted(in.unitizations), func(name string) bool { return e.Ownership.Maps[name] == nil })
	if old := e.Ownership.Switchovers[s.Supersedes]; old != nil && old.Phase.Running() {
		spec.Supersedes = old.Name
	}
	spec.WithoutStandby = slices.DeleteFunc(slices.Clone(r.spec.WithoutStandby), func(name string) bool {
		store := e.Ownership.Stores[name]
		return !in.stores[name] || store == nil || store.WithoutStandby && !r.inside(store.Primary) && spec.Supersedes == ""
	})
	spec.Stores, problem = r.storeTargets(e, s, &spec)
	switch {
	case problem != "" || len(spec.Unitizations)+len(spec.Stores) == 0:
		return spec, plan, problem
	case len(spec.Unitizations) == 0:
	case r.spec.Failback:
		spec.ReturnToBaseline = true
	default:
		spec.Evacuate = new(r.Evacuate)
	}
	plan, problems := switchover.MakePlan(e.World, e.Ownership, request(&spec))
	if again := r.aloneAgain(e, plan); len(again) > 0 {
		spec.WithoutStandby = append(spec.WithoutStandby, again...)
		plan, problems = switchover.MakePlan(e.World, e.Ownership, request(&spec))
	}
	spec.OldPrimaries = slices.DeleteFunc(slices.Clone(r.spec.OldPrimaries), func(p v1alpha1.OldPrimary) bool {
		return !slices.ContainsFunc(plan.Stores, func(m switchover.StoreMove) bool { return m.Store == p.Store })
	})
	return spec, plan, describeProblems(problems)
}

// aloneAgain returns the stores that already run without a standby, and that a plan closes because their units move.
// Their fence would wait for the lost member.
func (r *run) aloneAgain(e Estate, plan switchover.Plan) (names []string) {
	if v1alpha1.EstateLevel(e.Lookup) < v1alpha1.FailoverLevel {
		return nil
	}

	for _, m := range plan.Stores {
		if !m.WithoutStandby && slices.Contains(r.spec.WithoutStandby, m.Store) {
			names = append(names, m.Store)
		}
	}
	return names
}

// storeTargets chooses the primaries of a step's stores that no unit uses. The other stores follow their units.
func (r *run) storeTargets(e Estate, s *step, spec *v1alpha1.SwitchoverSpec) (targets []v1alpha1.StoreTarget, problem string) {
	for _, name := range s.Stores {
		declared, ok := e.Lookup.Store(name)
		if !ok || len(scopeOf(e.World, step{RecoveryStep: v1alpha1.RecoveryStep{Stores: []string{name}}}).unitizations) > 0 {
			continue
		}
		store := e.Ownership.Stores[name]
		to := store.Primary
		if r.spec.Failback {
			to = declared.Spec.Primary
		} else if r.inside(to) {
			i := slices.IndexFunc(declared.Spec.Members, func(m v1alpha1.StoreMember) bool {
				c := e.World.Centers[m.Center]
				return !r.inside(m.Center) && c.Full && c.Open && !c.Drained && !slices.Contains(store.Maintenance, m.Center)
			})
			if i < 0 {
				return nil, fmt.Sprintf("store %s has no usable member in an open center outside %s: add one", name, r.Evacuate.Place())
			}
			to = declared.Spec.Members[i].Center
		}
		if to != store.Primary || spec.Supersedes != "" || slices.Contains(spec.WithoutStandby, name) {
			targets = append(targets, v1alpha1.StoreTarget{Store: name, ToPrimary: to})
		}
	}
	return targets, ""
}

// request converts the fields of a step's Switchover that decide its moves.
func request(spec *v1alpha1.SwitchoverSpec) switchover.Request {
	r := switchover.Request{
		Mode: switchover.Planned, ToBaseline: spec.ReturnToBaseline, Unitizations: spec.Unitizations,
		AcceptDataLoss: spec.AcceptDataLoss, Supersedes: spec.Supersedes, WithoutStandby: spec.WithoutStandby,
	}
	if spec.Mode == v1alpha1.SwitchoverDisaster {
		r.Mode = switchover.Disaster
	}
	if spec.Evacuate != nil {
		r.EvacuateRegion, r.EvacuateCenter = spec.Evacuate.Region, spec.Evacuate.Center
	}
	for _, s := range spec.Stores {
		r.Stores = append(r.Stores, switchover.StoreRequest(s))
	}
	return r
}

func describeProblems(problems []switchover.Problem) string {
	var lines []string
	for _, p := range problems {
		switch {
		case p.Field == "spec.acceptDataLoss":
			lines = append(lines, p.Detail+" (start the run with --accept-data-loss)")
		case !p.EmptyPlan:
			lines = append(lines, fmt.Sprintf("%v: %s", p.Value, p.Detail))
		}
	}
	return shift.Shorten(strings.Join(slices.Compact(lines), "; "))
}

// shown returns a plan as a status shows it.
func shown(p switchover.Plan) (shards []v1alpha1.PlannedMove, stores []v1alpha1.PlannedStore) {
	for _, m := range p.Moves {
		shards = append(shards, v1alpha1.PlannedMove{
			Unitization: m.Unitization, ShardRange: v1alpha1.ShardRange{From: int32(m.From), To: int32(m.To)},
			Unit: m.Unit, Cells: m.Cells, ToUnit: m.ToUnit, ToCells: m.ToCells,
		})
	}
	for _, m := range p.Stores {
		stores = append(stores, v1alpha1.PlannedStore{
			Store: m.Store, Primary: m.Primary, ToPrimary: m.Target, MayFallBehind: m.MayFallBehind,
		})
	}
	return shards, stores
}

func sameMoves(s *step, shards []v1alpha1.PlannedMove, stores []v1alpha1.PlannedStore) bool {
	return apiequality.Semantic.DeepEqual(s.Plan, shards) && slices.Equal(s.StorePlan, stores)
}

func (r *run) anyInside(cells []string) bool {
	return slices.ContainsFunc(cells, func(cell string) bool { return r.inside(switchover.CellCenter(cell)) })
}

// LeftBehind names what takes writes in the place of a run and is in none of its steps, such as "unitization users" and "store orders".
func LeftBehind(e Estate, status *v1alpha1.RecoveryStatus) (names []string) {
	r, in := run{RecoveryStatus: status}, scopeOf(e.World, status.Steps...)
	for _, name := range sorted(e.Ownership.Maps) {
		if !in.unitizations[name] && slices.ContainsFunc(e.Ownership.Maps[name].Ranges, func(s switchover.Range) bool { return r.anyInside(s.Cells) }) {
			names = append(names, "unitization "+name)
		}
	}
	for _, name := range sorted(e.Ownership.Stores) {
		if !in.stores[name] && r.inside(e.Ownership.Stores[name].Primary) {
			names = append(names, "store "+name)
		}
	}
	return names
}
