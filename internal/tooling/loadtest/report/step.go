// Package report judges the steps of a load test, and finds the limit, the first bottleneck and the capacities. It is pure.
package report

import (
	"cmp"
	"fmt"
	"slices"

	"pentad.dev/pentad/crds/answers"
)

const (
	// fewestCalls is the smallest number of calls that supports a conclusion.
	fewestCalls = 20
	// leastReported is the share of the planned requests that load reports must show.
	leastReported = 0.85
)

// Bounds are the highest figures of a good step. Both are above 0.
type Bounds struct {
	ErrorPercent float64 `json:"errorPercent"`
	MeanMillis   float64 `json:"meanMillis"`
}

// Quality describes how marked calls ended.
type Quality struct {
	// Ended counts the calls with an outcome, and Backlog is how many more calls began than ended.
	Ended   float64 `json:"ended"`
	Backlog float64 `json:"backlog"`
	// BacklogMillis is the time in which that many calls arrive. By Little's law, the latency has grown by as much.
	BacklogMillis float64 `json:"backlogMillis"`
	// ErrorPercent includes calls that were shed or dropped.
	ErrorPercent float64 `json:"errorPercent"`
	// MeanMillis is the mean latency, if Timed is true.
	MeanMillis float64 `json:"meanMillis"`
	Timed      bool    `json:"timed"`
}

// strain is above 1 for calls that are out of bounds.
func (b Bounds) strain(q Quality) float64 {
	strain := max(q.ErrorPercent/b.ErrorPercent, q.MeanMillis/b.MeanMillis)
	if q.Backlog >= fewestCalls { // calls that hang have no latency yet
		strain = max(strain, q.BacklogMillis/b.MeanMillis)
	}
	return strain
}

// Sent is what the generator saw. Its latencies count from the time at which a request was due.
type Sent struct {
	Quality
	P50Millis float64 `json:"p50Millis"`
	P99Millis float64 `json:"p99Millis"`
	// LateMillis is how far the generator was behind its schedule.
	LateMillis float64 `json:"lateMillis"`
	// Error is the most frequent error.
	Error string `json:"error,omitempty"`
}

// Point describes one service during one step, in the estate or in one center.
type Point struct {
	Quality
	// Marked and Real are the calls a second that callers made. Carried counts the successes of both.
	Marked  float64          `json:"marked"`
	Real    float64          `json:"real"`
	Carried float64          `json:"carried"`
	Ready   int              `json:"ready"`
	Release string           `json:"release,omitempty"`
	Centers map[string]Point `json:"centers,omitempty"`
}

// Result is the judgement of a step.
type Result string

// The results of a step.
const (
	Good    Result = "good"
	Bad     Result = "bad"
	Unclear Result = "unknown"
)

// Step is a judged part of the test.
type Step struct {
	// Load is in marked requests a second. Peak is higher if another tool changed the load during the step.
	Load   float64 `json:"load"`
	Peak   float64 `json:"peak"`
	Result Result  `json:"result"`
	Why    string  `json:"why,omitempty"`
	// Lasting says that a bad step was more than a short disturbance.
	Lasting  bool             `json:"lasting,omitempty"`
	Sent     *Sent            `json:"sent,omitempty"`
	Services map[string]Point `json:"services"`
}

// Window has the measurements of one step.
type Window struct {
	// Planned and Sent are empty if another tool sends the load.
	Planned float64
	Sent    *Sent
	// Entries names the services that get the requests.
	Entries []string
	// Samples has the leader's answers in order, at least one.
	Samples []*answers.LoadTest
	// BadCheck describes the check of real traffic that ended the step early.
	BadCheck string
}

// Judge turns measurements into a step.
func (b Bounds) Judge(w Window) Step {
	step := Step{Load: w.Planned, Peak: w.Planned, Sent: w.Sent, Services: points(w.Samples), Result: Unclear}
	reported, ended := entering(step.Services, w.Entries)
	if w.Planned == 0 {
		step.Load = reported
		for sample := range slices.Chunk(w.Samples, 1) {
			load, _ := entering(points(sample), w.Entries)
			step.Peak = max(step.Peak, load)
		}
	}
	missing, failure := missingReports(w.Samples), b.failure(w.Samples)
	switch sent := cmp.Or(w.Sent, &Sent{}); {
	case missing != "":
		step.Why = "load reports were missing: " + missing
	case sent.LateMillis > b.MeanMillis/4:
		step.Why = fmt.Sprintf("the generator couldn't keep the rate, and was %.0f ms late: give it more cores, or let more commands join", sent.LateMillis)
	case w.BadCheck != "":
		step.Result, step.Why, step.Lasting = Bad, w.BadCheck, b.failedBeforeStop(step.Services)
	case failure != "":
		half := len(w.Samples) / 2
		step.Result, step.Why, step.Lasting = Bad, failure, b.failure(w.Samples[:half+1]) != "" && b.failure(w.Samples[half:]) != ""
	case b.strain(sent.Quality) > 1:
		step.Result, step.Why = Bad, "the generator saw "+sent.describe()
	case reported < leastReported*w.Planned:
		step.Why = fmt.Sprintf("load reports show only %.0f marked calls/s: check that the URLs are gateways, that all commands have joined, "+
			"and that steps.hold is at least six times the relays' loadInterval", reported)
	case ended < fewestCalls:
		step.Why = fmt.Sprintf("load reports show only %.0f marked calls: raise the load or steps.hold", ended)
	default:
		step.Result = Good
	}
	return step
}

