package whereis

import (
	"cmp"
	"math"
	"slices"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/federation/load"
)

// Load describes the recent calls to a service.
func Load(l load.Load) *answers.Load {
	out := &answers.Load{Known: l.Known, Why: l.Why, Calls: sortedCalls(l.Rates), Marked: sortedCalls(l.MarkedRates)}
	for drop, dropped := range l.Dropped {
		if dropped.Rate > 0 {
			out.Planned = append(out.Planned, answers.PlannedDrops{From: drop.From, Importance: drop.Importance, Dropped: dropped.Rate})
		}
	}
	slices.SortFunc(out.Planned, func(a, b answers.PlannedDrops) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Importance, b.Importance))
	})
	return out
}

func sortedCalls(rates map[load.Key]load.Rate) (all []answers.Calls) {
	for key, rate := range rates {
		all = append(all, answers.Calls{
			From: key.From, Center: key.Center, Unit: key.Unit, Issued: rate.Issued, Failed: rate.Failed, Shed: rate.Shed, Dropped: rate.Dropped,
			LatencySeconds: valueOf(rate.Latency), Utilisation: valueOf(rate.Utilisation),
		})
	}
	slices.SortFunc(all, func(a, b answers.Calls) int {
		return cmp.Or(cmp.Compare(a.Center, b.Center), cmp.Compare(a.Unit, b.Unit), cmp.Compare(a.From, b.From))
	})
	return all
}

// valueOf returns a mean, or nil if there is none that JSON can hold.
func valueOf(m load.Mean) *float64 {
	if value, ok := m.Value(); ok && !math.IsInf(value, 0) {
		return &value
	}
	return nil
}
