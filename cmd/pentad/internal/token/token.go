// Package token has the commands for join tokens, with which a server, an agent or a relay enters the estate.
package token

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/process"
)

const roleServer = "server"

// NewCommand returns `pentad token`.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Create, list and revoke the tokens with which servers, agents and relays join",
		Long: `A join token admits one server, agent or relay, once. The servers store only its hash. See docs/guides/run/operations.md for
servers, and docs/guides/run/certificates.md for agents and relays.`,
	}
	cmd.AddCommand(newCreate(), newList(), newShow(), newRevoke())
	return cmd
}

func newCreate() *cobra.Command {
	var hosts []string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "create server | agent CLUSTER | relay CLUSTER/RELAY",
		Short: "Print a token with which one server, agent or relay joins",
		Long: `Print a token. Put it, and nothing else, into the file that join.tokenFile names in the configuration of the new process. The
token works once, until it expires.

A server joins as a read replica, under the name in its own configuration. "pentad raft promote" gives it a vote.

An agent or a relay makes its own key, gets a certificate for that key, and renews the certificate by itself. The Cluster must be
declared, and at least one server must sign certificates: its configuration needs the fields signing and listen.join.`,
		Example: `  pentad token create server > sh-b.token
  pentad token create agent hz-a-vm > hz-a-vm.token
  pentad token create relay hz-a-vm/relay-1 --host 10.1.0.21 > relay-1.token`,
		ValidArgs: []string{roleServer, "agent", "relay"},
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || !slices.Contains(cmd.ValidArgs, args[0]):
				return process.Usagef("%s takes server, agent CLUSTER or relay CLUSTER/RELAY, but got %q", cmd.CommandPath(), args)
			case args[0] != roleServer:
				return cli.ExactArgs("ROLE", "NAME")(cmd, args)
			case len(args) > 1:
				return process.Usagef("%s server takes no name, but got %q: the server joins under the name in its configuration", cmd.CommandPath(), args[1:])
			case len(hosts) > 0:
				return process.Usagef("--host: %q doesn't apply to a server, which brings its own certificate: remove the flag", hosts)
			}
			return nil
		},
		PreRunE: checkTTL(&ttl, "1h"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if args[0] == roleServer {
				return createForServer(cmd, c, ttl)
			}
			return createForIdentity(cmd, c, args[0], args[1], hosts, ttl)
		}),
	}
	cli.OutputFlag(cmd)
	hostFlag(cmd, &hosts)
	cmd.Flags().DurationVar(&ttl, "ttl", time.Hour, "how long the token is valid: at most 720h for a server, 1h for an agent or a relay")
	return cmd
}

func hostFlag(cmd *cobra.Command, hosts *[]string) {
	cmd.Flags().StringArrayVar(hosts, "host", nil, "a `name` or an address at which data planes reach the relay; may be repeated")
}

func checkTTL(ttl *time.Duration, example string) func(*cobra.Command, []string) error {
	return func(*cobra.Command, []string) error {
		if *ttl <= 0 {
			return process.Usagef("--ttl: %s must be above 0, such as %s", *ttl, example)
		}
		return nil
	}
}

func createForServer(cmd *cobra.Command, c *client.Client, ttl time.Duration) error {
	token, err := c.Invite(cmd.Context(), ttl)
	if err != nil {
		return cli.AsUsage(err)
	}
	return cli.Print(cmd, token, func(out io.Writer, t *client.Token) error {
		_, err := fmt.Fprintln(out, t.Token)
		fmt.Fprintf(cmd.ErrOrStderr(), "token %s: valid for one server until %s\n", t.Name, t.Expires.Format(time.RFC3339))
		return err
	})
}

func createForIdentity(cmd *cobra.Command, c *client.Client, role, name string, hosts []string, ttl time.Duration) error {
	invitation, err := c.InviteMember(cmd.Context(), role, name, hosts, ttl)
	if err != nil {
		return cli.AsUsage(err)
	}
	return cli.Print(cmd, invitation, func(out io.Writer, i *client.Invitation) error {
		_, err := fmt.Fprint(out, i.Token)
		fmt.Fprintf(cmd.ErrOrStderr(), "token %s: works once, for %s, until %s\n", i.Name, i.Identity, plain.Date(i.Expires))
		return err
	})
}

