package shift

import (
	"fmt"
	"strings"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// reliefPause is the shortest time between a step and relief. It limits what noise in the reports writes into the log.
	reliefPause = 2 * time.Second
	// shedMore is the factor by which drops plan for more than the present demand, so that the next report doesn't change them again.
	shedMore = 1.04
	// leastChange is the smallest share of all calls that is worth a step.
	leastChange = 0.01
)

// relieve moves load from overloaded centers to those with room, and drops calls if there is too little room in all of them. Its input is
// the demand, which its own steps don't change. So late reports can't make it swing (rule 8). It returns what it changed.
func (r *run) relieve() string {
	if r.seen.Age < reliefPause || r.state.Step == 0 && !r.seen.InForce || r.state.Forced || r.broken.has(brokenNoRelief) {
		return ""
	}
	var said []string
	for _, spec := range r.spec.Services {
		for _, change := range []string{r.shed(spec), r.spreadOut(spec)} {
			if change != "" {
				said = append(said, spec.Name+" "+change)
			}
		}
	}
	return strings.Join(said, "; ")
}

// admitted returns the fraction of a service's demand that is not dropped.
func (r *run) admitted(spec v1alpha1.ShiftService) float64 {
	return 1 - mixOf(spec, r.seen.Services[spec.Name]).dropped(dropsOf(r.shifted(spec.Name).Dropped))
}

// spreadOut relieves the overloaded centers of a service. With units, only a switchover can do that.
func (r *run) spreadOut(spec v1alpha1.ShiftService) string {
	s := r.seen.Services[spec.Name]
	if s.Unknown != "" || s.Owners != nil {
		return ""
	}
	arrives, demand, carries := s.arrival(tableOf(r.shifted(spec.Name).Table)), s.Demand.Sum()*r.admitted(spec), s.carries()
	shares, changes := Fit(arrives, demand, carries)
	if !changes {
		return ""
	}
	r.steer(spec.Name, shares)
	worst, excess := "", arrives.times(demand).above(carries)
	for center, calls := range excess.sorted() {
		if calls > excess[worst] {
			worst = center
		}
	}
	return fmt.Sprintf("gets %.0f calls/s in %s, which carries %.0f, so it goes to %s", arrives[worst]*demand, worst, carries[worst], listShares(shares))
}

// shed changes the drops of a service.
func (r *run) shed(spec v1alpha1.ShiftService) string {
	s, shifted := r.seen.Services[spec.Name], r.shifted(spec.Name)
	m, now, least := mixOf(spec, s), dropsOf(shifted.Dropped), declaredDrops(spec)
	if r.state.Phase == v1alpha1.ShiftReturning {
		least = drops{}
	}
	total := 0.0
	for _, c := range s.Centers {
		// A silent cluster that answers calls is alive.
		total += max(s.PerInstance*float64(c.Ready), c.Succeeding*float64(1-min(1, c.Ready)))
	}
	next := now
	for i := range next {
		next[i] = max(next[i], least[i])
	}
	if s.Unknown == "" && total > 0 && s.PerInstance > 0 {
		more, fewer := m.shed(least, shedMore*s.Demand.Sum(), total, spec.Protects), m.shed(least, r.withMargin(s), total, spec.Protects)
		switch {
		case s.Demand.Sum()*(1-m.dropped(next)) > total && m.dropped(more) >= m.dropped(next)+leastChange:
			next = more
		case fewer == least || m.dropped(fewer) <= m.dropped(next)-2*leastChange:
			next = fewer
		}
	}
	if dropsOf(next.shares()) == now {
		return ""
	}
	shifted.Dropped = next.shares()
	if next == least {
		return "drops " + listDrops(next)
	}
	return fmt.Sprintf("has a demand of %.0f calls/s and room for %.0f, so it drops %s", s.Demand.Sum(), total, listDrops(next))
}

// listDrops returns drops as text, such as "100 % of importance 4, 20 % of importance 3".
func listDrops(d drops) string {
	var all []string
	for importance := v1alpha1.LeastImportant; importance >= v1alpha1.MostImportant; importance-- {
		if d[importance] > 0 {
			all = append(all, fmt.Sprintf("%.3g %% of importance %d", 100*d[importance], importance))
		}
	}
	if len(all) == 0 {
		return "nothing"
	}
	return strings.Join(all, ", ")
}

// takeBack takes the weights of all services back, as far as the old centers have room (rule 11). It returns what it changed, and why the
// rest stays.
func (r *run) takeBack() (changed, stays string) {
	var said []string
	for _, spec := range r.spec.Services {
		s, shifted := r.seen.Services[spec.Name], r.shifted(spec.Name)
		if shifted.Shares == nil {
			continue
		}
		arrives, usual, demand := s.arrival(tableOf(shifted.Table)), s.arrival(nil), r.demandToTakeBack(spec)
		shares, all := back(arrives, usual, demand, s.carries())
		switch {
		case all:
			r.steer(spec.Name, nil)
			said = append(said, "all weights of "+spec.Name+" are back")
			continue
		case s.Owners == nil && arrives.distance(shares) >= leastChange:
			r.steer(spec.Name, shares)
			said = append(said, spec.Name+" is back at "+listShares(shares))
		}
		for center := range usual.above(shares).sorted() {
			stays = fmt.Sprintf("%s in %s would get %.0f calls/s, and carries %.0f", spec.Name, center, usual[center]*demand, s.carries()[center])
		}
	}
	return strings.Join(said, "; "), stays
}

// demandToTakeBack returns the calls a second that the old centers must have room for. An end is never dropped (rule 14), so it asks for
// less once it is overdue.
func (r *run) demandToTakeBack(spec v1alpha1.ShiftService) float64 {
	s := r.seen.Services[spec.Name]
	switch {
	case r.broken.has(brokenBackWithoutRoom), s.PerInstance == 0, r.overdue() && s.Unknown != "":
		return 0
	case r.overdue():
		return s.Highest * r.admitted(spec)
	case s.Unknown != "":
		return peak(spec, s)
	}
	return r.withMargin(s) * r.admitted(spec)
}

// withMargin returns the demand that must fit before a step undoes relief.
func (r *run) withMargin(s *Service) float64 {
	if r.broken.has(brokenNoMargin) {
		return s.Demand.Sum()
	}
	return margin * s.Highest
}
