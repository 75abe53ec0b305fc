package dev

import (
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/dev/drill"
	"pentad.dev/pentad/process"
)

// defaultDrillData is the data folder of `pentad drill`.
const defaultDrillData = "data/drill"

// NewDrillCommand returns pentad drill.
func NewDrillCommand() *cobra.Command {
	var config drill.Config
	var level string
	cmd := &cobra.Command{
		Use:   "drill",
		Short: "Run a drill: kill parts of an estate under traffic, and write a report with a verdict",
		Long: `Start a separate estate on this machine, send real traffic to it, and kill parts of it: instances, the Raft leader, three of
five servers, all processes of a region. Then start them again. A table shows the traffic during the drill. The report (in the
terminal, as JSON, and as an HTML page in the data folder) says for each step how long it took, and whether Pentad's guarantees
held.

If Envoy ($PENTAD_ENVOY, or the installed one) and python3 are there, the story of units also has browsers, which write through gateways
to a guarded service in Python.

The story sale begins with a load test. Then it moves load and shards to a sixth center with a TrafficShift, through a bad release,
an overload and the death of a region, and back again. It has gateways if Envoy is there.

The stories postgres, mariadb and mysql move real databases under bank transfers, and compare the loss that Pentad reports with what is
missing. They need the Debian package postgresql or mariadb-server, or MySQL 8.4 in the PATH or in the directory PENTAD_MYSQL_BIN.
With --failover, machines die, databases hang and all servers stop, and the stores must go on without a person.

Exit status: 0 the verdict is yes, 1 the verdict is no or the drill failed to run, 2 a wrong flag, file or folder. Ctrl-C stops
the drill, and still writes a report of what happened until then.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := cli.NewLogger(level)
			if err != nil {
				return err
			}
			config.Log, config.Out, config.Version = log, cmd.OutOrStdout(), process.Version()
			d, err := drill.New(config)
			if err != nil {
				return err
			}
			return d.Run(cmd.Context())
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&config.Estate, "estate", "", "the `file` that describes the estate (default: the built-in estate)")
	flags.StringVar(&config.Data, "data", defaultDrillData, "the data `folder`; an earlier drill in it is removed")
	flags.BoolVar(&config.Keep, "keep", false, "also keep the data folders of the processes")
	flags.BoolVar(&config.Plain, "plain", false, "print lines instead of a table that is redrawn")
	flags.BoolVar(&config.Strict, "strict", false, "the verdict is also no if a step takes longer than its limit")
	flags.BoolVar(&config.Untimed, "untimed", false, "for a busy machine: report the promises that rest on a time limit, but leave them out of the verdict")
	flags.StringVar(&config.Story, "story", "", "the story of the drill: "+strings.Join(drill.Stories(), ", ")+" (default: the first)")
	flags.BoolVar(&config.Short, "short", false, "run the short form of the story postgres, mariadb or mysql")
	flags.BoolVar(&config.Failover, "failover", false,
		"in the story postgres, mariadb or mysql: test automatic failover instead of switchovers")
	flags.StringVar(&config.Plant, "plant", "", "plant a fault, to check that the verdict finds it: "+strings.Join(drill.Plants(), ", "))
	flags.StringVar(&config.Gateways, "gateways", drill.GatewaysAuto,
		"gateways, and in the story units a service in Python: on, off, or auto (on if Envoy and python3 are installed)")
	flags.Var(&config.Distance, "distance",
		"delay the connections between regions: china (30ms), world (80ms,150ms,230ms), one round trip for all pairs, or three")
	flags.StringVar(&level, "log-level", "error", "the log level of this process: debug, info, warn or error")
	return cmd
}
