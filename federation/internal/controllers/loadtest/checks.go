package loadtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// shortWindow holds one load report at the relays' default interval, so earlier calls don't hide sudden errors. longWindow has the
	// calls that show a check to be good.
	shortWindow, longWindow = 6 * time.Second, time.Minute
	// leastCalls is how many calls a place needs to be judged alone. Otherwise one failed call would stop a test.
	leastCalls = 10
	queryEvery = time.Second
)

// callHistory has the totals of real calls during the long window.
type callHistory struct {
	// past has about one entry for each second, the oldest first.
	past    []callTotals
	latest  callTotals
	unknown string
}

type callTotals struct {
	at    time.Time
	chain load.Counts
	// places has each service, and each service in each center.
	places map[string]load.Counts
}

// note adds the present load of the chain's services.
func (h *callHistory) note(loads map[string]load.Load, now time.Time) {
	t := callTotals{at: now, places: map[string]load.Counts{}}
	h.unknown = ""
	for service, l := range loads {
		h.unknown = cmp.Or(h.unknown, l.Why)
		for key, counts := range l.Totals {
			t.chain, t.places[service] = t.chain.Add(counts), t.places[service].Add(counts)
			if place := service + " in " + key.Center; key.Center != "" {
				t.places[place] = t.places[place].Add(counts)
			}
		}
	}
	h.latest, h.past = t, slices.DeleteFunc(h.past, func(old callTotals) bool { return now.Sub(old.at) > longWindow })
	if len(h.past) == 0 || now.Sub(h.past[len(h.past)-1].at) >= time.Second {
		h.past = append(h.past, t)
	}
}

// judge takes the whole chain together, so that a service with few calls holds nothing up. One bad place is still bad.
func (h *callHistory) judge(check v1alpha1.ShiftCheck) shift.Verdict {
	long := h.past[0]
	short := h.past[slices.IndexFunc(h.past, func(t callTotals) bool { return h.latest.at.Sub(t.at) <= shortWindow })]
	together := h.latest.chain.Sub(long.chain)
	verdict := judgeCounts(check, together)
	switch {
	case h.unknown != "":
		verdict = shift.Verdict{Is: shift.Unknown, Why: "the load is unknown: " + h.unknown}
	case together.Ended() < leastCalls:
		verdict = shift.Verdict{Is: shift.Unknown, Why: fmt.Sprintf("%d real calls were reported lately: a test needs real traffic beside it", together.Ended())}
	}
	for _, place := range slices.Sorted(maps.Keys(h.latest.places)) {
		for _, began := range []callTotals{short, long} {
			n := h.latest.places[place].Sub(began.places[place])
			if v := judgeCounts(check, n); v.Is == shift.Bad && n.Ended() >= leastCalls {
				return shift.Verdict{Is: shift.Bad, Why: place + ": " + v.Why}
			}
			open := n.Issued - min(n.Issued, n.Ended())
			if n.Failed += open; open >= leastCalls && judgeCounts(check, n).Is == shift.Bad {
				verdict = shift.Worst(verdict, shift.Verdict{Is: shift.Unknown, Why: fmt.Sprintf("%s: %d of %d calls have no outcome", place, open, n.Issued)})
			}
		}
	}
	return verdict
}

// judgeCounts counts a shed call as failed, and compares with no other center: a test must stop even if users suffer everywhere.
func judgeCounts(check v1alpha1.ShiftCheck, n load.Counts) shift.Verdict {
	var trial shift.Trial
	calls := shift.Calls{Ended: n.Ended(), Failed: n.Failed + n.Shed, Issued: n.Issued, Timed: n.Latency.Count, Seconds: n.Latency.Sum}
	trial.Add(time.Time{}, calls, shift.Calls{})
	return trial.Judge(check)
}

// queryHistory follows one query in each cluster. A cluster whose agent stops reporting stays, and turns unknown.
type queryHistory map[string]*clusterQuery

type clusterQuery struct {
	trial  shift.QueryTrial
	latest shift.Result
}

func (h queryHistory) note(r shift.Result) {
	if h[r.Cluster] == nil {
		h[r.Cluster] = &clusterQuery{}
	}
	h[r.Cluster].latest = r
}

func (h queryHistory) judge(check v1alpha1.ShiftCheck, now time.Time) shift.Verdict {
	var all []shift.Verdict
	for _, cluster := range slices.Sorted(maps.Keys(h)) {
		all = append(all, h[cluster].trial.Judge(check, h[cluster].latest, now, queryEvery))
	}
	if len(all) == 0 {
		return shift.Verdict{Is: shift.Unknown, Why: "no agent has reported a result yet: one in a center of the chain needs a Prometheus"}
	}
	return shift.Worst(all...)
}