// entry is a token without its secret.
type entry struct {
	// Name is the beginning of the hash for a server's token. For others it is the identity, such as agent/hz-a-vm.
	Name string `json:"name"`
	Role string `json:"role"`
	// State is open, used, revoked or expired.
	State   string    `json:"state"`
	Expires time.Time `json:"expires"`
	UsedBy  string    `json:"usedBy,omitempty"`
	Creator string    `json:"creator,omitempty"`
}

func readEntries(ctx context.Context, c *client.Client) ([]entry, error) {
	tokens, err := c.Tokens(ctx)
	if err != nil {
		return nil, err
	}
	identities, err := c.Identities(ctx)
	if err != nil {
		return nil, err
	}
	return entries(tokens, identities, time.Now()), nil
}

// entries returns the tokens of servers, and then an entry for each identity that has an open token.
func entries(tokens []client.Token, identities []client.Identity, now time.Time) []entry {
	all := []entry{}
	for _, t := range tokens {
		state := "open"
		switch {
		case t.Revoked:
			state = "revoked"
		case t.Server != "":
			state = "used"
		case !t.Expires.After(now):
			state = "expired"
		}
		all = append(all, entry{Name: t.Name, Role: roleServer, State: state, Expires: t.Expires, UsedBy: t.Server, Creator: t.Creator})
	}
	for _, i := range identities {
		if i.Invited != nil {
			role, _, _ := strings.Cut(i.Identity, "/")
			all = append(all, entry{Name: i.Identity, Role: role, State: "open", Expires: *i.Invited})
		}
	}
	return all
}

func writeEntries(out io.Writer, all []entry) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(out, "There is no token. `pentad token create` makes one.")
		return err
	}
	var rows [][]string
	for _, e := range all {
		rows = append(rows, []string{e.Name, e.Role, e.State, e.Expires.Format(time.RFC3339), cmp.Or(e.UsedBy, "none"), e.Creator})
	}
	return plain.Table(out, []string{"TOKEN", "FOR", "STATE", "EXPIRES", "USED BY", "MADE BY"}, rows)
}

func newList() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the tokens, and which servers used them",
		Long: `List the tokens without their secrets. A server's token is named by its hash, and stays in the list after it was used. An agent
or a relay has one line, such as agent/hz-a-vm, while it has open tokens; the line shows when the last one expires.`,
		Args: cli.ExactArgs(),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) ([]entry, error) {
		return readEntries(cmd.Context(), c)
	}, writeEntries)
}

func newShow() *cobra.Command {
	cmd := &cobra.Command{Use: "show NAME", Short: "Show one token, by its name in the list", Args: cli.ExactArgs("NAME")}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (entry, error) {
		all, err := readEntries(cmd.Context(), c)
		if err != nil {
			return entry{}, err
		}
		at := slices.IndexFunc(all, func(e entry) bool { return e.Name == args[0] })
		if at < 0 { // The argument may be a secret, so the message has only its beginning.
			return entry{}, process.Usagef("no token has the name %.20q: `pentad token list` shows the names", args[0])
		}
		return all[at], nil
	}, func(out io.Writer, e entry) error { return writeEntries(out, []entry{e}) })
}

func newRevoke() *cobra.Command {
	return &cobra.Command{
		Use:   "revoke NAME",
		Short: "Cancel a server's token that was not used",
		Long: `Cancel a server's token, given by the name that "pentad token list" shows, such as sha256:1f2e3d4c5b6a. A token that was used
can't be cancelled: remove the server that joined with it ("pentad raft remove").

The token of an agent or a relay expires within an hour. "pentad certs revoke ROLE NAME" cancels it at once, but also revokes the
certificates of that process.`,
		Args: cli.ExactArgs("NAME"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if role, name, _ := strings.Cut(args[0], "/"); name != "" && (role == "agent" || role == "relay") {
				return process.Usagef("the token of %s can't be cancelled alone, and expires within an hour: "+
					"to cancel it now and also revoke the certificates of that %s, run `pentad certs revoke %[2]s %s`", args[0], role, name)
			}
			return nil
		},
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			message, err := c.Revoke(cmd.Context(), args[0])
			if err != nil {
				return cli.AsUsage(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), message)
			return nil
		}),
	}
}