// failedBeforeStop reports whether a service is out of bounds even without the calls in flight, which the stop itself makes fail.
func (b Bounds) failedBeforeStop(services map[string]Point) bool {
	const spreadMillis = 250 // for the stop to reach all gateways and guards
	for _, p := range services {
		inFlight := p.Marked * (p.MeanMillis + spreadMillis) / 1000
		if p.ErrorPercent -= 100 * inFlight / max(1, p.Ended); b.strain(p.Quality) > 1 {
			return true
		}
	}
	return false
}

func entering(services map[string]Point, entries []string) (load, ended float64) {
	for _, name := range entries {
		load, ended = load+services[name].Marked, ended+services[name].Ended
	}
	return load, ended
}

func missingReports(samples []*answers.LoadTest) string {
	for _, sample := range samples {
		if sample.Server != samples[0].Server {
			return "the leader changed"
		}
		for _, s := range sample.Services {
			if s.Unknown != "" {
				return s.Unknown
			}
		}
	}
	return ""
}

// failure describes the first service that is out of bounds, or returns an empty string.
func (b Bounds) failure(samples []*answers.LoadTest) string {
	found := points(samples)
	for _, s := range samples[0].Services {
		if q := found[s.Name].Quality; b.strain(q) > 1 {
			return s.Name + " had " + q.describe()
		}
	}
	return ""
}

func points(samples []*answers.LoadTest) map[string]Point {
	series := map[string][]answers.TestedService{}
	for _, sample := range samples {
		for _, s := range sample.Services {
			series[s.Name] = append(series[s.Name], s)
		}
	}
	found := map[string]Point{}
	for name, all := range series {
		last := all[len(all)-1]
		p := point(all, func(s answers.TestedService) answers.TestedLoad { return s.TestedLoad })
		if all[0].Release == last.Release {
			p.Release = last.Release
		}
		p.Centers = map[string]Point{}
		for center := range last.Centers {
			p.Centers[center] = point(all, func(s answers.TestedService) answers.TestedLoad { return s.Centers[center] })
		}
		found[name] = p
	}
	return found
}

// point takes loads from rates, because totals jump with each report. It takes ratios from totals, which are fresher.
func point(all []answers.TestedService, part func(answers.TestedService) answers.TestedLoad) (p Point) {
	for _, s := range all {
		l := part(s)
		p.Marked += l.MarkedRate.Issued + l.MarkedRate.Dropped
		p.Real += l.RealRate.Issued + l.RealRate.Dropped
		p.Carried += l.MarkedRate.Succeeded + l.RealRate.Succeeded
		p.Ready = max(p.Ready, l.Ready)
	}
	n := float64(len(all))
	p.Marked, p.Real, p.Carried = p.Marked/n, p.Real/n, p.Carried/n

	from, to := part(all[0]).Marked, part(all[len(all)-1]).Marked
	dropped := to.Dropped - from.Dropped
	failed := max(to.Failed-from.Failed, dropped) + to.Shed - from.Shed // an unplanned drop is also counted as failed
	if p.Ended = to.Succeeded - from.Succeeded + failed; p.Ended > 0 {
		p.ErrorPercent = 100 * failed / p.Ended
	}
	p.Backlog = max(0, to.Issued-from.Issued+dropped-p.Ended)
	if p.Marked > 0 {
		p.BacklogMillis = 1000 * p.Backlog / p.Marked
	}
	if timed := to.LatencyCalls - from.LatencyCalls; timed > 0 {
		p.MeanMillis, p.Timed = 1000*(to.LatencySeconds-from.LatencySeconds)/timed, true
	}
	return p
}

// Enough reports whether the load must not rise any further: after a lasting failure, or two steps in a row that weren't good.
func Enough(steps []Step) bool {
	n := len(steps)
	return n > 0 && steps[n-1].Lasting || n > 1 && steps[n-1].Result != Good && steps[n-2].Result != Good
}
