package placement

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

// Input is all that a division depends on.
type Input struct {
	// Lookup must be a v1alpha1.Lister.
	Lookup v1alpha1.Lookup
	// Application has the last result in status.clusters.
	Application *v1alpha1.Application
	// Totals are the declared sizes of the workloads of one release.
	Totals   []v1alpha1.Scale
	Clusters map[string]Seen
	Now      time.Time
	// Pinned is the result of manifest.Content.Pinned for that release.
	Pinned []string
	// Layout is that of the same release.
	Layout manifest.Layout
	// Earlier says that it was made before level 6. Its workloads are divided one by one, so that an upgrade moves no pod.
	Earlier bool
}

// Seen is what a server knows about a cluster.
type Seen struct {
	Silent    bool
	SilentFor time.Duration
	// Workloads come from the last report, also if the cluster is silent.
	Workloads []application.Workload
	// NoWorkloads says that the cluster runs a release without workloads, and not one whose workloads are undivided.
	NoWorkloads bool
	// Holds comes from the last report.
	Holds []string
}

// Plan is the result of Divide.
type Plan struct {
	// Scales has a key for each cluster that should run the application. Its values are nil without spec.division.
	Scales map[string][]v1alpha1.Scale
	// Reserved has, by cluster and workload, the replicas that autoscalers must keep during moves. WithReserved adds them to Scales.
	Reserved map[string]map[string]int32
	// Standby has the clusters with a cell that serves no shards.
	Standby map[string]bool
	// Idle has the clusters that should get no calls: those with only standby cells, without replicas, or in a drained center.
	Idle map[string]bool
	// Switchover names a move during which rollouts must wait. Targets has the clusters that gain shards, and must run the last good release.
	Switchover string
	Targets    map[string]bool
	// Problem says why some replicas have no place, and what to do.
	Problem string
	// Next is when the result may change although the input doesn't, or zero.
	Next time.Time
}

// Divide returns what each cluster should run now. A share grows at once, and shrinks as the replicas that replace it are reported ready.
func Divide(in Input) Plan {
	d := newDivision(in)
	d.findMoves()
	d.findRecoveries()
	for _, c := range d.idle(d.ranges) {
		for _, cluster := range c.clusters {
			d.plan.Standby[cluster] = true
		}
	}
	if d.spec != nil {
		d.divide()
	}
	d.reserve()
	d.findIdle()
	return d.plan
}

func (d *division) divide() {
	var parts []part
	for _, total := range d.Totals {
		if slices.Contains(d.Layout.Single, total.Workload) {
			continue
		}

		w := d.among(total.Workload).workload(total)
		var g goal
		switch {
		case len(d.cells) > 0:
			g = w.byUnits()
		case w.pinned():
			g = w.inPlace()
		default:
			g = w.byShares()
		}
		parts = append(parts, part{w, g})
	}
	d.makeWhole(parts, unheard)

	for _, r := range d.recoveries {
		for i, spare := range d.without(r) {
			if !spare.pinned() {
				spare.replicas.raise(parts[i].replicas)
				spare.ceiling.raise(parts[i].ceiling)
				parts[i].replicas, parts[i].ceiling = spare.replicas, spare.ceiling
			}
		}
	}
	d.findHoles(parts)

	for _, p := range parts {
		for _, place := range p.clusters {
			cluster, _ := p.locate(place)
			d.plan.Scales[cluster] = append(d.plan.Scales[cluster], p.approach(p.goal, place))
		}
	}
	d.leaveTogether(parts)
}

