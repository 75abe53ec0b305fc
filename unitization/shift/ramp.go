package shift

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// longestFirstWatch limits how long a shift is watched before anything has moved. This shows whether reports and queries work.
	longestFirstWatch = 30 * time.Second
	// drift is the share of the calls that may arrive elsewhere than the table intends, because the callers have changed. Above it, the next
	// step makes a new table.
	drift = 0.05
	// noise, divided by the root of the calls a second, is about twice the distance that chance alone causes in the reports of one second.
	noise = 2
)

// goal returns the shares that a service has after the ramp. For a service with units they are weights. It returns nil if the service has no
// table then.
func (r *run) goal(name string) Amounts {
	s := r.seen.Services[name]
	if len(r.spec.Weights) == 0 || s.pinned() {
		return nil
	}
	goal := Amounts{}
	if s.Owners == nil {
		for center, share := range amountsOf(r.shifted(name).Before).sorted() {
			if _, named := r.spec.Weights[center]; !named && share > noShare && s.Centers[center].Ready > 0 && len(goal) < v1alpha1.MaxShiftCenters {
				goal[center] = leastShare
			}
		}
	}
	rest := 1 - goal.Sum()
	for center, percent := range r.spec.Weights {
		goal[center] = rest * float64(percent) / 100
	}
	return goal
}

// arrivalOf returns the shares that arrive if a table aims at these, and the shards are moved. With nil, there is no table.
func (s *Service) arrivalOf(shares Amounts) Amounts {
	switch {
	case s.Owners != nil:
		return s.byOwners(s.Moved, shares)
	case shares == nil:
		return s.arrival(nil)
	}
	return shares
}

// atGoal returns the shares that arrive after the moves and the ramp.
func (r *run) atGoal() layout {
	all := layout{}
	for _, spec := range r.spec.Services {
		all[spec.Name] = r.seen.Services[spec.Name].arrivalOf(r.goal(spec.Name))
	}
	return all
}

// origin returns the shares from which the next step of a service begins. Checks compare with the shares before the shift, so
// these count unless the callers have drifted. Otherwise noise would make some centers gain.
func (r *run) origin(name string) Amounts {
	s, shifted := r.seen.Services[name], r.shifted(name)
	if shifted.Shares != nil {
		return amountsOf(shifted.Shares)
	}
	now, before := s.arrivalOf(nil).shares(), amountsOf(shifted.Before)
	if s.Owners == nil && len(before) > 0 && now.distance(before) <= drift {
		return before
	}
	return now
}

// unsettled returns why the first step of a service must wait, or an empty string. The step begins from the reported shares, and the reports
// of a center that has just returned are late.
func (r *run) unsettled(name string) string {
	s := r.seen.Services[name]
	if r.shifted(name).Shares != nil || s.Owners != nil {
		return ""
	}
	for center, share := range s.arrival(nil).sorted() {
		if c := s.Centers[center]; share > noShare && c.Ready > 0 && c.Warm == 0 {
			return fmt.Sprintf("%s in %s gets calls, but has no warm instance yet", name, center)
		}
	}
	return ""
}

// stride returns the shares after one step from shares towards a goal. It moves at most a limit. Centers without calls begin with the least
// share, in a step of their own (rule 6).
func stride(shares, goal Amounts, limit float64) Amounts {
	gains, first := goal.above(shares), Amounts{}
	for center, gain := range gains.sorted() {
		if gain = min(gain, leastShare-shares[center]); shares[center] <= noShare && first.Sum()+gain <= limit+1e-9 {
			first[center] = gain
		}
	}
	if len(first) > 0 {
		return shares.moved(first, shares.above(goal))
	}
	if gains.Sum() <= limit+1e-4 {
		return goal
	}
	return shares.moved(gains.times(limit/gains.Sum()), shares.above(goal))
}

// advance is stride, but takes a service with units to its goal in one step if the steps between would move no calls.
func (s *Service) advance(shares, goal Amounts, limit float64) Amounts {
	if s.Owners != nil && s.arrivalOf(shares).distance(s.arrivalOf(goal)) < leastChange {
		return goal
	}
	return stride(shares, goal, limit)
}

