package shift

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Answer is what a check says.
type Answer string

// A ramp goes on after Good, waits while it is Unknown, and goes back after Bad (rule 9).
const (
	Good    Answer = "good"
	Unknown Answer = "unknown"
	Bad     Answer = "bad"
)

// Verdict is the answer of a check, with the figures behind it.
type Verdict struct {
	Is  Answer
	Why string
}

// worse returns the worse of two verdicts, or the first of two alike.
func worse(a, b Verdict) Verdict {
	if order := []Answer{Good, Unknown, Bad}; slices.Index(order, b.Is) > slices.Index(order, a.Is) {
		return b
	}
	return a
}

const (
	// sureOfBad and sureOfGood are the widths of the confidence intervals, in standard deviations. Bad needs more, because a check looks
	// several times a second, and each look is a chance to be wrong.
	sureOfBad  = 3.5
	sureOfGood = 1.65
	// muchWorse is the factor by which a center must be worse than those that gained no load.
	muchWorse = 1.5
	// badRounds is how many results of a query in a row must be outside its limits.
	badRounds = 3
	// noCalls is the reason of a verdict without any evidence.
	noCalls = "no call was reported: gRPC libraries report none that finds no connection"
)

// Calls counts the calls to one center.
type Calls struct {
	// Ended counts the calls that succeeded or failed. Those that a guard refused for overload are not included.
	Ended, Failed uint64
	// Issued counts the calls that were sent.
	Issued uint64
	// Timed counts the calls whose latency was measured, and Seconds is the sum of these latencies.
	Timed, Seconds float64
}

func (c Calls) add(d Calls) Calls {
	return Calls{c.Ended + d.Ended, c.Failed + d.Failed, c.Issued + d.Issued, c.Timed + d.Timed, c.Seconds + d.Seconds}
}

func (c Calls) since(earlier Calls) Calls {
	ended := c.Ended - min(c.Ended, earlier.Ended)
	return Calls{
		ended, min(ended, c.Failed-min(c.Failed, earlier.Failed)), c.Issued - min(c.Issued, earlier.Issued),
		max(0, c.Timed-earlier.Timed), max(0, c.Seconds-earlier.Seconds),
	}
}

// atWorst counts the calls that were shed or have no outcome as failed.
func (c Calls) atWorst() Calls {
	open := c.Issued - min(c.Issued, c.Ended)
	return c.add(Calls{Ended: open, Failed: open})
}

// exceeds reports whether more than a percentage of the calls fails, beyond doubt.
func (c Calls) exceeds(limit float64) bool {
	lower, _ := c.bounds(sureOfBad)
	return lower > limit/100
}

func (c Calls) percent() float64 { return 100 * float64(c.Failed) / float64(max(1, c.Ended)) }

// bounds returns the Wilson score interval of the fraction of failed calls.
func (c Calls) bounds(z float64) (lower, upper float64) {
	if c.Ended == 0 {
		return 0, 1
	}
	n, p := float64(c.Ended), c.percent()/100
	middle, width := p+z*z/(2*n), z*math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	return (middle - width) / (1 + z*z/n), (middle + width) / (1 + z*z/n)
}

// judgeErrors judges one center that gained load (rule 10). control has the calls of the centers that gained none. limit is a percentage.
func judgeErrors(calls, control Calls, limit float64, broken breakage) Verdict {
	lower, _ := calls.bounds(sureOfBad)
	_, upper := calls.bounds(sureOfGood)
	_, elsewhere := control.bounds(sureOfGood)
	if broken.has(brokenPlainLimit) {
		lower, elsewhere = calls.percent()/100, control.percent()/100
	}
	said := fmt.Sprintf("%.3g %% of %d calls failed, and the limit is %g %%", calls.percent(), calls.Ended, limit)
	switch worst := calls.atWorst(); {
	case lower <= limit/100 && worst.exceeds(limit):
		return Verdict{Unknown, fmt.Sprintf("%s, but %d more calls were shed or have no outcome", said, worst.Ended-calls.Ended)}
	case calls.Ended == 0:
		return verdictNoCalls
	case upper <= limit/100:
		return Verdict{Good, said}
	case lower <= limit/100:
		return Verdict{Unknown, said + ": too few calls to tell"}
	case control.Ended == 0:
		return Verdict{Bad, said}
	case lower > muchWorse*elsewhere || broken.has(brokenNoControl):
		return Verdict{Bad, fmt.Sprintf("%s (%.3g %% elsewhere)", said, control.percent())}
	}
	return Verdict{Unknown, fmt.Sprintf("%s, but %.3g %% failed elsewhere, so going back would not help", said, control.percent())}
}

// outside returns how far a value is outside the limits of a check. It is 0 within them.
func outside(check v1alpha1.ShiftCheck, value float64) (distance float64) {
	if check.Min != nil {
		distance = max(distance, check.Min.Float()-value)
	}
	if check.Max != nil {
		distance = max(distance, value-check.Max.Float())
	}
	return distance
}

// reading is the recent results of a query in one center.
type reading struct {
	// problem is why there is no value.
	problem string
	value   float64
	// outsideRounds counts the last results in a row that were outside the limits.
	outsideRounds int
	// steady says that no result was outside the limits or missing during the last half of a hold.
	steady bool
}

// judgeQuery judges the centers that gained load by the readings of all centers. If none gained any, one good center shows that the query
// works.
func judgeQuery(check v1alpha1.ShiftCheck, readings map[string]reading, gained []string, broken breakage) Verdict {
	var control, all []float64
	verdict := Verdict{Unknown, "no agent has reported a result: configure a Prometheus for the agents"}
	for _, center := range slices.Sorted(maps.Keys(readings)) {
		r := readings[center]
		if r.problem == "" {
			all = append(all, outside(check, r.value))
		}
		if r.problem == "" && !slices.Contains(gained, center) {
			control = append(control, outside(check, r.value))
		}
		if verdict.Is != Good {
			verdict = judgeReading(check, center, r, math.Inf(1))
		}
	}
	if len(gained) == 0 {
		return verdict
	}
	if len(control) == 0 && len(all) > 1 { // after the death of a region, all centers may have gained
		control = all
	}
	slices.Sort(control)
	elsewhere := 0.0
	if len(control) > 0 && !broken.has(brokenNoControl) {
		elsewhere = control[(len(control)-1)/2]
	}
	for i, center := range gained {
		r, ok := readings[center]
		if !ok {
			r.problem = "no agent has reported a result: configure a Prometheus for its agents"
		}
		if of := judgeReading(check, center, r, elsewhere); i == 0 {
			verdict = of
		} else {
			verdict = worse(verdict, of)
		}
	}
	return verdict
}

// judgeReading judges one center. elsewhere is how far the centers that gained no load are outside the limits.
func judgeReading(check v1alpha1.ShiftCheck, center string, r reading, elsewhere float64) Verdict {
	said := fmt.Sprintf("in %s the query gives %.4g", center, r.value)
	switch distance := outside(check, r.value); {
	case r.problem != "":
		return Verdict{Unknown, fmt.Sprintf("in %s: %s", center, r.problem)}
	case distance == 0 && r.steady:
		return Verdict{Good, said}
	case distance == 0:
		return Verdict{Unknown, said + ", but it was outside its limits or missing a moment ago"}
	case distance <= muchWorse*elsewhere:
		return Verdict{Unknown, said + ", outside its limits, but no worse than elsewhere"}
	case r.outsideRounds < badRounds:
		return Verdict{Unknown, said + ", outside its limits"}
	}
	return Verdict{Bad, fmt.Sprintf("%s, outside its limits %d times in a row", said, r.outsideRounds)}
}
