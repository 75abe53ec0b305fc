package placement

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// MovesOf returns the moves of all steps of a Recovery.
func MovesOf(r *v1alpha1.Recovery) (plan []v1alpha1.PlannedMove) {
	for _, s := range r.Status.Steps {
		plan = append(plan, s.Plan...)
	}
	return plan
}

// findRecoveries collects the Recoveries whose scale steps are in force for the application. They may be for weeks, so they hold no rollout.
func (d *division) findRecoveries() {
	scales := func(s v1alpha1.StepStatus) bool {
		return s.InForce && slices.Contains(s.Scale, v1alpha1.ScaleTarget{Application: d.Application.Name})
	}
	for r := range v1alpha1.List[*v1alpha1.Recovery](d.Lookup) {
		switch {
		case !slices.ContainsFunc(r.Status.Steps, scales):
		case len(d.cells) > 0:
			d.moves = append(d.moves, d.move(MovesOf(r)))
		default:
			d.recoveries = append(d.recoveries, r)
		}
	}
}

// leaving returns the clusters that a Recovery evacuates.
func (d *division) leaving(r *v1alpha1.Recovery) []string {
	return Select(d.Lookup, v1alpha1.ClusterSelector{Centers: r.Status.Centers})
}

// without divides an application without units among the clusters that survive a Recovery.
func (d *division) without(r *v1alpha1.Recovery) (parts []part) {
	for _, total := range d.Totals {
		if !slices.Contains(d.Layout.Single, total.Workload) {
			w := d.workload(total)
			parts = append(parts, part{w, w.without(r)})
		}
	}

	leaving := d.leaving(r)
	d.makeWhole(parts, func(_ *workload, cluster string) bool { return slices.Contains(leaving, cluster) })
	return parts
}

// without divides a workload without units among the clusters that survive a Recovery. An autoscaled workload gets the same part of its
// maximum as the evacuated clusters use now. A pinned workload gets only what the survivors have.
func (w *workload) without(r *v1alpha1.Recovery) goal {
	total, most, p := int64(w.total.Replicas), int64(w.total.Max), w.declared(w.clusters)
	leaving, ceilings := w.leaving(r), w.balanced(most, p)
	if w.pinned() {
		kept := w.kept(lowerSize)
		for _, cluster := range leaving {
			delete(kept, cluster)
		}
		return goal{replicas: kept}
	}

	var running, ceiling int64
	for cluster := range p {
		if slices.Contains(leaving, cluster) {
			running, ceiling = running+w.wanted[cluster], ceiling+ceilings[cluster]
			delete(p, cluster)
		} else if w.drained[cluster] {
			delete(p, cluster)
		}
	}
	if ceiling > 0 {
		total = max(total, min(running*most/ceiling, most))
	}
	placed := w.balanced(total, p)
	return goal{replicas: placed, ceiling: w.balanced(most, p), unplaced: total - placed.sum()}
}

// NeedsWithout is like Needs, for the scale step of a Recovery. unplaced counts the replicas that the shares allow in no surviving cluster.
func NeedsWithout(in Input, r *v1alpha1.Recovery) (all []Need, unplaced int64) {
	d := newDivision(in)
	if len(d.cells) > 0 {
		return Needs(in, MovesOf(r)), 0
	}

	var parts []part
	if d.spec != nil {
		parts = d.without(r)
	}
	for _, p := range parts {
		unplaced += p.unplaced
	}

	leaving := d.leaving(r)
	for _, cluster := range d.clusters {
		need := Need{Cluster: cluster}
		if d.spec == nil && !slices.Contains(leaving, cluster) {
			need.Declared = in.Totals
		}
		for _, p := range parts {
			need.Declared = append(need.Declared, p.total)
			need.Scales = append(need.Scales, v1alpha1.Scale{Workload: p.total.Workload, Replicas: int32(p.replicas[cluster])})
		}
		all = append(all, need)
	}

	for _, total := range in.Totals {
		reserved := d.workload(total).reservedWithout(r)
		for i, need := range all {
			all[i].Reserved = withReserved(need.Reserved, total.Workload, reserved[need.Cluster])
		}
	}
	return all, unplaced
}
