package placement

import (
	"maps"
	"math"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// reserve fills Plan.Reserved.
func (d *division) reserve() {
	if len(d.moves)+len(d.recoveries) == 0 {
		return
	}

	d.plan.Reserved = map[string]map[string]int32{}
	for _, total := range d.Totals {
		w, reserved := d.among(total.Workload).workload(total), counts{}
		for _, m := range w.moves {
			reserved.raise(w.reservedFor(m))
		}
		for _, r := range w.recoveries {
			reserved.raise(w.reservedWithout(r))
		}

		for place, n := range reserved {
			if cluster, id := w.locate(place); n > 0 {
				d.plan.Reserved[cluster] = withReserved(d.plan.Reserved[cluster], id, n)
			}
		}
	}
}

func withReserved(reserved map[string]int32, id string, n int64) map[string]int32 {
	if reserved == nil {
		reserved = map[string]int32{}
	}
	reserved[id] = int32(min(n, math.MaxInt32))
	return reserved
}

// WithReserved returns the scales of a cluster with its reservations. declared has the sizes for workloads that aren't divided.
func (p Plan) WithReserved(cluster string, declared []v1alpha1.Scale) []v1alpha1.Scale {
	scales := slices.Clone(p.Scales[cluster])
	for _, size := range declared {
		if n := p.Reserved[cluster][size.Workload]; n > 0 {
			i := slices.IndexFunc(scales, func(s v1alpha1.Scale) bool { return s.Workload == size.Workload })
			if i < 0 {
				i, scales = len(scales), append(scales, size)
			}
			scales[i].Reserved = n
		}
	}
	return scales
}

// reserves reports whether moves may reserve replicas. A divided autoscaler of the release gets a higher minimum instead.
func (w *workload) reserves() bool {
	id := w.total.Workload
	return v1alpha1.EstateLevel(w.Lookup) >= v1alpha1.CellsLevel && (w.spec == nil || w.total.Max == 0) &&
		!slices.Contains(w.Layout.Active, id) && !slices.Contains(w.Layout.Single, id)
}

// reservedFor returns what the gaining clusters of a move need if autoscalers size the old ones: as many replicas for each shard
// as those run. A reservation only grows, because the old autoscalers shrink once the calls have left.
func (w *workload) reservedFor(m move) counts {
	if !w.reserves() {
		return nil
	}

	before, after := w.weights(m.before), w.weights(m.after)
	var running, held, weight int64
	for cluster, n := range before {
		if after[cluster] < n && w.autoscaled[cluster] && !w.plan.Targets[cluster] && m.gaining[cluster] == nil {
			running += w.wanted[cluster]
			held += int64(w.has[cluster].Reserved)
			weight += n
		}
	}

	reserved := counts{}
	for cluster := range m.gaining {
		had := int64(w.has[cluster].Reserved)
		reserved[cluster] = had
		if weight == 0 || had > 0 && m.settled {
			continue
		}

		need := ceilDiv(running*after[cluster], weight)
		if had > 0 && running <= held { // the reservations of opposite moves must not multiply each other
			need = min(need, running)
		}
		reserved[cluster] = max(had, need)
	}
	return reserved
}

// reservedWithout returns what the survivors of a Recovery need of a workload without units: their own replicas, and their part of
// what autoscalers run in the evacuated clusters.
func (w *workload) reservedWithout(r *v1alpha1.Recovery) counts {
	if !w.reserves() || w.pinned() {
		return nil
	}

	leaving := w.leaving(r)
	var running int64
	for _, cluster := range leaving {
		if w.autoscaled[cluster] {
			running += w.wanted[cluster]
		}
	}

	p := w.declared(w.clusters)
	maps.DeleteFunc(p, func(cluster string, _ preference) bool {
		return slices.Contains(leaving, cluster) || w.drained[cluster]
	})
	if w.spec != nil && running > 0 { // only these clusters get the other workloads too
		parts := w.division.without(r)
		own := parts[slices.IndexFunc(parts, func(p part) bool { return p.total.Workload == w.total.Workload })]
		maps.DeleteFunc(p, func(cluster string, _ preference) bool { return own.replicas[cluster] == 0 })
	}

	gained, reserved := w.balanced(running, p), counts{}
	for cluster := range p {
		switch had := int64(w.has[cluster].Reserved); {
		case had > 0: // its replicas no longer show its own load
			reserved[cluster] = max(had, gained[cluster])
		case gained[cluster] > 0 && w.autoscaled[cluster]:
			reserved[cluster] = w.wanted[cluster] + gained[cluster]
		default:
			reserved[cluster] = gained[cluster]
		}
	}
	return reserved
}
