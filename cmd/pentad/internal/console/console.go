// Package console has the command pentad console.
package console

import (
	"fmt"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/internal/presentation/console"
	"pentad.dev/pentad/process"
)

// NewCommand returns pentad console.
func NewCommand() *cobra.Command {
	var address string
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Show the estate in a browser, and take decisions there",
		Long: `Serve the console on this machine until Ctrl-C, and print a link to it. The console has the rights of your kubeconfig. It reads from the
leader, or from any other server in the kubeconfig that answers, so it needs no quorum.

The link works once. For a second browser, choose "Link for another browser" under Settings, or run this command again.
See docs/guides/console.md.`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := cli.KubeconfigOf(cmd).Open()
			if err != nil {
				return err
			}
			defer c.Close()
			local, err := console.Listen(c, address)
			if err != nil {
				return process.Usagef("--listen: %w", err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), local.Link())
			fmt.Fprintln(cmd.ErrOrStderr(), "Open this link in a browser. It works once; Settings there has a link for another browser. Ctrl-C ends the console.")
			return local.Run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&address, "listen", "127.0.0.1:0", "the loopback `address` of the console; port 0 chooses a free one")
	return cmd
}
