package shed

import (
	"container/heap"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// The simulated center has instances with a few workers each. A request waits for a worker, keeps it for a time with a heavy tail, and
// then waits for a dependency without it. A caller repeats a request once if it has no answer in time, and the handler doesn't notice
// that the caller has left.
const (
	simInstances, simWorkers = 10, 4
	simWork, simDependency   = 30 * time.Millisecond, 20 * time.Millisecond
	simTimeout               = time.Second
	// The load is at 60 % of the capacity before and after the scene.
	simBefore, simScene, simAfter = 15 * time.Second, 30 * time.Second, 5 * time.Second
	// simRecovery is the time after the scene that counts for neither part.
	simRecovery = time.Second
)

// scene describes what happens to the center. Loads are shares of the normal capacity.
type scene struct {
	name string
	// load is the load during the scene, and first the part of it that has importance 1. The other importances share the rest.
	load, first float64
	// slowWork and slowDependency multiply these times during the scene. 0 means 1.
	slowWork, slowDependency float64
	// lostWorkers is the number of workers that each instance loses during the scene.
	lostWorkers int
	// firstCosts makes importance 1 call a method whose work and dependency take that many times as long. 0 means 1.
	firstCosts float64
	// cold leaves out the time before the scene.
	cold bool
	// marked is the load of a test at the end of the scene. It rises from 0, unless it is sudden.
	marked float64
	sudden bool
}

// tally counts the requests that callers have made.
type tally struct{ made, answered, refused int }

func (t tally) answeredPercent() float64 { return 100 * float64(t.answered) / float64(t.made) }
func (t tally) refusedPercent() float64  { return 100 * float64(t.refused) / float64(t.made) }

// outcome is the result of simulations.
type outcome struct {
	// first and all count the requests during the scene, and after those that follow it.
	first, all, after tally
	// marked counts the requests of a load test. The other tallies leave them out.
	marked tally
	// latencies belong to the answered requests in first.
	latencies []time.Duration
}

func (o *outcome) latency(quantile float64) time.Duration {
	slices.Sort(o.latencies)
	return o.latencies[int(quantile*float64(len(o.latencies)-1))].Round(time.Millisecond)
}

// simulation runs the real gate of each instance on simulated time.
type simulation struct {
	scene     scene
	random    *rand.Rand
	now       time.Duration
	events    simEvents
	instances [simInstances]simInstance
	outcome   *outcome
}

type simInstance struct {
	// gate is nil without a limit.
	gate *gate
	// waiting contains the attempts that the gate holds, and queue the admitted ones that wait for a worker.
	waiting map[*request]*simAttempt
	queue   []*simAttempt
	working int
}

// simCall is a request as its caller sees it.
type simCall struct {
	importance Importance
	made       time.Duration
	tallies    []*tally
}

type simAttempt struct {
	request
	call *simCall
	at   *simInstance
	// over says that the caller no longer waits for this attempt.
	over bool
}

// simulate runs a scene once for each seed. With nil faults, the instances have no limit.
func simulate(sc scene, f *faults, seeds int) *outcome {
	sc.slowWork, sc.slowDependency, sc.firstCosts = max(sc.slowWork, 1), max(sc.slowDependency, 1), max(sc.firstCosts, 1)
	o := &outcome{}
	for seed := range uint64(seeds) {
		s := &simulation{scene: sc, random: rand.New(rand.NewPCG(seed, 1)), outcome: o}
		if sc.cold {
			s.now = simBefore
		}
		for i := range s.instances {
			if in := &s.instances[i]; f != nil {
				in.waiting = map[*request]*simAttempt{}
				in.gate = newGate(defaultInitialLimit, defaultMaxWaiting, *f, func(r *request) { s.after(0, func() { s.decided(in.waiting[r]) }) })
				in.gate.now = s.now
			}
		}
		s.nextCall()
		if sc.marked > 0 {
			s.after(simBefore-s.now, s.nextMarkedCall)
		}
		for len(s.events) > 0 {
			e := heap.Pop(&s.events).(simEvent)
			s.now = e.at
			e.do()
		}
	}
	return o
}

func (s *simulation) inScene() bool { return s.now >= simBefore && s.now < simBefore+simScene }

// nextCall makes a call, and schedules the next one. Calls arrive independently of their answers.
func (s *simulation) nextCall() {
	load := 0.6
	if s.inScene() {
		load = s.scene.load
	}
	// The rates are calls a second.
	capacity, share := simInstances*simWorkers/simWork.Seconds(), s.scene.first/s.scene.load
	first, others := capacity*load*share/s.scene.firstCosts, capacity*load*(1-share)
	c := &simCall{importance: 2 + Importance(s.random.IntN(3)), made: s.now}
	if s.random.Float64()*(first+others) < first {
		c.importance = 1
	}
	switch {
	case s.inScene() && c.importance == 1:
		c.tallies = []*tally{&s.outcome.first, &s.outcome.all}
	case s.inScene():
		c.tallies = []*tally{&s.outcome.all}
	case s.now >= simBefore+simScene+simRecovery:
		c.tallies = []*tally{&s.outcome.after}
	}
	for _, t := range c.tallies {
		t.made++
	}
	s.attempt(c, 1)
	if s.now < simBefore+simScene+simAfter {
		s.after(time.Duration(s.random.ExpFloat64()/(first+others)*float64(time.Second)), s.nextCall)
	}
}

// nextMarkedCall makes a call of the load test, and schedules the next one.
func (s *simulation) nextMarkedCall() {
	s.outcome.marked.made++
	s.attempt(&simCall{importance: Stress, made: s.now, tallies: []*tally{&s.outcome.marked}}, 0)
	rate := s.scene.marked * simInstances * simWorkers / simWork.Seconds()
	if !s.scene.sudden {
		rate *= max(0.05, float64(s.now-simBefore)/float64(simScene))
	}
	if s.inScene() {
		s.after(time.Duration(float64(time.Second)/rate), s.nextMarkedCall)
	}
}

func (s *simulation) attempt(c *simCall, retries int) {
	a := &simAttempt{request: request{importance: c.importance, method: "other"}, call: c, at: &s.instances[s.random.IntN(simInstances)]}
	if c.importance == 1 && s.scene.firstCosts > 1 {
		a.method = "costly"
	}
	s.after(simTimeout, func() {
		if !a.over && retries > 0 {
			s.attempt(c, retries-1)
		}
		a.over = true
	})
	g := a.at.gate
	if g == nil {
		s.decided(a)
		return
	}
	if g.arrive(s.now, &a.request); a.state != waiting {
		s.decided(a)
		return
	}
	a.at.waiting[&a.request] = a
	s.after(a.deadline()-s.now, func() {
		if a.state == waiting {
			g.expire(s.now, &a.request)
			s.decided(a)
		}
	})
}

func (s *simulation) decided(a *simAttempt) {
	delete(a.at.waiting, &a.request)
	if a.state == refused {
		a.over = true
		for _, t := range a.call.tallies {
			t.refused++
		}
		return
	}
	a.at.queue = append(a.at.queue, a)
	s.startWork(a.at)
}

// startWork gives requests to the free workers.
func (s *simulation) startWork(in *simInstance) {
	workers := simWorkers
	if s.inScene() {
		workers -= s.scene.lostWorkers
	}
	for ; in.working < workers && len(in.queue) > 0; in.queue = in.queue[1:] {
		s.work(in, in.queue[0])
	}
}

func (s *simulation) work(in *simInstance, a *simAttempt) {
	in.working++
	work, dependency := s.logNormal(simWork, 0.8), s.logNormal(simDependency, 0.3)
	if s.inScene() {
		work, dependency = work*s.scene.slowWork, dependency*s.scene.slowDependency
	}
	if a.method == "costly" {
		work, dependency = work*s.scene.firstCosts, dependency*s.scene.firstCosts
	}
	s.after(time.Duration(work), func() {
		in.working--
		s.startWork(in)
		s.after(time.Duration(dependency), func() { s.answer(a) })
	})
}

func (s *simulation) answer(a *simAttempt) {
	if g := a.at.gate; g != nil {
		g.finish(s.now, &a.request, true)
	}
	if a.over {
		return
	}
	a.over = true
	for _, t := range a.call.tallies {
		t.answered++
		if t == &s.outcome.first {
			s.outcome.latencies = append(s.outcome.latencies, s.now-a.call.made)
		}
	}
}

// logNormal returns nanoseconds with this mean.
func (s *simulation) logNormal(mean time.Duration, sigma float64) float64 {
	return float64(mean) * math.Exp(sigma*s.random.NormFloat64()-sigma*sigma/2)
}

func (s *simulation) after(d time.Duration, do func()) { heap.Push(&s.events, simEvent{s.now + d, do}) }

type simEvent struct {
	at time.Duration
	do func()
}

// simEvents implements heap.Interface.
type simEvents []simEvent

func (e simEvents) Len() int           { return len(e) }
func (e simEvents) Less(i, j int) bool { return e[i].at < e[j].at }
func (e simEvents) Swap(i, j int)      { e[i], e[j] = e[j], e[i] }
func (e *simEvents) Push(x any)        { *e = append(*e, x.(simEvent)) }

func (e *simEvents) Pop() any {
	last := (*e)[len(*e)-1]
	*e = (*e)[:len(*e)-1]
	return last
}
