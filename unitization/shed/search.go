package shed

import (
	"math"
	"time"
)

// MaxLimit is the highest limit on the requests in flight.
const MaxLimit = 100_000

// The parameters of the search. DESIGN.md explains them.
const (
	// A window ends after shortWindow with manyAnswers. After a cut, or after longWindow, fewAnswers are enough.
	shortWindow, longWindow = 100 * time.Millisecond, 300 * time.Millisecond
	manyAnswers, fewAnswers = 40, 15
	// The limit grows until latency is tolerance times the normal one, and is cut when latency exceeds that by the factor cutFrom.
	tolerance, cutFrom = 2, 1.25
	// busyShare is the part of a window for which requests must have waited before a cut.
	busyShare = 0.3
	// A cut keeps between deepestCut and lightestCut of the limit.
	deepestCut, lightestCut = 1.0 / 8, 1.0 / 2
	// A cut is judged if the logarithm of the number in flight fell by more than visibleCut. It has helped if the logarithm of latency
	// fell by at least followShare of that.
	visibleCut, followShare = 0.3, 0.4
	// A cut counts as useless only if it misses this by certainty standard errors, or after lookAnswers answers.
	certainty, lookAnswers = 2, 60
	// After a cut that has helped, the limit returns to returnShare of the value at which latency would just be tolerable.
	returnShare = 0.9
	// growth is the most by which the limit grows in a window in which requests waited.
	growth = 0.6
	// While no request waits, the limit approaches headroom times the mean in flight over meanOver, and at least calmLimit.
	headroom, calmLimit, meanOver, decay = 5, 8, 5 * time.Second, 0.1
	// drift is the weight of one window in the normal latency.
	drift = 0.03
)

// search finds the limit: when latency is high and requests wait, it cuts the limit, and looks whether latency follows.
type search struct {
	faults faults
	limit  float64
	// normal is the latency without overload, as a multiple of the usual latencies of the methods.
	normal float64
	// meanInFlight is a moving average over meanOver.
	meanInFlight float64
	window       window
	// waitedBefore says that a request waited in the previous window.
	waitedBefore bool
	// justCut says that the previous window ended with a cut. beforeCut describes the last window that did.
	justCut   bool
	beforeCut struct{ latency, logInFlight, limit float64 }
}

// window collects the measurements for one step of the search.
type window struct {
	id uint64
	// length is the time so far, and busy the part of it in which requests waited.
	length, busy time.Duration
	waited       bool
	// inFlightTime is the integral of the number in flight, in seconds.
	inFlightTime float64
	// excess, squaredExcess and logInFlight are sums over the answers.
	answers                            int
	excess, squaredExcess, logInFlight float64
}

func newSearch(limit int, f faults) search {
	return search{faults: f, limit: float64(limit), normal: 1}
}

// pass accounts for a time in which nothing changed.
func (s *search) pass(d time.Duration, inFlight int, waiting bool) {
	s.window.length += d
	s.window.inFlightTime += d.Seconds() * float64(inFlight)
	if waiting {
		s.window.busy += d
		s.window.waited = true
	}
}

// noteWaiting records that a request found no room.
func (s *search) noteWaiting() { s.window.waited = true }

// calm reports whether no request has waited in this window or the previous one.
func (s *search) calm() bool { return !s.window.waited && !s.waitedBefore }

// answer takes a request that was admitted in this window. excess is the logarithm of its latency over the usual one, and inFlight
// the count at its admission.
func (s *search) answer(excess float64, inFlight int) {
	w := &s.window
	w.answers++
	w.excess += excess
	w.squaredExcess += excess * excess
	w.logInFlight += math.Log(float64(inFlight))
	needed := manyAnswers
	if s.justCut || w.length >= longWindow {
		needed = fewAnswers
	}
	if w.length < shortWindow || w.answers < needed {
		return
	}
	// A wrong verdict makes the latency of overload the normal one, so a close verdict waits for more answers.
	shortfall := s.shortfall()
	if shortfall > 0 && shortfall < certainty*w.standardError() && w.answers < lookAnswers {
		return
	}
	s.step(shortfall > 0)
	s.waitedBefore, s.window = w.waited, window{id: w.id + 1}
}

func (w *window) mean(sum float64) float64 { return sum / float64(w.answers) }

// standardError returns the standard error of the mean excess.
func (w *window) standardError() float64 {
	mean := w.mean(w.excess)
	return math.Sqrt(w.mean(max(0, w.mean(w.squaredExcess)-mean*mean)))
}

// shortfall returns by how much the logarithm of latency has failed to follow the cut before this window. It is positive only if there
// was a cut, and the cut was useless.
func (s *search) shortfall() float64 {
	w, before := &s.window, &s.beforeCut
	fell := before.logInFlight - w.mean(w.logInFlight)
	if !s.justCut || fell <= visibleCut {
		return 0
	}
	return followShare*fell - (math.Log(before.latency) - w.mean(w.excess))
}

// step sets the limit at the end of a window.
func (s *search) step(uselessCut bool) {
	w, before := &s.window, &s.beforeCut
	latency := math.Exp(w.mean(w.excess))
	high := latency / (tolerance * s.normal)
	weight := 1 - math.Exp(-w.length.Seconds()/meanOver.Seconds())
	s.meanInFlight += weight * (w.inFlightTime/w.length.Seconds() - s.meanInFlight)

	afterCut := s.justCut
	s.justCut = false
	grown := s.limit * (1 + growth*max(0, 1-high))
	switch {
	case (uselessCut || high > 1 && s.limit < 2) && !s.faults.noLook.Active():
		// The service is slow for another reason than its load.
		s.normal, s.limit = latency, 2*max(2, before.limit)
	case high > cutFrom && w.busy.Seconds() >= busyShare*w.length.Seconds():
		s.justCut, before.latency, before.logInFlight, before.limit = true, latency, w.mean(w.logInFlight), s.limit
		s.limit *= min(max(1/high, deepestCut), lightestCut)
	case afterCut && high <= 1:
		// The cut was deeper than necessary, to make its effect visible.
		s.limit = max(grown, returnShare*before.limit*tolerance*s.normal/before.latency)
	case w.waited:
		s.limit = grown
	default:
		most := max(calmLimit, headroom*s.meanInFlight/max(1, latency/s.normal))
		s.limit = max(most, s.limit+decay*(most-s.limit))
	}
	s.limit = min(max(s.limit, 1), MaxLimit)
	if !w.waited || latency < s.normal {
		s.normal += drift * (latency - s.normal)
	}
}
