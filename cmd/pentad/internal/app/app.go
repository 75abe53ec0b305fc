// Package app has the commands of "pentad app".
package app

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
)

// NewCommand returns "pentad app".
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "app",
		Aliases: []string{"apps", "application", "applications"},
		Short:   "Show applications in all clusters, and steer their rollouts",
		Long:    `An Application is an object of the API, which "pentad pack" writes. See docs/guides/applications/declare.md.`,
		Args:    cli.ExactArgs(),
	}
	cmd.AddCommand(newListCommand(), newShowCommand(), newPodsCommand(), newDiffCommand(), newRightsCommand(),
		newWaitCommand(), newDeleteCommand(),
		newDecisionCommand(v1alpha1.ApplicationApprove, "Begin the step that waits for an approval"),
		newDecisionCommand(v1alpha1.ApplicationPause, "Stop a rollout where it is"),
		newDecisionCommand(v1alpha1.ApplicationResume, "Continue a paused rollout"),
		newDecisionCommand(v1alpha1.ApplicationRollback, "Mark the newest release Bad, and return to the good one before it"),
		newDecisionCommand(v1alpha1.ApplicationRetry, "Roll a Bad release out again"),
		newDecisionCommand(v1alpha1.ApplicationConfirm, "Let an application leave many clusters, or go on after a restore"))
	return cmd
}

func newDecisionCommand(action, short string) *cobra.Command {
	var decision v1alpha1.ApplicationDecision
	cmd := &cobra.Command{
		Use:   action + " NAME",
		Short: short,
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			o, err := c.Applications().Decide(cmd.Context(), args[0], action, decision)
			if err != nil {
				return cli.AsUsage(err)
			}
			plain.Line(cmd.OutOrStdout(), "%s: %s: %s", o.Name, o.Status.Phase, o.Status.Message)
			cli.WriteWaiting(cmd.OutOrStdout(), o)
			return nil
		}),
	}
	cmd.Flags().StringVar(&decision.Release, "release", "", "fail unless the newest release has this `number`")
	cmd.Flags().StringVar(&decision.Reason, "reason", "", "the reason, for the status and its event")
	return cmd
}

func newWaitCommand() *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "wait NAME",
		Short: "Show the progress until an application is Ready, and fail if its release is taken back",
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if timeout <= 0 {
				return process.Usagef("--timeout: %s must be positive", timeout)
			}
			// client-go would log a read that the timeout interrupts.
			ctx, cancel := context.WithTimeout(logr.NewContext(cmd.Context(), logr.Discard()), timeout)
			defer cancel()
			for shown := ""; ctx.Err() == nil; backoff.Sleep(ctx, time.Second) {
				o, err := c.Applications().Get(ctx, args[0], metav1.GetOptions{})
				line, over, err := progress(o, err)
				if line != shown && line != "" && ctx.Err() == nil {
					plain.Line(cmd.OutOrStdout(), "%s", line)
					shown = line
				}
				if over {
					return err
				}
			}
			return fmt.Errorf("stopped waiting before %s was Ready; the rollout goes on: see `pentad app show %[1]s`", args[0])
		}),
	}
	cmd.Flags().DurationVar(&timeout, "timeout", time.Hour, "how long to wait")
	return cmd
}

// progress turns the result of a read into a line. It also says whether the wait is over, and with which error. An election doesn't end it.
func progress(o *v1alpha1.Application, err error) (line string, over bool, _ error) {
	switch {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err), apierrors.IsUnauthorized(err):
		return "", true, err
	case err != nil:
		return "unknown: " + err.Error(), false, nil
	case o.Status.ObservedGeneration != o.Generation:
		return "the leader hasn't seen the latest change yet", false, nil
	}
	line = fmt.Sprintf("%s: %s", o.Status.Phase, o.Status.Message)
	if o.Status.Failure != "" { // the phase is also RollingBack when the spec returns to the last good release
		return line, true, fmt.Errorf("release %d of %s is Bad: see `pentad app show %[2]s`", o.Status.Release.Number, o.Name)
	}

	// Waiting doesn't help where an agent may not look. The line says what is unknown.
	c := meta.FindStatusCondition(o.Status.Conditions, v1alpha1.ConditionReady)
	return line, c != nil && (c.Status == metav1.ConditionTrue || c.Reason == string(application.Unchecked)), nil
}
