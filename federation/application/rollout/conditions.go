package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/elide"
)

// Types of conditions beside Ready, as kstatus defines them.
const (
	Reconciling = "Reconciling"
	Stalled     = "Stalled"
)

// maxMessage limits each text in the status, in bytes, and maxNames the clusters that it lists.
const maxMessage, maxNames = 2048, 10

// summary is the content of the three conditions.
type summary struct {
	ready   metav1.ConditionStatus
	reason  string
	stalled bool
}

// conclude writes the message and the conditions. leaving is what a removal waits for.
func (r *run) conclude(leaving string) {
	s, problem := r.status, r.Problem
	sum := summary{ready: metav1.ConditionFalse, reason: string(s.Phase)}
	if s.Rollout == nil {
		sum = r.atRest()
	}
	if text := r.degradation(sum.ready == metav1.ConditionTrue); text != "" && !sum.stalled {
		s.Message, sum = text, summary{ready: metav1.ConditionFalse, reason: degraded, stalled: true}
	}
	switch {
	case r.Digest == "":
		s.Message, problem = "", cmp.Or(problem, "spec.resources is empty")
	case len(r.placed()) == 0:
		s.Message, problem = "", cmp.Or(problem, "spec.placement selects no cluster")
	}
	if problem != "" {
		r.stalled = cmp.Or(r.stalled, "Unsatisfiable")
	}
	if r.stalled != "" {
		sum = summary{ready: metav1.ConditionFalse, reason: r.stalled, stalled: true}
	} else if leaving != "" && sum.ready == metav1.ConditionTrue {
		sum = summary{ready: metav1.ConditionFalse, reason: "Leaving"}
	}
	s.Message = join("; ", problem, leaving, s.Message, r.leftovers(), r.Warning)
	setConditions(r.app, s, sum, r.Now)
}

// leftovers names the objects that ready clusters still have, although their release doesn't.
func (r *run) leftovers() string {
	if r.status.Rollout != nil {
		return ""
	}

	var left []string
	for _, m := range r.placed() {
		if m.evidence != nil && !m.has.Provisional && ready(m.evidence.Run, m.has.Run) {
			for _, p := range m.evidence.Run.Problems {
				left = append(left, p.Object+" in "+m.has.Cluster)
			}
		}
	}
	if len(left) == 0 {
		return ""
	}
	return "left from other releases: " + list(left)
}

// atRest judges an application without a rollout, and ends a rollback that is complete.
func (r *run) atRest() summary {
	s, placed := r.status, r.placed()
	if s.Phase == v1alpha1.ApplicationRollingBack {
		present := slices.DeleteFunc(r.placed(), func(m *member) bool { return m.absent })
		if s.LastGood.Number == 0 || len(present) > 0 && r.worst(present).kind == noLag {
			s.Phase = v1alpha1.ApplicationRolledBack
			if s.Failure == "" {
				s.Phase = v1alpha1.ApplicationRolledOut
			}
		}
	}
	l := r.worst(placed)
	switch {
	case s.Failure != "":
		state := fmt.Sprintf("the clusters run release %d", s.LastGood.Number)
		if s.LastGood.Number == 0 {
			state = "there is no good release, so the clusters keep what they have"
		} else if l.kind != noLag {
			state = fmt.Sprintf("returning to release %d: %s", s.LastGood.Number, l.text)
		}
		s.Message = fmt.Sprintf("release %d is Bad: %s; %s; change the spec, or run %s",
			s.Release.Number, s.Failure, state, command(r.app, v1alpha1.ApplicationRetry))
		return summary{ready: metav1.ConditionFalse, reason: "BadRelease", stalled: true}
	case l.kind == noLag:
		s.Message = fmt.Sprintf("release %d is ready in %s", s.Release.Number, list(names(placed)))
		return r.judgeFindings(placed)
	}
	s.Message = l.text
	if l.kind == unknown {
		return summary{ready: metav1.ConditionUnknown, reason: "NoReport"}
	}
	return summary{ready: metav1.ConditionFalse, reason: "NotReady", stalled: l.kind == blocked || l.kind == broken}
}

// setConditions writes the conditions. Reconciling and Stalled are never both True, because kstatus takes whichever it finds first.
func setConditions(app *v1alpha1.Application, s *v1alpha1.ApplicationStatus, sum summary, now time.Time) {
	s.Message, s.Conditions = shorten(s.Message), slices.Clone(s.Conditions)
	all := []metav1.Condition{
		{Type: v1alpha1.ConditionReady, Status: sum.ready, Message: s.Message},
		{Type: Reconciling, Status: metav1.ConditionFalse},
		{Type: Stalled, Status: metav1.ConditionFalse},
	}
	for _, c := range all {
		if c.Type == Stalled && sum.stalled || c.Type == Reconciling && !sum.stalled && sum.ready != metav1.ConditionTrue {
			c.Status, c.Message = metav1.ConditionTrue, s.Message
		}
		c.Reason, c.ObservedGeneration, c.LastTransitionTime = sum.reason, app.Generation, metav1.NewTime(now.UTC().Truncate(time.Second))
		meta.SetStatusCondition(&s.Conditions, c)
	}
}

// position says where the rollout is.
func (r *run) position() string {
	at := r.status.Rollout
	text := fmt.Sprint("release ", r.status.Release.Number)
	if at.Activity != checking {
		text += fmt.Sprintf(", step %d of %d", at.Step+1, len(at.Steps))
	}
	if at.Activity == updating || at.Activity == soaking {
		step, stage := at.Steps[at.Step], int(at.Stage)
		if i := stage - len(step.Traffic); i < 0 {
			text += fmt.Sprintf(", %d%% of the calls", step.Traffic[stage])
		} else if i < len(step.Partitions) {
			text += fmt.Sprint(", partition ", step.Partitions[i])
		}
	}
	return text + ", " + at.Activity
}

// omissions names what the rollout has left out of spec.rollout.
func (r *run) omissions() (text string) {
	at := r.status.Rollout
	if at.Activity == checking {
		return ""
	}
	for i, step := range at.Steps {
		if len(step.Clusters) == 0 {
			text = join("; ", text, fmt.Sprintf("step %d has no cluster", i+1))
		}
	}
	idle := names(slices.DeleteFunc(r.placed(), func(m *member) bool {
		step := stepOf(at, m.has.Cluster)
		return !m.Idle || step > at.Step || len(at.Steps[step].Traffic)+len(r.app.Spec.Rollout.Checks) == 0
	}))
	if len(idle) > 0 {
		text = join("; ", text, "no calls are expected in "+list(idle)+" (standby, drained or no replicas), so no canary runs and checks need no data there")
	}
	present, _ := r.participants()
	plain := names(slices.DeleteFunc(present, func(m *member) bool { return m.Idle || hasCanary(m) }))
	if stages := len(at.Steps[at.Step].Traffic); stages == 0 || int(at.Stage) < stages || at.Activity == draining || len(plain) == 0 {
		return text
	}
	why := "a canary needs running Deployments that Pentad has created, with another strategy than Recreate"
	if r.status.LastGood.Number == 0 {
		why = "there is no earlier good release"
	}
	return join("; ", text, fmt.Sprintf("traffic stages were skipped in %s: %s", list(plain), why))
}

func command(app *v1alpha1.Application, action string) string {
	return "`pentad app " + action + " " + app.Name + "`"
}

// join joins the parts that aren't empty.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}

func list(names []string) string {
	return elide.List(names, maxNames)
}

func shorten(text string) string {
	if len(text) > maxMessage {
		text = text[:maxMessage-3] + "..."
	}
	return strings.ToValidUTF8(text, "")
}
