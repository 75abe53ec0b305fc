package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/cmd/pentad/internal/cli"
)

func newContextCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "context",
		Short: "Print the context of a working server, for kubectl",
		Long: `Print the kubeconfig's context of a server that answers and knows a leader. The current context comes first. kubectl uses only
one server, and hangs or fails if that one is down. To switch it to a working one:

  kubectl config use-context "$(pentad context)"`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := cli.KubeconfigOf(cmd).Open()
			if err != nil {
				return err
			}
			defer c.Close()
			name, err := c.ChooseServer(cmd.Context())
			if err != nil {
				return fmt.Errorf("%w\n`pentad status` shows the state of each server", err)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), name)
			return err
		},
	}
}
