package shift

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/process/suite"
)

// The simulation runs one sale in 1,000 clusters, second by second. Each cluster has callers, an autoscaler, and a relay that gets steps late.
// Its reports are noisy and up to 20 s old. Seeds decide when the peak comes, when a region dies, when a release is bad, and when there is no
// leader.

const (
	simCenters, simClusters = 10, 1000
	simPeak                 = 1_000_000
	simPerInstance          = 50
	simSeconds              = 2400
	simHold, simWarmUp      = 40 * time.Second, 20 * time.Second
	// noticed is the time within which a leader must have relieved a center: late reports, the death of relays, and late steps.
	noticed = 60
	// settled is the time after the last event from which shares must move in one direction only.
	settled = 120
	// tolerance covers the noise that all reports share.
	tolerance = 1.08
)

type simCluster struct {
	center, region   string
	callers          float64
	instances, most  int
	lag, late, scale int // seconds: of steps, of reports, and between two decisions of the autoscaler
}

// second is what was true in one second.
type second struct {
	state  v1alpha1.ShiftedService
	demand float64
	calls  map[string]Calls
}

type span struct{ from, to int }

func (s span) has(t int) bool { return s.from <= t && t < s.to }

type simulation struct {
	rng      *rand.Rand
	broken   breakage
	shift    *v1alpha1.TrafficShift
	watch    Watch
	clusters []simCluster
	past     []second
	// The events. Errors are high everywhere during the storm.
	peak, death, release, leaderless, storm span
	dead, faulty                            string

	overloaded map[string]int
	direction  map[string]float64
	result     simResult
}

type simResult struct {
	steps, rollbacks, longestOverload int
	// calls counts all calls, and lost those above the safe load of a center while others had room.
	calls, lost float64
}

func regionOf(center string) string { return "r" + string('0'+(center[1]-'0')%4) }

func newSimulation(seed uint64, broken breakage) *simulation {
	s := &simulation{rng: rand.New(rand.NewPCG(seed, 1)), broken: broken, overloaded: map[string]int{}, direction: map[string]float64{}}
	s.watch.broken = broken
	weights := map[string]int32{"c0": 5, "c1": 5, "c2": 5, "c3": 5, "c4": 5, "c5": 5, "c6": 10, "c7": 15, "c8": 20, "c9": 25}
	s.shift = approved(simPeak, weights, 5, simHold, (simSeconds-500)*time.Second)
	var all float64
	for i := range simClusters {
		c := simCluster{center: fmt.Sprint("c", i%simCenters), most: 100, lag: s.rng.IntN(4), late: 1 + s.rng.IntN(20), scale: 15 + s.rng.IntN(60)}
		c.region = regionOf(c.center)
		if c.center != "c9" { // the center for the sale has nothing yet
			c.callers, c.instances = 0.5+s.rng.Float64(), 14
		}
		if seed%2 == 1 && i%simCenters < 3 { // these centers can't carry their usual share of the peak
			c.most = 15
		}
		all, s.clusters = all+c.callers, append(s.clusters, c)
	}
	for i := range s.clusters {
		s.clusters[i].callers /= all
	}
	event := func(longest int) span {
		from := 100 + s.rng.IntN(simSeconds-900)
		return span{from, from + 60 + s.rng.IntN(longest)}
	}
	s.peak, s.death, s.release, s.leaderless, s.storm = event(700), event(300), event(100), event(100), event(100)
	if seed%4 == 1 { // the peak outlasts the shift
		s.peak.to = simSeconds - 200
	}
	s.dead, s.faulty = fmt.Sprint("r", s.rng.IntN(4)), fmt.Sprint("c", 7+s.rng.IntN(3))
	return s
}

func (s *simulation) ago(seconds int) second { return s.past[max(0, len(s.past)-1-seconds)] }

// centers returns the present instances. A region has none if it is dead at a time.
func (s *simulation) centers(t int) map[string]Center {
	all := map[string]Center{}
	for i, first := range s.clusters[:simCenters] {
		c := Center{Region: first.region, Clusters: simClusters / simCenters}
		for ; i < simClusters && (!s.death.has(t) || c.Region != s.dead); i += simCenters {
			c.Ready += s.clusters[i].instances
		}
		all[first.center] = c
	}
	return all
}

// callersOf returns a cluster's part of the demand. The users of a dead region come in through the others.
func (s *simulation) callersOf(c simCluster, t int) float64 {
	switch {
	case !s.death.has(t):
		return c.callers
	case c.region == s.dead:
		return 0
	}
	return c.callers * 1.25
}

