package dev

import (
	"cmp"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/dev"
)

// devRemedy is what to do instead of passing --kubeconfig to a command below dev.
const devRemedy = "name the estate's directory with --data"

// newDevFaultCommands returns the commands that talk to a running pentad dev. data is the value of --data.
func newDevFaultCommands(data *string) []*cobra.Command {
	var timeout time.Duration
	action := func(action dev.Action, short, long string) *cobra.Command {
		return &cobra.Command{
			Use:   string(action) + " NAME",
			Short: short,
			Long: long + `

NAME is a region, a center or a process, as pentad dev status lists them. If two share a name, write region/NAME, center/NAME or
process/NAME. A kind cluster counts as a process. Only the user who runs pentad dev may use this command.`,
			Example: "  pentad dev " + string(action) + " hangzhou\n  pentad dev " + string(action) + " server-sz-a",
			Args:    cli.ExactArgs("NAME"),
			RunE: func(cmd *cobra.Command, args []string) error {
				if err := cli.RefuseKubeconfig(cmd, devRemedy); err != nil {
					return err
				}
				return dev.Do(cmd.Context(), *data, dev.Request{Action: action, Name: args[0], Timeout: timeout}, cmd.OutOrStdout())
			},
		}
	}
	start := action(dev.ActionStart, "Start a killed region, center or process, and wait until it is ready",
		`Start the dead processes with their ports and data, and wait until each process says that it is ready. If that takes longer
than --timeout, the command fails with the reasons, and the processes keep running.`)
	start.Flags().DurationVar(&timeout, "timeout", 3*time.Minute, "how long to wait, at most "+dev.MaxStartTimeout.String())
	status := &cobra.Command{
		Use:   "status",
		Short: "List the processes, and which of them are ready, dead or cut off",
		Args:  cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.RefuseKubeconfig(cmd, devRemedy); err != nil {
				return err
			}
			processes, err := dev.Processes(cmd.Context(), *data)
			if err != nil {
				return err
			}
			return cli.Print(cmd, processes, writeDevStatus)
		},
	}
	cli.OutputFlag(status)
	return []*cobra.Command{
		action(dev.ActionKill, "Kill a region, a center or a process",
			"Send SIGKILL to the processes at once, and wait until they have ended. They stay dead until pentad dev start."),
		start,
		action(dev.ActionCut, "Cut a region, a center or a process off the network",
			`Hold back the traffic between the named part and the rest of the estate, as a pulled cable does. The processes keep running.
The cut lasts until pentad dev heal, or until the estate stops. It doesn't apply to your own clients such as kubectl, to Envoy,
to pods, or to the xDS streams between workloads and the relays of their center. An estate with --kind refuses cuts.`),
		action(dev.ActionHeal, "End the cut of a region, a center or a process",
			"End the cuts of the named part and of everything in it. The traffic that was held back arrives."),
		status,
	}
}

func writeDevStatus(out io.Writer, processes []dev.ProcessStatus) error {
	var rows [][]string
	for _, p := range processes {
		rows = append(rows, []string{p.Name, p.Region, p.Center, p.State, cmp.Or(strings.Join(p.Cuts, ", "), "-"), cmp.Or(p.Reason, "-")})
	}
	return plain.Table(out, []string{"PROCESS", "REGION", "CENTER", "STATE", "CUT OFF", "REASON"}, rows)
}
