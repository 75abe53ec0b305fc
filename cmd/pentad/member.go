package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/process"
)

func newMemberCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "member",
		Short: "List, invite, promote, demote and remove federation servers, and revoke invitations",
		Long: `A federation server is a voter, which takes part in elections and commits, or a read replica, which only follows. A new
server joins as a read replica, with a token; then you can promote it. See docs/guides/run/scale.md.`,
		Args: exactArgs(),
	}
	cmd.AddCommand(newMemberListCommand(), newMemberInviteCommand(), newMemberTokensCommand(), newMemberRevokeCommand(),
		newMemberOrderCommand(client.Promote, "Give a read replica a vote",
			`The server must be running and have caught up with the log. Otherwise the command is refused, because each write might
have to wait for that server.`, false),
		newMemberOrderCommand(client.Demote, "Make a voter a read replica",
			`The last voter can't be demoted. The command is also refused if no majority of the remaining voters is available; --force
overrides that. A leader transfers its leadership first.`, true),
		newMemberOrderCommand(client.Remove, "Remove a server for good",
			`The server stops, and can never join again with its data folder. To come back it needs an empty folder and a token. Also
remove a server whose disk was lost.

The last voter can't be removed. The command is also refused if no majority of the remaining voters is available; --force
overrides that. A leader transfers its leadership first.`, true),
		newMemberTransferCommand())
	return cmd
}

// outputFlag adds the flag -o, which is text or json.
func outputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", "text", "text or json")
}

func checkOutput(output string) error {
	if output != "text" && output != "json" {
		return process.Usagef("--output: %q is not text or json", output)
	}
	return nil
}

func writeJSON(out io.Writer, value any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}

// asUsage turns a refusal by the servers into a usage error, because nothing was changed.
func asUsage(err error) error {
	if errors.Is(err, client.ErrOrder) {
		return &process.UsageError{Err: err}
	}
	return err
}

func newMemberListCommand() *cobra.Command {
	var api apiFlags
	var output string
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the servers: their roles, the leader, and which servers are behind or silent",
		Args:  exactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkOutput(output); err != nil {
				return err
			}
			c, err := api.client()
			if err != nil {
				return err
			}
			defer c.Close()
			members, err := c.Members(cmd.Context())
			if err != nil {
				return err
			}
			if output == "json" {
				return writeJSON(cmd.OutOrStdout(), members)
			}
			return writeMembers(cmd.OutOrStdout(), members)
		},
	}
	api.register(cmd)
	outputFlag(cmd, &output)
	return cmd
}

func writeMembers(out io.Writer, members *client.Members) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SERVER\tREGION\tCENTER\tROLE\tWANTED\tLEADER\tHEARD\tBEHIND\tLEVEL\tVERSION\tAPI")
	for _, m := range members.Members {
		leader := ""
		if m.Leader {
			leader = "leads"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%d\t%s\t%s\n", m.Name, m.Region, m.Center, m.Role, m.Wanted, leader,
			heard(m.Heard), m.Behind, m.Level, m.Version, m.API)
	}
	fmt.Fprintf(table, "\nlevel %d of cluster %s\n", members.Level, members.Cluster)
	return table.Flush()
}

// heard formats how long ago the leader heard a server. A negative time means that it never did since its election, so the server
// may have been silent for longer.
func heard(ago time.Duration) string {
	if ago < 0 {
		return ">" + (-ago).Round(100*time.Millisecond).String()
	}
	return ago.Round(100 * time.Millisecond).String()
}

func newMemberOrderCommand(order, short, long string, forced bool) *cobra.Command {
	var api apiFlags
	var force bool
	cmd := &cobra.Command{
		Use:   order + " NAME",
		Short: short,
		Long:  short + ".\n\n" + long,
		Args:  exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := api.client()
			if err != nil {
				return err
			}
			defer c.Close()
			message, err := c.OrderMember(cmd.Context(), args[0], order, force)
			if err != nil {
				return asUsage(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), message)
			return nil
		},
	}
	api.register(cmd)
	if forced {
		cmd.Flags().BoolVar(&force, "force", false, "also if no majority of the remaining voters is available: writes then fail until they are back")
	}
	return cmd
}

func newMemberTransferCommand() *cobra.Command {
	var api apiFlags
	cmd := &cobra.Command{
		Use:   "transfer NAME",
		Short: "Make a voter the leader",
		Long: `Transfer the leadership to a voter, for example before you work on the center of the current leader. Writes wait meanwhile,
and none is lost. The command returns when the voter is the leader. A leader that is stopped by SIGTERM transfers its leadership
by itself.`,
		Args: exactArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := api.client()
			if err != nil {
				return err
			}
			defer c.Close()
			if err := c.TransferLeadership(cmd.Context(), args[0]); err != nil {
				return asUsage(err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "server %s is the leader\n", args[0])
			return nil
		},
	}
	api.register(cmd)
	return cmd
}
