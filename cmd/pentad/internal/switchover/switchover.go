// Package switchover has the commands pentad switchover and pentad store move.
package switchover

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/object"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/cmd/pentad/internal/store"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process"
)

// shownRed is how many stores with a red precheck a message names.
const shownRed = 10

// NewCommand returns pentad switchover.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "switchover",
		Short: "Move units and stores between centers: create, list, explain, approve or abort switchovers",
		Long: `A Switchover is an object of the API. Create or apply one (see docs/examples), look at its plan, approve it, and follow its
progress. See docs/guides/run/switchover.md.`,
		Args: cli.ExactArgs(),
	}
	cmd.AddCommand(object.Commands(v1alpha1.KindSwitchover, (*client.Client).Switchovers)...)
	cmd.AddCommand(newSwitchoverCreateCommand(), newSwitchoverExplainCommand(), newSwitchoverApproveCommand(), newSwitchoverAbortCommand(), newSwitchoverRedoCommand())
	return cmd
}

func newSwitchoverExplainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "explain NAME",
		Short: "Show the plan of a switchover, its progress, what it waits for, and what to do next",
		Args:  cli.ExactArgs("NAME"),
	}
	return cli.Read(cmd, func(cmd *cobra.Command, c *client.Client, args []string) (explainedSwitchover, error) {
		s, err := c.Switchovers().Get(cmd.Context(), args[0], metav1.GetOptions{})
		if err != nil {
			return explainedSwitchover{}, err
		}
		waiting, err := c.ExplainSwitchover(cmd.Context(), args[0])
		return explainedSwitchover{s, waiting}, err
	}, cli.Buffered(func(b *bytes.Buffer, e explainedSwitchover) { explainSwitchover(b, e.Switchover, e.Explanation) }))
}

// explainedSwitchover is the answer of pentad switchover explain.
type explainedSwitchover struct {
	Switchover *v1alpha1.Switchover `json:"switchover"`
	*client.Explanation
}

// explainSwitchover writes the plan and the progress of a switchover.
func explainSwitchover(out io.Writer, s *v1alpha1.Switchover, waiting *client.Explanation) {
	fmt.Fprintf(out, "%s: %s, %s\n", s.Name, s.Spec.Mode, s.Status.Phase)
	WritePlan(out, s)
	if cause := s.Annotations[v1alpha1.CauseAnnotation]; cause != "" {
		plain.Line(out, "cause: %s", cause)
	}
	if n := len(s.Status.History); n > 0 {
		fmt.Fprintln(out, "\nso far:")
		first := s.Status.History[0].Time
		for _, h := range s.Status.History {
			fmt.Fprintf(out, "  %-12s %s  +%s\n", h.Phase, h.Time.Format("15:04:05.000"), h.Time.Sub(first.Time).Round(1e6))
		}
	}
	writeSteps(out, waiting.Steps)
	writeAllChecks(out, s, waiting)
	store.WriteMeasured(out, waiting.Moves)
	writeWaiting(out, waiting)
	if cli.WriteWaiting(out, s); len(s.Status.Approvals) > 0 && s.Status.ApprovedBy != "" {
		plain.Line(out, "approved by %s", s.Status.ApprovedBy)
	}
	if reason.OfStatus(s.Status.Message) == reason.Unserved {
		fmt.Fprintln(out, "This was the state when it ended. `pentad status` shows the present one.")
	}
	if s.Status.Message != "" {
		plain.Line(out, "%s", s.Status.Message)
	}
	if wait := s.Status.Reconnect; wait != nil {
		plain.Line(out, "Instances had just returned, so gRPC callers could still fail for up to %s after its end.", wait.Duration)
	}
}

func writeWaiting(out io.Writer, e *client.Explanation) {
	plain.Paragraph(out, []string{e.Waiting})
	for _, detail := range e.Details {
		plain.Line(out, "  - %s", detail)
	}
}

