// Package recoveryexplain collects what the approver of a Recovery must see, for the command line and the console.
package recoveryexplain

import (
	"context"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/recovery"
)

// Explanation is the answer of pentad recovery explain.
type Explanation struct {
	Recovery *v1alpha1.Recovery     `json:"recovery"`
	Steps    []answers.RecoveryStep `json:"steps"`
	// Findings are the problems in the plan's check, without warnings that only help to prepare. Only a run that is about to leave has them.
	Findings []answers.PlanFinding `json:"findings,omitempty"`
	// Details says what running switchovers wait for, and what could not be read.
	Details []string `json:"details,omitempty"`
}

// Explain adds the servers' present checks to a run. It never fails, and takes at most 5 s, because an approval may wait for it.
func Explain(ctx context.Context, c *client.Client, r *v1alpha1.Recovery) Explanation {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	// In a disaster, each answer may wait for a dead server. So both are requested at once.
	var asking sync.WaitGroup
	var findings []answers.PlanFinding
	var errReadiness error
	if r.Status.Phase == v1alpha1.RecoveryPlanned && !r.Spec.Failback {
		asking.Go(func() { findings, errReadiness = readiness(ctx, c, r.Spec.Plan) })
	}

	e, problems := Explanation{Recovery: r}, map[string][]string{}
	found, err := c.Recoveries().Explain(ctx, r.Name)
	for apierrors.IsNotFound(err) && backoff.Sleep(ctx, 50*time.Millisecond) { // this server may not have applied the creation yet
		found, err = c.Recoveries().Explain(ctx, r.Name)
	}
	if err != nil {
		e.Details, found = append(e.Details, "the prechecks are unknown: "+err.Error()), &answers.Recovery{}
	} else if found.Leaderless {
		e.Details = append(e.Details, "server "+found.Server+" knows no leader, so this may be outdated: see `pentad status`")
	}
	for _, s := range found.Steps {
		problems[s.Name] = s.Problems
	}
	// The steps come from the object, because an approval carries the object's hash.
	for _, s := range r.Status.Steps {
		e.Steps = append(e.Steps, answers.RecoveryStep{
			Name: s.Name, Stage: s.Stage, Does: recovery.Describe(&s, r.Spec.Failback), Phase: string(s.Phase), Message: s.Message, Problems: problems[s.Name],
		})
		if s.Type() == v1alpha1.StepSwitchover && s.Phase == v1alpha1.StepRunning && s.Object != "" {
			if waiting, err := c.ExplainSwitchover(ctx, s.Object); err == nil {
				e.Details = append(e.Details, waiting.Details...)
			}
		}
	}

	asking.Wait()
	if errReadiness != nil {
		e.Details = append(e.Details, "the plan's readiness is unknown: "+errReadiness.Error())
	}
	e.Findings = findings
	return e
}

// readiness returns the findings of a plan that matter to the approver of a run.
func readiness(ctx context.Context, c *client.Client, plan string) ([]answers.PlanFinding, error) {
	ready, err := c.RecoveryPlans().Explain(ctx, plan)
	if err != nil {
		return nil, err
	}

	return slices.DeleteFunc(ready.Findings, func(f answers.PlanFinding) bool {
		return f.Light == answers.Green || f.Light == answers.Yellow && slices.Contains([]string{"drill", "rto", "rpo", "calls"}, f.Check)
	}), nil
}

// Moves returns the moves of all steps and the accepted risks, as one Switchover.
func Moves(r *v1alpha1.Recovery) *v1alpha1.Switchover {
	all := &v1alpha1.Switchover{
		Spec:   v1alpha1.SwitchoverSpec{AcceptDataLoss: r.Spec.AcceptDataLoss, WithoutStandby: r.Spec.WithoutStandby, OldPrimaries: r.Spec.OldPrimaries},
		Status: v1alpha1.SwitchoverStatus{PlanHash: r.Status.PlanHash},
	}
	for _, s := range r.Status.Steps {
		all.Status.Plan, all.Status.StorePlan = append(all.Status.Plan, s.Plan...), append(all.Status.StorePlan, s.StorePlan...)
	}
	return all
}
