package daemon

import (
	"net"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/dev/sample/webshop"
	"pentad.dev/pentad/process"
)

func newOrdersCommand() *cobra.Command {
	var config webshop.Config
	var address string
	cmd := webshopCommand("orders", "Run the HTTP service of pentad dev --kind, which keeps orders in PostgreSQL", &config)
	cmd.Flags().StringVar(&address, "listen", ":8080", "the `address` for requests")
	cmd.Flags().StringVar(&config.Label, "label", "", "the `text` by which answers name their release")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			return process.Usagef("--listen: %w", err)
		}
		return webshop.Serve(cmd.Context(), listener, config)
	}
	return cmd
}

func newInvoicesCommand() *cobra.Command {
	var config webshop.Config
	var duration time.Duration
	cmd := webshopCommand("invoices", "Run the job of pentad dev --kind once, which records its start and end in PostgreSQL", &config)
	cmd.Flags().DurationVar(&duration, "for", 30*time.Second, "the `duration` of the run")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return webshop.Invoice(cmd.Context(), config, duration) }
	return cmd
}

func webshopCommand(name, short string, config *webshop.Config) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Args: cli.ExactArgs()}
	cmd.Flags().StringVar(&config.Database, "database", "", "PostgreSQL's connection `string`; variables such as PGPASSWORD apply too")
	cmd.Flags().StringVar(&config.Place, "place", "", "the `text` by which answers and runs name their place")
	return cmd
}
