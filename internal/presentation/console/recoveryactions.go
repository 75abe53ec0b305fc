package console

import (
	"context"
	"io"
	"net/http"
	"strings"

	"github.com/a-h/templ"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/recoveryexplain"
	"pentad.dev/pentad/unitization/recovery"
)

// prepareRun creates a Recovery, which changes nothing yet, and leads to its approval. Like `pentad recovery start`, it continues with a
// run that already serves the purpose.
func prepareRun(ctx context.Context, v *view) (*confirmation, error) {
	plan, err := v.Client().RecoveryPlans().Get(ctx, v.Param("name"), metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	spec := postedRunSpec(v)
	c := &confirmation{button: v.T("Review the moves"), back: plansPath + plan.Name}
	switch spec.Mode {
	case v1alpha1.SwitchoverDisaster, v1alpha1.SwitchoverPlanned, v1alpha1.SwitchoverDrill:
		c.command = commandLine("recovery", "start", plan.Name, "--mode", string(spec.Mode))
	case "Failback":
		spec.Mode, spec.Failback, c.command = v1alpha1.SwitchoverPlanned, true, commandLine("recovery", "failback", plan.Name)
	default:
		return nil, refuse(http.StatusBadRequest, v.T("The mode %q is unknown. Use the buttons on the plan's page.", spec.Mode))
	}
	c.title, c.body = runTitle(v, spec, plan.Spec.Evacuate), runForm(v, spec)
	c.do = func() error {
		runs := v.Client().Recoveries()
		all, err := runs.List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		r := recovery.Serving(all.Items, &spec)
		if r == nil {
			r = &v1alpha1.Recovery{ObjectMeta: metav1.ObjectMeta{Name: recovery.NextName(all.Items, plan.Name)}, Spec: spec}
			if _, err := runs.Create(ctx, r, metav1.CreateOptions{}); err != nil {
				return err
			}
		}
		if c.next = runsPath + r.Name; awaitsApproval(r) {
			c.next += "/approve"
		}
		return nil
	}
	return c, nil
}

func postedRunSpec(v *view) v1alpha1.RecoverySpec {
	stores := func(field string) []string {
		return strings.Fields(strings.NewReplacer(",", " ", "，", " ").Replace(v.Posted(field)))
	}
	spec := v1alpha1.RecoverySpec{
		Plan: v.Param("name"), Mode: v1alpha1.SwitchoverMode(v.Query("mode")), Reason: v.Posted("reason"),
		AcceptDataLoss: v.Posted("accept-data-loss") == "yes", WithoutStandby: stores("without-standby"),
	}
	for _, fact := range []v1alpha1.OldPrimaryFact{v1alpha1.OldPrimaryPoweredOff, v1alpha1.OldPrimaryBreakGlass} {
		for _, store := range stores(string(fact)) {
			spec.OldPrimaries = append(spec.OldPrimaries, v1alpha1.OldPrimary{Store: store, Fact: fact})
		}
	}
	return spec
}

func awaitsApproval(r *v1alpha1.Recovery) bool {
	return !r.Status.Phase.Ended() && !r.Status.Approval.Covers(r.Status.PlanHash)
}

func decisionLabel(v *view, decision string) string {
	return map[string]string{
		v1alpha1.RecoveryApprove: v.T("Approve"), v1alpha1.RecoveryRetry: v.T("Retry"), v1alpha1.RecoverySkip: v.T("Skip"), v1alpha1.RecoveryAbort: v.T("Abort"),
	}[decision]
}

// runDecision returns the action for a decision about a run, or about the step in the parameter "step".
func runDecision(decision string) action {
	return action{"create", "recoveries/" + decision, func(ctx context.Context, v *view) (*confirmation, error) {
		r, err := v.Client().Recoveries().Get(ctx, v.Param("name"), metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		d := v1alpha1.RecoveryDecision{Step: v.Query("step"), Reason: v.Posted("reason"), IgnorePrecheck: v.Posted("ignore-precheck") == "yes"}
		c := &confirmation{button: decisionLabel(v, decision), back: runsPath + r.Name, body: withWaiting(v, r, runDecisionBody(ctx, v, r, decision))}
		c.title = v.T("%s: %s", c.button, runTitle(v, r.Spec, r.Status.Evacuate))
		args := []string{"recovery", decision, r.Name}
		if d.Step != "" {
			c.title, args = v.T("%s step %s of %s", c.button, d.Step, r.Name), append(args, "--step", d.Step)
		}
		if decision == v1alpha1.RecoveryApprove {
			c.shown, d.PlanHash, args = r.Status.PlanHash, v.Posted("shown"), append(args, "--plan-hash", r.Status.PlanHash)
		} else {
			c.reason, args = true, append(args, "--reason", "TEXT")
		}
		// The abort of a running Disaster sends users back to the dead place, so it is as grave as the approval.
		if r.Spec.Mode == v1alpha1.SwitchoverDisaster && d.Step == "" && (decision == v1alpha1.RecoveryApprove || r.Status.Phase.Running()) {
			c.typed = evacuated(r.Status.Evacuate)
		}
		c.command, c.danger = commandLine(args...), c.typed != "" || decision == v1alpha1.RecoveryAbort
		c.do = func() error {
			_, err := v.Client().Recoveries().Decide(ctx, r.Name, decision, d)
			return err
		}
		return c, nil
	}}
}

// runDecisionBody reads the checks only when it is rendered, so they never delay a decision.
func runDecisionBody(ctx context.Context, v *view, r *v1alpha1.Recovery, decision string) templ.ComponentFunc {
	return func(rendering context.Context, w io.Writer) error {
		return runInView(v, recoveryexplain.Explain(ctx, v.Client(), r), decision).Render(rendering, w)
	}
}
