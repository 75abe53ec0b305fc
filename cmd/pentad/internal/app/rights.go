package app

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process"
)

func newRightsCommand() *cobra.Command {
	var files []string
	var namespaces bool
	cmd := &cobra.Command{
		Use:   "rights (NAME | -f FILE)",
		Short: "Print the roles and bindings that a cluster's agent needs for an application",
		Long: `Print all rights that the ServiceAccounts pentad-deployer need to apply an Application, for a cluster's administrator to review and
apply. Warnings say which of them are dangerous.

With NAME, the rights also cover the releases that run, and those to which a rollback can return. With -f, the command calls no server, and
covers only the files. The output replaces the application's earlier rights, so name the file of the running release too.`,
		Example: `  pentad app rights orders | kubectl --kubeconfig MEMBER apply -f -
  pentad app rights -f orders.yaml --create-namespaces >rights.yaml`,
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := releasesOf(cmd, args, files)
			if err != nil {
				return err
			}
			return printRights(cmd, all, namespaces)
		},
	}
	cmd.Flags().StringArrayVarP(&files, "filename", "f", nil,
		"a `file` or directory with Applications, or - for standard input; may be repeated")
	cmd.Flags().BoolVar(&namespaces, "create-namespaces", false, "also print the Namespaces, for a cluster that doesn't have them yet")
	return cmd
}

// releases has some contents of one Application.
type releases struct {
	name     string
	contents []manifest.Content
}

// releasesOf reads what the command line names.
func releasesOf(cmd *cobra.Command, args, files []string) (all []releases, _ error) {
	if len(args) > 1 || (len(args) == 1) == (len(files) > 0) {
		return nil, process.Usagef("name one Application of the estate, or files with -f, as in: pentad app rights orders")
	}

	if len(args) == 1 {
		c, err := cli.Connect(cmd)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		contents, err := releasesInUse(cmd.Context(), c, args[0])
		return []releases{{args[0], contents}}, err
	}

	declared, err := readApplications(cmd, files)
	for _, o := range declared {
		if wrong := validation.IsDNS1123Label(o.Name); len(wrong) > 0 {
			return nil, process.Usagef("metadata.name: %q is not the name of an Application: %s", o.Name, wrong[0])
		}
		if wrong := v1alpha1.ValidateApplication(o); len(wrong) > 0 {
			return nil, process.Usagef("Application %s: %w", o.Name, wrong[0])
		}

		i := slices.IndexFunc(all, func(r releases) bool { return r.name == o.Name })
		if i < 0 {
			i, all = len(all), append(all, releases{name: o.Name})
		}
		all[i].add(manifest.New(&o.Spec, nil))
	}
	return all, err
}

// add takes the content of a file. Overrides without resources belong to the resources of the other files.
func (r *releases) add(content manifest.Content) {
	r.contents = append(r.contents, content)
	for _, part := range r.contents {
		for i, whole := range r.contents {
			if len(part.Resources) == 0 && len(whole.Overrides) == 0 {
				r.contents[i].Overrides = part.Overrides
			}
		}
	}
}

// releasesInUse returns an Application's declared content, that of its last good releases, and all that its clusters run.
func releasesInUse(ctx context.Context, c *client.Client, name string) ([]manifest.Content, error) {
	o, err := c.Applications().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}

	refs := []v1alpha1.ReleaseRef{o.Status.LastGood, o.Status.PreviousGood}
	for _, a := range o.Status.Clusters {
		for _, v := range []*v1alpha1.Variant{a.Run, a.Canary} {
			if v != nil && !slices.Contains(refs, v.ReleaseRef) {
				refs = append(refs, v.ReleaseRef)
			}
		}
	}

	contents := []manifest.Content{manifest.New(&o.Spec, nil)}
	for _, ref := range refs {
		if ref.Number == 0 {
			continue
		}
		release, err := c.Releases().Get(ctx, v1alpha1.ReleaseName(name, ref.Number), metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		content, err := manifest.Decode(release.Spec.Content, ref.Digest)
		if err != nil {
			return nil, err
		}
		contents = append(contents, content)
	}
	return contents, nil
}

// printRights prints the objects, or nothing after an error. The warnings are also comments, for whoever gets only the file.
func printRights(cmd *cobra.Command, all []releases, withNamespaces bool) error {
	var out bytes.Buffer
	var warnings, namespaces []string
	for _, r := range all {
		g, err := grantsFor(r.contents)
		if err != nil {
			return process.Usagef("Application %s: %w", r.name, err)
		}

		for _, warning := range g.warnings() {
			warning = r.name + ": " + strings.Map(printableOrSpace, warning)
			warnings = append(warnings, warning)
			fmt.Fprintf(&out, "# %s\n", warning)
		}

		var objects []any
		for _, name := range g.namespaces() {
			if withNamespaces && !slices.Contains(namespaces, name) {
				objects = append(objects, map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": name}})
			}
			namespaces = append(namespaces, name)
		}
		for _, object := range append(objects, g.objects(r.name)...) {
			text, err := cli.YAML(object)
			if err != nil {
				return err
			}
			fmt.Fprintf(&out, "---\n%s", text)
		}
	}

	for _, warning := range warnings {
		pack.Warnings(cmd)("%s", warning)
	}
	if slices.Sort(namespaces); !withNamespaces && len(namespaces) > 0 {
		plain.Line(cmd.ErrOrStderr(), "These namespaces must exist, or add --create-namespaces: %s",
			strings.Join(slices.Compact(namespaces), ", "))
	}
	_, err := out.WriteTo(cmd.OutOrStdout())
	return err
}

// printableOrSpace keeps a name in a chart from ending a comment, and so from adding objects to what an administrator applies.
func printableOrSpace(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return ' '
}
