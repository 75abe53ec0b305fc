package rollout

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Legal returns why the leader must not replace old by next. It checks all that can be known without reports. incarnation is that of the
// replicated state.
func Legal(old, next *v1alpha1.ApplicationStatus, incarnation string) error {
	restored := next.Incarnation != incarnation
	switch {
	case next.Incarnation != old.Incarnation && (restored || old.Rollout != nil) && len(Distrusted(old)) == 0:
		return errors.New("after a restore, only an operator lets a rollout go on")
	case slices.ContainsFunc(next.Confirmed, func(name string) bool { return !slices.Contains(old.Confirmed, name) }):
		return errors.New("only an operator confirms a removal")
	}
	if err := cmp.Or(legalRelease(old, next, restored), legalPosition(old, next)); err != nil {
		return err
	}
	for i, a := range next.Clusters {
		was := assignmentOf(old, a.Cluster)
		switch {
		case i > 0 && next.Clusters[i-1].Cluster >= a.Cluster:
			return errors.New("clusters must be sorted, each once")
		case restored && same(a, v1alpha1.Assignment{Cluster: a.Cluster}):
		case (old.Incarnation != incarnation || slices.Contains(Distrusted(old), a.Cluster)) && !same(a, was):
			return fmt.Errorf("cluster %s: after a restore, an Assignment changes only after a confirmation", a.Cluster)
		default:
			if err := legalAssignment(old, next, was, a); err != nil {
				return fmt.Errorf("cluster %s: %w", a.Cluster, err)
			}
		}
	}
	return nil
}

func legalRelease(old, next *v1alpha1.ApplicationStatus, restored bool) error {
	at := old.Rollout
	finishing := at != nil && old.Phase == v1alpha1.ApplicationRollingOut && int(at.Step) == len(at.Steps)-1 && approved(at)
	switch {
	case next.Releases != old.Releases && (next.Releases != old.Releases+1 || next.Release.Number != next.Releases || next.Phase != v1alpha1.ApplicationChecking):
		return errors.New("a new release gets the next number, and begins with dry runs")
	case next.Releases == old.Releases && next.Release != old.Release && next.Release != old.LastGood:
		return errors.New("of the earlier releases, only the last good one can return")
	case next.LastGood != old.LastGood && !(finishing && next.LastGood == old.Release) && !(restored && next.LastGood.Number == 0):
		return errors.New("a release becomes good only in its last step")
	case next.Release == old.Release && (old.Failure != "" && next.Failure == "" || at == nil && next.Rollout != nil):
		return errors.New("only an operator retries a release")
	case next.Rollout == nil && (next.Failure == "") != (next.Release == next.LastGood),
		next.Phase == v1alpha1.ApplicationRolledOut && next.Release != next.LastGood:
		return errors.New("after its rollout, a release is either good or Bad")
	}
	return nil
}

// BeginsStep reports whether next is in a later step of a rollout than old.
func BeginsStep(old, next *v1alpha1.ApplicationStatus) bool {
	from, to := old.Rollout, next.Rollout
	return from != nil && to != nil && (to.Step > from.Step || len(to.Steps) > len(from.Steps))
}

func approved(at *v1alpha1.RolloutState) bool {
	return !at.Steps[at.Step].Approval || at.ApprovedBy != ""
}

func legalPosition(old, next *v1alpha1.ApplicationStatus) error {
	from, to := old.Rollout, next.Rollout
	if from == nil || old.Release != next.Release {
		from = &v1alpha1.RolloutState{}
	}
	sameStep := func(a, b v1alpha1.PlannedStep) bool {
		return same(a.RolloutStep, b.RolloutStep) && same(a.Clusters, b.Clusters)
	}
	switch {
	case to == nil:
	case next.Phase != phaseOf(to):
		return fmt.Errorf("the phase must be %s", phaseOf(to))
	case from.Paused != "" && !same(from, to):
		return errors.New("only an operator ends a pause")
	case to.Activity == checking && len(to.Steps) == 0 && to.Step == 0 && to.ApprovedBy == "":
	case to.Step < from.Step || to.Step > from.Step+1 || int(to.Step) >= len(to.Steps) || to.Stage < 0:
		return errors.New("steps must run one after another")
	case len(from.Steps) > 0 && !slices.EqualFunc(from.Steps, to.Steps, sameStep):
		return errors.New("the steps are fixed")
	case to.ApprovedBy != "" && (to.ApprovedBy != from.ApprovedBy || to.Step != from.Step),
		to.Activity != approving && !approved(to),
		to.Step > from.Step && to.Steps[from.Step].Approval && from.ApprovedBy == "":
		return errors.New("only an operator approves a step")
	}
	return nil
}

func legalAssignment(old, next *v1alpha1.ApplicationStatus, was, a v1alpha1.Assignment) error {
	at, step := next.Rollout, stepOf(next.Rollout, a.Cluster)
	reached := at != nil && at.Paused == "" && (step < at.Step || step == at.Step && approved(at))
	allowed := func(had, v *v1alpha1.Variant) bool {
		return v == nil || v.ReleaseRef == releaseOf(had) || v.ReleaseRef == next.LastGood || reached && v.ReleaseRef == next.Release
	}
	switch {
	case !allowed(was.Run, a.Run) || !allowed(was.Canary, a.Canary):
		return errors.New("a release that isn't good yet must wait for the cluster's step")
	case a.Weight < 0 || a.Weight > 100 || a.Weight > was.Weight && (!reached || a.Canary == nil || !same(a.Canary, was.Canary)):
		return errors.New("a weight rises only for a canary that has its pods already, and at most to 100")
	case was.Weight > 0 && releaseOf(a.Canary) != releaseOf(was.Canary):
		return errors.New("a canary must lose its weight before it goes")
	case a.Canary != nil && a.Run == nil:
		return errors.New("a canary needs a release beside it")
	case a.Remove && !was.Remove && (slices.Contains(old.Unconfirmed, a.Cluster) || slices.Contains(next.Unconfirmed, a.Cluster)):
		return errors.New("the removal waits for a confirmation")
	}
	return nil
}