// serve moves the calls of one second, and lets autoscalers act. It returns the load and the safe load of each center.
func (s *simulation) serve(t int) (load, safe Amounts) {
	rise := min(1, float64(t-s.peak.from)/10, float64(s.peak.to+60-t)/60)
	now := second{state: catalogOf(&s.shift.Status.ShiftState), demand: simPeak * (0.4 + 0.55*max(0, rise)), calls: map[string]Calls{}}
	s.past = append(s.past, now)
	var byLag [4]Amounts
	for i := range s.clusters {
		c := &s.clusters[i]
		if byLag[c.lag] == nil {
			byLag[c.lag] = Amounts{}
		}
		byLag[c.lag][c.center] += now.demand * s.callersOf(*c, t)
		if t%c.scale == 0 {
			planned := float64(plannedOf(s.ago(c.lag).state, c.center)) / (simClusters / simCenters)
			c.instances = max(c.instances, min(c.most, int(math.Ceil(planned/simPerInstance))))
		}
	}
	truth := &Service{PerInstance: simPerInstance, Centers: s.centers(t)}
	truth.Usual, load = usualOf(truth.Centers), Amounts{}
	for lag, demand := range byLag {
		truth.Demand = demand
		state := s.ago(lag).state
		load.add(truth.arrival(tableOf(state.Table)), demand.Sum()*(1-mixOf(s.shift.Spec.Services[0], truth).dropped(dropsOf(state.Dropped))))
	}
	for center := range truth.Centers {
		now.calls[center] = s.ago(1).calls[center]
	}
	for center, calls := range load.sorted() {
		failing := 0.002
		if s.storm.has(t) {
			failing = 0.03
		}
		if s.release.has(t) && center == s.faulty {
			failing = 0.2
		}
		total := now.calls[center]
		now.calls[center] = Calls{Ended: total.Ended + uint64(calls), Failed: total.Failed + uint64(calls*failing*(0.8+0.4*s.rng.Float64()))}
	}
	return load, truth.carries()
}

// sample returns what a server knows.
func (s *simulation) sample(t int) Sample {
	service := &Service{Demand: Amounts{}, PerInstance: simPerInstance, Centers: s.centers(t - 5)}
	service.Usual = usualOf(service.Centers)
	shared := 0.96 + 0.08*s.rng.Float64()
	for _, c := range s.clusters {
		service.Demand[c.center] += s.ago(c.late).demand * s.callersOf(c, t-c.late) * shared * (0.7 + 0.6*s.rng.Float64())
	}
	if (span{s.death.from + 5, s.death.from + 15}).has(t) || t%300 > 290 {
		service.Unknown, service.Demand = "a relay is silent", nil
	}
	return Sample{
		Now: start.Add(time.Duration(t) * time.Second), Services: map[string]*Service{"catalog": service}, WarmUp: map[string]time.Duration{"catalog": simWarmUp},
		Calls: map[string]map[string]Calls{"catalog": s.ago(10).calls}, Revision: uint64(t), InForce: func(revision uint64) bool { return t >= int(revision)+4 },
	}
}

// calmFor returns the seconds since the last event began or ended.
func (s *simulation) calmFor(t int) int {
	calm := t
	for _, at := range []int{
		s.peak.from, s.peak.to, s.peak.to + 60, s.death.from, s.death.to, s.release.from, s.release.to + 30, s.leaderless.to, simSeconds - 500,
	} {
		if t >= at {
			calm = min(calm, t-at)
		}
	}
	return calm
}

// checkLoad returns an error if a center stays above its safe load while others have room.
func (s *simulation) checkLoad(t int, load, safe Amounts) error {
	s.result.calls += load.Sum()
	room := safe.above(load.times(tolerance)).Sum()
	s.result.lost += min(room, load.above(safe).Sum())
	for center := range safe {
		if load[center] <= tolerance*safe[center] || room < load[center]-safe[center] || s.leaderless.has(t) || !s.shift.Status.Phase.Running() {
			s.overloaded[center] = 0
			continue
		}
		s.overloaded[center]++
		s.result.longestOverload = max(s.result.longestOverload, s.overloaded[center])
		if s.overloaded[center] > noticed {
			return fmt.Errorf("%s has got more than its safe load for %d s, and others have room", center, noticed)
		}
	}
	return nil
}

