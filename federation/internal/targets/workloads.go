package targets

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/federation/application/rollout"
)

// maxSizes limits Watcher.sizes.
const maxSizes = 10000

// Workloads is the state of the Applications in the cells that gain from a plan.
type Workloads struct {
	// Rows has those that aren't ready first.
	Rows []answers.TargetWorkload
	// Overlapping has, by Application, the workloads that a cluster which is cut off keeps running, while the target runs them too.
	Overlapping map[string][]string
	// growing has a key for each target that an Application serves. It is true if the move will start replicas there.
	growing map[Target]bool
	missing []missing
}

// Grows reports whether the move starts replicas of a service in a cell.
func (w Workloads) Grows(cell, service string) bool { return w.growing[Target{cell, service}] }

// Workloads returns the present state of the Applications that a plan depends on.
func (w *Watcher) Workloads(plan []v1alpha1.PlannedMove) Workloads {
	all, declared, heard := Workloads{Overlapping: map[string][]string{}, growing: map[Target]bool{}}, w.Declared(), w.Heard()
	for app := range v1alpha1.List[*v1alpha1.Application](declared) {
		in := placement.Input{Lookup: declared, Application: app, Clusters: map[string]placement.Seen{}}
		needs := placement.Needs(in, plan)
		for _, need := range needs {
			if why := rollout.Unscaled(app, need.Cluster); why != "" {
				row := answers.TargetWorkload{Cells: need.Cells, Cluster: need.Cluster, Application: app.Name, Workload: "all workloads", Waits: why}
				all.Rows = slices.Insert(all.Rows, 0, row)
			}
		}
		if app.Status.LastGood.Number == 0 || len(needs) == 0 {
			continue
		}
		reports, services := w.read(in)
		sizes, err := w.totals(declared, app)
		if in.Totals, in.Layout = sizes.totals, sizes.layout; err != nil {
			all.Rows = append(all.Rows, answers.TargetWorkload{Application: app.Name, Waits: err.Error()})
		}
		all.Overlapping[app.Name] = sizes.layout.Unleased
		for _, need := range placement.Needs(in, plan) {
			rows := workloadRows(in, need, reports[need.Cluster], heard(need.Cluster))
			grows := slices.ContainsFunc(rows, func(r answers.TargetWorkload) bool {
				return r.Ready != nil && *r.Ready < r.Needed && (app.Spec.Division != nil || need.Reserved[r.Workload] > 0)
			})
			all.Rows = append(all.Rows, rows...)
			all.noteMissing(in, need, reports[need.Cluster])
			for _, cell := range need.Cells {
				for _, service := range services {
					all.growing[Target{cell, service}] = all.growing[Target{cell, service}] || grows
				}
			}
		}
	}
	slices.SortStableFunc(all.Rows, func(a, b answers.TargetWorkload) int { return min(len(b.Waits), 1) - min(len(a.Waits), 1) })
	return all
}

// read returns the reports about an application and its services, and fills in.Clusters.
func (w *Watcher) read(in placement.Input) (map[string]application.Report, []string) {
	app := in.Application
	var services []string
	reports := map[string]application.Report{}
	for _, a := range app.Status.Clusters {
		if report, ok := application.ReportOf(w.Feeds, a.Cluster, app.Name); ok && report.UID == string(app.UID) && report.Run != nil {
			reports[a.Cluster], services = report, append(services, report.Services...)
			in.Clusters[a.Cluster] = placement.Seen{Workloads: report.Run.Workloads}
		}
	}
	return reports, services
}

// Autoscaled reports whether the last report of any cluster names an autoscaler for a workload of an application.
func (w *Watcher) Autoscaled(app *v1alpha1.Application) bool {
	in := placement.Input{Application: app, Clusters: map[string]placement.Seen{}}
	w.read(in)
	for _, seen := range in.Clusters {
		if slices.ContainsFunc(seen.Workloads, func(pods application.Workload) bool { return pods.Max > 0 }) {
			return v1alpha1.EstateLevel(w.Declared()) >= v1alpha1.CellsLevel
		}
	}
	return false
}

