// Package daemon has the commands that run a process from a configuration file, such as pentad server and pentad agent.
package daemon

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/grpclog"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"pentad.dev/pentad/agents"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/server"
	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/presentation/console"
	"pentad.dev/pentad/process"
	relay "pentad.dev/pentad/xds-relay"
	"pentad.dev/pentad/xds-relay/lrs"
	"pentad.dev/pentad/xds-relay/render"
)

// runner is a process that is ready to run.
type runner interface{ Run(context.Context) error }

// NewServerCommand returns pentad server.
func NewServerCommand() *cobra.Command {
	cmd := processCommand("server", "Run a federation server: it replicates the intent, serves the API, and forwards the feeds",
		func(config server.Config, log *slog.Logger) (*server.Server, error) {
			config.DataPlanes = v1alpha1.DataPlanes{Check: render.Check, CheckSize: render.CheckSize, Gaps: render.Gaps}
			config.ServeConsole = console.Serve
			return server.New(config, log)
		})
	cmd.Long += `

The exit status is also 0 if an operator removed the server, and 3 if its disk failed or hung. After a 3 you may start the server
again; it refuses to start if its folder is damaged. See docs/troubleshooting.md#a-process-has-ended.`
	maintenance := cmd.Flags().Bool("maintenance", false,
		"start no server and wait: keeps a container running, so that you can run pentad recover or pentad restore in it")
	serve := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*maintenance {
			return serve(cmd, args)
		}
		cmd.PrintErrln("No server runs here, because --maintenance is set. The data directory is free for pentad recover and pentad restore.")
		<-cmd.Context().Done()
		return nil
	}
	return cmd
}

// NewAgentCommand returns pentad agent.
func NewAgentCommand() *cobra.Command {
	return processCommand("agent", "Run the agent of a cluster: it reads the cluster's registries, and publishes their services",
		func(config agents.Config, log *slog.Logger) (runner, error) {
			if config.Kubernetes != nil {
				return agents.NewReplica(config, log)
			}
			return agents.New(config, log)
		})
}

// NewRelayCommand returns pentad relay.
func NewRelayCommand() *cobra.Command {
	var loadInterval metav1.Duration
	var cmd *cobra.Command
	cmd = processCommand("relay", "Run a relay: it serves xDS to the data planes near it",
		func(config relay.Config, log *slog.Logger) (*relay.Relay, error) {
			if cmd.Flags().Changed("load-interval") {
				if err := lrs.CheckInterval(loadInterval.Duration); err != nil {
					return nil, process.Usagef("--load-interval: %w", err)
				}
				config.LoadInterval = &loadInterval
			}
			return relay.New(config, log)
		})
	cmd.Flags().DurationVar(&loadInterval.Duration, "load-interval", lrs.DefaultInterval,
		"how often data planes report their calls; replaces loadInterval of the configuration")
	return cmd
}

// validated is a pointer to a configuration that can be validated.
type validated[C any] interface {
	*C
	process.Validator
}

// enroller is the configuration of a process that may have to get its certificate from the servers before it can start.
type enroller interface {
	Enrol(context.Context, *slog.Logger) error
}

// processCommand returns a command that runs a process with the given configuration file until it is stopped.
func processCommand[C any, P validated[C], R runner](name, short string, build func(C, *slog.Logger) (R, error)) *cobra.Command {
	return configuredCommand(name, short, func(cmd *cobra.Command, path string, log *slog.Logger) error {
		var config C
		if err := process.LoadConfig(path, P(&config)); err != nil {
			return err
		}
		if joins, ok := any(&config).(enroller); ok {
			if err := joins.Enrol(cmd.Context(), log); cmd.Context().Err() != nil {
				return nil // stopped while it waited
			} else if err != nil {
				return err
			}
		}
		p, err := build(config, log)
		if err != nil {
			return err
		}
		return p.Run(cmd.Context())
	})
}

// configuredCommand returns a command with the flags and the log that all processes have. run gets the path of the configuration file.
func configuredCommand(name, short string, run func(cmd *cobra.Command, path string, log *slog.Logger) error) *cobra.Command {
	var path, level string
	cmd := &cobra.Command{
		Use:   name + " --config FILE",
		Short: short,
		Long: short + `.

The configuration is a YAML or JSON file. For examples, see the files that "pentad dev" writes for its processes. A supervisor
may pass listeners as file descriptors, as in sd_listen_fds(3). The process logs to standard error, and stops on SIGTERM or
Ctrl-C. Exit status: 0 stopped, 1 failed, 2 a wrong flag, file or folder (nothing was started or changed).`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.RefuseKubeconfig(cmd, "a process takes its connections from the file in --config"); err != nil {
				return err
			}
			if err := system.NeedUnix(cmd.CommandPath()); err != nil {
				return &process.UsageError{Err: err}
			}
			// The process must go on if the reader of its log ends (SIGPIPE), or if a supervisor rotates logs (SIGHUP).
			signal.Ignore(syscall.SIGPIPE, syscall.SIGHUP)
			log, err := cli.NewLogger(level)
			if err != nil {
				return err
			}
			klog.SetSlogLogger(log) // the Kubernetes libraries have one logger for the whole process
			logConnections(log)
			if path == "" {
				return process.Usagef("--config must name the configuration file (see %s --help)", cmd.CommandPath())
			}
			return run(cmd, path, log)
		},
	}
	cmd.Flags().StringVar(&path, "config", "", "the configuration `file`")
	cmd.Flags().StringVar(&level, "log-level", "info", "debug, info, warn or error")
	return cmd
}

// logConnections makes gRPC log its connections only at level debug. While a region is dead, gRPC would write thirty lines a
// second, and the part of Pentad that uses a connection already logs which process it can't reach.
func logConnections(log *slog.Logger) {
	if !log.Enabled(context.Background(), slog.LevelDebug) {
		grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, os.Stderr))
	}
}

// commandAfterDashes refuses arguments before --, because the flags of the command that follows would be taken for pentad's.
func commandAfterDashes(cmd *cobra.Command, args []string) error {
	if len(args) > 0 && cmd.ArgsLenAtDash() != 0 {
		return process.Usagef("%q stands before --: put the whole command after -- (see %s --help)", args[0], cmd.CommandPath())
	}
	return nil
}
