package placement

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
)

// levelAnnotation is on each Release that was made at level 6 or later. It has the level.
const levelAnnotation = "pentad.dev/level"

// MarkRelease records the estate's level in a new Release.
func MarkRelease(release *v1alpha1.Release, lookup v1alpha1.Lookup) {
	if level := v1alpha1.EstateLevel(lookup); level >= v1alpha1.CellsLevel {
		release.Annotations = map[string]string{levelAnnotation: strconv.FormatUint(uint64(level), 10)}
	}
}

// MadeEarlier returns Input.Earlier for a release. If ref has only a digest, it looks for that in the application's status.
func MadeEarlier(lookup v1alpha1.Lookup, app *v1alpha1.Application, ref v1alpha1.ReleaseRef) bool {
	for _, known := range []v1alpha1.ReleaseRef{app.Status.Release, app.Status.LastGood} {
		if ref.Number == 0 && ref.Digest == known.Digest {
			ref = known
		}
	}

	release, stored := v1alpha1.Get[*v1alpha1.Release](lookup, v1alpha1.ReleaseName(app.Name, ref.Number))
	return stored && release.Annotations[levelAnnotation] == ""
}

// part is a workload with its goal. The parts of an application form a whole in a cluster that has a replica of each callee.
type part struct {
	*workload
	goal
}

// closed reports whether a cluster can't get a replica of a workload for now.
type closed func(w *workload, cluster string) bool

// unheard closes the silent clusters. One that has the workload still counts until it is covered.
func unheard(w *workload, cluster string) bool {
	return w.covered[cluster] || w.Clusters[cluster].Silent && w.has[cluster].Replicas == 0
}

// needsWhole reports whether workloads could land apart. With units, each active cell has all of them anyway.
func (d *division) needsWhole() bool {
	return len(d.cells) == 0 && len(d.Layout.Callees) > 0 && v1alpha1.EstateLevel(d.Lookup) >= v1alpha1.CellsLevel
}

// keepsWhole reports whether the division may move or add replicas for the sake of a whole.
func (d *division) keepsWhole() bool { return d.needsWhole() && !d.Earlier }

// callee says how the other workloads reach this one, if they need it.
func (w *workload) callee() (manifest.Callee, bool) {
	i := slices.IndexFunc(w.Layout.Callees, func(c manifest.Callee) bool { return c.Workload == w.total.Workload })
	if i < 0 || upperSize(w.total) == 0 {
		return manifest.Callee{}, false
	}
	return w.Layout.Callees[i], true
}

// copyable reports whether the workload is needed in each cluster that serves, and may run there beyond its total.
func (w *workload) copyable() bool {
	callee, called := w.callee()
	return called && !callee.Single && !w.pinned()
}

// allows reports whether preferences let a cluster have a replica.
func (p preferences) allows(cluster string) bool {
	limits, listed := p[cluster]
	return listed && limits.Weight+limits.MinReplicas > 0 && (limits.MaxReplicas == nil || *limits.MaxReplicas > 0)
}

// lacking returns the clusters among serving that have no replica of a part, and may get one.
func (p part) lacking(serving map[string]bool, isClosed closed) []string {
	declared := p.declared(p.clusters)
	for cluster, limits := range declared {
		if p.sticky() && p.has[cluster].Replicas > 0 { // without a rebalance, a weight of 0 removes nothing
			limits.Weight = 1
			declared[cluster] = limits
		}
	}

	return slices.DeleteFunc(slices.Clone(p.clusters), func(cluster string) bool {
		return !serving[cluster] || p.replicas[cluster] > 0 || !declared.allows(cluster) || p.drained[cluster] || isClosed(p.workload, cluster)
	})
}

// makeWhole changes the goals so that each cluster with a replica of any workload has one of each callee, where that is allowed.
// The workloads that are hardest to move choose the clusters, and the others follow them.
func (d *division) makeWhole(parts []part, isClosed closed) {
	if !d.keepsWhole() {
		return
	}

	rank := func(p part) int64 {
		switch callee, _ := p.callee(); {
		case p.pinned():
			return math.MaxInt64
		case callee.Single:
			return math.MaxInt64 - 1
		}
		return int64(upperSize(p.total))
	}
	ordered := slices.SortedStableFunc(slices.Values(parts), func(a, b part) int { return cmp.Compare(rank(b), rank(a)) })

	serving := map[string]bool{}
	for _, p := range ordered {
		p.follow(serving, isClosed)
		for _, cluster := range d.clusters { // a pending pod may start at any time
			serving[cluster] = serving[cluster] || p.replicas[cluster]+p.pending[cluster] > 0
		}
	}

	for _, p := range parts {
		if p.copyable() {
			p.fill(serving, isClosed)
		}
	}
}

