package shift

import (
	"fmt"
	"math"
	"time"
)

const (
	// leastTimed is how many measured calls a verdict on latency needs.
	leastTimed = 20
	// mostUntimed is the percentage of calls that may have failed without a latency. A call that times out has none, so the mean of the
	// others can look good.
	mostUntimed = 5
	// noLatency is the reason of a verdict without a measurement.
	noLatency = "no latency was reported: only Envoys measure it, and only for calls that get a response"
)

// meanLatency returns the mean in seconds, plus z standard errors. Load reports have no variance, so it takes the standard deviation to be
// as large as the mean.
func (c Calls) meanLatency(z float64) float64 {
	n := max(1, c.Timed)
	return c.Seconds / n * (1 + z/math.Sqrt(n))
}

// judgeLatency is like judgeErrors, for the mean latency. alarming says that older calls must not outweigh the verdict.
func judgeLatency(calls, control Calls, limit time.Duration) (_ Verdict, alarming bool) {
	untimed := calls.atWorst()
	untimed.Failed = min(untimed.Failed, untimed.Ended-min(untimed.Ended, uint64(calls.Timed)))
	said := fmt.Sprintf("%.0f calls took %.1f ms on average, and the limit is %s", calls.Timed, 1000*calls.meanLatency(0), limit)
	lower, elsewhere := calls.meanLatency(-sureOfBad), 1000*control.meanLatency(0)
	switch slow := calls.Timed >= leastTimed && lower > limit.Seconds(); {
	case slow && control.Timed == 0:
		return Verdict{Bad, said}, true
	case slow && lower > muchWorse*control.meanLatency(sureOfGood):
		return Verdict{Bad, fmt.Sprintf("%s (%.1f ms elsewhere)", said, elsewhere)}, true
	case slow:
		return Verdict{Unknown, fmt.Sprintf("%s, but they took %.1f ms elsewhere, so going back would not help", said, elsewhere)}, true
	case untimed.exceeds(mostUntimed):
		return Verdict{Unknown, fmt.Sprintf("%d of %d calls have neither succeeded nor a latency", untimed.Failed, untimed.Ended)}, true
	case calls.Timed == 0:
		return verdictNoLatency, false
	case calls.Timed < leastTimed || calls.meanLatency(sureOfGood) > limit.Seconds():
		return Verdict{Unknown, said + ": too few calls to tell"}, false
	}
	return Verdict{Good, said}, false
}
