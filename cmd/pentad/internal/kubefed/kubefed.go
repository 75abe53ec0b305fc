// Package kubefed has the command pentad kubefed.
package kubefed

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"pentad.dev/pentad/agents/kubefed"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/process"
)

// shownOpen is how many names a message lists.
const shownOpen = 6

// NewCommand returns pentad kubefed.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "kubefed",
		Short: "Move from KubeFed to Pentad",
		Args:  cli.ExactArgs(),
	}
	cmd.AddCommand(newKubefedImportCommand(), newKubefedConvertCommand())
	return cmd
}

// kubefedFlags say where KubeFed is, and what it doesn't know.
type kubefedFlags struct {
	kubeconfig, context, namespace string
	centers                        []string
}

func newKubefedImportCommand() *cobra.Command {
	var flags kubefedFlags
	cmd := &cobra.Command{
		Use:   "import --host-kubeconfig FILE",
		Short: "Print the commands with which the clusters of KubeFed join",
		Long: `Read the clusters, the types and the placements of a KubeFed host cluster, and print a shell script: one "pentad cluster join" for each
cluster, with the namespaces in which KubeFed places Services there. What needs a decision is a comment. At its end the script lists the
federated types, which "pentad kubefed convert" takes over.

The command changes nothing, and prints no content of federated objects. docs/guides/run/kubefed.md describes the whole way.`,
		Example: `  pentad kubefed import --host-kubeconfig HOST --center-of cluster1=hz-a >join.sh
  KUBECONFIG=PENTAD sh join.sh`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, err := flags.plan(cmd)
			if err != nil {
				return err
			}
			return cli.Print(cmd, plan, func(_ io.Writer, plan *kubefed.Plan) error {
				_, err := cmd.OutOrStdout().Write(plan.Script()) // a shell must get the quoted values unchanged
				if open := plan.Open(); len(open) > 0 {
					fmt.Fprintf(cmd.ErrOrStderr(), "%d of %d clusters need a decision, which the script explains: %s\n", len(open), len(plan.Clusters),
						plain.Few(open, shownOpen))
				}
				return err
			})
		},
	}
	flags.addHost(cmd, "a kubeconfig `file` for the host cluster of KubeFed. Its contexts for the other clusters are used too")
	cmd.Flags().StringArrayVar(&flags.centers, "center-of", nil, "the Center of a cluster, as `CLUSTER=CENTER`; may be repeated (default: the Center with the name of its zone)")
	cli.OutputFlag(cmd)
	return cmd
}

// addHost adds the flags that name the host. usage is that of --host-kubeconfig.
func (f *kubefedFlags) addHost(cmd *cobra.Command, usage string) {
	all := cmd.Flags()
	all.StringVar(&f.kubeconfig, "host-kubeconfig", "", usage)
	all.StringVar(&f.context, "host-context", "", "the `name` of the host's context in this file (default: its current context)")
	all.StringVar(&f.namespace, "kubefed-namespace", "kube-federation-system", "the `namespace` that KubeFed runs in")
}

func (f *kubefedFlags) checkHost(cmd *cobra.Command) error {
	if err := cli.RefuseKubeconfig(cmd, "name the host cluster with --host-kubeconfig and --host-context"); err != nil {
		return err
	}
	if f.kubeconfig == "" {
		return process.Usagef("--host-kubeconfig must name a kubeconfig file for the host cluster of KubeFed")
	}
	if wrong := validation.IsDNS1123Label(f.namespace); len(wrong) > 0 {
		return process.Usagef("--kubefed-namespace: %q is not the name of a namespace: %s", f.namespace, wrong[0])
	}
	return nil
}

// plan reads the host, and plans how its clusters join.
func (f *kubefedFlags) plan(cmd *cobra.Command) (*kubefed.Plan, error) {
	if err := f.checkHost(cmd); err != nil {
		return nil, err
	}
	centers, err := f.centersOf()
	if err != nil {
		return nil, err
	}
	access, err := kubefed.Open(f.kubeconfig, f.context)
	if err != nil {
		return nil, err
	}
	host, err := access.Read(cmd.Context(), f.namespace)
	if err != nil {
		return nil, err
	}
	return kubefed.NewPlan(host, access, centers)
}

// centersOf reads the values of --center-of.
func (f *kubefedFlags) centersOf() (map[string]string, error) {
	centers := map[string]string{}
	for _, pair := range f.centers {
		cluster, center, _ := strings.Cut(pair, "=")
		if cluster == "" || center == "" {
			return nil, process.Usagef("--center-of: %q is not CLUSTER=CENTER, such as cluster1=hz-a", pair)
		}
		if wrong := validation.IsDNS1123Label(center); len(wrong) > 0 {
			return nil, process.Usagef("--center-of %s: %q is not the name of a Center: %s", cluster, center, wrong[0])
		}
		if other := centers[cluster]; other != "" && other != center {
			return nil, process.Usagef("--center-of: cluster %q has two Centers, %s and %s: give one", cluster, other, center)
		}
		centers[cluster] = center
	}
	return centers, nil
}
