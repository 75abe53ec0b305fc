package drill

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/drill/evidence"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/internal/presentation/recoveryreport"
)

const (
	// plannedIn limits the wait for a switchover's plan, also while the API has just lost its leader.
	plannedIn = 15 * time.Second
	// endsIn limits the wait for a switchover's end.
	endsIn = 30 * time.Second
)

// switchOver creates a switchover, approves its plan, and waits until it has ended.
func (d *Drill) switchOver(ctx context.Context, name string, spec v1alpha1.SwitchoverSpec) error {
	return d.switchOverAfter(ctx, name, spec, func() {})
}

// switchOverAfter does the same, and calls fault just before the approval.
func (d *Drill) switchOverAfter(ctx context.Context, name string, spec v1alpha1.SwitchoverSpec, fault func()) error {
	run := oracle.Switchover{Name: name, Step: d.recorder.step(), Disaster: spec.Mode == v1alpha1.SwitchoverDisaster}
	defer func() { d.recorder.switchedOver(run) }()
	var made *v1alpha1.Switchover
	err := d.persist(ctx, plannedIn, func(ctx context.Context) (err error) {
		made, err = d.client.Switchovers().Create(ctx, &v1alpha1.Switchover{
			ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec,
		}, metav1.CreateOptions{})
		if apierrors.IsAlreadyExists(err) { // from an attempt whose answer was lost
			made, err = d.client.Switchovers().Get(ctx, name, metav1.GetOptions{})
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("switchover %s: %w", name, err)
	}
	d.notePlan(&run, made.Status.Plan)
	fault()
	run.Approved = record.Now()
	d.recorder.mark(report.MarkPolicy, "", name+" approved")
	err = d.persist(ctx, plannedIn, func(ctx context.Context) error {
		approved, err := d.client.Switchovers().Approve(ctx, name, made.Status.PlanHash)
		if err == nil && approved.Status.Phase == v1alpha1.PhasePlanned {
			err = fmt.Errorf("still %s", approved.Status.Phase)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("approval of %s: %w", name, err)
	}
	return d.followSwitchover(ctx, name, &run)
}

func (d *Drill) notePlan(run *oracle.Switchover, plan []v1alpha1.PlannedMove) {
	run.Moved = movedRanges(plan)
	if len(plan) > 0 {
		d.recorder.note(fmt.Sprintf("%s: %s", run.Name, planInWords(plan)))
	}
}

// followSwitchover records an approved switchover until its end, and expects that it is done.
func (d *Drill) followSwitchover(ctx context.Context, name string, run *oracle.Switchover) error {
	ended, err := d.waitSwitchover(ctx, name, run)
	if ended != nil {
		recoveryreport.AddSwitchover(&d.chart, &ended.Status, d.beganAt())
	}
	if err != nil {
		return err
	}
	d.recorder.mark(report.MarkPolicy, "", fmt.Sprintf("%s: %s", name, ended.Status.Phase))
	d.recorder.expect("switchover "+name+" is done", ended.Status.Phase == v1alpha1.PhaseDone,
		fmt.Sprintf("%s %s after its approval; %s", ended.Status.Phase, short(record.Now().Sub(run.Approved)), phasesInWords(ended)))
	if ended.Status.Message != "" {
		d.recorder.note(ended.Status.Message)
	}
	return nil
}

// waitSwitchover waits until a switchover has ended. If that takes too long, it returns the switchover with an error.
func (d *Drill) waitSwitchover(ctx context.Context, name string, run *oracle.Switchover) (s *v1alpha1.Switchover, err error) {
	var last error
	found, err := waitUntil(ctx, endsIn, 5*lookEvery, func() bool {
		if s, last = d.client.Switchovers().Get(ctx, name, metav1.GetOptions{}); last != nil {
			return false
		}
		if run.Freeze == 0 {
			run.Freeze = number(s.Status.FreezeEpoch)
		}
		waiting := []v1alpha1.SwitchoverPhase{v1alpha1.PhasePlanned, v1alpha1.PhaseApproved, v1alpha1.PhaseFrozen}
		if run.Drained == 0 && !slices.Contains(waiting, s.Status.Phase) {
			run.Drained = record.Now()
		}
		switch s.Status.Phase {
		case v1alpha1.PhaseOpened, v1alpha1.PhaseDone:
			if run.Opened == 0 {
				run.Opened, run.Open = record.Now(), d.openEpoch(ctx, run)
			}
		}
		switch s.Status.Phase {
		case v1alpha1.PhaseDone, v1alpha1.PhaseAborted, v1alpha1.PhaseSuperseded:
			run.Done = record.Now()
			return true
		}
		return false
	})
	switch {
	case err != nil:
		return nil, err
	case !found && last != nil:
		return nil, fmt.Errorf("switchover %s: %w", name, last)
	case !found:
		return s, fmt.Errorf("switchover %s has not ended after %s: its phase is %s: %s", name, endsIn, s.Status.Phase, s.Status.Message)
	}
	return s, nil
}

// openEpoch returns the epoch in which the moved ranges opened. It is the same for all.
func (d *Drill) openEpoch(ctx context.Context, run *oracle.Switchover) uint64 {
	for _, m := range run.Moved {
		u, err := d.client.Unitizations().Get(ctx, m.Unitization, metav1.GetOptions{})
		if err != nil {
			continue
		}
		for _, r := range u.Status.Ranges {
			if int(r.From) <= m.From && m.From <= int(r.To) {
				return number(r.Since)
			}
		}
	}
	return 0
}

// persist repeats try until it succeeds, or the time is over.
func (d *Drill) persist(ctx context.Context, within time.Duration, try func(context.Context) error) error {
	var last error
	_, err := waitUntil(ctx, within, 5*lookEvery, func() bool {
		attempt, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		last = try(attempt)
		return last == nil
	})
	if err != nil {
		return err
	}
	return last
}

func movedRanges(plan []v1alpha1.PlannedMove) []oracle.MovedRange {
	var moved []oracle.MovedRange
	for _, m := range plan {
		moved = append(moved, oracle.MovedRange{
			Unitization: m.Unitization, From: int(m.From), To: int(m.To), Cells: m.Cells, ToCells: m.ToCells,
		})
	}
	return moved
}

func planInWords(plan []v1alpha1.PlannedMove) string {
	var parts []string
	for _, m := range plan {
		parts = append(parts, fmt.Sprintf("%s %d-%d from %s to %s", m.Unitization, m.From, m.To, strings.Join(m.Cells, ","),
			strings.Join(m.ToCells, ",")))
	}
	return strings.Join(parts, "; ")
}

// phasesInWords lists how long each phase took.
func phasesInWords(s *v1alpha1.Switchover) string {
	var parts []string
	for i, h := range s.Status.History {
		if i > 0 {
			parts = append(parts, fmt.Sprintf("%s +%s", h.Phase, short(h.Time.Sub(s.Status.History[i-1].Time.Time))))
		}
	}
	return strings.Join(parts, ", ")
}

func number(decimal string) uint64 {
	n, _ := strconv.ParseUint(decimal, 10, 64) // empty: not set yet
	return n
}

// watchMaps records every version of the ownership maps until ctx ends.
func (d *Drill) watchMaps(ctx context.Context) error {
	evidence.WatchMaps(ctx, d.client, d.recorder.owned)
	return nil
}
