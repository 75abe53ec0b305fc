package oracle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/dev/sample/record"
)

// The rules of a sale. The last three are about speed.
const (
	RuleCalm           = "no call fails while a center joins, fills, leaves"
	RuleInstancesFirst = "no step before its instances were warm"
	RuleShares         = "load and shards go where the plan says"
	RuleRollback       = "a bad check takes all weights back in one step"
	RuleOverload       = "importance 1 is answered in an overloaded center"
	RuleDrops          = "drops only for lack of room, by importance"
	RuleRelief         = "after a region's death the load fits the rest"
	RuleBack           = "everything is back at the end"
	RuleNoCrash        = "no process ends by itself"

	RuleRollbackTime = "bad release to the last call that reaches it"
	RuleReliefTime   = "region killed to load that fits"
	RuleOverloadSize = "the overload that the clients reached"
)

const (
	// MostDistance is the fraction of the calls that may arrive elsewhere than the plan says. A shift tolerates 5 % before it makes a
	// new table, and the rest allows for chance.
	MostDistance = 0.08
	// answeredShare is the fraction of the calls of importance 1 that must be answered.
	answeredShare = 0.999
)

// judgeSale returns the findings of a sale. The last promise is RuleSeen.
func judgeSale(h History, b Bounds) (promises, speeds []Finding) {
	s := NewSale(h)
	if s.Rehearsal != nil {
		if b.Untimed { // a busy machine lowers the limit
			speeds = s.Measurements()
		} else {
			promises = s.Measurements()
		}
		promises = append(promises, s.testRows(), s.unharmed())
	}
	promises = append(promises, s.calm(), s.instancesFirst(), s.shares(), s.rollback(), s.overload(), s.drops(), s.relief(), s.back())
	return append(promises, noCrash(h), steps(h), s.seen()), append(speeds, s.rollbackTime(b), s.reliefTime(b), s.overloadSize())
}

func noCrash(h History) Finding {
	f := Finding{Rule: RuleNoCrash, Bound: "none"}
	for _, l := range h.Lives {
		if l.Unexpected {
			f.violation("%s ended unexpectedly: see its log", l.Process)
		}
	}
	f.Measured = fmt.Sprintf("%d of %d", f.Violations, len(h.Lives))
	return f
}

// seen checks that the story put the promises to a test.
func (s *Sale) seen() Finding {
	f := Finding{Rule: RuleSeen, Bound: "some of each kind of event"}
	causes := map[string]int{}
	for _, r := range s.calls {
		causes[r.Cause]++
	}
	for _, cause := range []string{record.CauseAnswer, record.CauseOverloaded, record.CauseDropped} {
		if causes[cause] == 0 {
			f.violation("no call ended with %q", cause)
		}
	}
	f.Measured = fmt.Sprintf("%d calls, %d versions of the shift", len(s.calls), len(s.Versions))
	return f
}

func describe(r record.Request) string {
	return fmt.Sprintf("a call of %s's client to %s%s: %s: %s", r.Client, r.Service, through(r), r.Code, r.Error)
}

func through(r record.Request) string {
	if r.Way == record.WayGateway {
		return " through its gateway"
	}
	return ""
}

// calm checks that no call fails while nothing is broken. Calls of sharded services may be refused while their shards move, or wait
// for a slow disk. But they must find an instance.
func (s *Sale) calm() Finding {
	f := Finding{Rule: RuleCalm, Bound: "none"}
	all, excused := 0, 0
	for _, r := range s.x.h.Requests {
		if r.Open || !within(s.Calm, r.Start) {
			continue
		}
		all++
		switch {
		case r.OK() || s.x.owned(r) && r.Code != "Unavailable":
		case s.excused(r):
			excused++
		default:
			f.violation("%s", describe(r))
		}
	}
	f.Measured = fmt.Sprintf("%d of %d failed%s", f.Violations, all, besides(excused))
	if all == 0 {
		f.violation("no calls were seen")
	}
	return f
}

func besides(excused int) string {
	if excused == 0 {
		return ""
	}
	return fmt.Sprintf("; %d more failed while the machine stalled", excused)
}

