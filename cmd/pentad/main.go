// Command pentad is the only binary of Pentad. It contains the federation server, the agent and the relay of a cluster, and the
// tools for operators. `pentad help` lists its commands.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// Exit statuses.
const (
	exitFailed = 1 // the command failed, or the verdict of a drill is no
	exitUsage  = 2 // a flag, file, object or folder is wrong; nothing was started or changed
)

func main() {
	fuse.Main()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := newRoot().ExecuteContext(ctx)
	stop()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "pentad:", err)
	var usage *process.UsageError
	if errors.As(err, &usage) {
		os.Exit(exitUsage)
	}
	os.Exit(exitFailed)
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "pentad",
		Short: "Federates clusters and VM estates over regions and moves business units between them",
		Long: `Pentad federates Kubernetes clusters and VM estates over regions. It gathers their registries into one catalog, keeps
what operators declare in a replicated control plane that survives the loss of a region, and sends both to every data
plane over xDS.

Start with "pentad dev" (a whole estate on this machine) or "pentad drill" (an estate in which parts are killed, with a
report).`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return process.Usagef("%w (see %s --help)", err, cmd.CommandPath())
	})
	root.AddCommand(
		newServerCommand(), newAgentCommand(), newRelayCommand(), newSidecarCommand(), newDNSCommand(),
		newDevCommand(), newDrillCommand(), newSampleCommand(), newLoadCommand(),
		newSwitchoverCommand(), newShiftCommand(), newRouteCommand(), newMemberCommand(), newControllerCommand(), newCenterCommand(), newRegionCommand(),
		newClusterCommand(), newKubefedCommand(), newRegistryCommand(), newStoreCommand(),
		newBackupCommand(), newRestoreCommand(), newRecoverCommand(),
		newBootstrapCommand(), newCertsCommand(), newStatusCommand(), newServicesCommand(), newServiceCommand(), newVersionCommand(),
	)
	refuseUnknownCommands(root)
	return root
}

// refuseUnknownCommands makes each group of commands below parent fail for a name that it doesn't have. Cobra would print the help, and
// report success.
func refuseUnknownCommands(parent *cobra.Command) {
	for _, group := range parent.Commands() {
		refuseUnknownCommands(group)
		if group.Runnable() {
			continue
		}
		group.Args = cobra.ArbitraryArgs
		group.FParseErrWhitelist.UnknownFlags = true // they belong to the command that was meant
		group.RunE = func(_ *cobra.Command, args []string) error {
			var names []string
			for _, cmd := range group.Commands() {
				names = append(names, cmd.Name())
			}
			if len(args) == 0 {
				return process.Usagef("%s needs a command: use one of %s (see %s --help)", group.Name(), strings.Join(names, ", "), group.CommandPath())
			}
			return process.Usagef("%s has no command %q: use one of %s", group.Name(), args[0], strings.Join(names, ", "))
		}
	}
}

// exactArgs returns a usage error that lists the expected arguments if their number is wrong.
func exactArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != len(names) {
			return process.Usagef("%s takes %d argument(s) %v, but got %q (see %s --help)", cmd.CommandPath(), len(names), names, args, cmd.CommandPath())
		}
		return nil
	}
}
