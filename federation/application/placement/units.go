package placement

import (
	"maps"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"
	kubefed "sigs.k8s.io/kubefed/pkg/apis/scheduling/v1alpha1"
)

// shardWeight is the weight of one shard. Up to 10 clusters share it without a remainder.
const shardWeight = 2520

// serving returns the weight that each cluster has in a range. Active cells share it equally, and so do the clusters of a cell.
func (d *division) serving(r owned) counts {
	weights := counts{}
	for _, c := range d.cells {
		if slices.Contains(r.cells, c.name) {
			for _, cluster := range c.clusters {
				weights[cluster] += ceilDiv(int64(r.To-r.From+1)*shardWeight, int64(len(r.cells)*len(c.clusters)))
			}
		}
	}
	return weights
}

// weights has an entry for each cluster with an active cell.
func (d *division) weights(o ownership) counts {
	weights := counts{}
	for _, r := range o {
		for cluster, n := range d.serving(r) {
			weights[cluster] += n
		}
	}
	for _, c := range d.cells {
		for _, cluster := range c.clusters {
			if c.city && weights[cluster] == 0 {
				weights[cluster] = 1
			}
		}
	}
	return weights
}

// idle returns the cells that serve nothing.
func (d *division) idle(o ownership) []cell {
	return slices.DeleteFunc(slices.Clone(d.cells), func(c cell) bool {
		return c.city || slices.ContainsFunc(o, func(r owned) bool { return slices.Contains(r.cells, c.name) })
	})
}

// active divides a total among the clusters of the active cells. Each gets at least one replica, because no other cell takes its calls.
func (w *workload) active(total int64, o ownership) counts {
	weights := w.weights(o)
	p, sum := w.declared(slices.Collect(maps.Keys(weights))), weights.sum()
	if !slices.ContainsFunc(w.shares, w.concerns) {
		// The planner rounds up, and would divide 10 among four equal cells as 3, 3, 3 and 1. So it gets only the remainders.
		for cluster, weight := range weights {
			least := total * weight / sum
			p[cluster] = kubefed.ClusterPreferences{MinReplicas: least, MaxReplicas: new(least + 1), Weight: total * weight % sum}
		}
	}
	placed := w.balanced(total, p)
	for cluster := range weights {
		placed[cluster] = max(placed[cluster], min(total, 1))
	}
	return placed
}

// withStandby is active with the replicas of standby cells on top. A nil standby means all that they would run if they were active.
func (w *workload) withStandby(total int64, o ownership, standby *intstr.IntOrString) counts {
	placed, idle := w.active(total, o), w.idle(o)
	for _, cluster := range w.clusters {
		failed, waits := slices.Clone(o), false
		for _, c := range idle {
			for i := range failed {
				if failed[i].unit == c.unit && slices.Contains(c.clusters, cluster) {
					failed[i].cells, waits = []string{c.name}, true
				}
			}
		}
		if !waits {
			continue
		}
		gain := max(w.active(total, failed)[cluster]-placed[cluster], 0)
		if part, err := intstr.GetScaledValueFromIntOrPercent(standby, int(gain), true); err == nil {
			gain = min(gain, int64(part))
		}
		placed[cluster] += gain
	}
	return placed
}

// byUnits returns the goal of an application with units. A standby's autoscaler has its whole maximum, so that it can take the calls of a
// disaster without a new order.
func (w *workload) byUnits() goal {
	total, most := int64(w.total.Replicas), int64(w.total.Max)
	g := goal{replicas: counts{}, ceiling: counts{}}
	states, moves, standby := []ownership{w.ranges}, w.moves, w.spec.Standby
	if slices.Contains(w.Layout.Active, w.total.Workload) {
		moves, standby = nil, new(intstr.FromInt32(0))
	}

	for _, m := range moves {
		states = append(states, m.before, m.after)
		for cluster, n := range w.needs(m) {
			if most > 0 { // the old cells' autoscalers fall after the move, and must not take the new minimum with them
				n = max(n, min(int64(w.has[cluster].Replicas), most))
			}
			g.replicas[cluster] = max(g.replicas[cluster], n)
		}
	}
	for _, o := range states {
		g.replicas.raise(w.withStandby(total, o, standby))
		if most > 0 {
			g.ceiling.raise(w.withStandby(most, o, nil))
		}
	}
	if w.pinned() {
		w.keepInCells(g)
		return g
	}
	g.replicas.raise(w.relieved(total))
	g.ceiling.raise(w.relieved(most))
	return g
}

// relieved is active, plus what each cluster runs for drained, covered and full clusters that serve the same shards.
func (w *workload) relieved(total int64) counts {
	placed, weights := w.active(total, w.ranges), w.weights(w.ranges)
	lacking := counts{}
	for cluster, n := range placed {
		if w.drained[cluster] || w.covered[cluster] {
			lacking[cluster] = n
		} else if capacity, full := w.capacity[cluster]; full {
			lacking[cluster] = max(n-capacity, 0)
		}
	}
	extra := map[string]float64{}
	for _, r := range w.ranges {
		serving := w.serving(r)
		var peers []string
		var load float64
		for cluster, weight := range serving {
			if lacking[cluster] > 0 {
				load += float64(lacking[cluster]*weight) / float64(weights[cluster])
			} else if !w.Clusters[cluster].Silent {
				peers = append(peers, cluster)
			}
		}
		for _, peer := range peers {
			extra[peer] += load / float64(len(peers))
		}
	}
	for cluster, n := range extra {
		placed[cluster] += int64(math.Ceil(n - 1e-6)) // a rounding error must not add a replica
	}
	return placed
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }
