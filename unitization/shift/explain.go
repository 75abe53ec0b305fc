package shift

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

// Explain returns the plan of a shift, with the present load and instances.
func Explain(o *v1alpha1.TrafficShift, seen Seen) answers.Shift {
	out := answers.Shift{
		Name: o.Name, Phase: string(o.Status.Phase), PlanHash: o.Status.PlanHash, Waits: Next(o, seen).Waits,
		Start: o.Spec.Start, End: o.SpecInForce().End, TimeZone: o.Spec.TimeZone, Hold: o.Spec.Ramp.HoldFor().String(),
	}
	if n := len(o.Status.History); n > 0 {
		out.Message, out.Since = o.Status.History[n-1].Message, o.Status.History[n-1].Time.Time
	}
	for _, m := range o.Status.Plan {
		out.Moves = append(out.Moves, fmt.Sprintf("shards %d to %d of %s: from %s to %s", m.From, m.To, m.Unitization,
			strings.Join(m.Cells, "+"), strings.Join(m.ToCells, "+")))
	}
	r := newRun(o, seen)
	r.explainStores(&out)
	if o.Status.Phase.Ended() {
		return out
	}
	r.plan() // before the start, this finds the centers that have calls now
	loads := r.atPeak(r.atGoal())
	for _, spec := range r.spec.Services {
		out.Services = append(out.Services, r.explainSteered(spec, loads[spec.Name]))
	}
	for _, name := range slices.Sorted(maps.Keys(loads)) {
		if _, steered := o.Spec.Service(name); !steered && seen.Services[name].PerInstance > 0 {
			service := r.explainService(name, loads[name])
			service.Called = true
			out.Services = append(out.Services, service)
		}
	}
	for i, verdict := range seen.Checks {
		switch {
		case tries(o, o.Spec.Checks[i]):
			if verdict.Is != Good {
				out.Warnings = append(out.Warnings, fmt.Sprintf("spec.checks[%d] may stop the ramp: %s", i, verdict.Why))
			}
		case !o.Status.Phase.Running():
			verdict = Verdict{Unknown, "checks run from the start"}
		case verdict == verdictNothingToJudge:
			verdict.Is = Unknown
		}
		out.Checks = append(out.Checks, answers.ShiftCheck{Check: DescribeCheck(o.Spec.Checks[i]), Answer: string(verdict.Is), Why: verdict.Why})
	}
	if o.Status.Phase != v1alpha1.ShiftReturning {
		out.Warnings, out.Problems = append(r.warnings(), out.Warnings...), append(r.problems(), out.Problems...)
	}
	explainProposal(&out, o, seen)
	return out
}

// explainService describes a service whose centers get these loads at the peak.
func (r *run) explainService(name string, loads Amounts) answers.ShiftService {
	s := r.seen.Services[name]
	now, goal := s.arrival(tableOf(r.shifted(name).Table)), loads.shares()
	out := answers.ShiftService{Name: name, Unknown: s.Unknown, Demand: s.Demand.Sum(), Peak: loads.Sum()}
	for center := range now.times(1).add(goal, 1).add(s.carries(), 1).sorted() {
		if c := s.Centers[center]; now[center]+goal[center] > 0 || c.Ready > 0 {
			out.Centers = append(out.Centers, answers.ShiftCenter{
				Name: center, Region: c.Region, Share: now[center], Goal: goal[center], Load: c.Arriving, AtPeak: loads[center],
				Safe: s.safe(center), Ready: c.Ready, Warm: c.Warm, Needed: s.needs(loads[center]), Limit: c.Limit,
			})
		}
	}
	return out
}

func (r *run) explainSteered(spec v1alpha1.ShiftService, loads Amounts) answers.ShiftService {
	s, out := r.seen.Services[spec.Name], r.explainService(spec.Name, loads)
	if dropped := r.shifted(spec.Name).Dropped; dropped != nil {
		out.Dropped = listDrops(dropsOf(dropped))
	}
	if r.state.Phase == v1alpha1.ShiftReturning {
		return out
	}
	// Each step moves at least 1 %, or lets a center begin.
	goal, shares := r.goal(spec.Name), r.origin(spec.Name)
	for range 100 + len(goal) {
		if goal == nil || len(shares) == 0 || shares.distance(goal) < 1e-3 {
			break
		}
		shares = s.advance(shares, goal, float64(r.spec.Ramp.StepPercent)/100)
		out.Steps = append(out.Steps, s.arrivalOf(shares))
	}
	// A center without ready instances is expected to get some only until the ramp begins. Later it is dead or drained.
	room, prepared := Amounts{}, r.state.Phase == v1alpha1.ShiftRamping || r.state.Phase == v1alpha1.ShiftInForce
	for _, c := range out.Centers {
		if c.Ready > 0 || !prepared {
			room[c.Region] += s.PerInstance * float64(max(c.Ready, s.needs(margin*c.AtPeak)))
		}
	}
	for region, lost := range room.sorted() {
		m, left := mixOf(spec, s), room.Sum()-lost
		death := answers.ShiftDeath{Region: region, Lacking: max(0, out.Peak-left)}
		if d := m.shed(drops{}, out.Peak, left, spec.Protects); death.Lacking > 0 {
			death.Dropped, death.Unshed = listDrops(d), max(0, math.Round(death.Lacking-out.Peak*m.dropped(d)))
		}
		out.Deaths = append(out.Deaths, death)
	}
	return out
}

// problems returns what would stop the shift if nothing changed.
func (r *run) problems() (all []answers.ShiftProblem) {
	if r.futile() != "" {
		all = append(all, answers.ShiftProblem{Field: "spec.weights", Message: "they apply to none of the services, and no shards move"})
	}
	for _, lack := range r.shortages(r.present(), r.atGoal()) {
		field := fmt.Sprintf("spec.weights[%s]", lack.center)
		if _, named := r.spec.Weights[lack.center]; !named {
			field = "spec.services"
		}
		all = append(all, answers.ShiftProblem{Field: field, Message: r.describe(lack)})
	}
	for i, spec := range r.spec.Services {
		s, field := r.seen.Services[spec.Name], fmt.Sprintf("spec.services[%d]", i)
		if s.Unknown != "" {
			all = append(all, answers.ShiftProblem{Field: field, Message: "the load of " + spec.Name + " is unknown: " + s.Unknown})
		}
		if s.Highest > float64(spec.Peak) {
			all = append(all, answers.ShiftProblem{Field: field + ".peak", Message: fmt.Sprintf(
				"%s has %.0f calls/s already, more than its peak of %d: the plan uses the present load", spec.Name, s.Highest, spec.Peak)})
		}
	}
	if r.seen.Unmovable != "" && r.state.Shards.Moved == "" && r.state.Shards.Switchover == "" {
		all = append(all, answers.ShiftProblem{Field: "spec.moves", Message: r.seen.Unmovable})
	}
	return all
}

// DescribeCheck says what a check demands.
func DescribeCheck(check v1alpha1.ShiftCheck) string {
	if check.MaxErrorPercent != nil {
		return fmt.Sprintf("errors at most %s %%", check.MaxErrorPercent)
	}
	if check.MaxMeanLatency != nil {
		return fmt.Sprintf("mean latency at most %s", check.MaxMeanLatency.Duration)
	}
	text := check.Query
	if check.Min != nil {
		text += fmt.Sprintf(", at least %s", check.Min)
	}
	if check.Max != nil {
		text += fmt.Sprintf(", at most %s", check.Max)
	}
	return text
}
