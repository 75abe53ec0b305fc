// Package raft has the commands for the servers of the control plane, as members of its Raft cluster.
package raft

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/process"
)

// NewCommand returns `pentad raft`.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "raft",
		Short: "List, promote, demote and remove federation servers, and transfer the leadership",
		Long: `A federation server is a voter, which takes part in elections and commits, or a read replica, which only follows. A new
server joins as a read replica, with a token from "pentad token create server"; then you can promote it. See
docs/guides/run/scale.md.`,
		Args: cli.ExactArgs(),
	}
	cmd.AddCommand(newList(), newShow(),
		newOrder(client.Promote, "Give a read replica a vote",
			`The server must be running and have caught up with the log. Otherwise the command is refused, because each write might
have to wait for that server.`, false),
		newOrder(client.Demote, "Make a voter a read replica",
			`The last voter can't be demoted. The command is also refused if no majority of the remaining voters is available; --force
overrides that. A leader transfers its leadership first.`, true),
		newOrder(client.Remove, "Remove a server for good",
			`The server stops, and can never join again with its data folder. To come back it needs an empty folder and a token. Also
remove a server whose disk was lost.

The last voter can't be removed. The command is also refused if no majority of the remaining voters is available; --force
overrides that. A leader transfers its leadership first.`, true),
		newTransfer())
	return cmd
}

func newList() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the servers: their roles, the leader, and which servers are behind or silent",
		Args:  cli.ExactArgs(),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, _ []string) (*client.Members, error) {
		return c.Members(cmd.Context())
	}, writeMembers)
}

func newShow() *cobra.Command {
	cmd := &cobra.Command{Use: "show NAME", Short: "Show a server as the leader knows it, with its addresses", Args: cli.ExactArgs("NAME")}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (client.Member, error) {
		all, err := c.Members(cmd.Context())
		if err != nil {
			return client.Member{}, err
		}
		var names []string
		for _, m := range all.Members {
			if m.Name == args[0] {
				return m, nil
			}
			names = append(names, m.Name)
		}
		return client.Member{}, process.Usagef("there is no server %q: use one of %s", args[0], strings.Join(names, ", "))
	}, writeMember)
}

func writeMember(out io.Writer, m client.Member) error {
	for _, line := range []struct {
		label string
		value any
	}{
		{"server", m.Name}, {"region", m.Region}, {"center", m.Center}, {"role", m.Role}, {"wanted", m.Wanted}, {"leader", m.Leader},
		{"heard", overview.Heard(m.Heard)}, {"behind", overview.Behind(m)}, {"level", m.Level}, {"version", m.Version},
		{"raft", m.Raft}, {"grpc", m.GRPC}, {"api", m.API},
	} {
		plain.Line(out, "%-8s %v", line.label+":", line.value)
	}
	return nil
}

func writeMembers(out io.Writer, members *client.Members) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SERVER\tREGION\tCENTER\tROLE\tWANTED\tLEADER\tHEARD\tBEHIND\tLEVEL\tVERSION\tAPI")
	for _, m := range members.Members {
		leader := ""
		if m.Leader {
			leader = "leads"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\t%s\n", m.Name, m.Region, m.Center, m.Role, m.Wanted, leader,
			overview.Heard(m.Heard), overview.Behind(m), m.Level, m.Version, m.API)
	}
	fmt.Fprintf(table, "\nlevel %d of cluster %s\n", members.Level, members.Cluster)
	return table.Flush()
}

func newOrder(order, short, long string, forced bool) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   order + " NAME",
		Short: short,
		Long:  short + ".\n\n" + long,
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			message, err := c.OrderMember(cmd.Context(), args[0], order, force)
			if err != nil {
				return cli.AsUsage(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), message)
			return nil
		}),
	}
	if forced {
		cmd.Flags().BoolVar(&force, "force", false, "also if no majority of the remaining voters is available: writes then fail until they are back")
	}
	return cmd
}

func newTransfer() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transfer NAME",
		Short: "Make a voter the leader",
		Long: `Transfer the leadership to a voter, for example before you work on the center of the current leader. Writes wait meanwhile,
and none is lost. The command returns when the voter is the leader. A leader that is stopped by SIGTERM transfers its leadership
by itself.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := c.TransferLeadership(cmd.Context(), args[0]); err != nil {
				return cli.AsUsage(err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "server %s is the leader\n", args[0])
			return nil
		}),
	}
	return cmd
}
