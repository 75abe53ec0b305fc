package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/cmd/pentad/internal/switchover"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/recoveryexplain"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/recovery"
)

// recoveryStart has the flags of start and failback.
type recoveryStart struct {
	spec     v1alpha1.RecoverySpec
	decision v1alpha1.RecoveryDecision
	facts    []string
}

func newRecoveryStartCommand() *cobra.Command {
	s := &recoveryStart{}
	cmd := s.command("start PLAN --mode MODE", "Leave the place of a plan: show the run, ask once, and follow it",
		`Create a Recovery, show its steps and any failed checks, and ask for confirmation. If you don't answer yes, the Recovery is deleted.

If the same run is under way, or a trigger has proposed this Disaster, the command continues with that run. If your flags add something
that it lacks, a new Disaster supersedes it.`)
	flags := cmd.Flags()
	flags.StringVar((*string)(&s.spec.Mode), "mode", "", "the `mode`: Disaster if the place is down, otherwise Planned or Drill")
	flags.BoolVar(&s.spec.AcceptDataLoss, "accept-data-loss", false, switchover.AcceptDataLossHelp)
	flags.StringSliceVar(&s.facts, "old-primary", nil, switchover.OldPrimaryHelp)
	flags.StringSliceVar(&s.spec.WithoutStandby, "without-standby", nil, "a Synchronous `store` that a Disaster opens without waiting for a standby")
	return cmd
}

func newRecoveryFailbackCommand() *cobra.Command {
	s := &recoveryStart{spec: v1alpha1.RecoverySpec{Mode: v1alpha1.SwitchoverPlanned, Failback: true}}
	return s.command("failback PLAN", "Return to the place of a plan: show the run, ask once, and follow it",
		`Run the stages of a plan in reverse. The run first waits until the stores have rejoined, and the place has been in contact for the
plan's failbackAfter.`)
}

func (s *recoveryStart) command(use, short, long string) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Long: long + followHelp, Args: cli.ExactArgs("PLAN"), PreRunE: s.complete, RunE: cli.Call(s.run)}
	cmd.Flags().StringVar(&s.spec.Reason, "reason", "", "the reason, for the report")
	cmd.Flags().BoolVar(&s.decision.IgnorePrecheck, "ignore-precheck", false, ignorePrecheckHelp)
	cli.YesFlag(cmd)
	return cmd
}

func (s *recoveryStart) complete(_ *cobra.Command, args []string) (err error) {
	if s.spec.Mode == "" {
		return process.Usagef("give --mode Disaster if the place is down, otherwise --mode Planned or --mode Drill")
	}
	s.spec.Plan, s.decision.Reason = args[0], s.spec.Reason
	if s.spec.OldPrimaries, err = switchover.ParseOldPrimaries(s.facts); err != nil {
		return err
	}
	if errs := v1alpha1.Validate(&v1alpha1.Recovery{ObjectMeta: metav1.ObjectMeta{Name: "new"}, Spec: s.spec}); len(errs) > 0 {
		return &process.UsageError{Err: errs.ToAggregate()}
	}
	return nil
}

func (s *recoveryStart) run(cmd *cobra.Command, c *client.Client, _ []string) error {
	signal.Ignore(syscall.SIGPIPE) // Ctrl-C also ends the reader of a pipe, and the unapproved run must still be deleted
	r, created, err := findOrCreateRecovery(cmd.Context(), c, s.spec)
	if err != nil {
		return refusedAsUsage(fmt.Errorf("no run was started: %w", err))
	}
	if !created {
		plain.Line(cmd.OutOrStdout(), "Continuing with %s, created at %s (%s).", r.Name, plain.Date(r.CreationTimestamp.Time), cmp.Or(r.Spec.Reason, "no reason given"))
	}
	approved, err := approveRecovery(cmd, c, r, s.decision)
	switch {
	case err == nil:
		return followRecovery(cmd, c, approved)
	case exit.Status(err) != exit.Usage, refusesPlanHash(err): // these errors say how to go on with this run
		return err
	case created && deleteUnapproved(context.WithoutCancel(cmd.Context()), c, r) == nil:
		return fmt.Errorf("%w. Nothing was changed", err)
	}
	return fmt.Errorf("%w. The run still exists: see `pentad recovery explain %s`", err, r.Name)
}

// refusesPlanHash reports whether the API server has refused the hash of an approval.
func refusesPlanHash(err error) bool {
	refusal, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || refusal.ErrStatus.Details == nil {
		return false
	}
	return slices.ContainsFunc(refusal.ErrStatus.Details.Causes, func(c metav1.StatusCause) bool { return c.Field == "planHash" })
}

