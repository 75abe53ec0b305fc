package app

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
)

// settleRounds is enough for a division to end: the receivers grow in one round, and the givers shrink in the next.
const settleRounds = 4

// difference is what a change of one Application would do.
type difference struct {
	Application string   `json:"application"`
	Warnings    []string `json:"warnings,omitempty"`
	Changes     []change `json:"changes"`
}

// change is what it would do in some clusters.
type change struct {
	Clusters []string `json:"clusters"`
	Summary  string   `json:"summary"`
	// Diff has a unified diff for each object.
	Diff string `json:"diff,omitempty"`
}

// compare compares an Application's spec with its assignments. running has the content of their releases, by digest.
func compare(in placement.Input, running map[string]manifest.Content) (difference, error) {
	o := in.Application
	content, d := manifest.Of(o, in.Lookup), difference{Application: o.Name}
	declared, err := content.Render(v1alpha1.Variant{})
	if err != nil {
		return d, err
	}
	in.Totals = content.Scales(declared)
	in.Pinned = content.Pinned()
	in.Layout = content.Layout(declared)
	plan := settle(in)

	var sites map[string]*v1alpha1.Site
	if in.Layout.Cells {
		sites = placement.Sites(in)
	}
	if plan.Problem != "" {
		d.Warnings = append(d.Warnings, plan.Problem)
	}
	if o.Status.Failure != "" && content.Digest() == o.Status.Release.Digest {
		d.Warnings = append(d.Warnings, "this release is Bad, and rolls out again only after `pentad app retry`")
	}
	has := map[string]*v1alpha1.Variant{}
	for cluster := range plan.Scales {
		has[cluster] = nil
	}
	for _, a := range o.Status.Clusters {
		if a.Run != nil {
			has[a.Cluster] = a.Run
		}
	}
	for _, cluster := range slices.Sorted(maps.Keys(has)) {
		c := change{Summary: fmt.Sprintf("the application leaves (deletion: %s)", cmp.Or(o.Spec.Deletion, v1alpha1.DeletionDelete))}
		if scales, placed := plan.Scales[cluster]; placed {
			was := cmp.Or(has[cluster], &v1alpha1.Variant{})
			before, errBefore := texts(running[was.Digest], *was)
			next := placement.Variant(in.Lookup, o.Spec.Overrides, cluster, sites[cluster])
			next.Scales = scales
			after, errAfter := texts(content, next)
			if err := cmp.Or(errBefore, errAfter); err != nil {
				return d, fmt.Errorf("cluster %s: %w", cluster, err)
			}
			c = changeOf(before, after)
		}
		i := slices.IndexFunc(d.Changes, func(other change) bool { return other.Summary == c.Summary && other.Diff == c.Diff })
		if i < 0 {
			i, d.Changes = len(d.Changes), append(d.Changes, c)
		}
		d.Changes[i].Clusters = append(d.Changes[i].Clusters, cluster)
	}
	return d, nil
}

// settle returns the division that is reached if every new pod becomes ready.
func settle(in placement.Input) (plan placement.Plan) {
	o := *in.Application
	in.Application, in.Clusters = &o, maps.Clone(in.Clusters)
	for range settleRounds {
		plan = placement.Divide(in)
		before := o.Status.Clusters
		o.Status.Clusters = nil
		for _, cluster := range slices.Sorted(maps.Keys(plan.Scales)) {
			scales := plan.Scales[cluster]
			o.Status.Clusters = append(o.Status.Clusters, v1alpha1.Assignment{Cluster: cluster, Run: &v1alpha1.Variant{Scales: scales}})
			if in.Clusters[cluster].Silent || slices.ContainsFunc(before, func(a v1alpha1.Assignment) bool {
				return a.Cluster == cluster && a.Run != nil && reflect.DeepEqual(a.Run.Scales, scales)
			}) {
				continue
			}
			var seen placement.Seen
			for _, s := range scales {
				seen.Workloads = append(seen.Workloads, application.Workload{Name: s.Workload, Wanted: s.Replicas, Ready: s.Replicas})
			}
			in.Clusters[cluster] = seen
		}
	}
	return plan
}

// texts returns the objects of a variant as YAML, by ID.
func texts(content manifest.Content, v v1alpha1.Variant) (map[string][]byte, error) {
	objects, err := content.Render(v)
	all := map[string][]byte{}
	for _, object := range objects {
		if all[manifest.ID(object)], err = cli.YAML(object.Object); err != nil {
			break
		}
	}
	return all, err
}

func changeOf(before, after map[string][]byte) change {
	both := maps.Clone(before)
	maps.Copy(both, after)
	var text strings.Builder
	var added, changed, dropped int
	for _, id := range slices.Sorted(maps.Keys(both)) {
		_, lines, differs := strings.Cut(string(diff.Diff(id, before[id], id, after[id])), "\n") // the first line only repeats the names
		switch text.WriteString(lines); {
		case before[id] == nil:
			added++
		case after[id] == nil:
			dropped++
		case differs:
			changed++
		}
	}
	if text.Len() == 0 {
		return change{Summary: "no change"}
	}
	return change{Summary: fmt.Sprintf("%d added, %d changed, %d dropped", added, changed, dropped), Diff: text.String()}
}

func writeDifferences(out io.Writer, all []difference) error {
	for _, d := range all {
		for _, warning := range d.Warnings {
			plain.Line(out, "# %s: warning: %s", d.Application, warning)
		}
		if len(d.Changes) == 0 {
			plain.Line(out, "# %s would run in no cluster", d.Application)
		}
		for _, c := range d.Changes {
			plain.Line(out, "# %s in %s: %s", d.Application, strings.Join(c.Clusters, ", "), c.Summary)
			for line := range strings.Lines(c.Diff) {
				plain.Line(out, "%s", line)
			}
		}
	}
	return nil
}
