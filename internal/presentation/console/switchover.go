package console

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/a-h/templ"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/internal/presentation/recoveryreport"
	"pentad.dev/pentad/internal/presentation/timeline"
)

func summarizeSwitchover(v *view, o *v1alpha1.Switchover) runSummary {
	phase := o.Status.Phase
	s := runSummary{
		name: o.Name, path: switchoversPath + o.Name, title: v.T("Switchover (%s)", modeWord(v, o.Spec.Mode)), created: o.CreationTimestamp.Time,
		tone: neutral, state: v.Word(string(phase)), message: o.Status.Message, running: phase.Running(),
	}
	switch {
	case o.Spec.DryRun:
		s.state = v.T("Dry run")
	case phase == v1alpha1.PhasePlanned:
		s.tone, s.state, s.waiting = warn, v.T("Awaits approval"), true
	case s.running:
		s.tone = busy
	case phase == v1alpha1.PhaseDone && reason.OfStatus(s.message) == reason.Unserved:
		s.tone, s.state = warn, v.T("Done, with problems")
	case phase == v1alpha1.PhaseDone:
		s.tone = good
	}
	return s
}

func showSwitchover(v *view) (templ.Component, error) {
	s, err := object[*v1alpha1.Switchover](v, v.Param("name"))
	if err != nil {
		return nil, err
	}
	key := s.Name + " " + string(s.Status.Phase) // the explanation of an earlier phase would contradict the page
	return withWaiting(v, s, switchoverPage(v, s, orUnexplained(read(v, key, func(ctx context.Context, c *client.Client) (*answers.Explanation, error) {
		return c.ExplainSwitchover(ctx, s.Name)
	})))), nil
}

func orUnexplained(e *answers.Explanation, err error) *answers.Explanation {
	if err != nil {
		return &answers.Explanation{Details: []string{"the checks are unknown: " + err.Error()}}
	}
	return e
}

// switchoverChart returns nil until the switchover has closed something.
func switchoverChart(v *view, s *v1alpha1.SwitchoverStatus) *timeline.Chart {
	i := slices.IndexFunc(s.History, func(h v1alpha1.PhaseTime) bool { return h.Phase == v1alpha1.PhaseFrozen })
	if i < 0 {
		return nil
	}
	c, zero := &timeline.Chart{}, s.History[i].Time.Time
	recoveryreport.AddSwitchover(c, s, zero)
	if s.Phase.Ended() {
		c.Margin = c.End / 4
	} else if !v.Old() {
		c.End = max(c.End, v.Now.Sub(zero))
	}
	return c
}

// switchoverDecision returns the action "approve" or "abort".
func switchoverDecision(decision string) action {
	return action{"create", "switchovers/" + decision, func(ctx context.Context, v *view) (*confirmation, error) {
		api := v.Client().Switchovers()
		s, err := api.Get(ctx, v.Param("name"), metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		c := &confirmation{button: decisionLabel(v, decision), back: switchoversPath + s.Name}
		c.title = v.T("%s: %s", c.button, s.Name+" · "+modeWord(v, s.Spec.Mode))
		c.body = templ.ComponentFunc(func(rendering context.Context, w io.Writer) error {
			return withWaiting(v, s, switchoverInView(v, s, orUnexplained(v.Client().ExplainSwitchover(ctx, s.Name)), decision)).Render(rendering, w)
		})
		if s.Spec.Mode == v1alpha1.SwitchoverDisaster && (decision == "approve" || s.Status.Phase.Running()) {
			c.typed, c.danger = cmp.Or(evacuated(*cmp.Or(s.Spec.Evacuate, &v1alpha1.Evacuation{})), s.Name), true
		}
		if decision == "approve" {
			c.shown, c.command = s.Status.PlanHash, commandLine("switchover", decision, s.Name, "--plan-hash", s.Status.PlanHash)
		} else {
			c.reason, c.danger, c.command = true, true, commandLine("switchover", decision, s.Name, "--reason", "TEXT")
		}
		c.do = func() (err error) {
			switch {
			case decision == "abort":
				_, err = api.Abort(ctx, s.Name, v.Posted("reason"))
			case v.Posted("ignore-precheck") == "yes":
				_, err = api.ApproveIgnoringPrecheck(ctx, s.Name, v.Posted("shown"))
			default:
				_, err = api.Approve(ctx, s.Name, v.Posted("shown"))
			}
			return err
		}
		return c, nil
	}}
}
