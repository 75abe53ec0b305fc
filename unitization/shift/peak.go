package shift

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// layout has the share of each center, by steered service.
type layout map[string]Amounts

// peak returns the load that a ramp plans for: the declared peak, or the present load with a margin if that is more.
func peak(spec v1alpha1.ShiftService, s *Service) float64 {
	return max(float64(spec.Peak), margin*s.Highest)
}

// present returns the shares that arrive now.
func (r *run) present() layout {
	all := layout{}
	for _, spec := range r.spec.Services {
		all[spec.Name] = r.seen.Services[spec.Name].arrival(tableOf(r.shifted(spec.Name).Table))
	}
	return all
}

// atPeak returns the calls a second in each center at the peak, for the steered services and for those that they call (rule 5). A callee
// keeps its present load. For each further call to its caller it gets one more, or fewer if it has fewer calls now.
func (r *run) atPeak(shares layout) map[string]Amounts {
	loads, now := map[string]Amounts{}, r.present()
	for _, spec := range r.spec.Services {
		s := r.seen.Services[spec.Name]
		loads[spec.Name] = shares[spec.Name].times(peak(spec, s))
		more := map[string]Amounts{spec.Name: loads[spec.Name].above(now[spec.Name].times(s.Demand.Sum()))}
		for queue := []string{spec.Name}; len(queue) > 0; queue = queue[1:] {
			caller := r.seen.Services[queue[0]]
			for _, name := range caller.Calls {
				callee := r.seen.Services[name]
				if _, steered := r.spec.Service(name); steered || callee == nil || more[name] != nil {
					continue
				}
				if loads[name] == nil {
					loads[name] = callee.arrival(nil).times(callee.Demand.Sum())
				}
				more[name] = callee.further(more[queue[0]], caller)
				loads[name].add(more[name], 1)
				queue = append(queue, name)
			}
		}
	}
	return loads
}

// further returns the load that a service gets in addition, if a caller gets more calls in some centers.
func (s *Service) further(more Amounts, caller *Service) Amounts {
	if calls := caller.Demand.Sum(); calls > s.Demand.Sum() {
		more = more.times(s.Demand.Sum() / calls)
	}
	if s.Owners != nil {
		return s.arrival(nil).times(more.Sum())
	}
	return s.Usual.spread(more)
}

// shortage is a center that lacks instances for the peak.
type shortage struct {
	service, center string
	load, safe      float64
}

// shortages returns the centers that a change of the shares gives more load at the peak than they can carry.
func (r *run) shortages(from, to layout) []shortage { return r.overloads(r.atPeak(from), r.atPeak(to)) }

// overloads returns the centers whose load grows to more than they can carry.
func (r *run) overloads(before, after map[string]Amounts) (all []shortage) {
	for _, name := range slices.Sorted(maps.Keys(after)) {
		s := r.seen.Services[name]
		if _, steered := r.spec.Service(name); !steered && s.PerInstance == 0 {
			continue
		}
		for center, load := range after[name].sorted() {
			if safe := s.safe(center); load > safe*(1+1e-6) && load > before[name][center]*(1+1e-3) {
				all = append(all, shortage{name, center, load, safe})
			}
		}
	}
	return all
}

// describe says what is missing, and why.
func (r *run) describe(lack shortage) string {
	s := r.seen.Services[lack.service]
	if s.PerInstance == 0 {
		return fmt.Sprintf("the policy of %s has no spec.capacity", lack.service)
	}
	c, needed := s.Centers[lack.center], s.needs(lack.load)
	text := fmt.Sprintf("%s in %s would get %.0f calls/s at the peak, and carries %.0f: ", lack.service, lack.center, lack.load, lack.safe)
	switch {
	case c.Warm >= needed:
		return text + fmt.Sprintf("its instances are %.0f %% used at %.0f calls/s", 100*c.Utilisation, c.Arriving)
	case c.Ready >= needed:
		return text + fmt.Sprintf("%d of %d instances are warm", c.Warm, needed)
	case c.Limit != "":
		return text + fmt.Sprintf("%d of %d instances are ready, and %s", c.Ready, needed, c.Limit)
	}
	return text + fmt.Sprintf("%d of %d instances are ready", c.Ready, needed)
}

// needs returns how many instances carry a load.
func (s *Service) needs(load float64) int {
	if s.PerInstance == 0 {
		return 0
	}
	return int(math.Ceil(load/s.PerInstance - 1e-6))
}

// A planned load that is too low by the factor replanAbove grows by replanAhead more than it must. So a rising demand causes few commits, and
// autoscalers keep their margin.
const replanAbove, replanAhead = 1.01, 1.05

// plan updates the load that autoscalers prepare for. It covers the shares before the shift, now and at the goal. It never falls, so the old
// side keeps its room for a rollback (rule 11). plan reports whether anything changed.
func (r *run) plan() (changed bool) {
	before, wanted := layout{}, map[string]Amounts{}
	for _, spec := range r.spec.Services {
		s, shifted := r.seen.Services[spec.Name], r.shifted(spec.Name)
		if shifted.Before == nil && s.Unknown == "" {
			shifted.Before = s.arrival(nil).rounded()
			changed = changed || shifted.Before != nil
		}
		before[spec.Name] = amountsOf(shifted.Before)
	}
	for _, shares := range []layout{before, r.present(), r.atGoal()} {
		for name, loads := range r.atPeak(shares) {
			if wanted[name] == nil {
				wanted[name] = Amounts{}
			}
			wanted[name].add(loads.above(wanted[name]), 1)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		s := r.seen.Services[name]
		if _, steered := r.spec.Service(name); steered || s.PerInstance > 0 && s.Unknown == "" {
			changed = planService(r.shifted(name), s, wanted[name]) || changed
		}
	}
	return changed
}

func planService(shifted *v1alpha1.ShiftedService, s *Service, loads Amounts) (changed bool) {
	planned := map[string]v1alpha1.PlannedLoad{}
	for _, p := range shifted.Planned {
		planned[p.Center] = p
	}
	for center, load := range loads {
		was := planned[center]
		p := v1alpha1.PlannedLoad{Center: center, CallsPerSecond: was.CallsPerSecond, Clusters: int32(max(1, s.Centers[center].Clusters))}
		if asked := margin * load; was.CallsPerSecond == 0 {
			p.CallsPerSecond = int64(math.Ceil(asked - 1e-6))
		} else if asked > replanAbove*float64(was.CallsPerSecond) {
			p.CallsPerSecond = int64(math.Ceil(replanAhead * asked))
		}
		if p.CallsPerSecond > 0 && p != was {
			planned[center], changed = p, true
		}
	}
	shifted.Planned = nil
	for _, center := range slices.Sorted(maps.Keys(planned)) {
		shifted.Planned = append(shifted.Planned, planned[center])
	}
	return changed
}
