// Command pentad is the only binary of Pentad. It contains the federation server, the agent and the relay of a cluster, and the
// tools for operators. `pentad help` lists its commands.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/action"
	"pentad.dev/pentad/cmd/pentad/internal/app"
	"pentad.dev/pentad/cmd/pentad/internal/backup"
	"pentad.dev/pentad/cmd/pentad/internal/bootstrap"
	"pentad.dev/pentad/cmd/pentad/internal/breakglass"
	"pentad.dev/pentad/cmd/pentad/internal/certs"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/cluster"
	"pentad.dev/pentad/cmd/pentad/internal/config"
	"pentad.dev/pentad/cmd/pentad/internal/console"
	"pentad.dev/pentad/cmd/pentad/internal/controller"
	"pentad.dev/pentad/cmd/pentad/internal/daemon"
	"pentad.dev/pentad/cmd/pentad/internal/dev"
	"pentad.dev/pentad/cmd/pentad/internal/doctor"
	"pentad.dev/pentad/cmd/pentad/internal/drain"
	"pentad.dev/pentad/cmd/pentad/internal/entry"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/gateway"
	"pentad.dev/pentad/cmd/pentad/internal/inject"
	"pentad.dev/pentad/cmd/pentad/internal/job"
	"pentad.dev/pentad/cmd/pentad/internal/kubefed"
	"pentad.dev/pentad/cmd/pentad/internal/loadtest"
	"pentad.dev/pentad/cmd/pentad/internal/login"
	"pentad.dev/pentad/cmd/pentad/internal/pack"
	"pentad.dev/pentad/cmd/pentad/internal/raft"
	"pentad.dev/pentad/cmd/pentad/internal/recovery"
	"pentad.dev/pentad/cmd/pentad/internal/reference"
	"pentad.dev/pentad/cmd/pentad/internal/registry"
	"pentad.dev/pentad/cmd/pentad/internal/route"
	"pentad.dev/pentad/cmd/pentad/internal/service"
	"pentad.dev/pentad/cmd/pentad/internal/setup"
	"pentad.dev/pentad/cmd/pentad/internal/shift"
	"pentad.dev/pentad/cmd/pentad/internal/status"
	"pentad.dev/pentad/cmd/pentad/internal/store"
	"pentad.dev/pentad/cmd/pentad/internal/switchover"
	"pentad.dev/pentad/cmd/pentad/internal/token"
	"pentad.dev/pentad/cmd/pentad/internal/trail"
	"pentad.dev/pentad/internal/foundation/printable"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
	"pentad.dev/pentad/unitization/keeper/fuse"
)

func main() {
	fuse.Main()
	sidecar.Main()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := cli.Execute(ctx, newRoot(), os.Args[1:])
	stop()
	if err == nil {
		return
	}
	if message := process.ExplainAccess(err).Error(); message != "" {
		fmt.Fprintln(os.Stderr, "pentad:", printable.Lines(message))
	}
	os.Exit(exit.Status(err))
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

	root.AddCommand(
		newVersionCommand(),
		hidden(daemon.NewSampleCommand()),
		hidden(daemon.NewLoadCommand()),
		hidden(daemon.NewPodCommand()),
		hidden(newReferenceCommand()),
		cli.Older(service.NewListCommand("services"), "service list"),
		newMemberCommand(),
	)

	return cli.Assemble(root, action.AddTo(
		group("Try",
			dev.NewCommand(),
			dev.NewDrillCommand(),
		),
		group("Run",
			setup.NewCommand(),
			daemon.NewServerCommand(),
			daemon.NewAgentCommand(),
			with(daemon.NewRelayCommand(), status.NewRelayClientsCommand()),
			daemon.NewKeeperCommand("keeper"),
			daemon.NewSidecarCommand(),
			daemon.NewRunCommand(),
			daemon.NewDNSCommand(),
		),
		group("Sign in",
			login.NewCommand(),
			login.NewLogoutCommand(),
		),
		group("Inspect",
			status.NewCommand(),
			console.NewCommand(),
			doctor.NewCommand(status.Summarize),
			service.NewCommand(),
			route.NewCommand(),
			job.NewCommand(),
			cluster.NewContextCommand(),
		),
		group("Deploy",
			pack.NewCommand(),
			inject.NewCommand(),
			app.NewCommand(),
			app.NewRemovalCommand(),
		),
		group("Move traffic",
			recovery.NewCommand(),
			switchover.NewCommand(),
			shift.NewCommand(),
			loadtest.NewCommand(),
			drain.NewCenterCommand(),
			drain.NewRegionCommand(),
			gateway.NewCommand(),
			entry.NewCommand(),
		),
		group("Connect",
			cluster.NewCommand(),
			registry.NewCommand(),
			with(store.NewCommand(), switchover.NewStoreMoveCommand(), cli.Older(daemon.NewKeeperCommand("run"), "keeper")),
			bootstrap.NewCommand(),
			kubefed.NewCommand(),
		),
		group("Administer",
			raft.NewCommand(),
			token.NewCommand(),
			certs.NewCommand(),
			controller.NewCommand(),
			breakglass.NewCommand(),
			trail.NewCommand(),
			config.NewCommand(),
			backup.NewCommand(),
			backup.NewRestoreCommand(),
			backup.NewRecoverCommand(),
		),
	)...)
}

func group(title string, commands ...*cobra.Command) cli.Group {
	return cli.Group{Title: title, Commands: commands}
}

// with adds subcommands that other packages implement.
func with(cmd *cobra.Command, subcommands ...*cobra.Command) *cobra.Command {
	cmd.AddCommand(subcommands...)
	return cmd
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