// writeSteps writes the steps that would follow if the switchover began now, with their checks.
func writeSteps(out io.Writer, steps []client.SwitchoverStep) {
	if len(steps) == 0 {
		return
	}
	fmt.Fprintln(out, "\nif it began now:")
	table := tabwriter.NewWriter(out, 2, 0, 2, ' ', 0)
	fmt.Fprintln(table, "  STEP\tCHECKS\tTAKES\tDOES")
	for _, s := range steps {
		checks := "pass"
		if len(s.Problems) > 0 {
			checks = "FAIL"
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\t%s\n", s.Phase, checks, s.Takes, s.Does)
	}
	_ = table.Flush()
	for _, s := range steps {
		for _, problem := range s.Problems {
			fmt.Fprintf(out, "  - %s: %s\n", s.Phase, problem)
		}
	}
}

func WritePlan(out io.Writer, s *v1alpha1.Switchover) {
	fmt.Fprintf(out, "\nplan %s:\n", s.Status.PlanHash)
	table := tabwriter.NewWriter(out, 2, 0, 2, ' ', 0)
	for _, m := range s.Status.Plan {
		fmt.Fprintf(table, "  %s %d-%d\t%s %s\t->\t%s %s\n", m.Unitization, m.From, m.To, m.Unit, strings.Join(m.Cells, ","),
			m.ToUnit, strings.Join(m.ToCells, ","))
	}
	for _, m := range s.Status.StorePlan {
		fmt.Fprintf(table, "  store %s\tprimary %s\t->\t%s\n", m.Store, m.Primary, m.ToPrimary)
	}
	_ = table.Flush()
	if s.Spec.AcceptDataLoss {
		fmt.Fprintln(out, "  DATA LOSS is accepted: stores lose the acknowledged writes that were not copied yet")
	}
	for _, m := range s.Status.StorePlan {
		if m.MayFallBehind {
			fmt.Fprintf(out, "  store %s may be left at an EARLIER MOMENT than the other stores of its unit\n", m.Store)
		}
	}
	for _, store := range s.Spec.WithoutStandby {
		fmt.Fprintf(out, "  store %s opens WITHOUT A STANDBY: until one has caught up, only its primary has the writes that it acknowledges\n", store)
	}
	for _, old := range s.Spec.OldPrimaries {
		fmt.Fprintf(out, "  store %s is NOT FENCED but declared %s: if its old primary still runs, there are two writers\n", old.Store, old.Fact)
	}
}

func newSwitchoverApproveCommand() *cobra.Command {
	var hash string
	var ignorePrecheck bool
	cmd := &cobra.Command{
		Use:   "approve NAME",
		Short: "Approve the plan of a switchover, which begins it",
		Long: `Show the plan, and ask for a confirmation. The answer yes approves exactly this plan. With --plan-hash the command doesn't ask:
it approves the plan with that hash, and fails if the plan has changed.

The servers refuse the approval while a check of a store with keepers is red (docs/guides/connect/stores/precheck.md). Except in a
Disaster, they also refuse it while a target cell has no ready instance, or lacks an object that its pods need
(docs/guides/run/switchover.md).`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			planned, err := c.Switchovers().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return err
			}
			if planned.Status.Phase.Ended() {
				return process.Usagef("%s", v1alpha1.RunsOnce(planned))
			}
			if planned.Spec.DryRun {
				return process.Usagef("switchover %q is a dry run and moves nothing: create another one without spec.dryRun", planned.Name)
			}
			checks := readChecks(cmd, c, planned)
			if hash != "" {
				writeAllChecks(cmd.OutOrStdout(), planned, checks)
			} else if hash, err = askApproval(cmd, planned, checks, ignorePrecheck); err != nil {
				return err
			}
			approve := c.Switchovers().Approve
			if ignorePrecheck {
				approve = c.Switchovers().ApproveIgnoringPrecheck
			}
			s, err := approve(cmd.Context(), args[0], hash)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", s.Name, s.Status.Phase)
			cli.WriteWaiting(cmd.OutOrStdout(), s)
			return nil
		}),
	}
	cmd.Flags().StringVar(&hash, "plan-hash", "", "approve the plan with this `hash`, without a question")
	cli.YesFlag(cmd)
	cmd.Flags().BoolVar(&ignorePrecheck, "ignore-precheck", false, "approve although a check of a store or a target cell is red; the audit log and an event record it")
	return cmd
}

