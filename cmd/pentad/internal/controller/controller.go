// Package controller has the command pentad controller.
package controller

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
)

// NewCommand returns pentad controller.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "controller",
		Short: "Pause and resume the automatic actions of the servers",
		Args:  cli.ExactArgs(),
	}
	cmd.AddCommand(newPauseCommand(), newResumeCommand())
	return cmd
}

func newPauseCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "pause",
		Short: "Pause withdrawals, the demotion of dead servers, and the rise of the level, for 24 hours",
		Long: `Pause the automatic actions of the servers in the whole estate, within a second: no cluster's endpoints are withdrawn, no dead
server loses its vote, and the estate's level does not rise, so that you can try a new version and go back. Approved
switchovers go on, and all commands of operators work.

The pause ends after 24 hours. Run the command again to extend it, or run "pentad controller resume" to end it. "pentad status"
shows it.`,
		Args: cli.ExactArgs(),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			pause, err := c.PauseControllers(cmd.Context())
			if err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			fmt.Fprintf(out, "The controllers are paused by %s until %s.\n", pause.By, pause.Until().Format(time.RFC3339))
			return warnOfLeader(cmd.Context(), out, c)
		}),
	}
	return cmd
}

// pausesFrom is the level of the first build that supports pauses.
const pausesFrom = 4

// warnOfLeader warns if the leader is too old to support pauses, and names a server that could lead instead.
func warnOfLeader(ctx context.Context, out io.Writer, c *client.Client) error {
	members, err := c.Members(ctx)
	if err != nil {
		return fmt.Errorf("the pause is stored, but the version of the leader is unknown, and an old one ignores pauses: run pentad raft list: %w", err)
	}
	at := slices.IndexFunc(members.Members, func(m client.Member) bool { return m.Leader })
	if at < 0 || members.Members[at].Level >= pausesFrom {
		return nil
	}
	fmt.Fprintf(out, "WARNING: the leader is server %s. Its version (%s) does not support pauses, so its automatic actions go on.\n", members.Members[at].Name,
		members.Members[at].Version)
	able := slices.IndexFunc(members.Members, func(m client.Member) bool { return m.Level >= pausesFrom && m.Role == "voter" })
	if able < 0 {
		fmt.Fprintln(out, "Upgrade a voter, then make it the leader: pentad raft transfer NAME")
		return nil
	}
	fmt.Fprintf(out, "Make another server the leader: pentad raft transfer %s\n", members.Members[able].Name)
	return nil
}

func newResumeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "resume",
		Short: "End a pause",
		Args:  cli.ExactArgs(),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if err := c.ResumeControllers(cmd.Context()); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "The controllers go on.")
			return nil
		}),
	}
	return cmd
}
