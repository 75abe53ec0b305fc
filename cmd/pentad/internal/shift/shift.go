// Package shift has the command pentad shift.
package shift

import (
	"fmt"
	"slices"
	"time"
	_ "time/tzdata" // the time zones of shifts, for machines and images without a database of them

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/object"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process/backoff"
)

// NewCommand returns pentad shift.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "shift",
		Short: "Move load for a while: list, explain, approve, extend, roll back, resume or end traffic shifts",
		Long: `A TrafficShift is an object of the API. It moves load between centers for a while, and takes it back. Apply one (see
docs/examples), look at its plan, and approve it. See docs/guides/traffic/sale.md.`,
		Args: cli.ExactArgs(),
	}
	cmd.AddCommand(object.Commands(v1alpha1.KindTrafficShift, (*client.Client).TrafficShifts)...)
	cmd.AddCommand(newShiftExplainCommand(), newShiftApproveCommand(), newShiftExtendCommand(),
		newShiftDecisionCommand(v1alpha1.ShiftRollback, "Take the weights back, as far as the old centers have room; the shards stay",
			"take all weights back, even if the old centers lack room or their load is unknown"),
		newShiftDecisionCommand(v1alpha1.ShiftResume, "Begin the ramp again after a rollback", ""),
		newShiftDecisionCommand(v1alpha1.ShiftEnd, "Take the weights and the shards back now, and end the shift",
			"remove all weights and drops at once, and leave the shards where they are"))
	return cmd
}

func newShiftExplainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain NAME",
		Short: "Show the load and the capacity of each center at every step, the checks, and what the shift waits for",
		Args:  cli.ExactArgs("NAME"),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (*answers.Shift, error) {
		return c.TrafficShifts().Explain(cmd.Context(), args[0])
	}, writeShift)
}

func newShiftApproveCommand() *cobra.Command {
	var hash string
	cmd := &cobra.Command{
		Use:   "approve NAME",
		Short: "Approve the plan of a shift, so that it begins at its start, or approve its extension",
		Long: `Show the plan, and ask for a confirmation. The approval includes the switchovers that move the shards out and back. With
--plan-hash the command doesn't ask: it approves the plan with that hash, and fails if the plan is another one.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			hash, err := reviewShift(cmd, c, args[0], hash)
			if err != nil {
				return err
			}
			s, err := c.TrafficShifts().Approve(cmd.Context(), args[0], hash)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", s.Name, s.Status.Phase)
			if s.Status.Extension != nil || s.Status.Proposal != nil {
				fmt.Fprintf(cmd.OutOrStdout(), "It ends at %s.\n", s.SpecInForce().End)
			}
			cli.WriteWaiting(cmd.OutOrStdout(), s)
			return nil
		}),
	}
	cmd.Flags().StringVar(&hash, "plan-hash", "", "approve the plan with this `hash`, without a question")
	cli.YesFlag(cmd)
	return cmd
}

// reviewShift shows the plan or the proposal that waits for approval, and returns the hash to approve. With a hash, it only warns.
func reviewShift(cmd *cobra.Command, c *client.Client, name, hash string) (string, error) {
	found, err := explainTried(cmd, c, name)
	if err != nil {
		if hash != "" { // an approval by hash doesn't depend on the explanation
			err = nil
		}
		return hash, err
	}
	question := "Approve " + name + "?"
	switch p := found.Proposal; {
	case p != nil && (hash == "" || hash == p.PlanHash):
		found, question = p, "Extend "+name+" to this plan?"
	case hash == "" && found.Phase != string(v1alpha1.ShiftPlanned):
		return found.PlanHash, nil
	}
	if hash != "" {
		writeShiftWarnings(cmd.ErrOrStderr(), found)
		return hash, nil
	}
	if err := writeShift(cmd.OutOrStdout(), found); err != nil {
		return "", err
	}
	return found.PlanHash, cli.Confirm(cmd, question)
}

// explainTried gives agents a few seconds to try the queries of a new shift.
func explainTried(cmd *cobra.Command, c *client.Client, name string) (*answers.Shift, error) {
	const rounds = 5
	untried := func(c answers.ShiftCheck) bool { return reason.OfShiftCheck(c.Why) == reason.CheckNotTried }
	for round := 0; ; round++ {
		found, err := c.TrafficShifts().Explain(cmd.Context(), name)
		if err != nil || round == rounds || !slices.ContainsFunc(found.Checks, untried) {
			return found, err
		}
		if round == 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "waiting up to %d s for the agents to try the queries\n", rounds)
		}
		backoff.Sleep(cmd.Context(), time.Second)
	}
}

// newShiftDecisionCommand returns the command for an action. force describes the flag --force, or is empty if there is none.
func newShiftDecisionCommand(action, short, force string) *cobra.Command {
	var decision v1alpha1.ShiftDecision
	cmd := &cobra.Command{
		Use:   action + " NAME",
		Short: short,
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			s, err := c.TrafficShifts().Decide(cmd.Context(), args[0], action, decision)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: %s. `pentad shift explain %s` shows its progress.\n", s.Name, s.Status.Phase, s.Name)
			return nil
		}),
	}
	cmd.Flags().StringVar(&decision.Reason, "reason", "", "the reason, for the history of the shift")
	if force != "" {
		cmd.Flags().BoolVar(&decision.Force, "force", false, force)
	}
	return cmd
}