// stepOf returns the shares of a service after the next step of the ramp, or false if it has reached its goal. Nil shares remove the table.
func (r *run) stepOf(name string) (Amounts, bool) {
	s, shifted, goal := r.seen.Services[name], r.shifted(name), r.goal(name)
	limit := float64(r.spec.Ramp.StepPercent) / 100
	if goal == nil { // only relief has made a table
		usual := s.arrival(nil)
		if shifted.Shares == nil || r.origin(name).distance(usual) <= limit {
			return nil, shifted.Shares != nil
		}
		goal = usual
	}
	if maps.Equal(shifted.Shares, goal.rounded()) {
		return goal, s.Owners == nil && s.arrival(tableOf(shifted.Table)).distance(goal) > drift+noise/math.Sqrt(s.Demand.Sum())
	}
	return s.advance(r.origin(name), goal, limit), true
}

// unwatched returns why the present step is not known to be good yet, or an empty string (rules 8 and 9).
func (r *run) unwatched() string {
	if why := cmp.Or(r.unserved(), r.stalled()); why != "" {
		return why
	}
	for _, spec := range r.spec.Services {
		if why := r.seen.Services[spec.Name].Unknown; why != "" {
			return fmt.Sprintf("the load of %s is unknown: %s", spec.Name, why)
		}
		if r.shifted(spec.Name).Before == nil {
			return fmt.Sprintf("no center has a ready instance of %s", spec.Name)
		}
	}
	hold := r.spec.Ramp.HoldFor()
	if r.state.Step == 0 && r.state.Shards.Moved == "" {
		hold = min(hold, longestFirstWatch)
	}
	switch {
	case !r.seen.InForce:
		return "not all relays have the last step yet"
	case r.seen.Watched < hold:
		return fmt.Sprintf("the checks watch the last step for another %s", (hold - r.seen.Watched).Round(time.Second))
	}
	for i, verdict := range r.seen.Checks {
		if verdict.Is != Good && !r.broken.has(brokenUnknownIsGood) {
			return fmt.Sprintf("spec.checks[%d] is unknown: %s", i, verdict.Why)
		}
	}
	return ""
}

// ramp makes the next step towards the goal, if the last one was good and the next one fits the peak.
func (r *run) ramp() Decision {
	steps, after := map[string]Amounts{}, r.present()
	for _, spec := range r.spec.Services {
		if shares, moves := r.stepOf(spec.Name); moves {
			steps[spec.Name], after[spec.Name] = shares, r.seen.Services[spec.Name].arrivalOf(shares)
		}
	}
	if why := cmp.Or(r.futile(), r.unserved(), r.stalled(), r.misplaced()); why != "" && r.state.Phase == v1alpha1.ShiftInForce {
		return r.commit(v1alpha1.ShiftRamping, why)
	}
	if len(steps) == 0 {
		return r.reach()
	}
	if why := r.unwatched(); why != "" {
		return waits(why)
	}
	if r.seen.Switchover != "" {
		return waits(fmt.Sprintf("switchover %s goes first", r.seen.Switchover))
	}
	if lacking := r.shortages(r.present(), after); len(lacking) > 0 && !r.broken.has(brokenNoPeak) {
		return waits(r.describe(lacking[0]))
	}
	for _, spec := range r.spec.Services {
		if why := r.unsettled(spec.Name); why != "" {
			return waits(why)
		}
	}
	var said []string
	for _, spec := range r.spec.Services {
		if shares, moves := steps[spec.Name]; moves {
			r.steer(spec.Name, shares)
			said = append(said, spec.Name+" "+listShares(after[spec.Name]))
		}
	}
	return r.step(v1alpha1.ShiftRamping, strings.Join(said, "; "))
}

// steer gives a service the table for some shares. Nil shares remove its table.
func (r *run) steer(name string, shares Amounts) {
	shifted := r.shifted(name)
	if shifted.Shares, shifted.Table = shares.rounded(), nil; shifted.Shares != nil {
		shifted.Table = r.seen.Services[name].tableFor(amountsOf(shifted.Shares)).rows()
	}
}

// listShares returns shares as text, such as "hz-a 20 %, sh-a 80 %".
func listShares(shares Amounts) string {
	var all []string
	for center, share := range shares.sorted() {
		if share >= 0.0005 {
			all = append(all, fmt.Sprintf("%s %.3g %%", center, 100*share))
		}
	}
	return strings.Join(all, ", ")
}