// findIdle fills Plan.Idle. A drained center still gets the calls that have no other place, such as those of its active cells.
func (d *division) findIdle() {
	runs := func(cluster string) bool {
		scales := d.plan.Scales[cluster]
		return len(scales) == 0 || slices.ContainsFunc(scales, func(s v1alpha1.Scale) bool { return s.Replicas > 0 })
	}
	elsewhere := slices.ContainsFunc(d.clusters, func(cluster string) bool { return runs(cluster) && !d.drained[cluster] })
	weights := d.weights(d.ranges)
	d.plan.Idle = map[string]bool{}
	for _, cluster := range d.clusters {
		stays := slices.ContainsFunc(d.plan.Scales[cluster], func(s v1alpha1.Scale) bool { return s.Replicas > 0 && d.alone(s.Workload) })
		if !runs(cluster) || len(d.cells) > 0 && weights[cluster] == 0 || len(d.cells) == 0 && d.drained[cluster] && elsewhere && !stays {
			d.plan.Idle[cluster] = true
		}
	}
}

// division has what is the same for all workloads of an application.
type division struct {
	Input
	spec     *v1alpha1.Division
	clusters []string
	// drained has the clusters of drained centers, and covered the silent ones whose replicas the others run too.
	drained, covered map[string]bool
	// shares are those in force, and selected has the clusters of each.
	shares   []v1alpha1.ReplicaShare
	selected [][]string
	cells    []cell
	ranges   ownership
	moves    []move
	plan     Plan
	// recoveries scale an application without units.
	recoveries []*v1alpha1.Recovery
	// inCells is the division among cells, once it is needed. slots is set only in that one.
	inCells *division
	slots   map[string]slot
}

func newDivision(in Input) *division {
	d := &division{Input: in, spec: in.Application.Spec.Division, drained: map[string]bool{}, covered: map[string]bool{},
		plan: Plan{Scales: map[string][]v1alpha1.Scale{}, Standby: map[string]bool{}, Targets: map[string]bool{}}}
	if where := in.Application.Spec.Placement; where != nil {
		d.clusters, d.cells = Select(in.Lookup, *where), cellsOf(in.Lookup, *where)
	}
	for _, cluster := range d.clusters {
		d.plan.Scales[cluster] = nil
	}
	for i, c := range d.cells {
		d.cells[i].clusters = slices.DeleteFunc(c.clusters, func(name string) bool { return !slices.Contains(d.clusters, name) })
	}
	if len(d.cells) > 0 {
		d.ranges = ownershipOf(in.Lookup)
	}
	for c := range in.Lookup.Clusters() {
		if center, ok := in.Lookup.Center(c.Spec.Center); ok {
			_, d.drained[c.Name] = center.Drained()
		}
	}
	if d.spec == nil {
		return d
	}
	var err error
	if d.shares, d.plan.Next, err = sharesAt(d.spec, in.Now); err != nil {
		d.problem("%v", err)
	}
	for _, share := range d.shares {
		d.selected = append(d.selected, Select(in.Lookup, share.In))
	}
	for c := range in.Lookup.Clusters() {
		if seen := in.Clusters[c.Name]; seen.Silent && d.spec.CoverAfter != nil {
			d.covered[c.Name] = d.reached(in.Now.Add(d.spec.CoverAfter.Duration - seen.SilentFor))
		}
	}
	return d
}

// reached reports whether a time has come. If it hasn't, the plan asks for another division then.
func (d *division) reached(t time.Time) bool {
	if t.After(d.Now) {
		d.plan.Next = earlier(d.plan.Next, t)
	}
	return !t.After(d.Now)
}

// problem keeps the first problem.
func (d *division) problem(format string, args ...any) {
	d.plan.Problem = cmp.Or(d.plan.Problem, fmt.Sprintf(format, args...))
}

// counts has a number of replicas for each cluster.
type counts map[string]int64

func (c counts) sum() (n int64) {
	for _, replicas := range c {
		n += replicas
	}
	return n
}

// raise sets each number to the larger of both.
func (c counts) raise(other counts) {
	for cluster, n := range other {
		c[cluster] = max(c[cluster], n)
	}
}

// workload is the state of one workload in all clusters.
type workload struct {
	*division
	total v1alpha1.Scale
	// has is what each cluster was told to run, or ran before Pentad divided the workload.
	has map[string]v1alpha1.Scale
	// ready counts only in clusters that are heard. capacity has only the clusters that are full.
	wanted, ready, capacity counts
	// autoscaled has the clusters whose last report names an autoscaler.
	autoscaled map[string]bool
}

