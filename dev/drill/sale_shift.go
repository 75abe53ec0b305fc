package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/drill/report"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/record"
)

const (
	shiftName     = "sale"
	elasticShards = 10
	stepPercent   = 20
	stepHold      = 2 * time.Second
	// maxErrorPercent is high, because a new center begins with two calls a second, and a lower limit needs more calls for a verdict.
	maxErrorPercent = "15"
)

// shift returns the TrafficShift of the sale.
func (s *sale) shift() *v1alpha1.TrafficShift {
	service := v1alpha1.ShiftService{Name: dev.SaleService, Peak: peakLoad}
	for _, page := range sample.Pages() {
		service.Mix = append(service.Mix, v1alpha1.ImportancePercent{Importance: int32(page.Importance), Percent: int32(page.Percent)})
	}
	u := s.site.Estate().Unitizations[0]
	spec := v1alpha1.TrafficShiftSpec{
		End: time.Now().Add(time.Hour).UTC().Format(time.RFC3339), Services: []v1alpha1.ShiftService{service}, Weights: map[string]int32{},
		Ramp: v1alpha1.Ramp{StepPercent: stepPercent, Hold: &metav1.Duration{Duration: stepHold}},
		Moves: []v1alpha1.Move{{
			Unitization: u.Name, Unit: u.Units[0].Name, Shards: []v1alpha1.ShardRange{{From: 0, To: elasticShards - 1}},
			ToUnit: dev.ElasticUnit, ToCenters: []string{dev.ElasticPlace().Center},
		}},
		Checks: []v1alpha1.ShiftCheck{{MaxErrorPercent: &v1alpha1.Decimal{Text: maxErrorPercent}}},
	}
	for _, c := range saleCenters() {
		spec.Weights[c.name] = int32(c.weight)
	}
	return &v1alpha1.TrafficShift{ObjectMeta: metav1.ObjectMeta{Name: shiftName}, Spec: spec}
}

// planShift creates the shift, shows its plan as an operator sees it, and approves it.
func (s *sale) planShift(ctx context.Context) error {
	defer s.calm(record.Now())
	shifts := s.client.TrafficShifts()
	err := s.persist(ctx, saleWaits, func(ctx context.Context) error {
		if _, err := shifts.Create(ctx, s.shift(), metav1.CreateOptions{}); !apierrors.IsAlreadyExists(err) {
			return err
		}
		return nil // an earlier attempt has created it, and its answer was lost
	})
	if err != nil {
		return fmt.Errorf("create the shift: %w", err)
	}
	var hash string
	err = s.await(ctx, func() string {
		page, err := shifts.Explain(ctx, shiftName)
		if err != nil {
			return err.Error()
		}
		hash = page.PlanHash
		return page.Services[0].Unknown
	})
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if s.plan, err = output(cmp.Or(s.cfg.Binary, self), "shift", "explain", shiftName, "--kubeconfig", s.site.Kubeconfig()); err != nil {
		return fmt.Errorf("pentad shift explain: %w", err)
	}
	fmt.Fprintf(s.screen, "\n$ pentad shift explain %s\n%s\n\n", shiftName, s.plan)
	s.recorder.expect("the plan shows its hash", strings.Contains(s.plan, hash), hash)
	if m := s.measured; m != nil {
		origin := fmt.Sprintf("measured on %s by load test %s", m.At.UTC().Format(time.DateOnly), m.LoadTest)
		s.recorder.expect("the plan shows the measured capacity", strings.Contains(s.plan, origin), origin)
	}
	return s.decide(ctx, v1alpha1.ShiftApprove, v1alpha1.ShiftDecision{PlanHash: hash}, "approved")
}

