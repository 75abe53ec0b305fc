package placement

import (
	"maps"
	"slices"
	"strings"
	"time"

	kubefed "sigs.k8s.io/kubefed/pkg/apis/scheduling/v1alpha1"
	"sigs.k8s.io/kubefed/pkg/controller/util/planner"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// roomInterval is how often an application with a full cluster checks whether another one waits for its room.
const roomInterval = 10 * time.Second

// preferences has the weights and limits of the clusters that may get replicas.
type preferences map[string]preference

type preference = kubefed.ClusterPreferences

// declared returns the preferences that the shares in force give to some clusters.
func (w *workload) declared(clusters []string) preferences {
	all, none := preferences{}, true
	for i, share := range slices.Backward(w.shares) {
		if !w.concerns(share) {
			continue
		}
		none = false
		p := kubefed.ClusterPreferences{Weight: 1, MinReplicas: int64(share.Min)}
		if share.Weight != nil {
			p.Weight = int64(*share.Weight)
		}
		if share.Max != nil {
			p.MaxReplicas = new(int64(*share.Max))
		}
		for _, cluster := range w.selected[i] {
			if slices.Contains(clusters, cluster) {
				all[cluster] = p
			}
		}
	}
	if none {
		for _, cluster := range clusters {
			all[cluster] = kubefed.ClusterPreferences{Weight: 1}
		}
	}
	return all
}

func (w *workload) concerns(share v1alpha1.ReplicaShare) bool {
	return share.Target == nil || manifest.Matches(*share.Target, w.total.Workload)
}

// spread calls KubeFed's planner. It rebalances if current is nil.
func (w *workload) spread(total int64, p preferences, current, capacity counts) (placed, overflow counts) {
	_, key, _ := strings.Cut(w.total.Workload, "/")
	if w.pinned() && w.keepsWhole() { // the key decides among equal clusters, and volumes can't follow each other later
		key = w.Application.Name
	}
	spec := kubefed.ReplicaSchedulingPreferenceSpec{TotalReplicas: int32(total), Clusters: p, Rebalance: current == nil}
	placed, overflow, _ = planner.NewPlanner(&kubefed.ReplicaSchedulingPreference{Spec: spec}).
		Plan(slices.Sorted(maps.Keys(p)), current, capacity, key) // its only error is that of writing to a hash
	return placed, overflow
}

func (w *workload) balanced(total int64, p preferences) counts {
	placed, _ := w.spread(total, p, nil, nil)
	return placed
}

// sticky reports whether replicas stay where they are although the weights aren't met.
func (w *workload) sticky() bool {
	return !w.spec.Rebalance && len(w.spec.Schedule) == 0 && w.total.Max == 0 && len(w.cells) == 0
}

// current returns the replicas that may stay, or nil for a rebalance. If they exceed the total, it removes the surplus by weight: the planner
// alone would empty the last clusters of its order.
func (w *workload) current(total int64, p preferences) counts {
	if !w.sticky() {
		return nil
	}
	current, capped := counts{}, preferences{}
	for cluster, limits := range p {
		n := max(int64(w.has[cluster].Replicas), int64(w.has[cluster].Lent), limits.MinReplicas)
		if limits.MaxReplicas != nil {
			n = min(n, *limits.MaxReplicas)
		}
		if capacity, full := w.capacity[cluster]; full {
			n = min(n, capacity)
		}
		limits.MinReplicas, limits.MaxReplicas = min(limits.MinReplicas, n), &n
		current[cluster], capped[cluster] = n, limits
	}
	if trimmed := w.balanced(total, capped); trimmed.sum() == total {
		return trimmed
	}
	return current
}

// place divides a total. A silent cluster counts with no more than it has, or with nothing if it is covered.
func (w *workload) place(total int64, p preferences, has func(v1alpha1.Scale) int32) (placed, overflow counts) {
	placed, overflow = w.spread(total, p, w.current(total, p), w.capacity)
	heard, silent := maps.Clone(p), counts{}
	for cluster := range p {
		if w.Clusters[cluster].Silent {
			delete(heard, cluster)
			if !w.covered[cluster] {
				silent[cluster] = min(placed[cluster], int64(has(w.has[cluster])))
			}
		}
	}
	for cluster := range p {
		if w.Clusters[cluster].Silent && silent[cluster] < placed[cluster] && len(heard) > 0 {
			rest := total - silent.sum()
			placed, overflow = w.spread(rest, heard, w.current(rest, heard), w.capacity)
			placed.raise(silent)
			break
		}
	}
	return placed, overflow
}

// byShares returns the goal of an application without units.
func (w *workload) byShares() (g goal) {
	total, p := int64(w.total.Replicas), w.declared(w.clusters)
	maps.DeleteFunc(p, func(cluster string, _ kubefed.ClusterPreferences) bool { return w.drained[cluster] })
	g.replicas, g.pending = w.place(total, p, func(s v1alpha1.Scale) int32 { return s.Replicas })
	for cluster, capacity := range w.capacity {
		// Only pending pods show that a cluster is full. Without them it would get its min again, and lose it a minute later.
		if g.replicas[cluster] == capacity {
			g.pending[cluster] = max(g.pending[cluster], min(p[cluster].MinReplicas, total)-capacity)
		}
	}
	if g.unplaced = total - g.replicas.sum(); g.unplaced > 0 {
		g.barred = total - w.balanced(total, w.declared(w.clusters)).sum()
		w.noRoom(g.unplaced)
	}
	if w.total.Max > 0 {
		g.ceiling, _ = w.place(int64(w.total.Max), p, func(s v1alpha1.Scale) int32 { return s.Max })
		for cluster, n := range g.ceiling {
			g.replicas[cluster] = max(g.replicas[cluster], min(n, 1)) // an autoscaler doesn't scale up from 0
		}
	}
	if len(w.spec.Schedule) > 0 && len(w.capacity) > 0 {
		g.ideal = w.balanced(total, p)
		w.reached(w.Now.Add(roomInterval))
	}
	return g
}

func (w *workload) noRoom(unplaced int64) {
	w.problem("%d of the %d replicas of %s fit in no cluster that is heard and not drained: add nodes, or check spec.placement and "+
		"spec.division.shares", unplaced, w.total.Replicas, w.total.Workload)
}

// makeRoom lets a cluster shrink before its replacement is ready, if another application waits for that room. Otherwise two applications
// that swap full clusters would wait for each other. The workload gives up at most a quarter of its replicas, rounded up, and never the last.
func (w *workload) makeRoom(g goal, cluster string, replicas int64) int64 {
	if replicas <= g.ideal[cluster] || !w.awaited(cluster) {
		return replicas
	}
	spare := w.ready.sum() - max(int64(w.total.Replicas)*3/4, 1)
	for _, other := range w.clusters {
		if other < cluster && w.awaited(other) {
			spare -= max(w.ready[other]-g.ideal[other], 0)
		}
	}
	return min(replicas, max(g.ideal[cluster], int64(w.has[cluster].Replicas)-max(spare, 0)))
}

// awaited reports whether another application lacks room for its scheduled share in a cluster that is heard.
func (d *division) awaited(cluster string) bool {
	for app := range v1alpha1.List[*v1alpha1.Application](d.Lookup) {
		run := runOf(app, cluster)
		if app.Name != d.Application.Name && run != nil && slices.ContainsFunc(run.Scales, func(s v1alpha1.Scale) bool { return s.Full }) {
			return !d.Clusters[cluster].Silent
		}
	}
	return false
}
