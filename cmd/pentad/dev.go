package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/dev"
)

// defaultData is the data folder of `pentad dev`.
const defaultData = cli.DefaultData

func newDevCommand() *cobra.Command {
	var config dev.Config
	var level string
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a whole estate on this machine: five centers in three regions",
		Long: `Run a whole estate on loopback until Ctrl-C. Each center has a federation server, an agent, two relays, the sample workload
and its clients. Each is a separate process. The same command resumes the estate later. In another terminal, the commands
kill, start, cut and heal let you practise failures.

If Envoy is installed, one runs in the first center, with a client that uses it. --envoy names another executable, and
--envoy none leaves Envoy out.

The default estate has the regions hangzhou (hz-a, hz-b), shanghai (sh-a, sh-b) and shenzhen (sz-a). --print-estate prints it,
and --estate reads another one from a YAML file.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if show, _ := cmd.Flags().GetBool("print-estate"); show {
				_, err := fmt.Fprint(cmd.OutOrStdout(), dev.DefaultEstate())
				return err
			}
			log, err := newLogger(level)
			if err != nil {
				return err
			}
			config.Log, config.Out, config.ShareCores = log, cmd.OutOrStdout(), true
			if !cmd.Flags().Changed("envoy") {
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
	cmd.PersistentFlags().StringVar(&config.Data, "data", defaultData, "the estate's data `directory`")
	cmd.Flags().StringVar(&config.Envoy, "envoy", "", "the `file` of Envoy's executable, or none (default: $PENTAD_ENVOY, or the installed one, if there is one)")
	cmd.Flags().StringVar(&level, "log-level", "warn", "the log level of this process: debug, info, warn or error")
	cmd.Flags().Bool("print-estate", false, "print the built-in estate and exit")
	cmd.AddCommand(newDevFaultCommands(&config.Data)...)
	return cmd
}