// decide posts a decision of the operator, and marks it in the picture.
func (s *sale) decide(ctx context.Context, action string, decision v1alpha1.ShiftDecision, label string) error {
	s.event(label)
	err := s.persist(ctx, saleWaits, func(ctx context.Context) error {
		_, err := s.client.TrafficShifts().Decide(ctx, shiftName, action, decision)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s the shift: %w", action, err)
	}
	return nil
}

// ramp keeps the center for the sale at one instance until the shift waits for more. So a shift that steps too early would show.
func (s *sale) ramp(ctx context.Context) error {
	from, center := record.Now(), dev.ElasticPlace().Center
	defer s.calm(from)
	defer s.ramped(from)
	var waits string
	var since time.Time
	err := s.await(ctx, func() string {
		page, err := s.client.TrafficShifts().Explain(ctx, shiftName)
		if err != nil {
			return err.Error()
		}
		if strings.Contains(page.Waits, center) && strings.Contains(page.Waits, "instances") && since.IsZero() {
			waits, since = page.Waits, time.Now()
		}
		if page.Phase == string(v1alpha1.ShiftInForce) || !since.IsZero() && time.Since(since) >= quietFor {
			return ""
		}
		return fmt.Sprintf("the shift doesn't wait for instances in %s: it is %s: %s", center, page.Phase, cmp.Or(page.Waits, page.Message))
	})
	if err != nil {
		return err
	}
	s.recorder.expect("the shift says that it waits for instances", waits != "", waits)
	s.event(center + " may scale up")
	s.scaler.limit(center, dev.MostInstances)
	return s.awaitPhase(ctx, v1alpha1.ShiftInForce)
}

// ramped notes that the shift has ramped up from a time until now.
func (s *sale) ramped(from record.Time) {
	s.recorder.inSale(func(h *oracle.SaleHistory) { h.Ramps = append(h.Ramps, oracle.Period{From: from, To: record.Now()}) })
}

func (s *sale) resume(ctx context.Context) error {
	s.scene.Failing = nil
	// The last failures must be reported before the checks begin again.
	if err := errors.Join(s.show(), pause(ctx, quietFor)); err != nil {
		return err
	}
	from := record.Now()
	defer s.ramped(from)
	if err := s.decide(ctx, v1alpha1.ShiftResume, v1alpha1.ShiftDecision{Reason: "the release is mended"}, "resumed"); err != nil {
		return err
	}
	if err := s.awaitPhase(ctx, v1alpha1.ShiftInForce); err != nil {
		return err
	}
	return s.awaitShares(ctx)
}

// measureShares watches for a while, and then until the calls arrive as the plan says.
func (s *sale) measureShares(ctx context.Context) error {
	if err := pause(ctx, measureFor+recordedIn); err != nil {
		return err
	}
	return s.awaitShares(ctx)
}

// awaitShares waits until the calls arrive as the plan says and none is dropped. It notes the period for the verdict.
func (s *sale) awaitShares(ctx context.Context) error {
	var p oracle.Period
	defer s.recorder.inSale(func(h *oracle.SaleHistory) { h.Reached = append(h.Reached, p) })
	return s.await(ctx, func() string {
		p = lately(measureFor)
		records := s.recorder.saleSince(p.From)
		if got := records.Shares(p); got.Distance(records.Goal) > oracle.MostDistance*3/4 {
			return fmt.Sprintf("the calls arrive as %s; %s", got, s.shiftInWords(ctx))
		}
		if slices.ContainsFunc(records.Calls(p), func(r record.Request) bool { return r.Cause == record.CauseDropped }) {
			return "calls are dropped; " + s.shiftInWords(ctx)
		}
		return ""
	})
}

// awaitPhase waits until the drill's watch shows a phase.
func (s *sale) awaitPhase(ctx context.Context, want v1alpha1.ShiftPhase) error {
	err := s.await(ctx, func() (missing string) {
		s.recorder.inSale(func(h *oracle.SaleHistory) {
			if n := len(h.Versions); n == 0 || h.Versions[n-1].Phase != string(want) {
				missing = "the shift is not " + string(want)
			}
		})
		return missing
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, s.shiftInWords(ctx))
	}
	return nil
}

// shiftInWords says what the shift does or waits for.
func (s *sale) shiftInWords(ctx context.Context) string {
	page, err := s.client.TrafficShifts().Explain(ctx, shiftName)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("the shift is %s: %s", page.Phase, cmp.Or(page.Waits, page.Message))
}

// end lowers the load, ends the shift, and waits until callers and autoscalers are where they began.
func (s *sale) end(ctx context.Context) error {
	if err := errors.Join(s.setLoad(usualLoad), pause(ctx, quietFor)); err != nil {
		return err
	}
	defer s.calm(record.Now())
	if err := s.decide(ctx, v1alpha1.ShiftEnd, v1alpha1.ShiftDecision{Reason: "the sale is over"}, "ended"); err != nil {
		return err
	}
	if err := s.awaitPhase(ctx, v1alpha1.ShiftDone); err != nil {
		return err
	}
	back, err := s.measure(ctx, func(records *oracle.Sale, p oracle.Period) string {
		if slices.ContainsFunc(records.Calls(p), func(r record.Request) bool { return r.Center != "" && r.Center != r.Client }) {
			return fmt.Sprintf("calls still leave their centers: they arrive as %s", records.Shares(p))
		}
		return s.scaler.aboveLeast()
	})
	s.recorder.inSale(func(h *oracle.SaleHistory) { h.Back = back })
	if err != nil {
		return err
	}
	return s.persist(ctx, saleWaits, func(ctx context.Context) error {
		u, err := s.client.Unitizations().Get(ctx, s.site.Estate().Unitizations[0].Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		own, err := s.client.Switchovers().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		s.recorder.expect("unitization "+u.Name+" is at its baseline", atBaseline(u), statusInWords(u))
		s.noteSwitchovers(own.Items)
		return nil
	})
}

// noteSwitchovers records the switchovers that the shift has made. Their times are those of the ownership maps that the drill saw.
func (s *sale) noteSwitchovers(all []v1alpha1.Switchover) {
	maps := s.recorder.units().Maps
	slices.SortFunc(all, func(a, b v1alpha1.Switchover) int { return strings.Compare(a.Name, b.Name) })
	for i := range all {
		run := oracle.Switchover{Name: all[i].Name, Moved: movedRanges(all[i].Status.Plan), Freeze: number(all[i].Status.FreezeEpoch)}
		for _, m := range maps {
			if m.Epoch < run.Freeze || run.Done != 0 {
				continue
			}
			run.Approved = cmp.Or(run.Approved, m.At)
			if first := m.Ranges[0]; !first.Frozen { // the first range has the shards that move
				run.Open, run.Opened, run.Done = first.Since, m.At, m.At
			}
		}
		run.Step = s.recorder.stepAt(run.Approved)
		s.recorder.switchedOver(run)
	}
}

// watchShift records every version of the shift's status until ctx ends.
func (d *Drill) watchShift(ctx context.Context) error {
	var last v1alpha1.TrafficShiftStatus
	note := func(o *v1alpha1.TrafficShift) {
		if last.Phase == "" || o.Status.Sequence > last.Sequence {
			d.noteShift(&last, &o.Status)
			last = o.Status
		}
	}
	for ; ctx.Err() == nil; _ = pause(ctx, 5*lookEvery) {
		list, err := d.client.TrafficShifts().List(ctx, metav1.ListOptions{})
		if err != nil {
			continue
		}
		for i := range list.Items {
			note(&list.Items[i])
		}
		watch, err := d.client.TrafficShifts().Watch(ctx, metav1.ListOptions{ResourceVersion: list.ResourceVersion})
		if err != nil {
			continue
		}
		for event := range watch.ResultChan() {
			if o, ok := event.Object.(*v1alpha1.TrafficShift); ok {
				note(o)
			}
		}
		watch.Stop()
	}
	return nil
}

func (d *Drill) noteShift(before, status *v1alpha1.TrafficShiftStatus) {
	v := oracle.ShiftVersion{At: record.Now(), Phase: string(status.Phase), Message: status.Message, Step: int(status.Step), Shares: oracle.Shares{}}
	for _, service := range status.Services {
		for center, share := range service.Shares {
			v.Shares[center] = float64(share) / v1alpha1.WholeShare
		}
	}
	d.recorder.inSale(func(h *oracle.SaleHistory) { h.Versions = append(h.Versions, v) })
	if status.Message != before.Message {
		d.recorder.note(fmt.Sprintf("%.1f s: %s", v.At.Sub(d.began).Seconds(), status.Message))
	}
	if status.Step != before.Step {
		d.recorder.mark(report.MarkStep, "", status.Message)
	}
	switch {
	case status.Phase == v1alpha1.ShiftRolledBack && before.Phase != status.Phase:
		d.recorder.mark(report.MarkStory, "", "weights back")
	case status.Shards.Moved != "" && before.Shards.Moved == "":
		d.recorder.mark(report.MarkStory, "", "shards out")
	case status.Shards.Moved == "" && before.Shards.Moved != "":
		d.recorder.mark(report.MarkStory, "", "shards back")
	}
}
