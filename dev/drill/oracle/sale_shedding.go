package oracle

import (
	"fmt"
	"strings"
	"time"

	"pentad.dev/pentad/dev/sample/record"
)

const (
	// PlannedOverload is the load that the overloaded center should get, as a factor of its capacity. With less than leastOverload the
	// clients were too slow for the measurement.
	PlannedOverload = 1.6
	leastOverload   = 1.5
	// sameRoutes is the longest time between two drops of one importance for which the data plane is taken to have had the same drops.
	sameRoutes = 500 * time.Millisecond
	// A center may get up to mostUse times its safe load after a region's death. All centers together must get leastUse times their
	// safe load before calls are dropped.
	mostUse, leastUse = 1.1, 0.8
)

// mostImportant judges the calls of importance 1 in a period. With a center, it counts only the answers of this center, but still
// every failure, because a timeout names no center.
func (s *Sale) mostImportant(f *Finding, p Period, center string) string {
	answered, excused := 0, 0
	var failed []record.Request
	for _, r := range s.Calls(p) {
		switch {
		case r.Importance != 1 || r.OK() && center != "" && r.Center != center:
		case r.OK():
			answered++
		case s.excused(r):
			excused++
		default:
			failed = append(failed, r)
		}
	}
	all := answered + len(failed)
	if all == 0 {
		f.violation("no calls of importance 1 were seen")
		return "no calls"
	}
	if float64(answered) < answeredShare*float64(all) {
		for _, r := range failed {
			f.violation("importance 1: %s", describe(r))
		}
	}
	return fmt.Sprintf("%.2f %% of %d%s", 100*float64(answered)/float64(all), all, besides(excused))
}

// OverloadFactor returns the load of the overloaded center in a period, as a factor of its capacity.
func (s *Sale) OverloadFactor(p Period) float64 {
	capacity := s.SafeLoads(p.From, 0)[s.Overloaded] / s.Safe * s.Capacity
	if capacity == 0 || p.To <= p.From {
		return 0
	}
	return float64(s.Arrivals(p)[s.Overloaded]) / p.Seconds() / float64(capacity)
}

func (s *Sale) overload() Finding {
	f := Finding{Rule: RuleOverload, Bound: fmt.Sprintf("at least %g %%", 100*answeredShare)}
	f.Measured = fmt.Sprintf("at %.0f %% load: %s", 100*s.OverloadFactor(s.Overload), s.mostImportant(&f, s.Overload, s.Overloaded))
	return f
}

func (s *Sale) overloadSize() Finding {
	factor := s.OverloadFactor(s.Overload)
	f := Finding{
		Rule: RuleOverloadSize, Bound: fmt.Sprintf("at least %.0f %%", 100*leastOverload),
		Measured: fmt.Sprintf("%.0f %% of the capacity of %s", 100*factor, s.Overloaded),
	}
	if factor < leastOverload {
		f.violation("%s", f.Measured)
	}
	return f
}

// drops checks that data planes drop calls only while a region is missing, and never those of importance 1. While a data plane drops
// calls of one importance, it must drop all calls that are less important.
func (s *Sale) drops() Finding {
	f := Finding{Rule: RuleDrops, Bound: "none otherwise"}
	type plane struct{ client, way string }
	// lastDrop and lastSent have the start of the last call with each importance.
	type seen struct{ lastDrop, lastSent [5]Time }
	planes, dropped := map[plane]*seen{}, [5]int{}
	for _, r := range s.calls {
		p := planes[plane{r.Client, r.Way}]
		if p == nil {
			p = &seen{}
			planes[plane{r.Client, r.Way}] = p
		}
		if r.Cause != record.CauseDropped {
			if r.Center != "" {
				p.lastSent[r.Importance] = r.Start
			}
			continue
		}
		dropped[r.Importance]++
		switch {
		case r.Importance == 1:
			f.violation("importance 1 is protected, but it was dropped: %s", describe(r))
		case !s.Disaster.Has(r.Start) && !s.froze(r.Start):
			f.violation("importance %d was dropped although there was room: %s", r.Importance, describe(r))
		}
		// Calls that begin together may pass the data plane in another order, and a stall makes them begin together.
		before := p.lastDrop[r.Importance]
		for less := r.Importance + 1; less < len(dropped); less++ {
			if sent := p.lastSent[less]; r.Start.Sub(before) < sameRoutes && sent > before.Add(together) && sent.Add(together) < r.Start &&
				s.Stalled(Period{before, r.End}) == 0 {
				f.violation("%s's client%s sent a call of importance %d while it dropped importance %d", r.Client, through(r), less, r.Importance)
			}
		}
		p.lastDrop[r.Importance] = r.Start
	}
	f.Measured = fmt.Sprintf("%d, %d, %d and %d calls of importance 1 to 4", dropped[1], dropped[2], dropped[3], dropped[4])
	return f
}

