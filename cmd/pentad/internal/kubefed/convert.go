package kubefed

import (
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/agents/kubefed"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/convert"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/process"
)

func newKubefedConvertCommand() *cobra.Command {
	var flags kubefedFlags
	var files []string
	var namespace string
	cmd := &cobra.Command{
		Use:   "convert",
		Short: "Print Applications that take over the federated objects of KubeFed",
		Long: `Read federated objects and ReplicaSchedulingPreferences from the host cluster of KubeFed or from files, and print Applications that give
each cluster the same objects. They adopt the running objects if that changes none of their values.

The command changes nothing, and prints no values of Secrets. Before you delete a federated object, give it the annotation
kubefed.io/orphan=true, or KubeFed deletes its copies. docs/guides/run/kubefed.md has the steps.`,
		Example: `  pentad kubefed convert --host-kubeconfig HOST -n shop >shop.yaml
  pentad kubefed convert -f kubefed.yaml -f federated >applications.yaml`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			objects, err := flags.objects(cmd, files)
			if err != nil {
				return err
			}
			text, err := convert.Applications(objects, convert.Config{KubeFedNamespace: flags.namespace, Namespace: namespace, Warn: pack.Warnings(cmd)})
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		},
	}
	flags.addHost(cmd, "a kubeconfig `file` for the host cluster of KubeFed")
	cmd.Flags().StringArrayVarP(&files, "filename", "f", nil, "a `file` or directory to read instead of the host cluster, or - for standard input; may be repeated")
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "", "convert only this `namespace` (default: all, and the cluster-wide objects)")
	return cmd
}

// objects reads KubeFed's objects from the files, or else from the host.
func (f *kubefedFlags) objects(cmd *cobra.Command, files []string) (objects []*unstructured.Unstructured, err error) {
	if (len(files) == 0) == (f.kubeconfig == "") {
		return nil, process.Usagef("name either the host cluster of KubeFed with --host-kubeconfig, or files with -f")
	}
	if len(files) > 0 {
		documents, err := pack.ReadWithin(yamlfile.Large(), cmd.InOrStdin(), files)
		for _, d := range documents {
			objects = append(objects, d.Unstructured)
		}
		return objects, err
	}
	if err := f.checkHost(cmd); err != nil {
		return nil, err
	}
	access, err := kubefed.Open(f.kubeconfig, f.context)
	if err != nil {
		return nil, err
	}
	return access.Objects(cmd.Context(), f.namespace)
}
