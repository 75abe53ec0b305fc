// Package dev has the commands pentad dev and pentad drill, which run an estate on this machine.
package dev

import (
	"fmt"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process"
)

// NewCommand returns pentad dev.
func NewCommand() *cobra.Command {
	var config dev.Config
	var level string
	var kind dev.KindConfig
	var withKind bool
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a whole estate on this machine: five centers in three regions",
		Long: `Run a whole estate on loopback until Ctrl-C. Each center has a federation server, an agent, two relays, the sample workload
and its clients. Each is a separate process. The same command resumes the estate later. In another terminal, the commands
kill, start, cut and heal let you practise failures.

If Envoy is installed, one runs in the first center, with a client that uses it. --envoy names another executable, and
--envoy none leaves Envoy out.

The default estate has the regions hangzhou (hz-a, hz-b), shanghai (sh-a, sh-b) and shenzhen (sz-a). --print-estate prints it,
and --estate reads another one from a YAML file.

--kind runs three regions instead, each with a server and a kind cluster. The clusters run the sample, and an HTTP application in two
units with PostgreSQL, gateways and a CronJob. It needs Docker and kind. Ctrl-C stops the clusters, and pentad dev delete
removes them.

--listen lets your own clusters join. It moves two ports of each server from loopback to that address: one asks for a certificate, the
other for a join token.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if show, _ := cmd.Flags().GetBool("print-estate"); show {
				_, err := fmt.Fprint(cmd.OutOrStdout(), dev.DefaultEstate())
				return err
			}
			log, err := cli.NewLogger(level)
			if err != nil {
				return err
			}
			config.Log, config.Out, config.ShareCores = log, cmd.OutOrStdout(), true
			if withKind {
				config.Kind = &kind
			} else if cmd.Flags().Changed("kind-prefix") || kind.NodeImage != "" {
				return process.Usagef("--kind-prefix and --node-image are for kind clusters: add --kind")
			} else if kind.PostgresImage+kind.EnvoyImage+kind.Archive != "" {
				return process.Usagef("--postgres-image, --envoy-image and --load-archive are for kind clusters: add --kind")
			} else if !cmd.Flags().Changed("envoy") {
				config.Envoy = dev.FindEnvoy()
			}
			d, err := dev.New(config)
			if err != nil {
				return err
			}
			return d.Run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&config.Estate, "estate", "", "the `file` that describes the estate (default: the built-in estate)")
	cmd.PersistentFlags().StringVar(&config.Data, "data", cli.DefaultData, "the estate's data `directory`")
	cmd.Flags().StringVar(&config.Envoy, "envoy", "", "the `file` of Envoy's executable, or none (default: $PENTAD_ENVOY, or the installed one, if there is one)")
	cmd.Flags().StringVar(&level, "log-level", "warn", "the log level of this process: debug, info, warn or error")
	cmd.Flags().Bool("print-estate", false, "print the built-in estate and exit")
	cmd.Flags().BoolVar(&withKind, "kind", false, "run a kind cluster in each of three regions")
	cmd.Flags().StringVar(&kind.Prefix, "kind-prefix", "pentad", "the `prefix` of the kind clusters' names")
	cmd.Flags().StringVar(&kind.NodeImage, "node-image", "", "the `name` of the image of new kind nodes (default: kind's own)")
	cmd.Flags().StringVar(&kind.PostgresImage, "postgres-image", "",
		"the `name` of PostgreSQL's image (default: "+dev.DefaultPostgresImage+")")
	cmd.Flags().StringVar(&kind.EnvoyImage, "envoy-image", "", "the `name` of Envoy's image (default: "+dev.DefaultEnvoyImage+")")
	cmd.Flags().StringVar(&kind.Archive, "load-archive", "", "a `file` with further images for the kind clusters, which then need no registry")
	cmd.Flags().StringVar(&config.ImageArchive, "image-archive", "", "the `file` with Pentad's image (default: an image of this program, which must be static)")
	cmd.Flags().StringVar(&config.Listen, "listen", "", "the IP `address` at which clusters reach the servers, or kind to find it (default: loopback; with --kind, kind)")
	cmd.MarkFlagsMutuallyExclusive("kind", "envoy")
	cmd.MarkFlagsMutuallyExclusive("kind", "print-estate")
	cmd.AddCommand(newDevDeleteCommand(&config.Data))
	cmd.AddCommand(newDevFaultCommands(&config.Data)...)
	return cmd
}

func newDevDeleteCommand(data *string) *cobra.Command {
	return &cobra.Command{
		Use:   "delete",
		Short: "Delete the kind clusters of a stopped estate",
		Long: `Delete the kind clusters that pentad dev --kind created for the directory in --data, and no others. This also works after the directory
was removed. The directory itself stays, and pentad dev --kind creates new clusters for it.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.RefuseKubeconfig(cmd, devRemedy); err != nil {
				return err
			}
			return dev.DeleteClusters(cmd.Context(), *data, cmd.OutOrStdout())
		},
	}
}
