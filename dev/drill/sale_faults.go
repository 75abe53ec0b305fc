package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/dev/drill/oracle"
	"pentad.dev/pentad/dev/sample"
	"pentad.dev/pentad/dev/sample/record"
)

const (
	// failingPercent is the percentage of the calls that the bad release fails.
	failingPercent = 80
	// overloaded is the center that the crowd calls. It has gained load, so the checks must not take its refusals for errors.
	overloaded = "sz-a"
	// importantCalls is how many calls of importance 1 the overload needs, so that 99.9 % means something. It ends after overloadsFor
	// even with fewer.
	importantCalls = 1000
	overloadsFor   = 25 * time.Second
)

// badRelease lets the instances of the center for the sale fail, and waits until no call reaches them any more.
func (s *sale) badRelease(ctx context.Context) error {
	from, center := record.Now(), dev.ElasticPlace().Center
	defer s.recorder.inSale(func(h *oracle.SaleHistory) { h.BadRelease = oracle.Period{From: from, To: record.Now()} })
	s.scene.Failing = map[string]int{center: failingPercent}
	s.event("bad release")
	if err := errors.Join(s.show(), s.awaitPhase(ctx, v1alpha1.ShiftRolledBack)); err != nil {
		return err
	}
	return s.await(ctx, func() string {
		p := lately(2 * quietFor)
		records := s.recorder.saleSince(p.From)
		if arrivals := records.Arrivals(p); arrivals[center] > 0 || len(records.Calls(p)) < peakLoad {
			return fmt.Sprintf("%d of %d calls reach %s; %s", arrivals[center], len(records.Calls(p)), center, s.shiftInWords(ctx))
		}
		return ""
	})
}

// overload adds a crowd that calls the instances of one center directly. No weight can move these calls, so only the limit in front
// of each instance protects the important ones. The crowd makes up for what the other callers don't send.
func (s *sale) overload(ctx context.Context) error {
	crowd := sample.Crowd{Addresses: s.scaler.addresses(overloaded)}
	want, before := oracle.PlannedOverload*float64(sample.Capacity*len(crowd.Addresses)), lately(quietFor)
	lacking := want - float64(s.recorder.saleSince(before.From).Arrivals(before)[overloaded])/before.Seconds()
	crowd.Rate = lacking
	p := oracle.Period{From: record.Now()}
	defer s.recorder.inSale(func(h *oracle.SaleHistory) { h.Overload = p })
	s.event("160 % in " + overloaded)
	for important := 0; important < importantCalls && p.To.Sub(p.From) < overloadsFor; {
		s.scene.Crowds = map[string]sample.Crowd{overloaded: crowd}
		if err := errors.Join(s.show(), pause(ctx, quietFor)); err != nil {
			return err
		}
		p.To, important = record.Now(), 0
		records := s.recorder.saleSince(p.From)
		for _, r := range records.Calls(p) {
			if r.Importance == 1 && r.Center == overloaded {
				important++
			}
		}
		// The calls of the last second may still wait for the limit, so they don't count.
		if past := (oracle.Period{From: p.From, To: p.To.Add(-time.Second)}); past.Seconds() > 1 {
			crowd.Rate = max(0, lacking+want-float64(records.Arrivals(past)[overloaded])/past.Seconds())
		}
	}
	s.scene.Crowds = nil
	return errors.Join(s.show(), pause(ctx, quietFor))
}

// regionDies kills the first region, divides its users evenly among the other clients, and waits until the load fits the rest.
func (s *sale) regionDies(ctx context.Context) error {
	region := s.victim()
	s.event(region + " dies")
	s.recorder.inSale(func(h *oracle.SaleHistory) { h.Disaster.From = record.Now() })
	s.staysDown = true
	s.site.Supervisor().Kill(s.runningIn(region)...)
	clients := s.liveClients()
	setLoad := func(load float64) error {
		s.scene.Rates = map[string]float64{}
		for _, center := range clients {
			s.scene.Rates[center] = load / float64(len(clients))
		}
		return s.show()
	}
	load := float64(peakLoad)
	if err := errors.Join(setLoad(load), s.awaitLoss(ctx, region)); err != nil {
		return err
	}
	relief, err := s.measure(ctx, func(records *oracle.Sale, p oracle.Period) string {
		// On a busy machine clients make fewer calls than they should. Then they try to make more, so that the peak stays a peak.
		calls := records.Calls(p)
		load = min(max(load+(peakLoad-float64(len(calls))/p.Seconds())/50, peakLoad), 2*peakLoad)
		if err := setLoad(load); err != nil {
			return err.Error()
		}
		misfits := records.Misfits(p, 1) // stricter than the verdict, so that chance can't turn a fit into a broken promise
		if !slices.ContainsFunc(calls[:len(calls)/20], func(r record.Request) bool { return r.Cause == record.CauseDropped }) {
			misfits = append(misfits, "calls were not dropped for the whole time")
		}
		if i := slices.IndexFunc(calls, func(r record.Request) bool { return !r.OK() && r.Importance == 1 }); i >= 0 {
			misfits = append(misfits, "calls of importance 1 fail: "+calls[i].Error)
		}
		return strings.Join(misfits, "; ")
	})
	if err != nil {
		err = fmt.Errorf("%w; %s", err, s.shiftInWords(ctx))
	} else if err = pause(ctx, measureFor); err == nil {
		relief.To = record.Now() // the verdict also shows that the relief lasts
	}
	s.recorder.inSale(func(h *oracle.SaleHistory) { h.Relief = relief })
	return err
}

// awaitLoss waits until the shift counts neither the instances nor the callers of a dead region. The shift can relieve the other
// centers only after that.
func (s *sale) awaitLoss(ctx context.Context, region string) error {
	return s.await(ctx, func() string {
		page, err := s.client.TrafficShifts().Explain(ctx, shiftName)
		if err != nil {
			return err.Error()
		}
		service := page.Services[0]
		if slices.ContainsFunc(service.Centers, func(c answers.ShiftCenter) bool { return c.Region == region && c.Ready > 0 }) {
			return "the shift still counts instances in " + region
		}
		if service.Demand > 1.2*peakLoad {
			return fmt.Sprintf("the shift counts %.0f calls/s", service.Demand)
		}
		return service.Unknown
	})
}

// regionReturns starts the region again and sends its users back. It waits until nothing is dropped, and the shift is in force again.
func (s *sale) regionReturns(ctx context.Context) error {
	defer s.recorder.inSale(func(h *oracle.SaleHistory) { h.Disaster.To = record.Now() })
	s.staysDown = false
	if err := s.restore(ctx); err != nil {
		return err
	}
	s.event(s.victim() + " is back")
	if err := s.setLoad(peakLoad); err != nil {
		return err
	}
	return s.measureShares(ctx)
}