// instancesFirst checks that no step gives a center more of the peak than its warm instances carry. It looks at the steps that the
// API showed, and at the calls that arrived. After a freeze of the machine, a shift may relieve centers instead, which waits for nothing.
func (s *Sale) instancesFirst() Finding {
	f := Finding{Rule: RuleInstancesFirst, Bound: "the share of the peak fits"}
	steps, excused := 0, 0
	early := func(at Time, format string, args ...any) {
		if s.froze(at) {
			excused++
		} else {
			f.violation(format, args...)
		}
	}
	for i, v := range s.Versions {
		if i == 0 || v.Step == s.Versions[i-1].Step || !within(s.Ramps, v.At) {
			continue
		}
		steps++
		safe := s.SafeLoads(v.At, s.WarmUp)
		for _, center := range sortedKeys(v.Shares) {
			// The first step begins with the shares that were measured, which are not exactly those of the plan.
			before := cmp.Or(s.Versions[i-1].Shares[center], s.Callers[center]*1.5)
			if load := v.Shares[center] * float64(s.Peak); v.Shares[center] > before && load > float64(safe[center])+0.5 {
				early(v.At, "step %d gives %s %.0f calls/s at the peak, but its warm instances carry %d", v.Step, center, load, safe[center])
			}
		}
	}
	for _, center := range sortedKeys(s.Goal) {
		for _, p := range s.beforeWarmUps(center) {
			share, safe, calls := s.Shares(p)[center], s.SafeLoads(p.From, s.WarmUp)[center], float64(len(s.Calls(p)))
			if s.gains(center) && above(int(share*calls), float64(safe)/float64(s.Peak)*calls, sure) {
				early(p.To, "%s got %.0f %% of the calls while its warm instances carried %d of %d calls/s", center, 100*share, safe, s.Peak)
			}
		}
	}
	if steps == 0 {
		f.violation("no steps were seen")
	}
	f.Measured = fmt.Sprintf("%d steps", steps)
	if excused > 0 {
		f.Measured += fmt.Sprintf("; %d shares were too high after the machine froze", excused)
	}
	return f
}

// beforeWarmUps returns the last seconds before each instance of a center became warm during a ramp, and before each ramp's end. Shares
// only rise in a ramp, so these are the periods with the most load for each instance.
func (s *Sale) beforeWarmUps(center string) (periods []Period) {
	for _, ramp := range s.Ramps {
		ends := []Time{ramp.From, ramp.To}
		for _, r := range s.x.h.Registrations {
			if warm := r.At.Add(s.WarmUp); r.Service == s.Service && r.Center == center && ramp.Has(warm) {
				ends = append(ends, warm)
			}
		}
		slices.Sort(ends)
		for i, end := range ends[1:] {
			periods = append(periods, Period{max(ends[i], end.Add(-3*time.Second)), end})
		}
	}
	return periods
}

// shares checks that the shift reached its weights, and that the elastic unit took writes for its shards.
func (s *Sale) shares() Finding {
	f := Finding{Rule: RuleShares, Bound: fmt.Sprintf("%.0f %% move, at most %.0f %% go elsewhere", 100*s.Goal.Distance(s.Callers), 100*MostDistance)}
	var moved []string
	for _, p := range s.Reached {
		got, sum := s.Shares(p), 0.0
		for center, share := range got {
			if s.gains(center) {
				sum += share - s.Callers[center]
			}
		}
		moved = append(moved, fmt.Sprintf("%.1f %%", 100*sum))
		if got.Distance(s.Goal) > MostDistance {
			f.violation("the calls arrived as %s, but the plan says %s", got, s.Goal)
		}
	}
	if len(s.Reached) == 0 {
		f.violation("the shift was never in force")
	}
	shards := map[int]bool{}
	for _, r := range s.x.h.Requests {
		if r.WriteID != "" && r.OK() && r.Cell == s.Elastic {
			shards[r.Shard] = true
		}
	}
	if len(shards) != s.Shards {
		f.violation("cell %s took writes for %d shards, but the plan moves %d", s.Elastic, len(shards), s.Shards)
	}
	f.Measured = fmt.Sprintf("%s of the calls and %d shards moved", strings.Join(moved, ", "), len(shards))
	return f
}

// String lists the shares as percentages.
func (s Shares) String() string {
	var parts []string
	for _, center := range sortedKeys(s) {
		parts = append(parts, fmt.Sprintf("%s %.0f %%", center, 100*s[center]))
	}
	return strings.Join(parts, ", ")
}

// back checks that every call stays in its center again, and that the elastic unit takes no writes.
func (s *Sale) back() Finding {
	f := Finding{Rule: RuleBack, Bound: "all"}
	if n := len(s.Versions); n == 0 || s.Versions[n-1].Phase != phaseDone {
		f.violation("the shift is not %s", phaseDone)
	}
	calls, shards := s.Calls(s.Back), map[int]bool{}
	for _, r := range calls {
		if r.Center != "" && r.Center != r.Client {
			f.violation("a call of %s's client%s went to %s", r.Client, through(r), r.Center)
		}
	}
	for _, r := range s.x.h.Requests {
		if r.WriteID == "" || !r.OK() || r.Start < s.Back.From {
			continue
		}
		shards[r.Shard] = true
		if r.Cell == s.Elastic {
			f.violation("cell %s took write %s for shard %d", r.Cell, r.WriteID, r.Shard)
		}
	}
	if len(calls) == 0 || len(shards) == 0 {
		f.violation("no calls or no writes were seen after the end")
	}
	f.Measured = fmt.Sprintf("%d calls, and writes for %d shards", len(calls), len(shards))
	return f
}

// tooSlow returns the finding for a time that is bounded. A time of 0 or less is unknown.
func tooSlow(rule string, took, bound time.Duration) Finding {
	f := Finding{Rule: rule, Bound: "at most " + ms(bound), Measured: ms(took)}
	if took <= 0 {
		f.Measured = "unknown"
	}
	if took <= 0 || took > bound {
		f.violation("%s", f.Measured)
	}
	return f
}
