package recovery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/cmd/pentad/internal/cli"
	"pentad.dev/pentad/cmd/pentad/internal/exit"
	"pentad.dev/pentad/cmd/pentad/internal/plain"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/yamlfile"
	"pentad.dev/pentad/internal/presentation/storestate"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/recovery"
)

func newRecoveryInitCommand() *cobra.Command {
	var place v1alpha1.Evacuation
	var create bool
	cmd := &cobra.Command{
		Use:   "init --region REGION | --center CENTER",
		Short: "Print a plan that leaves a region or a center, for the estate as it is",
		Args:  cli.ExactArgs(),
		PreRunE: func(*cobra.Command, []string) error {
			if (place.Region == "") == (place.Center == "") {
				return process.Usagef("give exactly one of --region and --center")
			}
			return nil
		},
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			declared, err := readDeclared(cmd.Context(), c)
			if err != nil {
				return err
			}
			text, err := recovery.Suggest(declared, place)
			if err != nil {
				return &process.UsageError{Err: err}
			}
			if !create {
				_, err = cmd.OutOrStdout().Write(text)
				return err
			}
			plan := &v1alpha1.RecoveryPlan{}
			if err := yamlfile.Default().Unmarshal(text, plan); err != nil {
				return err
			}
			plan.Spec.Objectives = v1alpha1.Objectives{} // a report must not call examples met
			if _, err = c.RecoveryPlans().Create(cmd.Context(), plan, metav1.CreateOptions{}); err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "Created the plan %s.\n", plan.Name)
			}
			return refusedAsUsage(err)
		}),
	}
	cmd.Flags().StringVar(&place.Region, "region", "", "the `region` that the plan leaves")
	cmd.Flags().StringVar(&place.Center, "center", "", "the `center` that the plan leaves")
	cmd.Flags().BoolVar(&create, "create", false, "create the plan, without objectives, instead of printing it; an existing plan stays")
	return cmd
}

func readDeclared(ctx context.Context, c *client.Client) (recovery.Declared, error) {
	centers, err := c.Centers().List(ctx, metav1.ListOptions{})
	if err != nil {
		return recovery.Declared{}, err
	}
	units, unitsErr := c.Unitizations().List(ctx, metav1.ListOptions{})
	stores, storesErr := c.Stores().List(ctx, metav1.ListOptions{})
	apps, err := c.Applications().List(ctx, metav1.ListOptions{})
	return recovery.Declared{Centers: centers.Items, Unitizations: units.Items, Stores: stores.Items, Applications: apps.Items}, cmp.Or(unitsErr, storesErr, err)
}

// checkedPlan is an item in the answer of pentad recovery check.
type checkedPlan struct {
	*answers.RecoveryPlan
	Status v1alpha1.RecoveryPlanStatus `json:"status"`
}

func newRecoveryCheckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check [PLAN...]",
		Short: "Show what plans would do if their place died now, and what is missing",
		Long: `Show what the named plans, or all plans, would do if their place died now. The command needs no leader.

Exit status: 0 all are green or yellow, 1 one is red or there is no plan, 3 evidence is missing.`,
		Args: cobra.ArbitraryArgs,
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, names []string) error {
			all, err := checkPlans(cmd.Context(), c, names)
			if err != nil {
				return refusedAsUsage(err)
			}
			var red, unknown error
			for _, p := range all {
				if p.Light == answers.Red {
					red = fmt.Errorf("plan %s is red", p.Name)
				} else if p.Light != answers.Green && p.Light != answers.Yellow {
					unknown = exit.Errorf(exit.Unknown, "it is unknown whether plan %s would work", p.Name)
				}
			}
			return cmp.Or(cli.Print(cmd, all, cli.Buffered(writeCheckedPlans)), red, unknown)
		}),
	}
	cli.OutputFlag(cmd)
	return cmd
}

func checkPlans(ctx context.Context, c *client.Client, names []string) (all []checkedPlan, err error) {
	plans, err := c.RecoveryPlans().List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, err
	}
	statuses := map[string]v1alpha1.RecoveryPlanStatus{}
	for _, p := range plans.Items {
		statuses[p.Name] = p.Status
	}
	if len(statuses) == 0 {
		return nil, errors.New("there is no RecoveryPlan: `pentad recovery init --region REGION` writes one")
	}
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(statuses))
	}
	for _, name := range names {
		found, err := c.RecoveryPlans().Explain(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, checkedPlan{found, statuses[name]})
	}
	return all, nil
}