// findOrCreateRecovery returns the run for a spec. Its name follows from the existing runs. So if two operators start at once, or an answer
// is lost, the next attempt finds the run.
func findOrCreateRecovery(ctx context.Context, c *client.Client, spec v1alpha1.RecoverySpec) (r *v1alpha1.Recovery, created bool, err error) {
	var unanswered string
	for range 3 {
		all, listErr := c.Recoveries().List(ctx, metav1.ListOptions{})
		if listErr != nil {
			return nil, false, fmt.Errorf("%w. `pentad status` shows whether the servers have a leader", listErr)
		}
		for _, r := range all.Items {
			if r.Name == unanswered && apiequality.Semantic.DeepEqual(r.Spec, spec) {
				return &r, true, nil
			}
		}
		if r = recovery.Serving(all.Items, &spec); r != nil {
			return r, false, nil
		}
		name := recovery.NextName(all.Items, spec.Plan)
		r, err = c.Recoveries().Create(ctx, &v1alpha1.Recovery{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}, metav1.CreateOptions{})
		if errors.Is(err, client.ErrOutcomeUnknown) {
			unanswered = name
		} else if !apierrors.IsAlreadyExists(err) {
			break
		}
	}
	return r, true, err
}

// deleteUnapproved deletes a run, unless somebody else has approved it meanwhile.
func deleteUnapproved(ctx context.Context, c *client.Client, r *v1alpha1.Recovery) error {
	for {
		now, err := c.Recoveries().Get(ctx, r.Name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) || err == nil && now.UID != r.UID {
			return nil
		}
		if err != nil || now.Status.StartedAt != nil {
			return cmp.Or(err, errors.New("the run has begun"))
		}
		if err := c.Recoveries().Delete(ctx, r.Name, *metav1.NewRVDeletionPrecondition(now.ResourceVersion)); !apierrors.IsConflict(err) {
			return err
		}
	}
}

func newRecoveryApproveCommand() *cobra.Command {
	var d v1alpha1.RecoveryDecision
	cmd := &cobra.Command{
		Use:   "approve NAME",
		Short: "Approve a run, its changed moves, or a step that waits for a person, and follow the run",
		Long:  `Show the run, and ask for a confirmation. The answer yes approves exactly what was shown.` + followHelp,
		Args:  cli.ExactArgs("NAME"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			r, err := c.Recoveries().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return refusedAsUsage(err)
			}
			if r.Status.Phase.Ended() {
				return process.Usagef("%s is %s, and each Recovery runs once: start another one", r.Name, r.Status.Phase)
			}
			if r, err = approveRecovery(cmd, c, r, d); err != nil {
				return err
			}
			return followRecovery(cmd, c, r)
		}),
	}
	cmd.Flags().StringVar(&d.Step, "step", "", "the `name` of the approval step")
	cmd.Flags().StringVar(&d.PlanHash, "plan-hash", "", "approve the plan with this `hash`, without a question")
	cli.YesFlag(cmd)
	cmd.Flags().StringVar(&d.Reason, "reason", "", "the reason, for the report")
	cmd.Flags().BoolVar(&d.IgnorePrecheck, "ignore-precheck", false, ignorePrecheckHelp)
	return cmd
}

// approveRecovery shows a run, asks unless --yes or a hash is given, and returns the approved run.
// It returns a usage error if it has certainly approved nothing.
func approveRecovery(cmd *cobra.Command, c *client.Client, r *v1alpha1.Recovery, d v1alpha1.RecoveryDecision) (*v1alpha1.Recovery, error) {
	yes, _ := cmd.Flags().GetBool("yes") // all callers have the flag
	yes = yes || d.PlanHash != ""
	d.PlanHash = cmp.Or(d.PlanHash, r.Status.PlanHash)
	if d.Step == "" && !d.IgnorePrecheck && r.Status.Approval.Covers(d.PlanHash) {
		return r, nil
	}
	writeRecovery(cmd.OutOrStdout(), recoveryexplain.Explain(cmd.Context(), c, r))
	if !yes {
		question := recoveryTitle(r) + "?"
		if d.Step != "" {
			question = "Go on after step " + d.Step + "?"
		}
		err := cli.Confirm(cmd, question)
		if fmt.Fprintln(cmd.OutOrStdout()); err != nil {
			return nil, err
		}
	}
	approved, err := c.Recoveries().Decide(cmd.Context(), r.Name, v1alpha1.RecoveryApprove, d)
	switch {
	case err == nil:
		return approved, nil
	case apierrors.IsNotFound(err):
		return nil, fmt.Errorf("%s was deleted before your approval: run `pentad recovery start` again", r.Name)
	case apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || refusesPlanHash(err):
		// Somebody else may have approved the run during the question, and it may have ended already.
		now, readErr := c.Recoveries().Get(cmd.Context(), r.Name, metav1.GetOptions{})
		if readErr == nil && now.Status.Phase.Ended() && now.Status.Approval.Covers(d.PlanHash) {
			return now, nil
		}
		return nil, &process.UsageError{Err: err}
	}
	return nil, exit.Errorf(exit.Unknown, "%v. It is unknown whether the approval has arrived: run `pentad recovery approve %s`", err, r.Name)
}
