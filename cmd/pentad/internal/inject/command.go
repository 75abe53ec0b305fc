// Package inject has the command pentad inject, which renders objects for the cells of a cluster without an Application.
package inject

import (
	"bytes"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/process"
)

type flags struct {
	files, units                         []string
	namespace                            string
	cluster, region, center, unitization string
	sidecarImage, envoyImage             string
}

// NewCommand returns "pentad inject".
func NewCommand() *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use:   "inject --cluster NAME",
		Short: "Print Kubernetes objects with Pentad's sidecar, for the cells of one cluster",
		Long: `Read Kubernetes objects as YAML or JSON, from standard input or files, and print them for one cluster. Each workload with the
annotation pentad.dev/inject: "true" is replaced by a copy for each of the cluster's cells, with the sidecar, and its Service leads to the
guard. All other objects pass through. Use it with Argo CD or Flux, or as a post-renderer of Helm. See docs/guides/applications/inject.md.

The command reads the cells and the images from the estate. With --center, it calls nothing, and the flags describe them. If the input
is wrong or empty, it prints nothing.`,
		Example: `  pentad inject -f manifests --cluster hz-a-k8s >clusters/hz-a-k8s/orders.yaml
  kubectl kustomize . | pentad inject --cluster hz-a-k8s --region hangzhou --center hz-a --unit rz01=orders-rz01 --sidecar-image IMAGE`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}

	all := cmd.Flags()
	all.StringArrayVarP(&f.files, "filename", "f", nil,
		"a `file`, or a directory with its subdirectories; may be repeated (default: standard input)")
	all.StringVarP(&f.namespace, "namespace", "n", "", "the `namespace` that objects without one will get; it isn't printed")
	all.StringVar(&f.cluster, "cluster", "", "the `name` of the Cluster that gets the objects")
	all.StringVar(&f.unitization, "unitization", "", "the `name` of the Unitization, if the cluster has cells of several")
	all.StringArrayVar(&f.units, "unit", nil,
		"only the cell of this `unit`; with --center, UNIT=STORE,... names its stores in their order; may be repeated")
	all.StringVar(&f.region, "region", "", "with --center: the `name` of the cluster's region")
	all.StringVar(&f.center, "center", "", "the `name` of the cluster's center, to work without the estate")
	all.StringVar(&f.sidecarImage, "sidecar-image", "", "the `image` of the sidecar (default: that of the Estate)")
	all.StringVar(&f.envoyImage, "envoy-image", "", "the `image` of Envoy (default: that of the Estate)")
	return cmd
}

func (f *flags) run(cmd *cobra.Command) error {
	if err := f.check(); err != nil {
		return err
	}
	if len(f.files) == 0 {
		if in, ok := cmd.InOrStdin().(*os.File); ok && term.IsTerminal(int(in.Fd())) {
			return process.Usagef("no input: pipe Kubernetes objects into this command, or name files with -f")
		}
		f.files = []string{"-"}
	}

	documents, err := pack.Read(cmd.InOrStdin(), f.files)
	if err != nil {
		return err
	}
	to, err := f.target(cmd)
	if err != nil {
		return err
	}
	objects, err := render(documents, to, pack.Warnings(cmd))
	if err != nil {
		return &process.UsageError{Err: err}
	}

	var out bytes.Buffer
	for _, object := range objects {
		text, err := cli.YAML(object.Object)
		if err != nil {
			return err
		}
		out.WriteString("---\n")
		out.Write(text)
	}
	_, err = out.WriteTo(cmd.OutOrStdout())
	return err
}
