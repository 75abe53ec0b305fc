package pack

import (
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

type flags struct {
	options
	files []string
	pin   bool
}

// NewCommand returns "pentad pack".
func NewCommand() *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use:   "pack NAME",
		Short: "Print an Application that has the given Kubernetes objects as its resources",
		Long: `Read Kubernetes objects as YAML or JSON, from standard input or files, and print an Application that has only spec.resources. Apply it
with a field manager of its own, so that placement and rollout can come from another file.

The command calls no cluster. It warns about what Pentad doesn't honor, such as hooks. If the input is wrong or empty, it prints no Application.`,
		Example: `  helm template orders ./chart -n shop --include-crds | pentad pack orders -n shop >orders.yaml
  pentad pack orders -f manifests --pin | kubectl apply --server-side --field-manager=pack -f -`,
		Args: cli.ExactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.name = args[0]
			return f.run(cmd)
		},
	}
	all := cmd.Flags()
	all.StringArrayVarP(&f.files, "filename", "f", nil, "a `file`, or a directory with its subdirectories; may be repeated (default: standard input)")
	all.StringVarP(&f.namespace, "namespace", "n", "", "the `namespace` of objects that have none (default: default)")
	all.BoolVar(&f.pin, "pin", false, "add the digest to each image, with the credentials of docker login")
	all.BoolVar(&f.existingSecrets, "existing-secrets", false, "drop the values of Secrets, which must then exist in each cluster")
	all.BoolVar(&f.keepHooks, "keep-hooks", false, "keep install, upgrade and sync hooks as ordinary objects")
	return cmd
}

func (f *flags) check(cmd *cobra.Command) error {
	if wrong := validation.IsDNS1123Label(f.name); len(wrong) > 0 {
		return process.Usagef("%q is not the name of an Application: %s", f.name, wrong[0])
	}
	if wrong := validation.IsDNS1123Label(f.namespace); len(wrong) > 0 && cmd.Flags().Changed("namespace") {
		return process.Usagef("--namespace: %q is not the name of a namespace: %s", f.namespace, wrong[0])
	}
	if in, ok := cmd.InOrStdin().(*os.File); ok && len(f.files) == 0 && term.IsTerminal(int(in.Fd())) {
		return process.Usagef("no input: pipe Kubernetes objects into this command, or name files with -f")
	}
	return nil
}

func (f *flags) run(cmd *cobra.Command) error {
	if err := f.check(cmd); err != nil {
		return err
	}
	if len(f.files) == 0 {
		f.files = []string{"-"}
	}
	documents, err := Read(cmd.InOrStdin(), f.files)
	if err != nil {
		return err
	}
	objects, err := prepare(documents, f.options, Warnings(cmd))
	if err != nil {
		return err
	}
	if f.pin {
		if err := pin(cmd.Context(), objects, cmd.ErrOrStderr()); err != nil {
			return err
		}
	}
	text, err := Application(f.name, v1alpha1.ApplicationSpec{}, objects)
	if err != nil {
		return err
	}
	_, err = cmd.OutOrStdout().Write(text)
	return err
}

// Warnings returns a function that prints a warning to the command's standard error.
func Warnings(cmd *cobra.Command) func(format string, args ...any) {
	return func(format string, args ...any) { plain.Line(cmd.ErrOrStderr(), "warning: "+format, args...) }
}
