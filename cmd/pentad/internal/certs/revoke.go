package certs

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
)

func newCertsRevokeCommand() *cobra.Command {
	var reason string
	cmd := certsOrder("revoke", "Refuse all certificates of an identity everywhere, and close its connections",
		func(ctx context.Context, c *client.Client, role, name string) (string, error) {
			return c.RevokeIdentity(ctx, role, name, reason)
		})
	cmd.Long = `Refuse all certificates that an identity has so far. Servers, relays and agents do this within seconds. They also close its
open connections, and the identity can't renew its certificate. ROLE is agent, relay, workload or operator; the role cluster
stands for the agent, the relays and the pods of a cluster.
For an operator, servers also refuse all tokens with that username, including later ones.

To accept the identity again with a new key, use "pentad token create". To undo a mistake, use "pentad certs restore".`
	cmd.Example = `  pentad certs revoke agent hz-a-vm --reason "the machine was stolen"
  pentad certs revoke cluster hz-a-vm`
	cmd.Flags().StringVar(&reason, "reason", "", "a `sentence` that servers send when they refuse the identity, and that \"pentad certs list\" shows")
	return cmd
}

func newCertsRestoreCommand() *cobra.Command {
	cmd := certsOrder("restore", "Undo a revocation: the certificates are valid again",
		func(ctx context.Context, c *client.Client, role, name string) (string, error) {
			return c.RestoreIdentity(ctx, role, name)
		})
	cmd.Long = `Undo a revocation. All certificates that it refused are valid again, also one whose key was stolen.`
	return cmd
}

// certsOrder returns a command that changes one identity.
func certsOrder(name, short string, order func(ctx context.Context, c *client.Client, role, name string) (string, error)) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name + " ROLE NAME",
		Short: short,
		Args:  cli.ExactArgs("ROLE", "NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			message, err := order(cmd.Context(), c, args[0], args[1])
			if err != nil {
				return cli.AsUsage(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), message)
			return nil
		}),
	}
	return cmd
}
