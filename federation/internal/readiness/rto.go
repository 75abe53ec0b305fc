package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/unitization/recovery"
)

// defaultPermit is the lifetime of permits in an estate without a Unitization.
const defaultPermit = 5 * time.Second

// triggerDelay is how much longer than silentFor a trigger takes: a new leader begins to count, and then waits for processes to reconnect.
const triggerDelay = 10 * time.Second

func (c *checker) checkRTO() string {
	permits, work, missing := c.stageTimes()
	least, basis := permits, fmt.Sprintf("%s for permits to end", permits)
	t := c.plan.Spec.Trigger
	if t != nil && t.SilentFor != nil {
		fires := t.SilentFor.Duration + triggerDelay
		least, basis = least+fires, fmt.Sprintf("%s until the trigger fires, %s", fires, basis)
	}
	for s := range c.Lookup.Stores() {
		if c.needsConfirmation(s) {
			missing = append(missing, "store "+s.Name+" waits for a person")
		}
	}
	if slices.ContainsFunc(c.Findings, func(f answers.PlanFinding) bool { return f.Light == red && f.Check != "rpo" }) {
		missing = append(missing, "a check is red")
	}
	goal := duration(c.plan.Spec.Objectives.RTO)
	c.RTO = answers.Expectation{Objective: goal, Basis: "at least " + basis + "; " + few(missing)}
	if permits == 0 {
		c.RTO.Basis = few(missing)
	} else if len(missing) == 0 {
		c.RTO.Expected = new(least + work)
		c.RTO.Basis = fmt.Sprintf("%s, and %s for the steps as in the last run; add any time that a person needs to approve", basis, work)
	}
	switch {
	case goal == nil:
	case least > *goal:
		c.add(red, "", fmt.Sprintf("the objective is %s, but a Disaster needs %s", *goal, basis),
			"put switchovers into one stage, shorten the permits or trigger.silentFor, or raise spec.objectives.rto")
	case len(missing) > 0:
		c.add(yellow, "", "there is no expected time: "+few(missing), "remove these causes; a run in the mode Drill measures the steps")
	case least+work > *goal:
		c.add(yellow, "", fmt.Sprintf("the expected %s exceed the objective of %s", least+work, *goal), "put slow steps after the switchovers, and drill again")
	}
	return within(c.RTO)
}

// stageTimes adds up the stages until the last move: the waits for permits, and what the steps took besides in the plan's last run.
func (c *checker) stageTimes() (permits, work time.Duration, missing []string) {
	moves := func(s v1alpha1.StepStatus) bool { return len(s.Plan)+len(s.StorePlan) > 0 }
	var end int32
	for _, s := range c.run.Steps {
		if moves(s) {
			end = s.Stage
		}
	}
	if end == 0 {
		return 0, 0, []string{"no step would move shards or stores"}
	}
	last, waits, totals := recovery.LastDeparture(c.Lookup, c.Name), map[int32]time.Duration{}, map[int32]time.Duration{}
	for _, s := range c.run.Steps {
		if !moves(s) && (s.Stage >= end || slices.Contains([]string{v1alpha1.StepScale, v1alpha1.StepDrain, v1alpha1.StepSwitchover}, s.Type())) {
			continue
		}
		var wait, took time.Duration
		if moves(s) {
			wait = c.permit()
		}
		var before *v1alpha1.StepStatus
		if last != nil {
			before = last.Status.Step(s.Name)
		}
		switch {
		case s.Approval != nil:
			missing = append(missing, "step "+s.Name+" waits for a person")
		case before == nil || before.Phase != v1alpha1.StepDone || before.StartedAt == nil || before.EndedAt == nil ||
			before.Hook != s.Hook || moves(*before) != moves(s) || !samePrimaries(before.StorePlan, s.StorePlan):
			missing = append(missing, "step "+s.Name+" is not measured")
		default:
			took = before.EndedAt.Sub(before.StartedAt.Time)
			if slices.ContainsFunc(last.Status.Switchovers, func(r v1alpha1.SwitchoverRecord) bool { return r.Name == before.Object && r.WaitedOut }) {
				took -= wait
			}
		}
		waits[s.Stage], totals[s.Stage] = max(waits[s.Stage], wait), max(totals[s.Stage], wait+max(took, 0))
	}
	for stage, wait := range waits {
		permits, work = permits+wait, work+totals[stage]-wait
	}
	return permits, work.Round(time.Millisecond), missing
}

// permit returns how long a Disaster waits: the longest permit of any Unitization, also of one that doesn't move.
func (c *checker) permit() (longest time.Duration) {
	for _, m := range c.Ownership.Maps {
		longest = max(longest, m.Permit)
	}
	return cmp.Or(longest, defaultPermit)
}

func duration(d *metav1.Duration) *time.Duration {
	if d == nil {
		return nil
	}
	return new(d.Duration)
}

// within returns the green finding for a figure, or an empty string if there is nothing to compare.
func within(e answers.Expectation) string {
	if e.Expected == nil || e.Objective == nil {
		return ""
	}
	return fmt.Sprintf("the expected %s are within the objective of %s", *e.Expected, *e.Objective)
}

// samePrimaries reports whether two plans move the same primaries. It ignores the risks that only a Disaster has.
func samePrimaries(a, b []v1alpha1.PlannedStore) bool {
	return slices.EqualFunc(a, b, func(a, b v1alpha1.PlannedStore) bool {
		return a.Store == b.Store && a.Primary == b.Primary && a.ToPrimary == b.ToPrimary
	})
}