// Unscaled returns what the scale step of a Recovery waits for in an application, or an empty string.
func (w *Watcher) Unscaled(app *v1alpha1.Application, r *v1alpha1.Recovery) string {
	waits := func(format string, a ...any) string {
		return fmt.Sprintf(format, a...) + " (see `pentad app show " + app.Name + "`)"
	}
	if app.Status.LastGood.Number == 0 {
		return waits("no release of application %s has passed its rollout yet", app.Name)
	}
	sizes, err := w.totals(w.Declared(), app)
	if err != nil {
		return waits("%v", err)
	}
	in := placement.Input{Lookup: w.Declared(), Application: app, Totals: sizes.totals, Clusters: map[string]placement.Seen{}, Now: time.Now()}
	heard := w.Heard()
	in.Pinned, in.Layout = sizes.pinned, sizes.layout
	in.Earlier = placement.MadeEarlier(in.Lookup, app, app.Status.LastGood)
	reports, _ := w.read(in)
	needs, unplaced := placement.NeedsWithout(in, r)
	if unplaced > 0 {
		return waits("%d replicas fit in no surviving cluster: check spec.placement and spec.division.shares", unplaced)
	}
	for _, need := range needs {
		for _, row := range workloadRows(in, need, reports[need.Cluster], heard(need.Cluster)) {
			why := ""
			if row.Needed > 0 && (row.Ready == nil || *row.Ready < row.Needed) {
				why = row.Waits
			} else if reserved := need.Reserved[row.Workload]; reserved > 0 {
				why = unreserved(app, need.Cluster, reports[need.Cluster], row.Workload, reserved)
			}

			if why != "" {
				return waits("%s in cluster %s: %s", row.Workload, row.Cluster, cmp.Or(rollout.Unscaled(app, row.Cluster), why))
			}
		}
	}
	return ""
}

// releaseSizes is what a division needs to know about a release.
type releaseSizes struct {
	totals []v1alpha1.Scale
	pinned []string
	layout manifest.Layout
}

// totals returns the declared sizes of an application's last good release.
func (w *Watcher) totals(declared v1alpha1.Lookup, app *v1alpha1.Application) (releaseSizes, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	good := app.Status.LastGood
	if totals, ok := w.sizes[good.Digest]; ok {
		return totals, nil
	}
	release, ok := v1alpha1.Get[*v1alpha1.Release](declared, v1alpha1.ReleaseName(app.Name, good.Number))
	if !ok {
		return releaseSizes{}, fmt.Errorf("release %d is missing", good.Number)
	}
	content, err := manifest.Decode(release.Spec.Content, good.Digest)
	if err != nil {
		return releaseSizes{}, fmt.Errorf("read release %d: %w", good.Number, err)
	}
	objects, err := content.Render(v1alpha1.Variant{})
	if err != nil {
		return releaseSizes{}, fmt.Errorf("render release %d: %w", good.Number, err)
	}
	if w.sizes == nil || len(w.sizes) >= maxSizes {
		w.sizes = map[string]releaseSizes{}
	}
	w.sizes[good.Digest] = releaseSizes{totals: content.Scales(objects), pinned: content.Pinned(), layout: content.Layout(objects)}
	return w.sizes[good.Digest], nil
}

