package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/reason"
)

// clock measures one activity, as far as this leader has watched it.
type clock struct {
	position string
	// joined has the clusters that have taken part. began is when the last of them joined.
	joined []string
	began  time.Time
	// soaked is for how long the pods have been ready. tick is the time of the last look, or zero if they weren't ready then.
	soaked time.Duration
	tick   time.Time
	// exempt is the time that doesn't count toward the deadline: at most the length of one soak.
	exempt time.Duration
	// wanted is the number of wanted pods when all were last ready.
	wanted int32
}

// clockFor returns the clock of the present activity. It starts again after a pause, and when a cluster takes part for the first time.
func (w *Watch) clockFor(s *v1alpha1.ApplicationStatus, present []*member, now time.Time) *clock {
	at := s.Rollout
	position := fmt.Sprintln(s.Release.Number, s.Phase, at.Step, at.Stage, at.Activity, at.Since.Unix())
	if w.clock.position != position {
		w.clock = clock{position: position, began: now}
	}
	for _, name := range names(present) {
		if !slices.Contains(w.clock.joined, name) {
			w.clock = clock{position: position, began: now, joined: append(slices.Clip(w.clock.joined), name)}
		}
	}
	if len(present) == 0 {
		w.clock.tick = time.Time{}
	}
	return &w.clock
}

// soak runs the checks, and returns what the soak waits for. l is the lag of the step's clusters.
func (r *run) soak(c *clock, present []*member, l lag) lag {
	at := r.status.Rollout
	step := at.Steps[at.Step]
	// Where canaries have soaked, the last stage needs only good checks.
	promoted := int(at.Stage) == len(step.Traffic) && len(step.Partitions) == 0 &&
		!slices.ContainsFunc(present, func(m *member) bool { return m.has.Weight == 0 })
	var length time.Duration
	if step.Soak != nil && !promoted {
		length = step.Soak.Duration
	}
	var judged []string
	var wanted int32
	for _, m := range present {
		if m.evidence == nil || m.evidence.Run == nil {
			continue
		}
		if m.has.Canary != nil || releaseOf(m.has.Run) == r.status.Release {
			judged = append(judged, m.has.Cluster)
		}
		for _, w := range m.evidence.Run.Workloads {
			wanted += w.Wanted
		}
	}
	good, bad, why := len(judged) > 0, false, "no cluster that runs the release reports"
	if good && len(r.app.Spec.Rollout.Checks) > 0 {
		good, bad, why = r.Judge(judged, c.began)
	}
	if bad {
		fail(r.status, reason.CheckFailedText+why)
		return l
	}
	if l.kind != noLag || len(judged) == 0 {
		c.tick = time.Time{}
		if l.kind >= unready && wanted == c.wanted { // pods that an autoscaler adds only stop the clock
			c.soaked = 0
		}
		return cmp.Or(l, lag{unknown, why})
	}
	if !c.tick.IsZero() {
		passed := min(r.Now.Sub(c.tick), length-c.soaked)
		c.soaked, c.exempt = c.soaked+passed, min(c.exempt+passed, length)
	}
	c.tick, c.wanted = r.Now, wanted
	switch {
	case c.soaked < length:
		return lag{maturing, "the pods must stay ready for " + length.String()}
	case !good:
		return lag{unknown, "the checks have no result: " + why}
	}
	return lag{}
}
