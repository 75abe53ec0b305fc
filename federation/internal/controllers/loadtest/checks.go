package loadtest

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/checks"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/unitization/shift"
)

const (
	// shortWindow holds one load report at the relays' default interval, so earlier calls don't hide sudden errors. longWindow has the
	// calls that show a check to be good.
	shortWindow, longWindow = 6 * time.Second, time.Minute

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
		verdict = checks.Unknown("the load is unknown: %s", h.unknown)
	case together.Ended() < checks.LeastCalls:
		verdict = checks.Unknown("%d real calls were reported lately: a test needs real traffic beside it", together.Ended())
	}
	for _, place := range slices.Sorted(maps.Keys(h.latest.places)) {
		for _, began := range []callTotals{short, long} {
			n := h.latest.places[place].Sub(began.places[place])
			if v := judgeCounts(check, n); v.Is == shift.Bad && n.Ended() >= checks.LeastCalls {
				return checks.About(place, v)
			}
			open := n.Issued - min(n.Issued, n.Ended())
			if n.Failed += open; open >= checks.LeastCalls && judgeCounts(check, n).Is == shift.Bad {
				verdict = shift.Worst(verdict, checks.Unknown("%s: %d of %d calls have no outcome", place, open, n.Issued))
			}
		}
	}
	return verdict
}

// judgeCounts counts a shed call as failed, and compares with no other center: a test must stop even if users suffer everywhere.
func judgeCounts(check v1alpha1.ShiftCheck, n load.Counts) shift.Verdict {
	n.Failed += n.Shed
	return checks.JudgeCalls(check, checks.Calls(n))
}

// latestResults has the latest result of one query in each cluster. A cluster whose agent stops reporting stays, and turns unknown.
type latestResults map[string]shift.Result

func (h latestResults) judge(queries *checks.Queries, check v1alpha1.ShiftCheck, now time.Time) shift.Verdict {
	var all []shift.Verdict
	for _, cluster := range slices.Sorted(maps.Keys(h)) {
		all = append(all, queries.Judge(check, h[cluster], now, queryEvery))
	}
	if len(all) == 0 {
		return checks.Unknown("no agent has reported a result yet: one in a center of the chain needs a Prometheus")
	}
	return shift.Worst(all...)
}
