// Package recovery has the command pentad recovery.
package recovery

import (
	"fmt"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/object"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process"
)

// NewCommand returns pentad recovery.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "recovery",
		Short: "Leave a region by a prepared plan, and return: write, check, start and follow plans",
		Long: `A RecoveryPlan says in advance how to leave a region or a center. A Recovery runs it once. In these commands, PLAN is a
RecoveryPlan, and NAME is a Recovery. If a region is down, see docs/runbook.md.

If a majority of the servers is lost for good, you need "pentad recover" instead.`,
		Args: cli.ExactArgs(),
	}
	cmd.AddCommand(object.Commands(v1alpha1.KindRecovery, (*client.Client).Recoveries)...)
	cmd.AddCommand(newRecoveryInitCommand(), newRecoveryCheckCommand(), newRecoveryArmCommand(), newRecoveryDisarmCommand(),
		newRecoveryStartCommand(), newRecoveryFailbackCommand(), newRecoveryApproveCommand(), newRecoveryExplainCommand(), newRecoveryWatchCommand(),
		newRecoveryDecisionCommand(v1alpha1.RecoveryRetry, "Begin a failed step again, and follow the run"),
		newRecoveryDecisionCommand(v1alpha1.RecoverySkip, "Go on without a step, and follow the run"),
		newRecoveryDecisionCommand(v1alpha1.RecoveryAbort, "End a run; switchovers that are not committed roll back, even into a dead region"))
	cmd.AddCommand(newRecoveryReportCommand())
	return cmd
}

const ignorePrecheckHelp = "begin switchovers although a check of a store or a target cell is red; the report records it"

// newRecoveryDecisionCommand returns the command retry, skip or abort.
func newRecoveryDecisionCommand(action, short string) *cobra.Command {
	var d v1alpha1.RecoveryDecision
	aboutStep := action != v1alpha1.RecoveryAbort
	cmd := &cobra.Command{
		Use:   action + " NAME --reason TEXT",
		Short: short,
		Args:  cli.ExactArgs("NAME"),
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if d.Reason == "" || aboutStep && d.Step == "" {
				return process.Usagef("a flag is missing: use `pentad recovery %s`", cmd.Use)
			}
			return nil
		},
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			r, err := c.Recoveries().Decide(cmd.Context(), args[0], action, d)
			switch {
			case err != nil:
				return refusedAsUsage(err)
			case !r.Status.Phase.Ended():
				return followRecovery(cmd, c, r)
			case aboutStep:
				fmt.Fprintf(cmd.OutOrStdout(), "%s: step %s is not in force any more\n", r.Name, d.Step)
			default:
				plain.Line(cmd.OutOrStdout(), "%s: %s", r.Name, r.Status.Message)
			}
			return nil
		}),
	}
	cmd.Flags().StringVar(&d.Reason, "reason", "", "the reason, for the report")
	if aboutStep {
		cmd.Use, cmd.Long = action+" NAME --step STEP --reason TEXT", short+"."+followHelp
		cmd.Flags().StringVar(&d.Step, "step", "", "the `name` of the step")
	}
	if action == v1alpha1.RecoveryRetry {
		cmd.Flags().BoolVar(&d.IgnorePrecheck, "ignore-precheck", false, ignorePrecheckHelp)
	}
	return cmd
}

// refusedAsUsage turns the API's refusal of a name or a value into a usage error, because nothing was changed.
func refusedAsUsage(err error) error {
	if apierrors.IsInvalid(err) || apierrors.IsNotFound(err) || apierrors.IsAlreadyExists(err) {
		return &process.UsageError{Err: err}
	}
	return err
}
