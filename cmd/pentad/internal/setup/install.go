package setup

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/internal/tooling/setup/machine"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/outbound"
)

// loginFlags name a database's administrator.
type loginFlags struct{ user, passwordFile string }

func (f *loginFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.user, "admin", "", "the `name` of the database's superuser (default: postgres or root)")
	cmd.Flags().StringVar(&f.passwordFile, "password-file", "", "a `file` with that user's password, if the Unix socket needs one")
}

func (f *loginFlags) login() (login machine.Login, err error) {
	if login.User = f.user; f.passwordFile != "" {
		if login.Password, err = outbound.ReadText(f.passwordFile); err != nil {
			return login, process.Usagef("--password-file: %w", err)
		}
	}
	return login, nil
}

func newInstallCommand() *cobra.Command {
	var flags loginFlags
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "install BUNDLE",
		Short: "Install a bundle on this machine",
		Long: `Check this machine, show what the bundle would change, and ask. The command needs root and systemd. You may interrupt it, and run
it again.

An existing database and its applications go on as before until "pentad setup apply" has run and the standbys have caught up. The service
pentad-adopt then restarts each of them once.`,
		Args: cli.ExactArgs("BUNDLE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			bundle, err := readBundle(args[0])
			if err != nil {
				return process.Usagef("%s is no complete bundle: %w: copy it again from the directory of pentad setup", args[0], err)
			}
			login, err := flags.login()
			if err != nil {
				return err
			}

			fmt.Fprintf(cmd.OutOrStdout(), "Checking %s ...\n", bundle.Name)
			plan, err := machine.Install(cmd.Context(), bundle, login)
			if err != nil {
				return err
			}
			if showPlan(cmd.OutOrStdout(), plan); dryRun || len(plan.Changes) == 0 {
				return nil
			}
			if err := carryOut(cmd, plan); err != nil {
				return err
			}

			fmt.Fprintln(cmd.OutOrStdout())
			plain.Line(cmd.OutOrStdout(), "%s is installed. Delete %s, which has its keys. When all machines are, run `pentad setup apply`.",
				bundle.Name, args[0])
			return nil
		},
	}

	flags.register(cmd)
	cli.YesFlag(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only check, and show the changes")
	return cmd
}

func readBundle(path string) (*setup.Bundle, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	data, err := io.ReadAll(io.LimitReader(file, setup.MaxBundle+1))
	if err != nil {
		return nil, err
	}
	return setup.DecodeBundle(data)
}

func showPlan(out io.Writer, plan *machine.Plan) {
	var changes []string
	for _, c := range plan.Changes {
		if c.Interrupts {
			c.Text += "  [users notice this]"
		}
		changes = append(changes, c.Text)
	}

	writeList(out, "Changes:", changes)
	writeList(out, "Notes:", plan.Notes)
	if len(changes) == 0 {
		fmt.Fprintln(out, "\nNothing to change.")
	}
}

func carryOut(cmd *cobra.Command, plan *machine.Plan) error {
	if err := cli.Confirm(cmd, "Make these changes?"); err != nil {
		return err
	}
	fmt.Fprintln(cmd.OutOrStdout())
	return plan.Apply(cmd.Context(), cmd.OutOrStdout())
}

// newAdoptCommand returns the command of the service pentad-adopt.
func newAdoptCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "adopt",
		Short:  "Hand this machine's databases and applications over when the estate is ready for them",
		Hidden: true,
		Args:   cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			log, err := cli.NewLogger("info")
			if err != nil {
				return err
			}
			return machine.Adopt(cmd.Context(), log)
		},
	}
}
