package placement

import (
	"math"
	"slices"

	kubefed "sigs.k8s.io/kubefed/pkg/apis/scheduling/v1alpha1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// pinned reports whether the workload has volumes, which don't follow its replicas to another cluster.
func (w *workload) pinned() bool { return slices.Contains(w.Pinned, w.total.Workload) }

func lowerSize(s v1alpha1.Scale) int32 { return s.Replicas }
func upperSize(s v1alpha1.Scale) int32 { return max(s.Replicas, s.Max) }

// inPlace returns the goal of a pinned workload without units. Only a change of the total or an operator's limit moves it.
func (w *workload) inPlace() (g goal) {
	var missing int64
	g.replicas, missing = w.resized(lowerSize)
	g.unplaced = max(missing, 0)
	if w.total.Max > 0 {
		g.ceiling, missing = w.resized(upperSize)
		for cluster, n := range g.ceiling {
			g.replicas[cluster] = max(g.replicas[cluster], min(n, 1)) // an autoscaler doesn't scale up from 0
		}
	}

	switch {
	case g.unplaced > 0:
		w.noRoom(g.unplaced)
	case missing < 0:
		w.problem("%s has volumes in more clusters than it has replicas: raise its replicas, or name the clusters that "+
			"keep it in spec.division.shares", w.total.Workload)
	}
	return g
}

// resized gives the total to the replicas with the oldest volumes, and adds new ones if those are too few. missing is
// negative if more than the total must run.
func (w *workload) resized(size func(v1alpha1.Scale) int32) (placed counts, missing int64) {
	total := int64(size(w.total))
	h := w.history().within(w.allowed)

	// The first clusters keep one replica each. Their volumes are equally old, so only a person knows which data may go.
	var least int64
	if len(h) > 0 && upperSize(w.total) > 0 {
		least = int64(len(h[0]))
	}
	placed = h.oldest(max(total, least))

	for cluster, n := range placed {
		if !slices.Contains(w.clusters, cluster) { // its removal isn't confirmed
			delete(placed, cluster)
			total -= n
		}
	}
	if placed.sum() < total {
		w.grow(placed, total)
	}
	missing = total - placed.sum()

	// Without a stored history, the surplus of an old release may be what earlier steps have added for the new one.
	if status := &w.Application.Status; status.Rollout != nil && len(storedHistory(status, w.total.Workload)) == 0 {
		for cluster, n := range w.kept(size) {
			if run := runOf(w.Application, cluster); run != nil && run.ReleaseRef != status.Release {
				placed[cluster] = max(placed[cluster], n)
			}
		}
	}
	return placed, missing
}

// grow adds replicas to the clusters that are below their share of the total.
func (w *workload) grow(placed counts, total int64) {
	open := w.declared(w.clusters)
	rest := total
	for _, cluster := range w.clusters {
		if _, allowed := open[cluster]; !allowed || w.drained[cluster] || w.Clusters[cluster].Silent {
			delete(open, cluster)
			rest -= placed[cluster]
		}
	}

	if placed.sum() == 0 && w.keepsWhole() {
		open = w.besideVolumes(open, total)
	}

	below := preferences{}
	for cluster, share := range w.balanced(rest, open) {
		if n := share - placed[cluster]; n > 0 {
			below[cluster] = kubefed.ClusterPreferences{Weight: n, MaxReplicas: &n}
		}
	}
	for cluster, n := range w.balanced(total-placed.sum(), below) {
		placed[cluster] += n
	}
}

// runs returns what a placed cluster has.
func (w *workload) runs(cluster string, size func(v1alpha1.Scale) int32) int64 {
	if has, ok := w.has[cluster]; ok {
		return int64(size(has))
	}
	return w.wanted[cluster] // an autoscaled workload that waits for its adoption has no scale yet
}

// kept returns what each cluster has, within its limit.
func (w *workload) kept(size func(v1alpha1.Scale) int32) counts {
	kept := counts{}
	for _, cluster := range w.clusters {
		kept[cluster] = min(w.runs(cluster, size), w.limit(cluster))
	}
	return kept
}

// limit returns the most replicas that the shares allow a cluster. It ignores shares that depend on the time of day or
// on labels, because those change without an edit of the Application.
func (w *workload) limit(cluster string) int64 {
	limit := int64(math.MaxInt32)
	for i, share := range w.shares {
		switch {
		case !w.concerns(share):
		case len(w.spec.Schedule) > 0, share.In.Clusters != nil, share.In.HasUnits():
			return math.MaxInt32
		case !slices.Contains(w.selected[i], cluster):
			limit = 0
		case share.Max != nil:
			return int64(*share.Max)
		default:
			return math.MaxInt32
		}
	}
	return limit
}

// keepInCells raises the goal of a pinned workload with units, so that a cell keeps its replicas when its shards leave.
func (w *workload) keepInCells(g goal) {
	for cluster, n := range w.kept(lowerSize) {
		g.replicas[cluster] = max(g.replicas[cluster], min(n, int64(w.total.Replicas)))
	}
	for cluster, n := range w.kept(upperSize) {
		g.ceiling[cluster] = max(g.ceiling[cluster], min(n, int64(w.total.Max)))
	}
}

// Staying returns those of the pinned objects that run in a cluster with this variant.
func Staying(pinned []string, run v1alpha1.Variant) []string {
	return slices.DeleteFunc(slices.Clone(pinned), func(id string) bool {
		return slices.ContainsFunc(run.Scales, func(s v1alpha1.Scale) bool { return s.Workload == id && s.Replicas == 0 })
	})
}

// alone reports whether a workload is pinned and has replicas only in drained centers, so that its calls still go there.
func (d *division) alone(id string) bool {
	runs := func(s v1alpha1.Scale) bool { return s.Workload == id && s.Replicas > 0 }
	return slices.Contains(d.Pinned, id) && !slices.ContainsFunc(d.clusters, func(cluster string) bool {
		return !d.drained[cluster] && slices.ContainsFunc(d.plan.Scales[cluster], runs)
	})
}
