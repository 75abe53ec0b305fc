package daemon

import (
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
)

// installedRuns matches the configurations that pentad setup installs for applications.
const installedRuns = "/etc/pentad-run/*/run.yaml"

// NewRunCommand returns pentad run.
func NewRunCommand() *cobra.Command {
	var program sidecar.Program
	cmd := configuredCommand("run", "Run a program as an instance of a unit, or only on the active side",
		func(cmd *cobra.Command, path string, log *slog.Logger) error {
			program.Command = cmd.Flags().Args()
			return runProgram(cmd, path, program, log)
		})

	cmd.Use = "run [--config FILE] -- COMMAND..."
	cmd.Long = `Run a program beside a sidecar. The sidecar gives each store a local address, registers the instance, and passes requests to
the program through a guard. See docs/guides/connect/run.md.

The configuration is that of a sidecar. Without --config, the command uses the one that "pentad setup" has installed on this machine.
SIGTERM and Ctrl-C let requests finish, and then stop the program. SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2 are passed on.

The exit status is the program's. It is 0 for a skipped run, 75 if a run with --skip was interrupted or could not begin, and 2 for a wrong
flag or file.`
	cmd.Example = `  pentad run --config run.yaml -- gitea web
  pentad run --job mailer --when active -- ./consumer
  pentad run --job invoices --when single --skip -- ./send-invoices    # in each machine's crontab`

	flags := cmd.Flags()
	flags.StringVar((*string)(&program.When), "when", "", "`where` the program runs: always, active (in each instance of the active cell) "+
		"or single (in one instance); replaces run.when")
	flags.StringVar(&program.Job, "job", "", "run beside the sidecar that has this configuration, as the job with this `name`")
	flags.BoolVar(&program.Skip, "skip", false,
		"for cron: exit instead of waiting if it isn't this instance's turn; --when is then single by default")

	cmd.Args = commandAfterDashes
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return prepareRun(cmd, args, program) }
	return cmd
}

// prepareRun checks the flags, and fills in the defaults that depend on others.
func prepareRun(cmd *cobra.Command, args []string, program sidecar.Program) error {
	flags := cmd.Flags()
	err := system.NeedLinux("pentad run")
	if err == nil && flags.Changed("when") {
		err = program.When.Check("--when")
	}
	if err == nil && len(args) == 0 {
		err = errors.New("the program is missing: put its command after --")
	}
	if err != nil {
		return &process.UsageError{Err: err}
	}

	if program.Skip && !flags.Changed("when") {
		err = flags.Set("when", string(sidecar.Single)) // run.when is meant for the service, and would run the job on each machine
	}
	if program.Skip && !flags.Changed("log-level") {
		err = errors.Join(err, flags.Set("log-level", "warn")) // cron mails all output
	}
	if flags.Changed("config") || err != nil {
		return err
	}

	installed, _ := filepath.Glob(installedRuns)
	if len(installed) != 1 {
		return process.Usagef("--config must name the configuration, because this user can read %d files %s", len(installed), installedRuns)
	}
	return flags.Set("config", installed[0])
}

func runProgram(cmd *cobra.Command, path string, program sidecar.Program, log *slog.Logger) error {
	var config sidecar.Config
	if err := process.LoadConfig(path, &config); err != nil {
		return err
	}
	if program.Job == "" {
		if err := config.Enrol(cmd.Context(), log); err != nil {
			return err
		}
	}

	signals := make(chan os.Signal, 8)
	signal.Notify(signals, system.PassedSignals()...)
	defer signal.Stop(signals)
	program.Signals = signals

	status, err := sidecar.RunProgram(cmd.Context(), config, program, log)
	switch {
	case errors.Is(err, sidecar.ErrInterrupted):
		return exit.Errorf(exit.Interrupted, "job %s: %v", program.Job, err)
	case err == nil && status != 0:
		return exit.Silently(status)
	}
	return err
}