// readChecks returns the checks of a switchover. A failure doesn't stop the approval, because the server checks again.
func readChecks(cmd *cobra.Command, c *client.Client, s *v1alpha1.Switchover) *client.Explanation {
	found, err := c.ExplainSwitchover(cmd.Context(), s.Name)
	if err != nil {
		plain.Line(cmd.ErrOrStderr(), "pentad: can't show the precheck: %v", err)
		return &client.Explanation{}
	}
	return found
}

// askApproval shows the plan and its precheck, and returns the plan's hash if the operator answers yes. It doesn't ask if the server would
// refuse the approval.
func askApproval(cmd *cobra.Command, s *v1alpha1.Switchover, checks *client.Explanation, ignorePrecheck bool) (string, error) {
	WritePlan(cmd.OutOrStdout(), s)
	writeAllChecks(cmd.OutOrStdout(), s, checks)
	if red := store.RedStores(checks.Precheck); len(red) > 0 && !ignorePrecheck {
		return "", process.Usagef("not approved: the precheck of %s is red: correct what it found, or use --ignore-precheck",
			plain.Few(red, shownRed))
	}
	if hasRedTarget(s, checks) && !ignorePrecheck {
		return "", process.Usagef("not approved: the precheck of cell %s is red for service %s: correct what it found, or use --ignore-precheck",
			checks.Targets[0].Cell, checks.Targets[0].Service)
	}
	return s.Status.PlanHash, cli.Confirm(cmd, fmt.Sprintf("Begin %s (%s)?", s.Name, s.Spec.Mode))
}

func newSwitchoverAbortCommand() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "abort NAME",
		Short: "Roll back a switchover that is not committed yet",
		Long: `Roll back a switchover that is not committed yet. If it has closed stores, wait up to 10 s until their old primaries are open again,
and name those that aren't. The abort of a Disaster doesn't wait, because its old primaries may be dead.`,
		Args: cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			s, err := c.Switchovers().Abort(cmd.Context(), args[0], reason)
			if err != nil {
				return err
			}
			reopening, err := awaitReopening(cmd, c, s)
			fmt.Fprintf(cmd.OutOrStdout(), "%s: %s\n", s.Name, s.Status.Phase)
			if err != nil {
				plain.Line(cmd.ErrOrStderr(), "pentad: it is unknown whether the old primaries are open again: %v", err)
			} else if len(reopening.Reopening) > 0 {
				writeWaiting(cmd.OutOrStdout(), reopening)
			}
			return nil
		}),
	}
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, for the history of the switchover")
	return cmd
}

// reopenTimeout is how long an abort waits for the old primaries.
const reopenTimeout = 10 * time.Second

// awaitReopening waits for the old primaries of an aborted switchover, and returns the last explanation.
func awaitReopening(cmd *cobra.Command, c *client.Client, s *v1alpha1.Switchover) (last *client.Explanation, err error) {
	if len(s.Status.StorePlan) == 0 || s.Status.FreezeEpoch == "" {
		return &client.Explanation{}, nil
	}
	plain.Line(cmd.ErrOrStderr(), "Rolled back. Checking that the old primaries open again...")
	// The read is linearizable, so the server that answers next has applied the abort.
	if _, err := c.Switchovers().Get(cmd.Context(), s.Name, metav1.GetOptions{}); err != nil {
		return nil, err
	}
	_ = wait.PollUntilContextTimeout(cmd.Context(), 200*time.Millisecond, reopenTimeout, true, func(context.Context) (bool, error) {
		last, err = c.ExplainSwitchover(cmd.Context(), s.Name)
		return err != nil || len(last.Reopening) == 0 || s.Spec.Mode == v1alpha1.SwitchoverDisaster, nil
	})
	return last, err
}