// workloadRows compares what a cluster needs with its report, which may be empty.
func workloadRows(in placement.Input, need placement.Need, report application.Report, heard bool) (rows []answers.TargetWorkload) {
	app, unknown := in.Application, report.Unknown
	if !heard {
		unknown = "the cluster is silent"
	} else if report.Run == nil {
		unknown = "its agent has not reported that it runs the application"
	}
	for i, total := range need.Declared {
		row := answers.TargetWorkload{Cells: need.Cells, Cluster: need.Cluster, Application: app.Name, Workload: total.Workload,
			LastGood: app.Status.LastGood.Number, Needed: total.Replicas, Waits: unknown}
		var pods application.Workload
		for _, reported := range in.Clusters[need.Cluster].Workloads {
			if reported.Name == total.Workload {
				pods, row.Needed = reported, reported.Wanted // without a division, overrides and autoscalers decide
			}
		}
		if need.Scales != nil {
			row.Needed = need.Scales[i].Replicas
		}
		reserved := need.Reserved[total.Workload]
		row.Needed = max(row.Needed, reserved)

		if unknown == "" {
			row.Release, row.Ready = report.Run.Number, &pods.Ready
			row.Waits = cmp.Or(autoscalerObstacle(pods, reserved), shortage(pods, row.Needed), behind(app, need.Cluster, report))
			if text := missingIn(app, report); text != "" && row.Waits != "" {
				row.Waits += "; " + text
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// autoscalerObstacle returns why a workload's autoscaler won't keep the reserved replicas, or an empty string.
func autoscalerObstacle(pods application.Workload, reserved int32) string {
	if pods.Max > 0 && pods.Max < reserved {
		return fmt.Sprintf("%d replicas are needed, but its autoscaler allows at most %d: raise that maximum", reserved, pods.Max)
	}
	return pods.Unreserved
}

// unreserved returns why a report doesn't prove that the replicas of a workload will stay, or an empty string.
func unreserved(app *v1alpha1.Application, cluster string, report application.Report, workload string, reserved int32) string {
	holds := func(s v1alpha1.Scale) bool { return s.Workload == workload && s.Reserved >= reserved }
	answered := slices.ContainsFunc(app.Status.Clusters, func(a v1alpha1.Assignment) bool {
		return a.Cluster == cluster && a.Run != nil && slices.ContainsFunc(a.Run.Scales, holds) &&
			report.Order == application.OrderOf(app, a).Hash()
	})
	if !answered || report.Run == nil {
		return "its agent has not confirmed the reserved replicas yet"
	}

	for _, pods := range report.Run.Workloads {
		if pods.Name == workload {
			return autoscalerObstacle(pods, reserved)
		}
	}
	return ""
}

func shortage(pods application.Workload, needed int32) string {
	switch {
	case pods.Ready >= needed:
		return ""
	case pods.Unschedulable > 0:
		return fmt.Sprintf("%d of %d replicas are ready, and %d find no node", pods.Ready, needed, pods.Unschedulable)
	}
	return fmt.Sprintf("%d of %d replicas are ready", pods.Ready, needed)
}

// behind returns why a report doesn't prove that a cluster runs only the last good release, or an empty string.
func behind(app *v1alpha1.Application, cluster string, report application.Report) string {
	i := slices.IndexFunc(app.Status.Clusters, func(a v1alpha1.Assignment) bool { return a.Cluster == cluster })
	switch assigned := app.Status.Clusters[i]; {
	case report.Run.Digest != app.Status.LastGood.Digest:
		return fmt.Sprintf("it runs release %d, and must return to release %d", report.Run.Number, app.Status.LastGood.Number)
	case assigned.Weight > 0 || assigned.Partition > 0:
		return "pods of another release still get calls"
	case report.Order != application.OrderOf(app, assigned).Hash():
		return "its agent has not answered the latest order"
	case report.Run.Health != application.Ready:
		return "the release is " + string(report.Run.Health) + " there"
	}
	return ""
}

// With returns cells that count on the replicas that a planned move starts: an empty target among them is no longer Lacking.
func (c Cells) With(w Workloads) Cells {
	c.workloads = w
	return c
}

// Unready returns what a planned move waits for before its freeze, or an empty string. Call With first. Ready pods aren't enough: they must
// have reached the catalog, and unguarded must be false for their cell.
func (c Cells) Unready(plan []v1alpha1.PlannedMove, unguarded func(unitization, cell string) bool) string {
	if rows := c.workloads.Rows; len(rows) > 0 && rows[0].Waits != "" {
		r := rows[0]
		return fmt.Sprintf("%s in cluster %s: %s (see `pentad app show %s`)", r.Workload, r.Cluster, r.Waits, r.Application)
	}
	all, _ := c.targets(plan)
	for _, t := range all {
		_, served := c.workloads.growing[t]
		switch s := c.services[t.Service]; {
		case !served || s == nil || s.Units == nil:
		case c.lacks(t):
			return t.Lack() + ", although its pods are ready: check their unit, and that the cluster exports the service"
		case unguarded(s.Units.Unitization, t.Cell):
			return "no guard of cell " + t.Cell + " asks for permits: check its sidecars, and their way to the relays"
		}
	}
	return ""
}