func (d *division) workload(total v1alpha1.Scale) *workload {
	w := &workload{d, total, map[string]v1alpha1.Scale{}, counts{}, counts{}, counts{}, map[string]bool{}}
	for _, cluster := range d.clusters {
		name, id := w.locate(cluster)
		run, seen := runOf(d.Application, name), d.Clusters[cluster]
		if run != nil && len(run.Scales) == 0 && !seen.NoWorkloads {
			w.has[cluster] = total
		}
		var report application.Workload
		if i := slices.IndexFunc(seen.Workloads, func(r application.Workload) bool { return r.Name == id }); i >= 0 {
			report = seen.Workloads[i]
			if total.Max == 0 {
				w.has[cluster] = v1alpha1.Scale{Workload: id, Replicas: report.Wanted}
			}
		}
		if run != nil {
			if i := slices.IndexFunc(run.Scales, func(s v1alpha1.Scale) bool { return s.Workload == id }); i >= 0 {
				w.has[cluster] = run.Scales[i]
			}
		}
		w.wanted[cluster] = int64(report.Wanted)
		w.autoscaled[cluster] = report.Max > 0
		if seen.Silent {
			continue
		}
		w.ready[cluster] = int64(min(report.Ready, max(w.has[cluster].Replicas, w.has[cluster].Max))) // the others are about to end
		// The surge of a rolling update may be unschedulable while all replicas are ready. An autoscaler changes Wanted all the time, and
		// shares that followed it would flap.
		if report.Unschedulable > 0 && report.Ready < report.Wanted && total.Max == 0 {
			w.capacity[cluster] = int64(max(report.Wanted-report.Unschedulable, report.Ready, 0))
		}
	}
	return w
}

// runOf returns what a cluster is told to run, or nil.
func runOf(app *v1alpha1.Application, cluster string) *v1alpha1.Variant {
	for _, a := range app.Status.Clusters {
		if a.Cluster == cluster && !a.Remove {
			return a.Run
		}
	}
	return nil
}

// goal is the division at which a workload should arrive.
type goal struct {
	// replicas are expected to become ready, and pending are asked of full clusters on top. ceiling has the maximums of autoscalers.
	replicas, pending, ceiling counts
	// unplaced counts the replicas that fit nowhere, and barred those of them that the declared shares rule out.
	unplaced, barred int64
	// ideal is the division if no cluster were full. It is set only with a schedule.
	ideal counts
}

// approach returns the next scale of a cluster on the way to a goal.
func (w *workload) approach(g goal, cluster string) v1alpha1.Scale {
	has, assigned := w.has[cluster]
	replicas, ceiling := g.replicas[cluster]+g.pending[cluster], g.ceiling[cluster]
	missing := g.unplaced
	if replicas > 0 {
		missing -= g.barred
	}
	for other, n := range g.replicas {
		if other != cluster {
			missing += max(n-w.ready[other], 0)
		}
	}
	if w.Clusters[cluster].Silent && assigned {
		missing = math.MaxInt32
	}
	if missing > 0 {
		replicas, ceiling = max(replicas, min(int64(has.Replicas), replicas+missing)), max(ceiling, int64(has.Max))
	}
	_, id := w.locate(cluster)
	next := v1alpha1.Scale{Workload: id}
	if g.ideal != nil {
		capacity, full := w.capacity[cluster]
		next.Full, replicas = full && capacity < g.ideal[cluster], w.makeRoom(g, cluster, replicas)
	}
	if w.drained[cluster] && w.sticky() && !w.pinned() {
		next.Lent = max(has.Lent, has.Replicas)
	}
	next.Replicas = int32(min(replicas, math.MaxInt32))
	if w.total.Max > 0 && replicas > 0 {
		next.Max = int32(min(max(ceiling, replicas), math.MaxInt32))
	}
	return next
}
