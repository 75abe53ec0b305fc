package certs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/federation/identity/join"
	"pentad.dev/pentad/process"
)

func newCertsPodCommand() *cobra.Command {
	folder, keep := pods.Folder{}, false
	cmd := &cobra.Command{
		Use:   "pod",
		Short: "Get a certificate for the pod that this command runs in",
		Long: `Get a certificate for the pod that this command runs in, from the agent of its Kubernetes cluster. The key is made here and stays here.

The pod needs a ServiceAccount token for the audience pentad/CLUSTER, and the ConfigMap pentad-ca, which every namespace has. The folder
gets tls.crt, tls.key and ca.crt. Run it in an init container, or with --keep beside the application: it then replaces the files before they end.`,
		Example: `  pentad certs pod --cluster hz-a-k8s --out-dir /identity
  pentad certs pod --cluster hz-a-k8s --name cell/rz01.hz-a --out-dir /identity --keep`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return keepPodCertificate(cmd.Context(), folder, keep, cmd.OutOrStdout())
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&folder.Cluster, "cluster", "", "the `name` of the cluster")
	flags.StringVar(&folder.Agent, "agent", pods.DefaultAgent, "host:port of the cluster's agent")
	flags.StringVar(&folder.Token, "token", pods.DefaultToken, "the `file` with the ServiceAccount's token")
	flags.StringVar(&folder.CA, "ca", pods.DefaultCA, "the `file` of the estate's authorities")
	flags.StringVar(&folder.Path, "out-dir", ".", "the `directory` for the certificate, its key and the authorities")
	cli.OlderFlag(flags, "output", "", "out-dir")
	flags.StringVar(&folder.Name, "name", "", "a `name` that spec.workloads of the Cluster gives to the ServiceAccount, as cell/rz01.hz-a (default: the pod's own)")
	flags.BoolVar(&keep, "keep", false, "stay, and renew the certificate when two thirds of its life have passed")
	_ = cmd.MarkFlagRequired("cluster")
	return cmd
}

// keepPodCertificate gets the certificate, and with keep all later ones until ctx is done.
func keepPodCertificate(ctx context.Context, folder pods.Folder, keep bool, out io.Writer) error {
	err := folder.Keep(ctx, !keep, func(err error, next time.Duration) {
		if err != nil {
			fmt.Fprintf(out, "no certificate yet, the next attempt is in %s: %v\n", next, err)
			return
		}
		fmt.Fprintf(out, "%s has a new certificate\n", folder.Path)
	})
	switch {
	case ctx.Err() != nil:
		return nil
	case errors.Is(err, join.ErrRefused):
		return &process.UsageError{Err: err}
	}
	return err
}
