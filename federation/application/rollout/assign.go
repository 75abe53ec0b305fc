package rollout

import (
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/placement"
)

// goal is what the position of the rollout asks of one cluster.
type goal struct {
	// run is the release to run, or zero.
	run       v1alpha1.ReleaseRef
	partition int32
	// try asks for a dry run of the newest release, and pull for its images too.
	try, pull bool
	// canary asks for a canary of the newest release. It gets weight percent of the calls, and has pods for size percent.
	canary       bool
	weight, size int32
	query        bool
}

// held reports whether a switchover holds the rollout. A first release goes on, because the target has nothing else to run.
func (r *run) held() bool { return r.Switchover != "" && r.status.LastGood.Number > 0 }

func (r *run) goalOf(m *member) goal {
	s, at := r.status, r.status.Rollout
	g := goal{run: releaseOf(m.has.Run), partition: m.has.Partition}
	if r.ahead(m) && (at == nil || m.Target) || m.Placed && m.has.Run == nil {
		g = goal{run: s.LastGood}
	}
	if !m.Placed {
		return g
	}
	step := stepOf(at, m.has.Cluster)
	switch {
	case at == nil || r.held() && m.Target:
	case at.Activity == checking:
		g.try = true
		return g
	case step == at.Step && at.Activity != approving:
		return r.goalInStep(m, g)
	case step < at.Step && at.Paused == "" && !r.held():
		return goal{run: s.Release}
	}
	if g.run.Number <= s.LastGood.Number {
		return goal{run: s.LastGood}
	}
	return g
}

// goalInStep returns the goal of a cluster of the present step. g has the release that the cluster runs.
func (r *run) goalInStep(m *member, g goal) goal {
	at, release := r.status.Rollout, r.status.Release
	step := at.Steps[at.Step]
	g.query = at.Activity == soaking && len(r.app.Spec.Rollout.Checks) > 0
	if releaseOf(m.has.Canary) == release && (at.Activity == updating || at.Activity == soaking) {
		g.canary, g.weight, g.size = true, m.has.Weight, m.has.Weight
	}
	switch stage := int(at.Stage); {
	case at.Paused != "" || r.held():
	case at.Activity == pulling:
		g.try, g.pull = true, true
	case stage >= len(step.Traffic):
		partition := int32(0)
		if i := stage - len(step.Traffic); i < len(step.Partitions) {
			partition = step.Partitions[i]
		}
		if g.run == release {
			partition = min(partition, g.partition)
		}
		g.run, g.partition = release, partition
	case g.canary || g.run != release && r.allowsCanary(m):
		g.canary, g.weight, g.size = true, step.Traffic[stage], step.Traffic[stage]
		if g.size == 0 && stage+1 < len(step.Traffic) { // blue-green starts the pods before they get calls
			g.size = step.Traffic[stage+1]
		}
	default:
		g.try, g.pull = true, true
	}
	return g
}

// allowsCanary reports whether a cluster gets calls, and is known to run Deployments beside which the newest release can run.
func (r *run) allowsCanary(m *member) bool {
	if m.Idle || r.status.LastGood.Number == 0 || m.evidence == nil || m.evidence.Run == nil ||
		!r.Releases.Outline(r.Releases.Variant(r.status.Release, m.has.Cluster)).Canary {
		return false
	}
	all := m.evidence.Run.Workloads
	return slices.ContainsFunc(all, func(w application.Workload) bool { return isDeployment(w.Name) && w.Wanted > 0 }) &&
		!slices.ContainsFunc(all, func(w application.Workload) bool { return w.Untracked })
}

func isDeployment(id string) bool { return strings.HasPrefix(id, "Deployment.apps/") }

// assign returns the next Assignment of a cluster: the stored one, moved as far toward its goal as the evidence allows.
func (r *run) assign(m *member) v1alpha1.Assignment {
	a, g := m.has, r.goalOf(m)
	a.Remove, a.Query = a.Remove && !m.Placed, g.query
	if !g.canary || releaseOf(a.Canary) != r.status.Release {
		a.Weight = 0
		if m.has.Weight == 0 && m.reachable() && !r.watch.inForce.IsZero() && r.Now.Sub(r.watch.inForce) >= Drain {
			a.Canary = nil
		}
	}
	back := g.run.Number < releaseOf(a.Run).Number
	if !m.reachable() || !m.Placed {
		if back {
			a.Run, a.Partition = r.withSameSizes(m, g.run), 0
		}
		if a.Run != nil && a.Run.Site != nil { // or else its jobs would go on beside those of the cluster that takes over
			a.Run = new(*a.Run)
			a.Run.Site = placement.WithoutLostTurns(a.Run.Site, r.Releases.Variant(a.Run.ReleaseRef, a.Cluster).Site)
		}
		if m.reachable() {
			a.Next, a.Pull = nil, false
		}
		return a
	}

	a.Next, a.Pull = nil, false
	running := releaseOf(a.Run)
	direct := back || g.run == running || g.run == releaseOf(a.Canary) || g.run == r.status.LastGood && (a.Run == nil || m.Target)
	if direct || r.prepared(m, g.run) {
		running, a.Partition = g.run, g.partition
	} else {
		a.Next, a.Pull = r.trial(m, g.run)
	}
	if running.Number > 0 {
		a.Run = new(r.Releases.Variant(running, a.Cluster))
	}
	if g.try {
		a.Next, a.Pull = r.trial(m, r.status.Release)
		a.Pull = a.Pull && g.pull
	}
	if g.canary {
		r.growCanary(m, g, &a)
	}
	if a.Canary != nil {
		r.holdAutoscalers(&a)
	}
	a.Pull = a.Pull || m.Standby && (a.Run != nil || a.Next != nil)
	return a
}

