package daemon

import (
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/sidecar"
)

// NewPodCommand returns pentad pod, whose commands only injection and the chart pentad-store write.
func NewPodCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "pod", Short: "Run Pentad's processes in an injected pod", Args: cli.ExactArgs()}

	run := podCommand("run", "Run the command of a container when it is its turn", runPodProgram)
	run.Use += " -- COMMAND..."
	run.Args = commandAfterDashes

	cmd.AddCommand(run, podCommand("sidecar", "Run the pod's sidecar", func(cmd *cobra.Command, settings string, log *slog.Logger) error {
		return sidecar.RunPodSidecar(cmd.Context(), settings, log)
	}))
	cmd.AddCommand(&cobra.Command{
		Use:   "copy FILE",
		Short: "Copy this program to a volume, for another container of the pod",
		Args:  cli.ExactArgs("FILE"),
		RunE:  func(_ *cobra.Command, args []string) error { return sidecar.CopyExecutable(args[0]) },
	})
	return cmd
}

func podCommand(name, short string, run func(cmd *cobra.Command, settings string, log *slog.Logger) error) *cobra.Command {
	var settings string
	cmd := &cobra.Command{
		Use:   name + " --settings JSON",
		Short: short,
		Args:  cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := system.NeedLinux(cmd.CommandPath()); err != nil {
				return &process.UsageError{Err: err}
			}
			log, err := cli.NewLogger("info")
			if err != nil {
				return err
			}

			// The process must go on if the reader of its log ends. The program would inherit an ignored signal.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
			logConnections(log)
			return run(cmd, settings, log)
		},
	}
	cmd.Flags().StringVar(&settings, "settings", "", "what injection has found in the pod's template, as `JSON`")
	return cmd
}

func runPodProgram(cmd *cobra.Command, settings string, log *slog.Logger) error {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, system.PassedSignals()...)
	defer signal.Stop(signals)

	status, err := sidecar.RunPodProgram(cmd.Context(), settings, sidecar.Program{Command: cmd.Flags().Args(), Signals: signals}, log)
	switch {
	case errors.Is(err, sidecar.ErrInterrupted):
		return exit.Errorf(exit.Interrupted, "%v", err)
	case err == nil && status != 0:
		return exit.Silently(status)
	}
	return err
}
