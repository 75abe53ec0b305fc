package app

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kjson "sigs.k8s.io/json"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/federation/application/placement"
	"pentad.dev/pentad/process"
)

func newDiffCommand() *cobra.Command {
	var files []string
	var manager string
	cmd := &cobra.Command{
		Use:   "diff -f FILE",
		Short: "Show what applying an Application would change in each cluster",
		Long: `Apply the Applications in a file as a dry run, and compare what each cluster would get with what it is told to run now. Clusters with the
same change are shown together. The clusters aren't asked: their own dry runs are the first part of a rollout.`,
		Example: "  helm template orders ./chart | pentad pack orders | pentad app diff -f -",
		Args:    cli.ExactArgs(),
	}
	cmd.Flags().StringArrayVarP(&files, "filename", "f", nil, "a `file` or directory with Applications, or - for standard input")
	cmd.Flags().StringVar(&manager, "field-manager", "", "the `name` under which you apply (default: pack if the spec has only resources, or else kubectl)")
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) (all []difference, _ error) {
		declared, err := readApplications(cmd, files)
		if err != nil {
			return nil, err
		}
		e, err := readEstate(cmd.Context(), c)
		if err != nil {
			return nil, err
		}
		for _, o := range declared {
			merged, err := c.Applications().Apply(cmd.Context(), o, metav1.ApplyOptions{FieldManager: managerOf(o, manager), DryRun: []string{metav1.DryRunAll}})
			if err != nil {
				return nil, cli.AsUsage(err)
			}
			d, err := differenceOf(cmd.Context(), c, placement.Input{Lookup: e, Application: merged, Now: time.Now(), Clusters: map[string]placement.Seen{}})
			if err != nil {
				return nil, err
			}
			all = append(all, d)
		}
		return all, nil
	}, writeDifferences)
}

func readApplications(cmd *cobra.Command, files []string) (all []*v1alpha1.Application, _ error) {
	if len(files) == 0 {
		return nil, process.Usagef("-f: name a file with an Application, or - for standard input")
	}
	documents, err := pack.Read(cmd.InOrStdin(), files)
	for _, d := range documents {
		if d.GroupVersionKind() != v1alpha1.GroupVersion.WithKind(v1alpha1.KindApplication) {
			return nil, process.Usagef("%s: %q of %q is no Application of Pentad: pipe plain objects through `pentad pack NAME`", d.Source, d.GetKind(), d.GetAPIVersion())
		}
		o := &v1alpha1.Application{}
		text, _ := d.MarshalJSON() // it was decoded from JSON
		if strict, err := kjson.UnmarshalStrict(text, o); err != nil || len(strict) > 0 {
			return nil, process.Usagef("%s: %w", d.Source, errors.Join(append(strict, err)...))
		}
		all = append(all, o)
	}
	return all, err
}

func managerOf(o *v1alpha1.Application, chosen string) string {
	switch {
	case chosen != "":
		return chosen
	case reflect.DeepEqual(o.Spec, v1alpha1.ApplicationSpec{Resources: o.Spec.Resources}):
		return "pack"
	}
	return "kubectl"
}

// differenceOf reads the releases in use and the clusters' reports, and compares.
func differenceOf(ctx context.Context, c *client.Client, in placement.Input) (difference, error) {
	o, running := in.Application, map[string]manifest.Content{}
	for _, a := range o.Status.Clusters {
		if a.Run == nil || running[a.Run.Digest].Resources != nil {
			continue
		}
		release, err := c.Releases().Get(ctx, v1alpha1.ReleaseName(o.Name, a.Run.Number), metav1.GetOptions{})
		if err == nil {
			running[a.Run.Digest], err = manifest.Decode(release.Spec.Content, a.Run.Digest)
		}
		if err != nil {
			return difference{}, err
		}
	}
	if len(running) > 0 {
		state, err := c.Applications().State(ctx, o.Name)
		if err != nil {
			return difference{}, err
		}
		for _, cluster := range state.Clusters {
			seen := placement.Seen{Silent: cluster.State == answers.ApplicationUnknown}
			for _, w := range cluster.Workloads {
				if !w.Canary {
					seen.Workloads = append(seen.Workloads, application.Workload{Name: w.Name, Wanted: w.Wanted, Ready: w.Ready})
				}
			}
			in.Clusters[cluster.Cluster] = seen
		}
	}
	return compare(in, running)
}
