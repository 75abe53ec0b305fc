package oracle

import (
	"fmt"
	"math"
	"slices"
	"time"

	"pentad.dev/pentad/dev/sample/record"
)

const (
	// lastCalls is how many calls before a rollback show the weights that a data plane had until then.
	lastCalls = 300
	// callsAfter is how many calls must stay at home to show that the weights are back.
	callsAfter = 20
	// remembered is how long a shift remembers a high demand. The calls that pile up in a stall look like one.
	remembered = 15 * time.Second
)

// rollback checks that a bad release ends in one step. The API must show one version that removes all weights. Each data plane must
// send its whole share until some call, and nothing afterwards.
func (s *Sale) rollback() Finding {
	f := Finding{Rule: RuleRollback, Bound: "one step"}
	first := slices.IndexFunc(s.Versions, func(v ShiftVersion) bool { return v.Phase == phaseRolledBack })
	if first < 0 || !s.BadRelease.Has(s.Versions[first].At) {
		f.Measured = "no rollback for the bad release"
		f.violation("no check took the weights back while the release was bad, or one did so before")
		return f
	}
	if v := s.Versions[first]; len(v.Shares) > 0 {
		if s.Stalled(Period{v.At.Add(-remembered), v.At}) > 0 {
			f.Measured = "not judged: the machine stalled, and the old centers lacked room for the calls that piled up"
			return f
		}
		f.violation("step %d left the weights at %s", v.Step, v.Shares)
	}
	var reached Period
	for _, p := range s.Reached {
		if p.To <= s.BadRelease.From {
			reached = p
		}
	}
	planes := map[string][]record.Request{}
	for _, r := range s.Calls(Period{reached.From, s.BadRelease.To}) {
		if r.Center != "" && s.Goal[r.Client] < s.Callers[r.Client]-1e-9 {
			name := r.Client + "'s client" + through(r)
			planes[name] = append(planes[name], r)
		}
	}
	for _, name := range sortedKeys(planes) {
		s.abrupt(&f, name, planes[name])
	}
	if len(planes) == 0 {
		f.violation("no calls were seen")
	}
	f.Measured = fmt.Sprintf("step %d, at %d data planes", s.Versions[first].Step, len(planes))
	return f
}

// abrupt judges the calls of one data plane in a center that gave load away.
func (s *Sale) abrupt(f *Finding, name string, calls []record.Request) {
	end := len(calls)
	for end > 0 && !s.gains(calls[end-1].Center) {
		end--
	}
	if len(calls)-end < callsAfter {
		f.violation("%s still sent calls to %s", name, calls[max(end, 1)-1].Center)
		return
	}
	tail, away := calls[max(0, end-lastCalls):end], 0
	for _, r := range tail {
		if s.gains(r.Center) {
			away++
		}
	}
	client, n := calls[0].Client, float64(max(1, len(tail)))
	planned := 1 - s.Goal[client]/s.Callers[client]
	if got := float64(away) / n; end == 0 || got < planned-MostDistance-sure*math.Sqrt(planned*(1-planned)/n) {
		f.violation("%s sent %.0f %% of its last calls away, not %.0f %%: the weights went back in several steps", name, 100*got, 100*planned)
	}
}

func (s *Sale) rollbackTime(b Bounds) Finding {
	var took time.Duration
	for _, r := range s.Calls(s.BadRelease) {
		if r.Cause == record.CauseAnswer {
			took = r.Start.Sub(s.BadRelease.From)
		}
	}
	return tooSlow(RuleRollbackTime, took, b.Rollback)
}
