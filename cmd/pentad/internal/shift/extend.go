package shift

import (
	"fmt"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/shift"
)

func newShiftExtendCommand() *cobra.Command {
	var proposal v1alpha1.ShiftProposal
	var withdraw bool
	cmd := &cobra.Command{
		Use:   "extend NAME",
		Short: "Propose a later end or higher peaks for an approved shift",
		Long:  `The shift goes on unchanged until "pentad shift approve" approves the proposal. If one waits already, the flags amend it.`,
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			s, err := c.TrafficShifts().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return err
			}
			if proposal.End != "" {
				if proposal.End, err = s.Spec.ResolveTime(proposal.End); err != nil {
					return fmt.Errorf("--end: %w", err)
				}
			}
			if !withdraw {
				proposal = shift.Amend(s.Status.Proposal, proposal)
			}
			if s, err = c.TrafficShifts().Extend(cmd.Context(), s.Name, proposal); err != nil {
				return err
			}
			if s.Status.Proposal == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "%s: no proposal waits. It ends at %s.\n", s.Name, s.SpecInForce().End)
				return nil
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: proposal %s: %s\nIt is NOT IN FORCE yet. To see its plan and approve it: pentad shift approve %[1]s\n",
				s.Name, s.Status.Proposal.PlanHash, shift.DescribeProposal(s))
			return nil
		}),
	}
	cmd.Flags().StringVar(&proposal.End, "end", "", "the new end, a `time` such as 2027-11-12T06:00 in the shift's time zone")
	cmd.Flags().StringToInt64Var(&proposal.Peaks, "peak", nil, "a new peak in calls a second, as `SERVICE=CALLS`; may be repeated")
	cmd.Flags().StringVar(&proposal.Reason, "reason", "", "the reason, for the audit trail")
	cmd.Flags().BoolVar(&withdraw, "withdraw", false, "withdraw the proposal that waits")
	cmd.MarkFlagsOneRequired("end", "peak", "withdraw")
	cmd.MarkFlagsMutuallyExclusive("end", "withdraw")
	cmd.MarkFlagsMutuallyExclusive("peak", "withdraw")
	return cmd
}
