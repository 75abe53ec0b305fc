package rollout

import (
	"fmt"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
)

// The values of RolloutState.Activity, in their order. Each stage of a step repeats updating and soaking.
const (
	checking  = "Checking"
	approving = "AwaitingApproval"
	pulling   = "Pulling"
	updating  = "Updating"
	soaking   = "Soaking"
	draining  = "Draining"
)

// begin starts the rollout of the newest release.
func begin(s *v1alpha1.ApplicationStatus, now time.Time) {
	s.Phase, s.Failure, s.Rollout = v1alpha1.ApplicationChecking, "", &v1alpha1.RolloutState{}
	s.Message = fmt.Sprintf("release %d waits for the dry runs", s.Release.Number)
	enter(s.Rollout, checking, now)
}

func enter(at *v1alpha1.RolloutState, activity string, now time.Time) {
	at.Activity, at.Since = activity, metav1.NewTime(now.UTC().Truncate(time.Second))
}

// AwaitsReports reports whether only reports, silence or the deadline can end a rollout's present activity, and no shorter timer.
func AwaitsReports(s *v1alpha1.ApplicationStatus) bool {
	hasCanary := func(a v1alpha1.Assignment) bool { return a.Canary != nil }
	return s.Rollout != nil && slices.Contains([]string{checking, pulling, updating}, s.Rollout.Activity) &&
		!slices.ContainsFunc(s.Clusters, hasCanary)
}

// fail gives the newest release up.
func fail(s *v1alpha1.ApplicationStatus, why string) {
	s.Phase, s.Failure, s.Rollout = v1alpha1.ApplicationRollingBack, shorten(why), nil
}

func pause(s *v1alpha1.ApplicationStatus, why string) {
	s.Phase, s.Rollout.Paused = v1alpha1.ApplicationPaused, shorten(why)
}

// stepOf returns the index of a cluster's step. A cluster without one comes after all steps.
func stepOf(at *v1alpha1.RolloutState, cluster string) int32 {
	if at != nil {
		for i, step := range at.Steps {
			if slices.Contains(step.Clusters, cluster) {
				return int32(i)
			}
		}
	}
	return math.MaxInt32
}

// advance goes through the activities that are complete, at most to the start of the next step.
func (r *run) advance() {
	s := r.status
	step := s.Rollout.Step
	waits, passed := r.attempt()
	for passed && s.Rollout != nil && s.Rollout.Step == step {
		waits, passed = r.attempt()
	}
	at := s.Rollout
	switch {
	case at == nil:
		return
	case at.Paused != "":
		r.stalled, waits = "Paused", at.Paused+": run "+command(r.app, v1alpha1.ApplicationResume)
	case at.Activity == approving && at.ApprovedBy == "" && !r.held():
		waits = "run " + command(r.app, v1alpha1.ApplicationApprove)
	}
	s.Message = join("; ", join(": ", r.position(), waits), r.omissions())
}

// attempt ends the present activity if it is complete. Otherwise it says what the rollout waits for.
func (r *run) attempt() (waits string, passed bool) {
	s, at := r.status, r.status.Rollout
	present, absent := r.participants()
	clock := r.watch.clockFor(s, present, r.Now)
	if r.held() || len(r.placed()) == 0 {
		r.watch.clock.position = ""
		if r.held() {
			return "switchover " + r.Switchover + " holds the rollout", false
		}
		return "", false
	}
	if at.Activity != checking && at.Activity != pulling {
		if why := r.failure(); why != "" {
			fail(s, why)
			return "", false
		}
	}
	if at.Paused == "" && len(r.app.Spec.Rollout.Checks) > 0 && slices.ContainsFunc(r.placed(), r.setBack) {
		begin(s, r.Now)
		return "a switchover has moved calls to an earlier step, so the rollout starts again", false
	}
	l := r.worst(present)
	if len(present) == 0 {
		l = r.worst(absent)
	}
	if at.Activity == soaking && len(present) > 0 {
		l = r.soak(clock, present, l)
	}
	switch {
	case s.Rollout == nil || at.Paused != "":
	case at.Activity == approving && at.ApprovedBy == "":
	case len(present)+len(absent) == 0 && len(at.Steps[at.Step].Clusters) > 0:
		begin(s, r.Now)
		pause(s, fmt.Sprintf("all clusters of step %d have left the placement, so the rollout must start again", at.Step+1))
	case l.kind == noLag && r.Freeze != "" && (at.Activity == checking || at.Activity == draining && int(at.Step)+1 < len(at.Steps)):
		r.watch.clock.position = "" // the wait doesn't count against the deadline
		return "the next step waits, because " + r.Freeze, false
	case l.kind == noLag || at.Activity == approving:
		r.pass(present, absent)
		return "", true
	default:
		r.enforceDeadline(clock, l)
	}
	return l.text, false
}

