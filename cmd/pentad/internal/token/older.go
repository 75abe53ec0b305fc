package token

import (
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
)

// OlderMemberCommands returns invite, tokens and revoke for the hidden `pentad member`. They know only the tokens of servers.
func OlderMemberCommands() []*cobra.Command {
	var ttl time.Duration
	invite := &cobra.Command{
		Use:     "invite",
		Args:    cli.ExactArgs(),
		PreRunE: checkTTL(&ttl, "1h"),
		RunE:    cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error { return createForServer(cmd, c, ttl) }),
	}
	cli.OutputFlag(invite)
	invite.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long the token is valid, at most 720h")
	tokens := cli.Read(&cobra.Command{Use: "tokens", Args: cli.ExactArgs()},
		func(cmd *cobra.Command, c *client.Client, _ []string) ([]client.Token, error) {
			return c.Tokens(cmd.Context())
		}, writeServerTokens)
	return []*cobra.Command{cli.Older(invite, "token create server"), cli.Older(tokens, "token list"), cli.Older(newRevoke(), "token revoke")}
}

// OlderCertsInvite returns the hidden `pentad certs invite`.
func OlderCertsInvite() *cobra.Command {
	var hosts []string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:     "invite ROLE NAME",
		Args:    cli.ExactArgs("ROLE", "NAME"),
		PreRunE: checkTTL(&ttl, "30m"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return createForIdentity(cmd, c, args[0], args[1], hosts, ttl)
		}),
	}
	cli.OutputFlag(cmd)
	hostFlag(cmd, &hosts)
	cmd.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long the token is valid, at most 1h")
	return cli.Older(cmd, "token create")
}

func writeServerTokens(out io.Writer, tokens []client.Token) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "TOKEN\tEXPIRES\tUSED BY\tMADE BY")
	for _, t := range tokens {
		used := t.Server
		switch {
		case t.Revoked:
			used = "none (revoked)"
		case used == "":
			used = "none"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", t.Name, t.Expires.Format(time.RFC3339), used, t.Creator)
	}
	return table.Flush()
}
