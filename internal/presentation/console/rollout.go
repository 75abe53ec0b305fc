package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/a-h/templ"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/rollout"
	"pentad.dev/pentad/internal/foundation/reason"
)

func showApplication(v *view) (templ.Component, error) {
	name := v.Param("name")
	o, err := object[*v1alpha1.Application](v, name)
	if err != nil {
		return nil, err
	}
	found, err := read(v, name, func(ctx context.Context, c *client.Client) (*answers.OneApplication, error) {
		return c.Applications().State(ctx, name)
	})
	if err != nil {
		return nil, err
	}
	clusters := slices.DeleteFunc(sortedByTone(found.Clusters, appClusterTone), func(c answers.ApplicationCluster) bool {
		return !v.Matches(c.Cluster, c.Center)
	})
	return withWaiting(v, o, applicationPage(v, o, newAppRow(o, found.Application), found.About, paginate(v, clusters))), nil
}

// appDecision is an action of an Application, with the label and the class of its button.
type appDecision struct{ action, label, class string }

func appDecisions() []appDecision {
	return []appDecision{
		{v1alpha1.ApplicationApprove, msg("Approve"), "primary"},
		{v1alpha1.ApplicationPause, msg("Pause"), ""},
		{v1alpha1.ApplicationResume, msg("Resume"), "primary"},
		{v1alpha1.ApplicationRetry, msg("Retry"), ""},
		{v1alpha1.ApplicationRollback, msg("Roll back"), "danger"},
	}
}

// appAfter tries an action on a copy, with the servers' own rules. It returns nil if they refuse it, or if it changes nothing.
func appAfter(o *v1alpha1.Application, action string) *v1alpha1.ApplicationStatus {
	before := o.Status
	before.Clusters = nil // decisions don't read the assignments, and copying them is slow
	trial := &v1alpha1.Application{ObjectMeta: o.ObjectMeta, Status: before}
	if rollout.Decide(trial, rollout.Decision{Action: action, Incarnation: before.Incarnation}) != nil || !rollout.Decides(before, trial.Status) {
		return nil
	}
	return &trial.Status
}

func (d appDecision) prepare(ctx context.Context, v *view) (*confirmation, error) {
	o, err := v.Client().Applications().Get(ctx, v.Param("name"), metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	after := appAfter(o, d.action)
	if after == nil {
		return nil, refuse(http.StatusConflict, v.T("This action does not apply now: %s", o.Status.Message))
	}
	release := strconv.FormatInt(o.Status.Release.Number, 10)
	shown := fmt.Sprintf("%s/%s/%d", o.UID, release, after.LastGood.Number)
	if d.action == v1alpha1.ApplicationApprove {
		shown += fmt.Sprintf("/%d/%d", after.Rollout.Step, after.Rollout.Since.Unix())
	}
	undoes := d.action == v1alpha1.ApplicationRollback
	return &confirmation{
		title: v.Word(d.label) + " " + o.Name, button: v.Word(d.label), body: withWaiting(v, o, appConfirmation(v, o, d.effect(v, after))), shown: shown,
		danger: undoes, reason: undoes, command: commandLine("app", d.action, o.Name, "--release", release), back: "/applications/" + o.Name,
		do: func() error {
			_, err := v.Client().Applications().Decide(ctx, o.Name, d.action, v1alpha1.ApplicationDecision{Release: release, Reason: v.Posted("reason")})
			return err
		},
	}, nil
}

func (d appDecision) effect(v *view, after *v1alpha1.ApplicationStatus) string {
	switch release := releaseNumber(after.Release.Number); {
	case d.action == v1alpha1.ApplicationApprove:
		return v.T("Step %d may give release %s to its clusters.", after.Rollout.Step+1, release)
	case d.action == v1alpha1.ApplicationPause:
		return v.T("The rollout of release %s stops where it is.", release)
	case d.action == v1alpha1.ApplicationResume:
		return v.T("The rollout of release %s goes on.", release)
	case d.action == v1alpha1.ApplicationRetry:
		return v.T("Release %s is rolled out again, from the first step.", release)
	case after.LastGood.Number == 0:
		return v.T("Release %s is marked Bad. There is no good release, so the clusters keep what they have.", release)
	default:
		return v.T("Release %s is marked Bad, and all clusters return to release %s.", release, releaseNumber(after.LastGood.Number))
	}
}

func rolloutStepState(v *view, at *v1alpha1.RolloutState, i int) (tone, string) {
	switch {
	case i > int(at.Step):
		return neutral, v.T("Pending")
	case i < int(at.Step) && len(at.Steps[i].Skipped) > 0:
		return warn, v.T("Partly done")
	case i < int(at.Step):
		return good, v.T("Done")
	case at.Paused != "":
		return warn, v.T("Paused")
	case at.Steps[i].Approval && at.ApprovedBy == "":
		return warn, v.T("Waits for approval")
	}
	return busy, v.Word(at.Activity)
}

// rolloutStages describes what a step does, in order.
func rolloutStages(v *view, step v1alpha1.RolloutStep) string {
	var stages []string
	if step.Approval {
		stages = append(stages, v.T("approval"))
	}
	for _, percent := range step.Traffic {
		stages = append(stages, v.T("%d%% of calls", percent))
	}
	for _, partition := range step.Partitions {
		stages = append(stages, v.T("partition %d", partition))
	}
	return strings.Join(append(stages, v.T("all pods")), " → ")
}

// rolloutCheckState is never good, because the status names only a check that has failed, or that holds the rollout.
func rolloutCheckState(v *view, s *v1alpha1.ApplicationStatus, i int) (tone, string) {
	switch reason.OfRolloutCheck(i, s.Failure, s.Message) {
	case reason.CheckFailed:
		return bad, v.T("Failed")
	case reason.CheckHolds:
		return unknown, v.T("Unknown")
	}
	return neutral, v.T("Nothing reported")
}