// setBack reports whether a switchover has taken the release from a cluster that has passed its step, and that gets calls now. It may have
// passed as a standby, and the remaining steps may have only standbys, so no check would ever see a call.
func (r *run) setBack(m *member) bool {
	at := r.status.Rollout
	step := stepOf(at, m.has.Cluster)
	return step < at.Step && !m.Idle && m.has.Run != nil && m.has.Run.ReleaseRef == r.status.LastGood &&
		!slices.Contains(at.Steps[step].Skipped, m.has.Cluster)
}

// participants returns the placed clusters of the present step, or all of them during the dry runs.
func (r *run) participants() (present, absent []*member) {
	at := r.status.Rollout
	for _, m := range r.placed() {
		switch {
		case at.Activity != checking && stepOf(at, m.has.Cluster) != at.Step:
		case m.absent:
			absent = append(absent, m)
		default:
			present = append(present, m)
		}
	}
	return present, absent
}

func (r *run) enforceDeadline(c *clock, l lag) {
	at, deadline := r.status.Rollout, r.deadline()
	overdue := r.Now.Sub(c.began)-c.exempt >= deadline && l.kind != maturing
	switch {
	case l.kind == blocked && (!overdue || at.Activity == checking):
		r.stalled = "Refused"
	case !overdue:
	case at.Activity == checking: // nothing has changed, so the rollout may go on by itself
		r.stalled = "Overdue"
	case l.kind >= unready:
		fail(r.status, fmt.Sprintf("not ready within %s: %s", deadline, l.text))
	default:
		pause(r.status, fmt.Sprintf("paused after %s: %s", deadline, l.text))
	}
}

// pass ends the present activity.
func (r *run) pass(present, absent []*member) {
	s, at := r.status, r.status.Rollout
	if at.Activity == checking {
		s.Phase, at.Steps = v1alpha1.ApplicationRollingOut, r.plan()
		r.beginStep(0)
		return
	}
	step := &at.Steps[at.Step]
	switch {
	case at.Activity == approving:
		enter(at, pulling, r.Now)
	case at.Activity == pulling:
		enter(at, updating, r.Now)
	case at.Activity == updating && len(present) > 0 && (int(at.Stage) >= len(step.Traffic) || slices.ContainsFunc(present, hasCanary)):
		enter(at, soaking, r.Now)
	case int(at.Stage) < len(step.Traffic)+len(step.Partitions):
		at.Stage++
		enter(at, updating, r.Now)
	case at.Activity != draining:
		enter(at, draining, r.Now)
	case int(at.Step)+1 < len(at.Steps):
		step.Skipped = names(absent)
		r.beginStep(at.Step + 1)
	default:
		s.Phase, s.Rollout, s.PreviousGood, s.LastGood = v1alpha1.ApplicationRolledOut, nil, s.LastGood, s.Release
	}
}

func hasCanary(m *member) bool { return m.has.Canary != nil }

// plan gives each placed cluster its step. An empty step stays if others follow it, so that its approval isn't lost.
func (r *run) plan() (steps []v1alpha1.PlannedStep) {
	rest := names(r.placed())
	for _, declared := range r.app.Spec.Rollout.Steps {
		if len(rest) == 0 {
			break
		}
		step := v1alpha1.PlannedStep{RolloutStep: declared}
		for _, name := range r.Select(declared.In) {
			if i := slices.Index(rest, name); i >= 0 {
				step.Clusters, rest = append(step.Clusters, name), slices.Delete(rest, i, i+1)
			}
		}
		steps = append(steps, step)
	}
	if len(rest) > 0 {
		steps = append(steps, v1alpha1.PlannedStep{Clusters: rest})
	}
	return steps
}

func (r *run) beginStep(index int32) {
	at := r.status.Rollout
	at.Step, at.Stage, at.ApprovedBy = index, 0, ""
	enter(at, pulling, r.Now)
	if at.Steps[index].Approval {
		at.Activity = approving
	}
}

func names(members []*member) (all []string) {
	for _, m := range members {
		all = append(all, m.has.Cluster)
	}
	return all
}
