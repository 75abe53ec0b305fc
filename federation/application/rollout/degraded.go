package rollout

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	degraded = "Degraded"
	// recovery is how long a cluster must be ready to end a lapse. A pod in a crash loop may be ready for a moment after each start.
	recovery = time.Minute
)

// lapse is a period after the rollout in which a cluster doesn't stay ready.
type lapse struct {
	began, last time.Time
	why         string
}

// degradation follows the lapses, and describes one that has lasted for the deadline, or returns an empty string.
// Kubernetes has no such limit: a Deployment whose pods crash after its rollout is in progress forever.
func (r *run) degradation(allReady bool) (text string) {
	old := r.watch.lapses
	r.watch.lapses = map[string]lapse{}
	if r.status.Phase != v1alpha1.ApplicationRolledOut || allReady && len(old) == 0 {
		return ""
	}
	began := r.Now
	if c := meta.FindStatusCondition(r.app.Status.Conditions, Stalled); c != nil && c.Reason == degraded && len(old) == 0 {
		began = began.Add(-r.deadline()) // an earlier leader has waited already
	}
	for _, m := range r.placed() {
		l, known := old[m.has.Cluster]
		if !known {
			l.began = began
		}
		if now := r.lagOf(m); now.kind == pending || now.kind == unready { // worse lags are Stalled at once
			l.last, l.why = r.Now, now.text
		} else if now.kind == noLag && m.faulty() {
			l.last, l.why = r.Now, m.finding().String()
		}
		if r.Now.Sub(l.last) >= recovery {
			continue
		}
		r.watch.lapses[m.has.Cluster] = l
		if text == "" && l.last.Sub(l.began) >= r.deadline() {
			text = fmt.Sprintf("%s hasn't stayed ready in the last %s: %s", m.has.Cluster, r.deadline(), l.why)
		}
	}
	return text
}

func (r *run) deadline() time.Duration {
	if d := r.app.Spec.Rollout.Deadline; d != nil {
		return d.Duration
	}
	return DefaultDeadline
}
