package recoveryreport

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/presentation/timeline"
	"pentad.dev/pentad/unitization/switchover"
)

// Words returns the words of a timeline in English.
func Words() timeline.Words {
	return timeline.Words{
		Title: "The owners of shards over time, and when they took no writes", Shards: "Owners of shards", Stores: "Primaries of stores",
		Steps: "Steps", Closed: "no writes", Silent: "out of contact",
	}
}

// Zero returns the time at which the chart begins. It is nil before the approval.
func (r Report) Zero() *metav1.MicroTime {
	return cmp.Or(r.Status.Figures.LastSignOfLife, r.Status.StartedAt)
}

// Chart returns the timeline of the run, or nil before its approval.
func (r Report) Chart() *timeline.Chart {
	s, c := &r.Status, &timeline.Chart{}
	if s.StartedAt == nil {
		return nil
	}
	// at converts a time, and extends the chart to it. A missing end is the time of the report, whose clock may be behind the servers' clocks.
	at := func(t *metav1.MicroTime) time.Duration {
		if t == nil {
			c.End = max(c.End, r.GeneratedAt.Sub(r.Zero().Time))
			return c.End
		}
		c.End = max(c.End, t.Sub(r.Zero().Time))
		return t.Sub(r.Zero().Time)
	}
	mark := func(t *metav1.MicroTime, text string) {
		if t != nil {
			c.Marks = append(c.Marks, timeline.Mark{At: at(t), Text: text})
		}
	}
	mark(s.Figures.LastSignOfLife, "last sign of life")
	mark(s.StartedAt, "approved")
	mark(s.Figures.OpenedAt, "all open")
	mark(s.Figures.EntriesMovedAt, "DNS moved")
	r.addFirstOwners(c)
	for _, sw := range s.Switchovers {
		AddSwitchover(c, &sw.SwitchoverStatus, r.Zero().Time)
	}
	for _, step := range s.Steps {
		row, phase := timeline.Row{Label: step.Name}, strings.ToLower(string(step.Phase))
		if from := cmp.Or(step.StartedAt, step.EndedAt); from != nil && step.Phase != v1alpha1.StepPending {
			row.Bars = []timeline.Bar{{From: at(from), To: at(step.EndedAt), Kind: timeline.Kind(phase), Text: phase, Detail: step.Message}}
		}
		c.Steps = append(c.Steps, row)
	}
	if end := at(s.EndedAt); s.EndedAt == nil {
		c.Marks = append(c.Marks, timeline.Mark{At: end, Text: "still " + strings.ToLower(string(s.Phase))})
	} else {
		c.Margin = c.End / 8
	}
	if r.Spec.Mode == v1alpha1.SwitchoverDisaster {
		c.Outages = []timeline.Outage{{To: c.End, Centers: s.Centers}}
		if rto := s.Objectives.RTO; rto != nil && s.Figures.LastSignOfLife != nil && rto.Duration <= c.End {
			c.Marks = append(c.Marks, timeline.Mark{At: rto.Duration, Text: "RTO objective"})
		}
	}
	return c
}

// addFirstOwners adds the owners at the approval. What a step takes over from a stuck switchover was closed already.
func (r Report) addFirstOwners(c *timeline.Chart) {
	for _, o := range r.Status.Owners {
		c.Shards = append(c.Shards, timeline.Change{Name: o.Unitization, First: int(o.From), Last: int(o.To), Centers: Centers(o.Cells)})
	}
	for _, step := range slices.Backward(r.Status.Steps) { // the first step that moves a store has its first primary
		for _, p := range step.StorePlan {
			c.Stores = append(c.Stores, timeline.Change{Name: p.Store, Centers: []string{p.Primary}, Closed: step.Supersedes != ""})
		}
		if step.Supersedes != "" {
			addShards(c, step.Plan, 0, false, true)
		}
	}
}

// AddSwitchover adds what a switchover has done so far to a chart that begins at zero, and extends the chart to its last phase.
func AddSwitchover(c *timeline.Chart, s *v1alpha1.SwitchoverStatus, zero time.Time) {
	for _, h := range s.History {
		at := h.Time.Sub(zero)
		c.End = max(c.End, at)
		moved := h.Phase == v1alpha1.PhaseDone // as for the RTO: only this phase waits for the new primaries and the relays
		open := moved || h.Phase == v1alpha1.PhaseAborted
		if open || h.Phase == v1alpha1.PhaseFrozen {
			addShards(c, s.Plan, at, moved, !open)
		}
		if !open && h.Phase != v1alpha1.PhaseFencing {
			continue
		}
		for _, p := range s.StorePlan {
			if moved {
				p.Primary = p.ToPrimary
			}
			c.Stores = append(c.Stores, timeline.Change{At: at, Name: p.Store, Centers: []string{p.Primary}, Closed: !open})
		}
	}
}

func addShards(c *timeline.Chart, moves []v1alpha1.PlannedMove, at time.Duration, moved, closed bool) {
	for _, m := range moves {
		if moved {
			m.Cells = m.ToCells
		}
		c.Shards = append(c.Shards, timeline.Change{At: at, Name: m.Unitization, First: int(m.From), Last: int(m.To), Centers: Centers(m.Cells), Closed: closed})
	}
}

// Centers returns the centers of cells.
func Centers(cells []string) (centers []string) {
	for _, cell := range cells {
		centers = append(centers, switchover.CellCenter(cell))
	}
	return centers
}