func writeCheckedPlans(b *bytes.Buffer, all []checkedPlan) {
	for i, p := range all {
		if i > 0 {
			fmt.Fprintln(b)
		}
		plain.Line(b, "%s is %s. If %s died now:", p.Name, p.Light, p.Place)
		writeRecoverySteps(b, p.Steps, false)
		_ = plain.Section(b, []string{"FIGURE", "EXPECTED", "OBJECTIVE", "BASIS"}, [][]string{
			{"RTO", briefOr(p.RTO.Expected, "unknown"), briefOr(p.RTO.Objective, "none"), p.RTO.Basis},
			{"RPO", briefOr(p.RPO.Expected, "unknown"), briefOr(p.RPO.Objective, "none"), p.RPO.Basis},
		})
		fmt.Fprintln(b)
		writePlanFindings(b, p.Findings)
		var lines []string
		if a := p.Status.Approval; a.Covers(p.Status.PlanHash) {
			lines = append(lines, "armed by "+a.By+" at "+plain.Date(a.At.Time))
		}
		if d := p.Status.LastDrill; d != nil {
			lines = append(lines, fmt.Sprintf("last drill: %s, %s: %s", plain.Date(d.Due.Time), d.Result, d.Message))
		}
		if at := p.Status.NextDrill; at != nil {
			lines = append(lines, "next drill: "+plain.Date(at.Time))
		}
		if p.Status.Message != "" {
			lines = append(lines, p.Status.Message)
		}
		plain.Paragraph(b, lines)
	}
}

func briefOr(d *time.Duration, missing string) string {
	if d == nil {
		return missing
	}
	return storestate.Brief(*d)
}

func writePlanFindings(out io.Writer, all []answers.PlanFinding) {
	for _, f := range all {
		plain.Line(out, "  %-7s  %s: %s", f.Light, cmp.Or(f.Subject, f.Check), f.Finding)
		if f.Remedy != "" {
			plain.Line(out, "  %-7s  -> %s", "", f.Remedy)
		}
	}
}

func newRecoveryArmCommand() *cobra.Command {
	var d v1alpha1.RecoveryDecision
	cmd := &cobra.Command{
		Use:   "arm PLAN",
		Short: "Give the standing approval that a plan's drills and trigger need",
		Long:  `Show the plan's spec, and ask for a confirmation. An edit of the spec ends the approval. After the trigger has fired, arm the plan again.`,
		Args:  cli.ExactArgs("PLAN"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			p, err := c.RecoveryPlans().Get(cmd.Context(), args[0], metav1.GetOptions{})
			if err != nil {
				return refusedAsUsage(err)
			}
			if p.Spec.Drill == nil && p.Spec.Trigger == nil {
				return process.Usagef("plan %s has nothing to arm: add spec.drill or spec.trigger. `pentad recovery start` needs no standing approval", p.Name)
			}
			if d.PlanHash == "" {
				spec, err := cli.YAML(p.Spec)
				if err != nil {
					return err
				}
				d.PlanHash = p.Status.PlanHash
				fmt.Fprintf(cmd.OutOrStdout(), "# plan %s\n%s", d.PlanHash, spec)
				if err := cli.Confirm(cmd, "Let "+p.Name+" act on this spec without a person?"); err != nil {
					return err
				}
			}
			if p, err = c.RecoveryPlans().Decide(cmd.Context(), p.Name, v1alpha1.RecoveryApprove, d); err == nil && !cli.WriteWaiting(cmd.OutOrStdout(), p) {
				fmt.Fprintf(cmd.OutOrStdout(), "%s is armed. `pentad recovery disarm %[1]s` ends that.\n", p.Name)
			}
			return refusedAsUsage(err)
		}),
	}
	cmd.Flags().StringVar(&d.PlanHash, "plan-hash", "", "approve the spec with this `hash`, without a question")
	cli.YesFlag(cmd)
	return cmd
}

func newRecoveryDisarmCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "disarm PLAN",
		Short: "Withdraw the standing approval of a plan",
		Args:  cli.ExactArgs("PLAN"),
		RunE: cli.Call(func(cmd *cobra.Command, c *client.Client, args []string) error {
			_, err := c.RecoveryPlans().Decide(cmd.Context(), args[0], v1alpha1.RecoveryRevoke, v1alpha1.RecoveryDecision{})
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "%s is disarmed: no drill begins, and its trigger doesn't fire. `pentad recovery list` shows what still runs.\n", args[0])
			}
			return refusedAsUsage(err)
		}),
	}
}
