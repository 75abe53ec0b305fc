// Package breakglass has the command pentad break-glass.
package breakglass

import (
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// NewCommand returns pentad break-glass.
func NewCommand() *cobra.Command {
	var request v1alpha1.BreakGlassRequest
	cmd := &cobra.Command{
		Use:   "break-glass --reason TEXT",
		Short: "Pass change freezes and approve alone, for an hour",
		Long: `Lift change freezes and second approvals for yourself, for an hour, where you are a responder or an admin. This adds no role.
It raises the alert PentadBreakGlass, and the audit trail marks your changes. Run the command again for another hour.

A plan's standing approval still needs two people. See docs/guides/access/changes.md.`,
		Args: cli.ExactArgs(),
		PreRunE: func(*cobra.Command, []string) error {
			if !request.End && strings.TrimSpace(request.Reason) == "" {
				return process.Usagef("name the incident, as in --reason INC-42, or give --end")
			}
			return nil
		},
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if _, err := c.Act(cmd.Context(), v1alpha1.KindEstate, v1alpha1.EstateName, v1alpha1.EstateBreakGlass, &request); err != nil {
				return cli.AsUsage(err)
			}
			if request.End {
				plain.Line(cmd.OutOrStdout(), "Change freezes and second approvals apply to you again.")
			} else {
				plain.Line(cmd.OutOrStdout(), "For an hour you pass change freezes and approve alone, where you are a responder. `pentad break-glass --end` ends that.")
			}
			return nil
		}),
	}
	cmd.Flags().StringVar(&request.Reason, "reason", "", "the incident, for the audit trail")
	cmd.Flags().BoolVar(&request.End, "end", false, "end your break-glass now")
	return cmd
}
