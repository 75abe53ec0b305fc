package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Decision is an action of an operator.
type Decision struct {
	// Action is a subresource of an Application.
	Action, By, Reason string
	// Incarnation is that of the replicated state.
	Incarnation string
	At          time.Time
}

// Declare marks the status of a new or changed spec, so that nobody takes the conditions of the old spec for its own.
func Declare(app *v1alpha1.Application, at time.Time) {
	app.Status.Message = "the spec waits for the leader"
	setConditions(app, &app.Status, summary{ready: metav1.ConditionFalse, reason: "Declared"}, at)
}

// Stall returns the present status with a reason why the leader can't go on.
func Stall(app *v1alpha1.Application, why string, now time.Time) *v1alpha1.ApplicationStatus {
	s := app.Status
	s.Message = why
	setConditions(app, &s, summary{ready: metav1.ConditionUnknown, reason: "Error", stalled: true}, now)
	return &s
}

// Decide writes a decision into the status. The Assignments follow in the leader's next step.
func Decide(app *v1alpha1.Application, d Decision) error {
	s, said := app.Status.DeepCopy(), join(": ", d.Action+" by "+d.By, d.Reason)
	if (s.Incarnation != d.Incarnation || len(Distrusted(s)) > 0) && d.Action != v1alpha1.ApplicationConfirm {
		return fmt.Errorf("the estate was restored from a backup: check the spec, and run %s first", command(app, v1alpha1.ApplicationConfirm))
	}
	switch at := s.Rollout; d.Action {
	case v1alpha1.ApplicationApprove:
		if at == nil || at.Activity != approving && at.ApprovedBy == "" {
			return errors.New("no step waits for an approval")
		}
		at.ApprovedBy = cmp.Or(at.ApprovedBy, shorten(d.By), "unknown")
	case v1alpha1.ApplicationPause:
		if at == nil {
			return errors.New("there is no rollout to pause")
		}
		pause(s, cmp.Or(at.Paused, said))
	case v1alpha1.ApplicationResume:
		if at == nil {
			return errors.New("there is no rollout to resume")
		}
		at.Paused = ""
		s.Phase = phaseOf(at)
	case v1alpha1.ApplicationRollback:
		if err := rollBack(s, said); err != nil {
			return err
		}
	case v1alpha1.ApplicationRetry:
		if s.Failure != "" {
			begin(s, d.At)
		} else if at == nil || at.Paused != "" {
			return errors.New("only a Bad release can be retried")
		}
	case v1alpha1.ApplicationConfirm:
		if s.ObservedGeneration != app.Generation {
			return errors.New("the leader hasn't read the latest spec yet: try again")
		}
		if s.Incarnation == d.Incarnation && len(s.Unconfirmed)+len(s.Confirmed) == 0 {
			return errors.New("nothing waits for a confirmation")
		}
		endDistrust(s)
		s.Incarnation, s.Unconfirmed, s.Confirmed = d.Incarnation, nil, slices.Concat(s.Confirmed, s.Unconfirmed)
	}
	if Decides(app.Status, *s) {
		s.Message = said
		setConditions(app, s, summary{ready: metav1.ConditionFalse, reason: "Decided", stalled: s.Failure != "" || s.Phase == v1alpha1.ApplicationPaused}, d.At)
		app.Status = *s
	}
	return nil
}

func rollBack(s *v1alpha1.ApplicationStatus, why string) error {
	if s.Release == s.LastGood {
		if s.PreviousGood.Number == 0 {
			return errors.New("there is no earlier good release: apply the resources that should run")
		}
		s.LastGood, s.PreviousGood = s.PreviousGood, v1alpha1.ReleaseRef{}
	}
	if s.Failure == "" {
		fail(s, why)
	}
	return nil
}

// phaseOf returns the phase of an application during a rollout.
func phaseOf(at *v1alpha1.RolloutState) v1alpha1.ApplicationPhase {
	switch {
	case at.Paused != "":
		return v1alpha1.ApplicationPaused
	case at.Activity == checking:
		return v1alpha1.ApplicationChecking
	}
	return v1alpha1.ApplicationRollingOut
}
