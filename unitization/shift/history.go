package shift

import (
	"maps"
	"slices"
	"time"
)

// history is the recent past of one service.
type history struct {
	ready map[string]readiness
	// demand is the last known demand, and highest its highest sum in the two latest periods.
	demand  Amounts
	highest window[float64]
	// unconfirmed has the later demands, the oldest first. Some relay has not been heard since. It is nil while the load is unknown.
	unconfirmed []demandAt
	// step, long and short have the totals of calls at the beginning of the windows that checks judge.
	step        map[string]Calls
	long, short window[map[string]Calls]
	// last has the latest totals, and previous has those before their last change.
	last, previous map[string]Calls
	// idle has, for each center, the totals just before the first calls that it got after a pause.
	idle map[string]map[string]Calls
}

type demandAt struct {
	at     time.Time
	demand Amounts
}

// window has a value for each of two periods. The older one is complete, so together they reach back between one and two periods.
type window[T any] struct {
	older, newer T
	began        time.Time
}

// turn begins a new period with a value, if the newer period is over.
func (w *window[T]) turn(now time.Time, period time.Duration, value T) {
	if now.Sub(w.began) >= period {
		w.older, w.newer, w.began = w.newer, value, now
	}
}

func (w *window[T]) restart(now time.Time, value T) { *w = window[T]{value, value, now} }

// readiness says since when a center has had each number of ready instances without a break. The numbers rise.
type readiness []readySince

type readySince struct {
	count int
	since time.Time
}

// noteInstances fills in how many instances are warm: the lowest number of ready ones during the time to warm up. The server has only
// just begun to watch a new shift. So in a plan that has not begun, all ready instances count as warm.
func (h *history) noteInstances(s *Service, now time.Time, warmUp time.Duration, planOnly bool) {
	kept := map[string]readiness{}
	for name, c := range s.Centers {
		levels, since := h.ready[name], now
		for len(levels) > 0 && levels[len(levels)-1].count >= c.Ready {
			levels, since = levels[:len(levels)-1], levels[len(levels)-1].since
		}
		levels = append(levels, readySince{c.Ready, since})
		for len(levels) > 1 && now.Sub(levels[1].since) >= warmUp {
			levels = levels[1:]
		}
		if c.Warm = 0; planOnly {
			c.Warm = c.Ready
		} else if now.Sub(levels[0].since) >= warmUp {
			c.Warm = levels[0].count
		}
		s.Centers[name], kept[name] = c, levels
	}
	h.ready = kept
}

// noteDemand fills in the demand, and the highest one. While the load is unknown, the last known figures stay.
//
// A demand counts only when all its relays have been heard again. The last report of a dead region stays for some seconds, while its users
// come in through other regions. They would count twice, and relief would send weight to the dead region.
func (h *history) noteDemand(s *Service, now time.Time, recent time.Duration) {
	if s.Unknown == "" {
		h.confirm(s, now)
		h.highest.turn(now, recent, 0)
		h.highest.newer = max(h.highest.newer, h.demand.Sum())
	} else {
		h.unconfirmed = nil
	}
	s.Demand, s.Highest = h.demand, max(h.highest.older, h.highest.newer)
}

// confirm takes the latest demand after which all relays were heard. The first one after unknown load counts at once, because there is no
// other.
func (h *history) confirm(s *Service, now time.Time) {
	if h.unconfirmed == nil {
		h.demand = s.Demand
	}
	h.unconfirmed = append(h.unconfirmed, demandAt{now, s.Demand})
	for len(h.unconfirmed) > 0 && now.Sub(h.unconfirmed[0].at) >= s.Silence {
		h.demand, h.unconfirmed = h.unconfirmed[0].demand, h.unconfirmed[1:]
	}
}

// noteCalls moves the windows of the checks. Those that can show a step to be good begin when it is in force (rule 8). The short one goes
// on across steps, so that frequent relief can't hide errors. It begins again when a ramp begins or resumes.
func (h *history) noteCalls(totals map[string]Calls, now time.Time, hold time.Duration, stepBegins, rampBegins bool) {
	if stepBegins || h.long.began.IsZero() {
		h.step = totals
		h.long.restart(now, totals)
	}
	if rampBegins || h.short.began.IsZero() {
		h.short.restart(now, totals)
		h.idle = map[string]map[string]Calls{}
	}
	h.long.turn(now, hold, totals)
	h.short.turn(now, shortWindow, totals)
	for center, calls := range totals {
		if was := h.last[center]; calls != was && was == h.short.older[center] {
			h.idle[center] = h.last
		}
	}
	if !maps.Equal(totals, h.last) {
		h.previous, h.last = h.last, totals
	}
}

// criterion judges the calls of a center in one window. control has those of other centers. alarming says that older calls must not
// outweigh the verdict.
type criterion func(calls, control Calls) (verdict Verdict, alarming bool)

// errorsAtMost returns the criterion for a percentage of failed calls.
func errorsAtMost(limit float64, broken breakage) criterion {
	return func(calls, control Calls) (Verdict, bool) {
		return judgeErrors(calls, control, limit, broken), calls.atWorst().exceeds(limit)
	}
}

// judge judges a center that gained load. Only the recent windows can be bad: over a long time, errors that all centers had
// weigh more in a center whose load grew meanwhile. If they have too few calls to tell, the calls since the step began may be enough.
func (h *history) judge(totals map[string]Calls, center string, gained []string, by criterion) Verdict {
	in := func(began map[string]Calls) (Verdict, bool) {
		var control, others, latest Calls
		for name, calls := range totals {
			if name == noCenter {
				continue
			}
			from := began[name]
			// If the center got its first calls within the window, the others are compared from then on.
			if idle := h.idle[center]; idle[center] == began[center] && idle[name].Ended > from.Ended {
				from = idle[name]
			}
			if !slices.Contains(gained, name) {
				control, latest = control.add(calls.since(from)), latest.add(calls.since(h.previous[name]))
			} else if name != center {
				others = others.add(calls.since(from))
			}
		}
		if control.Ended == 0 { // after the death of a region, all centers may have gained
			control = others
		}
		// Errors that have just risen everywhere weigh more in a center whose load is growing. So it is compared with the latest ones.
		risen, _ := latest.bounds(sureOfBad)
		if _, usual := control.bounds(sureOfGood); risen > usual || latest.meanLatency(-sureOfBad) > control.meanLatency(sureOfGood) {
			control = latest
		}
		return by(totals[center].since(began[center]), control)
	}
	long, longAlarms := in(h.long.older)
	short, shortAlarms := in(h.short.older)
	step, stepAlarms := in(h.step)
	switch {
	case shortAlarms:
		return worse(short, long).during("lately")
	case longAlarms || stepAlarms || long.Is == Good && step.Is != Good:
		return long.during("lately")
	case step.Is == Good && short == long && (long == verdictNoCalls || long == verdictNoLatency):
		step = Verdict{Unknown, step.Why + ", but lately " + long.Why}
	}
	return step.during("since the last step")
}

// during adds the window to a verdict.
func (v Verdict) during(window string) Verdict { return Verdict{v.Is, window + ", " + v.Why} }
