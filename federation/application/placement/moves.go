package placement

import (
	"cmp"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Linger is how long the old cells keep their replicas after a switchover, so that the way back needs no scaling.
const Linger = 10 * time.Minute

// ownership says which cells serve each range of shards.
type ownership []owned

type owned struct {
	v1alpha1.ShardRange
	unitization, unit string
	cells             []string
}

func ownershipOf(lookup v1alpha1.Lookup) (o ownership) {
	for u := range lookup.Unitizations() {
		for _, r := range u.Status.Ranges {
			o = append(o, owned{r.ShardRange, u.Name, r.Unit, r.Cells})
		}
	}
	return o
}

// with returns a copy in which one range has a new owner.
func (o ownership) with(moved owned) ownership {
	next := ownership{moved}
	for _, r := range o {
		if r.unitization != moved.unitization {
			next = append(next, r)
			continue
		}
		for _, rest := range []v1alpha1.ShardRange{{From: r.From, To: min(r.To, moved.From-1)}, {From: max(r.From, moved.To+1), To: r.To}} {
			if rest.From <= rest.To {
				next = append(next, owned{rest, r.unitization, r.unit, r.cells})
			}
		}
	}
	return next
}

// move is a plan as it concerns one application.
type move struct {
	before, after ownership
	// gaining has, by cluster, the cells that get shards or are left with more of their calls.
	gaining map[string][]string
	// touches says that a cell of the application gains or loses shards.
	touches bool
	// settled says that the calls have moved, so the autoscalers of the old cells no longer show their load.
	settled bool
}

func (d *division) move(plan []v1alpha1.PlannedMove) move {
	m := move{before: d.ranges, after: d.ranges, gaining: map[string][]string{}}
	for other := range d.Lookup.Switchovers() { // several may run at once, with the same target
		if other.Status.Phase.Running() {
			for _, p := range other.Status.Plan {
				m.after = m.after.with(owned{p.ShardRange, p.Unitization, p.ToUnit, p.ToCells})
			}
		}
	}
	for _, p := range plan {
		m.before = m.before.with(owned{p.ShardRange, p.Unitization, p.Unit, p.Cells})
		m.after = m.after.with(owned{p.ShardRange, p.Unitization, p.ToUnit, p.ToCells})
		for _, c := range d.cells {
			was, is := slices.Contains(p.Cells, c.name), slices.Contains(p.ToCells, c.name)
			gains := is && (!was || len(p.ToCells) < len(p.Cells))
			for _, cluster := range c.clusters {
				m.touches = m.touches || gains || was && !is
				if gains && !slices.Contains(m.gaining[cluster], c.name) {
					m.gaining[cluster] = append(m.gaining[cluster], c.name)
				}
			}
		}
	}
	return m
}

// findMoves collects the switchovers that run or have just ended, and the moves of running shifts. A shift starts its switchover only when
// the targets are ready, so it must scale them itself.
func (d *division) findMoves() {
	if len(d.cells) == 0 {
		return
	}
	for s := range d.Lookup.Switchovers() {
		if history := s.Status.History; s.Status.Phase.Running() {
			d.addMove(s.Name, s.Status.Plan, true)
		} else if s.Status.Phase == v1alpha1.PhaseDone && len(history) > 0 && !d.reached(history[len(history)-1].Time.Add(Linger)) {
			d.addMove(s.Name, s.Status.Plan, false)
		}
	}
	for s := range v1alpha1.List[*v1alpha1.TrafficShift](d.Lookup) {
		switch out := s.Status.Shards.Moved != ""; {
		case s.Status.Phase == v1alpha1.ShiftPreparing && !out:
			d.addMove(s.Name, s.Status.Plan, true)
		case s.Status.Phase == v1alpha1.ShiftReturning && out:
			back := slices.Clone(s.Status.Plan)
			for i, p := range back {
				back[i].Unit, back[i].Cells, back[i].ToUnit, back[i].ToCells = p.ToUnit, p.ToCells, p.Unit, p.Cells
			}
			d.addMove(s.Name, back, true)
		}
	}
}

func (d *division) addMove(name string, plan []v1alpha1.PlannedMove, running bool) {
	m := d.move(plan)
	if !m.touches {
		return
	}
	m.settled = !running
	d.moves = append(d.moves, m)
	if running {
		d.plan.Switchover = cmp.Or(d.plan.Switchover, name)
		for cluster := range m.gaining {
			d.plan.Targets[cluster] = true
		}
	}
}

// needs returns the replicas that the gaining clusters need after a move. With an autoscaler, their minimum isn't enough: they get as many
// replicas for each shard as the old clusters run now, within the maximum.
func (w *workload) needs(m move) counts {
	total := int64(w.total.Replicas)
	if w.total.Max > 0 && !m.settled {
		before, after := w.weights(m.before), w.weights(m.after)
		var running, weight int64
		for cluster, n := range before {
			if after[cluster] < n && !w.plan.Targets[cluster] && m.gaining[cluster] == nil { // a raised minimum is no sign of load
				running, weight = running+w.wanted[cluster], weight+n
			}
		}
		if weight > 0 {
			total = max(total, min(running*before.sum()/weight, int64(w.total.Max)))
		}
	}
	placed, needs := w.active(total, m.after), counts{}
	for cluster := range m.gaining {
		needs[cluster] = placed[cluster]
	}
	return needs
}

// Need is what a cluster must run before shards move to it.
type Need struct {
	Cluster string
	Cells   []string
	// Declared has the declared sizes of the workloads that these cells need, with their names in that cluster.
	Declared []v1alpha1.Scale
	// Scales has an element for each of Declared. It is nil without spec.division.
	Scales []v1alpha1.Scale
	// Reserved has, by workload, the replicas that take over from the autoscalers of the old clusters.
	Reserved map[string]int32
}

// Needs returns the clusters of an application that gain from a plan, sorted. While the plan runs, Divide gives each at least its Need.
// Workloads that start only after the move aren't needed.
func Needs(in Input, plan []v1alpha1.PlannedMove) (all []Need) {
	d := newDivision(in)
	d.findMoves()
	gaining := d.move(plan).gaining
	for _, cluster := range d.clusters {
		if cells := gaining[cluster]; cells != nil {
			all = append(all, Need{Cluster: cluster, Cells: cells})
		}
	}

	for _, total := range in.Totals {
		if slices.Contains(in.Layout.Active, total.Workload) || slices.Contains(in.Layout.Single, total.Workload) {
			continue
		}

		w := d.among(total.Workload).workload(total)
		m := w.move(plan)
		var needs counts
		if d.spec != nil {
			needs = w.needs(m)
		}
		reserved := w.reservedFor(m)

		for _, place := range w.clusters {
			if m.gaining[place] == nil {
				continue
			}
			cluster, id := w.locate(place)
			need := &all[slices.IndexFunc(all, func(n Need) bool { return n.Cluster == cluster })]
			need.Declared = append(need.Declared, v1alpha1.Scale{Workload: id, Replicas: total.Replicas, Max: total.Max})
			need.Reserved = withReserved(need.Reserved, id, reserved[place])
			if d.spec != nil {
				need.Scales = append(need.Scales, v1alpha1.Scale{Workload: id, Replicas: int32(needs[place])})
			}
		}
	}
	return all
}