// steered returns the share that a state gives each center, and the share that it drops.
func steered(state *v1alpha1.ShiftState) Amounts {
	service := catalogOf(state)
	shares := amountsOf(service.Before)
	if service.Shares != nil {
		shares = amountsOf(service.Shares)
	}
	shares["drops"] = mix{0, .4, .2, .2, .2}.dropped(dropsOf(service.Dropped))
	return shares
}

// checkStep returns an error if a step is illegal, swings, or rolls back without a reason.
func (s *simulation) checkStep(t int, next *v1alpha1.ShiftState, seen Seen) error {
	was := &s.shift.Status.ShiftState
	if next.Phase == v1alpha1.ShiftRolledBack && was.Phase != next.Phase {
		if s.result.rollbacks++; !(span{s.release.from, s.release.to + 90}).has(t) {
			return fmt.Errorf("a rollback without a bad release: %s", next.Message)
		}
	}
	if s.calmFor(t) < settled || next.Phase != was.Phase {
		clear(s.direction)
	}
	change := steered(next).add(steered(was), -1)
	for center, by := range change {
		if math.Abs(by) < 0.005 {
			continue
		}
		if by*s.direction[center] < 0 {
			return fmt.Errorf("the share of %s swings, %d s after the last event: %s", center, s.calmFor(t), next.Message)
		}
		s.direction[center] = by
	}
	return Legal(s.shift, next, seen.Now)
}

func (s *simulation) run() (simResult, error) {
	var log []string
	for t := range simSeconds {
		load, safe := s.serve(t)
		err := s.checkLoad(t, load, safe)
		if t == s.leaderless.from { // the worst case: the next leader has just started
			s.watch = Watch{broken: s.broken}
		}
		seen := s.watch.Observe(s.shift, s.sample(t))
		var next *v1alpha1.ShiftState
		switch {
		case s.leaderless.has(t):
		case s.shift.Status.Phase == v1alpha1.ShiftRolledBack && t > s.release.to+30 && t%30 == 0:
			next, _ = Decide(s.shift, Order{Action: v1alpha1.ShiftResume})
		default:
			if next = decide(s.shift, seen, s.broken).State; next != nil && err == nil {
				err = s.checkStep(t, next, seen)
			}
		}
		if next != nil {
			s.shift.Status.ShiftState, s.result.steps = *next, int(next.Step)
			log = append(log, fmt.Sprintf("%d s, %s: %s", t, next.Phase, next.Message))
		}
		if t == simSeconds-1 && s.shift.Status.Phase != v1alpha1.ShiftDone {
			err = fmt.Errorf("the shift has not ended: %s", decide(s.shift, seen, s.broken).Waits)
		}
		if err != nil {
			return s.result, fmt.Errorf("at %d s: %w\npeak %v, death of %s %v, bad release in %s %v, no leader %v, storm %v\n%s", t, err,
				s.peak, s.dead, s.death, s.faulty, s.release, s.leaderless, s.storm, strings.Join(log[max(0, len(log)-12):], "\n"))
		}
	}
	return s.result, nil
}

func TestSalesInAThousandClustersNeitherSwingNorLeaveRoomUnused(t *testing.T) {
	seeds, all := uint64(2), simResult{}
	if suite.Soak() {
		seeds = 100
	}
	for seed := range seeds {
		got, err := newSimulation(seed, 0).run()
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		all = simResult{
			all.steps + got.steps, all.rollbacks + got.rollbacks, max(all.longestOverload, got.longestOverload), all.calls + got.calls, all.lost + got.lost,
		}
	}
	t.Logf("%d sales: %d steps, %d rollbacks; a center was overloaded beside room for at most %d s, and by %.3f %% of all calls",
		seeds, all.steps, all.rollbacks, all.longestOverload, 100*all.lost/all.calls)
	if all.steps < 8*int(seeds) || all.rollbacks == 0 {
		t.Errorf("got %d steps and %d rollbacks: the sales don't exercise the ramp", all.steps, all.rollbacks)
	}
}

func TestPlantedBugsAreFoundByTheSimulation(t *testing.T) {
	suite.Planted(t)
	for _, c := range []struct {
		broken breakage
		seed   uint64
		want   string
	}{{brokenNoRelief, 1, "more than its safe load"}, {brokenNoMargin, 1, "swings"}, {brokenNoControl, 2, "without a bad release"}} {
		if _, err := newSimulation(c.seed, c.broken).run(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with rule %b broken, got %v, want an error with %q", c.broken, err, c.want)
		}
	}
}
