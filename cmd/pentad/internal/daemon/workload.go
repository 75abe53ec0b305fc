package daemon

import (
	"log/slog"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/dev/sample"
)

// NewSampleCommand returns pentad sample.
func NewSampleCommand() *cobra.Command {
	var label string
	cmd := processCommand("sample", "Run instances of the sample workload: real gRPC servers",
		func(config sample.ServerConfig, log *slog.Logger) (*sample.Server, error) {
			config.Label = label
			return sample.NewServer(config, log)
		})
	cmd.Flags().StringVar(&label, "label", "", "the `text` by which answers name their instance")
	cmd.AddCommand(newOrdersCommand(), newInvoicesCommand())
	return cmd
}

// NewLoadCommand returns pentad load.
func NewLoadCommand() *cobra.Command {
	return processCommand("load", "Call the sample workload through proxyless gRPC, and record every request",
		func(config sample.LoadConfig, log *slog.Logger) (*sample.Load, error) {
			return sample.NewLoad(config, log)
		})
}