// together is the time within which the order of two calls is uncertain.
const together = 20 * time.Millisecond

// Misfits says in which ways the load of a period doesn't fit the instances that run: a center gets too much, or calls are dropped
// although there is room. A center may exceed its limit by some standard deviations.
func (s *Sale) Misfits(p Period, deviations float64) (misfits []string) {
	safe, arrivals := s.SafeLoads(p.From, 0), s.Arrivals(p)
	room, arrived, dropped := 0, 0, 0
	for _, center := range sortedKeys(safe) {
		room, arrived = room+safe[center], arrived+arrivals[center]
		if above(arrivals[center], mostUse*float64(safe[center])*p.Seconds(), deviations) {
			misfits = append(misfits, fmt.Sprintf("%s gets %.0f calls/s, and carries %d", center, float64(arrivals[center])/p.Seconds(), safe[center]))
		}
	}
	for _, r := range s.Calls(p) {
		if r.Cause == record.CauseDropped {
			dropped++
		}
	}
	// Clients make fewer calls while the machine stalls.
	running := p.Seconds() - s.Stalled(p).Seconds()
	switch load := float64(arrived) / p.Seconds(); {
	case arrived == 0:
		misfits = append(misfits, "no calls arrive")
	case load > mostUse*float64(room):
		misfits = append(misfits, fmt.Sprintf("%.0f calls/s arrive, and all centers carry %d", load, room))
	case dropped > 0 && float64(arrived) < leastUse*float64(room)*running:
		misfits = append(misfits, fmt.Sprintf("calls are dropped, although only %.0f calls/s arrive and all centers carry %d", load, room))
	}
	return misfits
}

func (s *Sale) relief() Finding {
	f := Finding{Rule: RuleRelief, Bound: fmt.Sprintf("at most %.0f %% of the safe load; at least %g %%", 100*mostUse, 100*answeredShare)}
	if s.Relief.To <= s.Relief.From {
		f.Measured = "nothing"
		f.violation("no calls were seen")
		return f
	}
	misfits := s.Misfits(s.Relief, sure)
	if len(misfits) > 0 && s.froze(s.Relief.To) {
		f.Measured = "not judged, because the machine froze: " + strings.Join(misfits, "; ")
		return f
	}
	for _, misfit := range misfits {
		f.violation("%s", misfit)
	}
	room, arrived := 0, 0
	for center, safe := range s.SafeLoads(s.Relief.From, 0) {
		room, arrived = room+safe, arrived+s.Arrivals(s.Relief)[center]
	}
	f.Measured = fmt.Sprintf("%.0f of %.0f calls/s arrive, safe are %d; importance 1: %s", float64(arrived)/s.Relief.Seconds(),
		float64(len(s.Calls(s.Relief)))/s.Relief.Seconds(), room, s.mostImportant(&f, s.Relief, ""))
	return f
}

func (s *Sale) reliefTime(b Bounds) Finding {
	return tooSlow(RuleReliefTime, s.Relief.From.Sub(s.Disaster.From), b.Relief)
}
