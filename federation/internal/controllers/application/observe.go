package application

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/application/rollout"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/control/changecontrol"
)

// observe returns the input of the state machine, and the placement of the spec's content.
func (c *reconciler) observe(r request, releases *releases) (rollout.World, placement.Plan) {
	o, lookup := r.Object, r.View.Lookup()
	heard, silent := c.hearing.get(c.env, r.Now)
	reports := map[string]application.Report{}
	world := rollout.World{
		Now: r.Now, Incarnation: r.View.Incarnation(), Revision: r.View.Revision(), Digest: releases.digest, Releases: releases,
		Clusters: map[string]rollout.Cluster{}, Withdrawals: estateOf(lookup).Withdrawals, InForce: c.env.Loads.InForce,
		Level:  v1alpha1.EstateLevel(lookup),
		Select: func(s v1alpha1.ClusterSelector) []string { return placement.Select(lookup, s) },
		Judge: func(clusters []string, since time.Time) (good, bad bool, why string) {
			return c.checker.judge(o, clusters, reports, since, r.Now)
		},
	}
	var names []string
	if o.Spec.Placement != nil {
		names = world.Select(*o.Spec.Placement)
	}
	for _, a := range o.Status.Clusters {
		if _, declared := v1alpha1.Get[*v1alpha1.Cluster](lookup, a.Cluster); declared && !slices.Contains(names, a.Cluster) {
			names = append(names, a.Cluster)
		}
	}
	before := c.decoded
	c.decoded = nil
	for _, name := range names {
		cluster := rollout.Cluster{Heard: heard(name), Silent: silent(name)}
		if report, ok := c.reportOf(name, o.Name, before); ok {
			cluster.Report, reports[name] = &report, report
		}

		seen := seenOf(cluster, c.seen[name], r.Now.Sub(c.looked))
		if o.Status.Rollout != nil { // a dry run's report ends before the cluster's step begins
			seen.Workloads = withOthers(seen.Workloads, c.seen[name].Workloads)
		}
		seen.NoWorkloads = slices.ContainsFunc(o.Status.Clusters, func(a v1alpha1.Assignment) bool {
			return a.Cluster == name && a.Run != nil && len(a.Run.Scales) == 0 && o.Spec.Division != nil &&
				len(releases.Outline(*a.Run).Sizes) == 0
		})
		world.Clusters[name], releases.seen[name] = cluster, seen
	}
	c.seen, c.looked = releases.seen, r.Now
	if world.Digest == "" {
		return world, placement.Plan{}
	}
	plan := releases.plan(v1alpha1.ReleaseRef{Digest: world.Digest})
	declared := placement.Input{Lookup: lookup, Application: o, Layout: releases.layout(v1alpha1.ReleaseRef{Digest: world.Digest})}
	world.Switchover, world.Problem = plan.Switchover, cmp.Or(plan.Problem, placement.Ungranted(declared, names...))
	if len(plan.Scales) > 1 && o.Spec.Placement.HasUnits() && world.Level >= v1alpha1.CellsLevel {
		world.Warning = unconfined(declared.Layout)
	}
	world.Freeze = changecontrol.HoldsRollout(lookup, o, r.Now)
	for name := range plan.Scales {
		cluster := world.Clusters[name]
		cluster.Placed, cluster.Standby, cluster.Target = true, plan.Standby[name], plan.Targets[name]
		cluster.Idle = plan.Idle[name]
		world.Clusters[name] = cluster
	}
	c.checker.plan = plan
	return world, plan
}

// unconfined warns of the CronJobs in a release from before level 6. Without one, it returns an empty string.
func unconfined(layout manifest.Layout) string {
	if len(layout.Unconfined) == 0 {
		return ""
	}
	return fmt.Sprintf("warning: %s runs in every cluster, also in standby cells. The next release runs it in one cluster of each unit, "+
		"unless it has the annotation %s: %s", layout.Unconfined[0], manifest.RunIn, manifest.RunEverywhere)
}

// decodedReport is a record and its report. Both are shared, and never changed.
type decodedReport struct {
	value  []byte
	report application.Report
}

// reportOf is like application.ReportOf, but doesn't decode a record again that the last look had.
func (c *reconciler) reportOf(cluster, name string, before []*decodedReport) (application.Report, bool) {
	log, ok := c.env.Feeds.Get(model.ReportsFeed(cluster))
	if !ok {
		return application.Report{}, false
	}
	record, ok := log.Get(application.KindReport, name)
	if !ok {
		return application.Report{}, false
	}
	for _, known := range before {
		if bytes.Equal(known.value, record.Value) {
			c.decoded = append(c.decoded, known)
			return known.report, true
		}
	}
	report, err := application.DecodeReport(name, record.Value)
	if err == nil {
		c.decoded = append(c.decoded, &decodedReport{record.Value, report})
	}
	return report, err == nil
}

// seenOf returns what the division may know of a cluster. before is the result of the last look, which is elapsed ago.
func seenOf(c rollout.Cluster, before placement.Seen, elapsed time.Duration) placement.Seen {
	seen := placement.Seen{Silent: !c.Heard || c.Report != nil && c.Report.Unknown != ""}
	if seen.Silent && before.Silent {
		seen.SilentFor = before.SilentFor + elapsed
	}
	if c.Report != nil {
		seen.Holds = c.Report.Holds
	}

	switch {
	case c.Report == nil || c.Report.Removed:
	case c.Report.Run != nil && c.Report.Next != nil:
		seen.Workloads = withOthers(c.Report.Run.Workloads, c.Report.Next.Workloads)
	case c.Report.Run != nil:
		seen.Workloads = c.Report.Run.Workloads
	case c.Report.Next != nil && len(c.Report.Next.Workloads) > 0:
		seen.Workloads = c.Report.Next.Workloads
	default: // workloads that wait for adoption are reported only by dry runs
		seen.Workloads = before.Workloads
	}
	return seen
}

// withOthers adds the sizes of workloads that wait for their adoption. Their pods don't count as ready. It changes neither list.
func withOthers(known, others []application.Workload) []application.Workload {
	all := slices.Clip(known)
	for _, other := range others {
		if !slices.ContainsFunc(known, func(w application.Workload) bool { return w.Name == other.Name }) {
			all = append(all, application.Workload{Name: other.Name, Wanted: other.Wanted})
		}
	}
	return all
}

func estateOf(lookup v1alpha1.Lookup) v1alpha1.EstateSpec {
	for estate := range v1alpha1.List[*v1alpha1.Estate](lookup) {
		return estate.Spec
	}
	return v1alpha1.EstateSpec{}
}
