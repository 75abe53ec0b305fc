package report

import (
	"fmt"
	"slices"
	"strings"
)

// bottleneck finds the service that saturated. Its callers suffer too, so the search begins at the first service that suffers, and follows
// calls for as long as a callee explains the trouble of its caller.
func (r Run) bottleneck(good, bad Step) (name, evidence string) {
	first := func(least float64) int {
		return slices.IndexFunc(r.Chain, func(s Service) bool { return r.Bounds.strain(bad.Services[s.Name].Quality) > least })
	}
	at := first(1)
	if at < 0 && bad.Sent != nil { // load reports lag behind the generator
		at = first(r.Bounds.strain(bad.Sent.Quality) / 2)
	}
	if at < 0 {
		return "", "the services were within bounds, so look at the gateways, the network, and the errors that the generator saw"
	}
	var path []string
	var found Service
	for at >= 0 {
		found = r.Chain[at]
		path = append(path, found.Name)
		at = slices.IndexFunc(r.Chain, func(s Service) bool {
			return slices.Contains(found.Calls, s.Name) && !slices.Contains(path, s.Name) &&
				r.Bounds.explains(changeOf(s.Name, good, bad), changeOf(found.Name, good, bad))
		})
	}
	c := changeOf(found.Name, good, bad)
	evidence = fmt.Sprintf("at %.0f calls/s, %s had %s", c.Marked+c.Real, found.Name, c.describe())
	untimed := slices.DeleteFunc(slices.Clone(found.Calls), func(callee string) bool {
		return bad.Services[callee].Timed || bad.Services[callee].Marked == 0
	})
	if len(untimed) > 0 && c.ErrorPercent <= r.Bounds.ErrorPercent && !c.queues() {
		return "", fmt.Sprintf("%s, but it may have waited for %s, whose latency no Envoy measures", evidence, strings.Join(untimed, " or "))
	}
	return found.Name, evidence
}

// change compares a service in a bad step with the last good step.
type change struct {
	Point
	// slower is the growth of the mean latency in milliseconds.
	slower float64
}

func changeOf(service string, good, bad Step) change {
	p := bad.Services[service]
	return change{p, p.MeanMillis - good.Services[service].MeanMillis}
}

// queues reports whether calls pile up, which shows saturation also where nothing measures latency.
func (c change) queues() bool { return c.Backlog >= max(fewestCalls/2, c.Ended/100) }

// explains reports whether a callee accounts for at least half of its caller's added time, errors or backlog.
func (b Bounds) explains(callee, caller change) bool {
	if callee.Timed && caller.Timed {
		// Envoy counts whole milliseconds, so a small growth is noise.
		slows := callee.slower > max(2, callee.MeanMillis/5) && callee.slower*callee.Marked >= caller.slower*caller.Marked/2
		if slows || caller.MeanMillis > b.MeanMillis { // a slow caller cancels its calls, so the callee's errors prove nothing
			return slows
		}
	}
	fails := callee.ErrorPercent > b.ErrorPercent/2 && callee.ErrorPercent*callee.Marked >= caller.ErrorPercent*caller.Marked/2
	return fails || callee.MeanMillis > b.MeanMillis || callee.queues() && callee.Backlog >= caller.Backlog/2
}
