package cluster

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
)

// NewContextCommand returns pentad context.
func NewContextCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "context",
		Short: "Print the context of a working server, for kubectl",
		Long: `Print the kubeconfig's context of a server that answers and knows a leader. The current context comes first. kubectl uses only
one server, and hangs or fails if that one is down. To switch it to a working one:

  kubectl config use-context "$(pentad context)"`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := cli.KubeconfigOf(cmd).Open()
			if err != nil {
				return err
			}
			defer c.Close()
			name, err := c.ChooseServer(cmd.Context())
			if err != nil {
				return fmt.Errorf("%w\n`pentad status` shows the state of each server", err)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), name)
			return err
		},
	}
}

func newClusterContextsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "contexts",
		Short: "Add a context for each Kubernetes cluster to the kubeconfig, for kubectl",
		Long: `Add contexts with which kubectl reaches each Kubernetes cluster through a working server, without credentials of the cluster. Other
contexts stay as they are. Repeat the command after a cluster has joined, or when that server is down. See docs/guides/applications/kubectl.md.`,
		Args: cli.ExactArgs(),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			via, err := c.ChooseServer(cmd.Context())
			if err != nil && !errors.Is(err, client.ErrNoLeader) {
				return err
			}
			list, err := c.Clusters().List(cmd.Context(), metav1.ListOptions{ResourceVersion: "0"}) // needs no leader
			if err != nil {
				return err
			}
			var clusters []string
			for _, cluster := range list.Items {
				if cluster.Spec.Type == v1alpha1.ClusterKubernetes {
					clusters = append(clusters, cluster.Name)
				}
			}
			if len(clusters) == 0 {
				return errors.New("the estate has no Kubernetes cluster: `pentad cluster join` adds one")
			}
			names, err := client.AddClusterContexts(cli.KubeconfigOf(cmd).Files(), via, clusters)
			if err != nil {
				return err
			}
			var rows [][]string
			for i, name := range names {
				rows = append(rows, []string{clusters[i], name, via})
			}
			return plain.Table(cmd.OutOrStdout(), []string{"CLUSTER", "CONTEXT", "SERVER"}, rows)
		}),
	}
}