// follow moves lone replicas from clusters that would serve only because of them to those that serve already.
func (p part) follow(serving map[string]bool, isClosed closed) {
	targeted := func(s v1alpha1.ReplicaShare) bool { return s.Target != nil && p.concerns(s) }
	if p.pinned() || p.total.Max > 0 || slices.ContainsFunc(p.shares, targeted) {
		return
	}

	declared := p.declared(p.clusters)
	free := slices.DeleteFunc(p.lacking(serving, isClosed), p.hasNoRoom)
	for _, cluster := range p.clusters {
		if len(free) > 0 && !serving[cluster] && p.replicas[cluster] == 1 && declared[cluster].MinReplicas == 0 {
			p.replicas[cluster], p.replicas[free[0]] = 0, 1
			free = free[1:]
		}
	}
}

// fill gives a replica to each serving cluster without one. It takes it from the cluster with the most, or else exceeds the total.
func (p part) fill(serving map[string]bool, isClosed closed) {
	declared := p.declared(p.clusters)
	spare := func(cluster string) int64 {
		if p.Clusters[cluster].Silent {
			return 0
		}
		return p.replicas[cluster] - max(declared[cluster].MinReplicas, 1)
	}

	for _, cluster := range p.lacking(serving, isClosed) {
		if p.hasNoRoom(cluster) { // only a pending pod shows when there is room again
			p.pending[cluster] = max(p.pending[cluster], 1)
			continue
		}

		p.replicas[cluster] = 1
		donor := slices.MaxFunc(p.clusters, func(a, b string) int { return cmp.Compare(spare(a), spare(b)) })
		if spare(donor) > 0 && p.total.Max == 0 && p.replicas.sum() > int64(p.total.Replicas) {
			p.replicas[donor]--
		}
	}
}

// hasNoRoom reports whether a cluster is too full for one replica. The goal of a Recovery has no pending replicas, and ignores room.
func (p part) hasNoRoom(cluster string) bool {
	capacity, full := p.capacity[cluster]
	return full && capacity == 0 && p.pending != nil
}

// besideVolumes limits the clusters for the first volumes of a workload to those in which other workloads have theirs, if they suffice.
func (w *workload) besideVolumes(open preferences, total int64) preferences {
	beside := preferences{}
	for cluster, limits := range open {
		run := runOf(w.Application, cluster)
		holds := func(s v1alpha1.Scale) bool { return s.Replicas > 0 && slices.Contains(w.Pinned, s.Workload) }
		if run != nil && slices.ContainsFunc(run.Scales, holds) && open.allows(cluster) {
			beside[cluster] = limits
		}
	}

	if int64(len(beside)) < total {
		return open
	}
	return beside
}

// leaveTogether keeps the last replica of each callee in a cluster, as long as another workload there waits for its replacement.
// The scales of each cluster have the order of parts.
func (d *division) leaveTogether(parts []part) {
	if !d.keepsWhole() {
		return
	}

	for _, cluster := range d.clusters {
		scales, waits := d.plan.Scales[cluster], false
		for i, p := range parts {
			waits = waits || !p.pinned() && scales[i].Replicas > 0 && p.replicas[cluster]+p.pending[cluster] == 0
		}

		for i, p := range parts {
			had, makesRoom := p.has[cluster], p.ideal != nil && p.awaited(cluster)
			if waits && p.copyable() && scales[i].Replicas == 0 && had.Replicas > 0 && !makesRoom {
				scales[i].Replicas, scales[i].Max = 1, min(had.Max, p.total.Max)
			}
		}
	}
}

// findHoles reports the first cluster that is to serve without a callee.
func (d *division) findHoles(parts []part) {
	if !d.needsWhole() {
		return
	}

	for _, cluster := range d.clusters {
		caller := slices.IndexFunc(parts, func(p part) bool { return p.replicas[cluster] > 0 })
		if caller < 0 || d.drained[cluster] || d.Clusters[cluster].Silent {
			continue
		}

		for _, p := range parts {
			if callee, called := p.callee(); called && p.replicas[cluster] == 0 {
				d.problem(`cluster %s gets %s, but no replica of %s: %s. If no pod calls %s in its own cluster, give it the annotation %s: "false"`,
					cluster, parts[caller].total.Workload, callee.Workload, p.whyMissing(cluster, callee),
					cmp.Or(callee.Service, "it"), manifest.Local)
				return
			}
		}
	}
}

// whyMissing says why a cluster gets no replica of a callee, and what to do.
func (p part) whyMissing(cluster string, callee manifest.Callee) string {
	const confine = "limit the other workloads to its clusters in spec.division.shares"
	switch {
	case p.pinned():
		return "it has volumes, so Pentad starts no second copy; " + confine
	case callee.Single:
		return fmt.Sprintf(`it is declared to run only once; %s, or allow copies with the annotation %s: "true"`, confine, manifest.Movable)
	case !p.declared(p.clusters).allows(cluster):
		return "spec.division.shares allow it none there; allow one, or " + confine
	case p.hasNoRoom(cluster):
		return "its pod finds no node there; add nodes"
	}
	return "the release is from before level 6, so its pods stay where they are; make any new release to keep the workloads together"
}
