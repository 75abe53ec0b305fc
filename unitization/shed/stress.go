package shed

import (
	"math"
	"time"
)

const (
	// stressSlack is the latency that marked load may add beyond the tolerance. Without it, noise would shed the tests of fast services.
	stressSlack = 20 * time.Millisecond
	// stressLinger is the time without a marked request after which a test counts as ended.
	stressLinger = time.Minute
	// fewRealAnswers is the least number of real answers in a window that are judged by themselves.
	fewRealAnswers = 5
)

// stress limits the marked requests in flight. Unlike search, it never accepts a higher latency as normal: a load test raises its load
// slowly, and refusing too much of it hurts no user.
type stress struct {
	inFlight int
	limit    float64
	// methods learns only from the first answers of a test. A shadow may be faster or slower than the real store.
	methods methods
	// until is the time at which the test counts as ended.
	until  time.Duration
	window stressWindow
}

// stressWindow collects the measurements for one change of the limit.
type stressWindow struct {
	began time.Duration
	// peak is the highest number of marked requests in flight.
	peak int
	// crowded says that the real requests have reached their limit.
	crowded bool
	// over and realOver are sums of the logarithms of latency over the tolerable latency, for all answers and for the real ones.
	answers, realAnswers int
	over, realOver       float64
}

// hasRoom records the arrival of a marked request, and reports whether it fits. A new test begins with the limit initial.
func (s *stress) hasRoom(now time.Duration, initial float64) bool {
	if now >= s.until {
		s.limit, s.methods, s.window = initial, newMethods(), stressWindow{began: now}
	}
	s.until = now + stressLinger
	s.window.peak = max(s.window.peak, s.inFlight+1)
	return float64(s.inFlight) < s.limit
}

// answer takes a real or marked request. excess is the logarithm of its latency over the usual one.
func (s *stress) answer(now time.Duration, r *request, latency time.Duration, excess float64) {
	w := &s.window
	if r.started < w.began { // it ran under another limit
		return
	}
	tolerable := tolerance*latency.Seconds()/math.Exp(excess) + stressSlack.Seconds()
	over := math.Log((r.started - r.arrived + latency).Seconds() / tolerable)
	w.answers, w.over = w.answers+1, w.over+over
	if r.importance != Stress {
		w.realAnswers, w.realOver = w.realAnswers+1, w.realOver+over
	}
	if now-w.began < shortWindow || w.answers < fewAnswers {
		return
	}
	high := math.Exp(w.over / float64(w.answers))
	if w.realAnswers >= fewRealAnswers {
		high = max(high, math.Exp(w.realOver/float64(w.realAnswers)))
	}
	if w.crowded {
		high = max(high, cutFrom)
	}
	if high > 1 {
		// A limit above the peak would relieve nobody.
		s.limit = max(1, min(s.limit*max(1/high, lightestCut), float64(w.peak)))
	} else if s.limit < headroom*float64(w.peak) {
		s.limit = min(s.limit*(1+growth*(1-high)), MaxLimit)
	}
	*w = stressWindow{began: now}
}
