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

	"pentad.dev/pentad/cmd/pentad/internal/app"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/config"
	"pentad.dev/pentad/cmd/pentad/internal/doctor"
	"pentad.dev/pentad/cmd/pentad/internal/entry"
	"pentad.dev/pentad/cmd/pentad/internal/gateway"
	"pentad.dev/pentad/cmd/pentad/internal/login"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/cmd/pentad/internal/raft"
	"pentad.dev/pentad/cmd/pentad/internal/reference"
	"pentad.dev/pentad/cmd/pentad/internal/token"
	"pentad.dev/pentad/cmd/pentad/internal/trail"
	"pentad.dev/pentad/internal/foundation/printable"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

// Exit statuses.
const (
	exitFailed  = 1 // the command failed, or the verdict of a drill is no
	exitUsage   = 2 // a flag, file, object or folder is wrong; nothing was started or changed
	exitUnknown = 3 // pentad doctor or audit verify found no failure, but could not make every check; or the result of a recovery or its check is unknown
	exitHeld    = 4 // a recovery waits for a person
	exitFlawed  = 5 // a recovery has passed all stages, but not everything went as planned
)

// statusError is an error with its own exit status.
type statusError struct {
	error
	status int
}

// exitf returns an error that ends the program with a status. The arguments may contain text from anywhere.
func exitf(status int, format string, args ...any) error {
	return statusError{errors.New(strings.Map(plain.Printed, fmt.Sprintf(format, args...))), status}
}

func main() {
	fuse.Main()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := cli.Execute(ctx, newRoot(), os.Args[1:])
	stop()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "pentad:", printable.Lines(process.ExplainAccess(err).Error()))
	os.Exit(exitStatus(err))
}

func exitStatus(err error) int {
	if own, ok := errors.AsType[statusError](err); ok {
		return own.status
	}
	if _, ok := errors.AsType[*process.UsageError](err); ok {
		return exitUsage
	}
	if errors.Is(err, doctor.ErrUnknown) || errors.Is(err, trail.ErrUnknown) {
		return exitUnknown
	}
	return exitFailed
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
	}
	root.AddCommand(newVersionCommand(), hidden(newSampleCommand()), hidden(newLoadCommand()), hidden(newReferenceCommand()),
		cli.Older(newServiceListCommand("services"), "service list"), newMemberCommand())
	return cli.Assemble(root, withActions(
		group("Try", newDevCommand(), newDrillCommand()),
		group("Run", newServerCommand(), newAgentCommand(), newRelayCommand(), newKeeperCommand("keeper"), newSidecarCommand(), newDNSCommand()),
		group("Sign in", login.NewCommand(), login.NewLogoutCommand()),
		group("Inspect", newStatusCommand(), newConsoleCommand(), doctor.NewCommand(summarize), newServiceCommand(), newRouteCommand(), newContextCommand()),
		group("Deploy", pack.NewCommand(), app.NewCommand(), app.NewRemovalCommand()),
		group("Move traffic", newRecoveryCommand(), newSwitchoverCommand(), newShiftCommand(), newLoadTestCommand(), newCenterCommand(), newRegionCommand(), gateway.NewCommand(), entry.NewCommand()),
		group("Connect", newClusterCommand(), newRegistryCommand(), newStoreCommand(), newBootstrapCommand(), newKubefedCommand()),
		group("Administer", raft.NewCommand(), token.NewCommand(), newCertsCommand(), newControllerCommand(), newBreakGlassCommand(), trail.NewCommand(),
			config.NewCommand(), newBackupCommand(), newRestoreCommand(), newRecoverCommand()),
	)...)
}

func group(title string, commands ...*cobra.Command) cli.Group {
	return cli.Group{Title: title, Commands: commands}
}

// hidden keeps a command that only Pentad's own tools run out of the help.
func hidden(cmd *cobra.Command) *cobra.Command {
	cmd.Hidden = true
	return cmd
}

// newMemberCommand returns the older spelling of raft, which also had the commands for the tokens of servers.
func newMemberCommand() *cobra.Command {
	cmd := raft.NewCommand()
	cmd.Use = "member"
	cmd.AddCommand(token.OlderMemberCommands()...)
	return cli.Older(cmd, "raft")
}

func newReferenceCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "reference",
		Short: "Print docs/reference/cli.md",
		Args:  cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprint(cmd.OutOrStdout(), reference.Markdown(cmd.Root()))
			return err
		},
	}
}
