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

The command calls no cluster. It warns about what Pentad doesn't honor, such as tests. If the input is wrong or empty, it prints
no Application.`,
		Example: `  helm template orders ./chart -n shop --include-crds |
    pentad pack orders -n shop --hooks --secrets-to secrets.yaml >orders.yaml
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
	all.StringVar(&f.secretsTo, "secrets-to", "",
		"write the Secrets to this `file`, to apply in each cluster; values that it has already are kept")
	all.BoolVar(&f.hooks, "hooks", false,
		"run the install, upgrade and sync hooks of Helm and Argo CD in their order, once for each release in each cluster")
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
	switch toFile := cmd.Flags().Changed("secrets-to"); {
	case f.hooks && f.keepHooks:
		return process.Usagef("--hooks runs hooks in their order, and --keep-hooks makes them ordinary objects: choose one")
	case toFile && f.existingSecrets:
		return process.Usagef("--secrets-to writes the values of Secrets to a file, and --existing-secrets drops them: choose one")
	case toFile && (f.secretsTo == "" || f.secretsTo == "-"):
		return process.Usagef("--secrets-to: %q is not a file, and the standard output is for the Application: name a file", f.secretsTo)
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
	packed, err := prepare(documents, f.options, Warnings(cmd))
	if err != nil {
		return err
	}
	if f.pin {
		if err := pin(cmd.Context(), packed.objects, cmd.ErrOrStderr()); err != nil {
			return err
		}
	}
	text, err := Application(f.name, v1alpha1.ApplicationSpec{}, packed.objects)
	if err != nil {
		return err
	}
	if f.secretsTo != "" {
		if err := f.saveSecrets(cmd, packed); err != nil {
			return err
		}
	}
	_, err = cmd.OutOrStdout().Write(text)
	return err
}

func (f *flags) saveSecrets(cmd *cobra.Command, packed *packer) error {
	file, err := openSecrets(f.secretsTo, cmd.OutOrStdout())
	if err != nil {
		return err
	}
	if err := file.merge(packed.secrets, packed.objects, Warnings(cmd)); err != nil {
		return err
	}
	if err := file.write(); err != nil {
		return err
	}

	switch {
	case len(file.secrets) == 0:
		plain.Line(cmd.ErrOrStderr(), "The input has no Secrets, so %s is empty.", f.secretsTo)
	case !file.existed:
		plain.Line(cmd.ErrOrStderr(), "%s is new. Create its Secrets in each cluster: kubectl create -f %[1]s. "+
			"Keep it for the next release, because a chart may make up other passwords each time.", f.secretsTo)
	}
	return nil
}

// Warnings returns a function that prints a warning to the command's standard error.
func Warnings(cmd *cobra.Command) func(format string, args ...any) {
	return func(format string, args ...any) { plain.Line(cmd.ErrOrStderr(), "warning: "+format, args...) }
}