// withSameSizes returns another release for a cluster that must keep its replicas.
func (r *run) withSameSizes(m *member, release v1alpha1.ReleaseRef) *v1alpha1.Variant {
	v := r.Releases.Variant(release, m.has.Cluster)
	v.Scales = r.sizes(v)
	for i, size := range v.Scales {
		if had, ok := scaleOf(r.sizes(*m.has.Run), size.Workload); ok && (had.Max > 0) == (size.Max > 0) {
			v.Scales[i] = had
		}
	}
	return &v
}

// trial returns the variant for a dry run, and whether it has images that the cluster doesn't run yet.
func (r *run) trial(m *member, release v1alpha1.ReleaseRef) (next *v1alpha1.Variant, pull bool) {
	next = new(r.Releases.Variant(release, m.has.Cluster))
	if m.has.Run == nil {
		return next, false
	}
	have, want := r.Releases.Outline(*m.has.Run).Images, r.Releases.Outline(*next).Images
	return next, slices.ContainsFunc(want, func(image string) bool { return !slices.Contains(have, image) })
}

// prepared reports whether a release has passed the cluster's dry run, and its images are there.
func (r *run) prepared(m *member, release v1alpha1.ReleaseRef) bool {
	next, pull := r.trial(m, release)
	return m.evidence != nil && same(m.has.Next, next) && ready(m.evidence.Next, next) && (!pull || m.has.Pull && ready(m.evidence.Pull, next))
}

// growCanary starts the pods of a canary, and raises its weight when they are ready.
func (r *run) growCanary(m *member, g goal, a *v1alpha1.Assignment) {
	release := r.status.Release
	// Without a relay, a canary could neither get a weight nor be drained.
	if releaseOf(a.Canary) != release && (a.Canary != nil || !r.prepared(m, release) || !r.InForce(0)) {
		a.Next, a.Pull = r.trial(m, release)
		return
	}
	canary := r.Releases.Variant(release, a.Cluster)
	canary.Scales = slices.DeleteFunc(r.sizes(canary), func(s v1alpha1.Scale) bool { return !isDeployment(s.Workload) })
	for i, full := range canary.Scales {
		if full.Max > 0 && m.evidence != nil && m.evidence.Run != nil { // an autoscaler knows better
			for _, w := range m.evidence.Run.Workloads {
				if w.Name == full.Workload {
					full.Replicas = max(full.Replicas, w.Wanted)
				}
			}
		}
		replicas := int32((int64(full.Replicas)*int64(max(g.size, 1)) + 99) / 100)
		if a.Canary != nil {
			had, _ := scaleOf(a.Canary.Scales, full.Workload)
			replicas = max(replicas, had.Replicas)
		}
		canary.Scales[i] = v1alpha1.Scale{Workload: full.Workload, Replicas: replicas}
	}
	a.Canary = &canary
	if g.weight < a.Weight || same(a.Canary, m.has.Canary) && m.evidence != nil && ready(m.evidence.Canary, a.Canary) {
		a.Weight = g.weight
	}
}

// holdAutoscalers keeps autoscaled workloads at least as large as their canaries, because the calls come back to them all at once.
func (r *run) holdAutoscalers(a *v1alpha1.Assignment) {
	sizes := r.sizes(*a.Run)
	for i, size := range sizes {
		if canary, _ := scaleOf(a.Canary.Scales, size.Workload); min(canary.Replicas, size.Max) > size.Replicas {
			sizes[i].Replicas = min(canary.Replicas, size.Max)
			a.Run.Scales = sizes
		}
	}
}

// sizes returns a new list with the size of each workload of a variant.
func (r *run) sizes(v v1alpha1.Variant) []v1alpha1.Scale {
	all := slices.Clone(r.Releases.Outline(v).Sizes)
	for i := range all {
		if share, ok := scaleOf(v.Scales, all[i].Workload); ok {
			all[i] = share
		}
	}
	return all
}

func scaleOf(scales []v1alpha1.Scale, workload string) (v1alpha1.Scale, bool) {
	if i := slices.IndexFunc(scales, func(s v1alpha1.Scale) bool { return s.Workload == workload }); i >= 0 {
		return scales[i], true
	}
	return v1alpha1.Scale{}, false
}
