package steps

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/internal/checks"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// Checks judge the calls of the last window, which moves on by a slot. They need the calls of one slot at least.
	window, slot = time.Minute, 5 * time.Second

	queryEvery = 5 * time.Second
)

// Queries returns the record that makes agents run the queries among some checks, if there are any. The key must contain a slash.
func Queries(key string, list []v1alpha1.ShiftCheck) []feed.Change {
	return checks.Order(key, digest(list), list, queryEvery)
}

// digest identifies the queries, so that the results of edited ones don't count.
func digest(checks []v1alpha1.ShiftCheck) string {
	h := sha256.New()
	for _, c := range checks {
		fmt.Fprintf(h, "%q", c.Query)
	}
	return fmt.Sprintf("%.16x", h.Sum(nil))
}

// Checker judges the whole estate by the rules of shifts. It uses only evidence from after its first call.
type Checker struct {
	env   contract.Env
	since time.Time
	// past has the totals at the beginning of each slot of the window, the oldest first.
	past    []totals
	queries checks.Queries
}

type totals struct {
	at       time.Time
	services map[string]load.Counts
}

// NewChecker returns a Checker. Only one goroutine at a time may use it.
func NewChecker(env contract.Env) *Checker {
	return &Checker{env: env}
}

// Judge returns the worst verdict of the checks. Call it every few seconds, while Queries(key, checks) is in the intent. Queries don't count in
// the centers of except. Calls count everywhere, because a call that still goes to an evacuated center may fail.
func (c *Checker) Judge(v contract.View, key string, checks []v1alpha1.ShiftCheck, except []string, now time.Time) shift.Verdict {
	verdict := shift.Verdict{Is: shift.Good, Why: "there are no checks"}
	for i, check := range slices.Backward(checks) {
		var of shift.Verdict
		if check.Query != "" {
			of = c.judgeQuery(v.Lookup(), key, checks, i, except, now)
		} else {
			of = c.judgeCalls(check, now)
		}
		of.Why = fmt.Sprintf("checks[%d] is %s: %s", i, of.Is, of.Why)
		verdict = shift.Worst(of, verdict)
	}
	return verdict
}

func (c *Checker) judgeQuery(
	lookup v1alpha1.Lookup, key string, list []v1alpha1.ShiftCheck, i int, except []string, now time.Time,
) shift.Verdict {
	var all []shift.Verdict
	uid := digest(list)
	for cluster := range lookup.Clusters() {
		for _, result := range checks.Results(cluster, checks.Report(c.env.Feeds, cluster.Name, key, uid)) {
			if result.Check == i && !slices.Contains(except, result.Center) {
				all = append(all, c.queries.Judge(list[i], result, now, queryEvery))
			}
		}
	}
	if len(all) == 0 {
		return checks.Unknown("no agent has reported a result yet: one outside the evacuated place needs a Prometheus")
	}
	return shift.Worst(all...)
}

// judgeCalls takes all services together, so that one with few calls holds nothing up. One bad service is still bad.
func (c *Checker) judgeCalls(check v1alpha1.ShiftCheck, now time.Time) shift.Verdict {
	loads, unknown := c.env.AllLoads()
	latest := c.note(loads, now)
	if now.Sub(c.past[0].at) < slot {
		return checks.Unknown("it takes %s to count new calls", checks.ReportLag+slot)
	}
	var together shift.Trial
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		calls := checks.Calls(latest[name].Sub(c.past[0].services[name]))
		unknown = cmp.Or(unknown, loads[name].Why)
		together.Add(now, calls, shift.Calls{})
		if v := checks.JudgeCalls(check, calls); v.Is == shift.Bad && calls.Ended >= checks.LeastCalls {
			return checks.About("service "+name, v)
		} else if calls.Ended == 0 && calls.Issued >= checks.LeastCalls && unknown == "" {
			unknown = "no call to service " + name + " has succeeded or failed"
		}
	}
	if unknown != "" {
		return shift.Verdict{Is: shift.Unknown, Why: unknown}
	}
	return together.Judge(check)
}

// note moves the window, and returns the present totals.
func (c *Checker) note(loads map[string]load.Load, now time.Time) map[string]load.Counts {
	latest := totals{now, map[string]load.Counts{}}
	for name, l := range loads {
		latest.services[name] = l.Total(nil)
	}
	if c.since.IsZero() {
		c.since = now
	}
	c.past = slices.DeleteFunc(c.past, func(t totals) bool { return now.Sub(t.at) > window || t.at.Sub(c.since) < checks.ReportLag })
	if len(c.past) == 0 || now.Sub(c.past[len(c.past)-1].at) >= slot {
		c.past = append(c.past, latest)
	}
	return latest.services
}
