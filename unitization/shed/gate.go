package shed

import (
	"container/list"
	"math"
	"time"
)

// gate is the pure core of a Limiter: it counts the requests in flight, and holds the others by importance. It reads no clock and takes
// no lock. Times count from any fixed moment, and must not decrease.
type gate struct {
	search  search
	methods methods
	stress  stress
	faults  faults
	// maxWaiting bounds the sum of the queues.
	maxWaiting int
	// decided is called when a request that has waited is admitted or refused. It must not call the gate.
	decided func(*request)

	// inFlight includes the marked requests.
	inFlight, waiting int
	// queues contains the waiting requests of each importance, oldest first.
	queues [Stress]list.List
	counts [Stress]Counts
	// now is the time of the last call.
	now time.Duration
}

type state uint8

const (
	waiting state = iota + 1
	admitted
	refused
	// ended means that the request has left the gate: its handler has returned, or its caller left while it waited.
	ended
)

// request is one request at a gate. The caller sets importance and method.
type request struct {
	importance Importance
	method     string

	state state
	// arrived is the time of arrival, and started the time of admission.
	arrived, started time.Duration
	// window identifies the window of the admission, and inFlight is the count just after it.
	window   uint64
	inFlight int
	place    *list.Element
	// wake belongs to the Limiter.
	wake chan struct{}
}

// deadline returns the time at which the request must stop waiting.
func (r *request) deadline() time.Duration { return r.arrived + r.importance.patience() }

func newGate(initialLimit, maxWaiting int, f faults, decided func(*request)) *gate {
	return &gate{search: newSearch(initialLimit, f), methods: newMethods(), faults: f, maxWaiting: maxWaiting, decided: decided}
}

// arrive admits r, refuses it, or lets it wait. If r still waits at its deadline, the caller must call expire.
func (g *gate) arrive(now time.Duration, r *request) {
	g.advance(now)
	r.arrived = now
	g.stress.window.crowded = g.stress.window.crowded || !g.belowLimit()
	switch {
	case g.faults.shares.Active() && float64(g.inFlight) >= g.search.limit*(1.1-0.1*float64(r.importance)):
		g.search.window.busy, g.search.window.waited = g.search.window.length, true
		g.refuse(r)
	case r.importance == Stress && (!g.stress.hasRoom(now, max(g.search.limit, defaultInitialLimit)) || !g.belowLimit()):
		g.refuse(r)
	case g.waiting == 0 && g.hasRoom():
		g.admit(r)
	case g.waiting >= g.maxWaiting && !g.displace(r.importance):
		g.search.noteWaiting()
		g.refuse(r)
	default:
		g.search.noteWaiting()
		g.counts[r.importance-1].Held++
		g.waiting++
		r.state, r.place = waiting, g.queueOf(r).PushBack(r)
	}
}

// expire refuses r if it still waits. It does not call decided.
func (g *gate) expire(now time.Duration, r *request) {
	if r.state == waiting {
		g.advance(now)
		g.dequeue(r)
		g.refuse(r)
	}
}

// leave removes a waiting request whose caller has left.
func (g *gate) leave(now time.Duration, r *request) {
	g.advance(now)
	g.dequeue(r)
	r.state = ended
}

// finish ends an admitted request, and admits waiting ones. With measure, the latency of r counts for the limit. For a request that is
// not in flight, finish does nothing.
func (g *gate) finish(now time.Duration, r *request, measure bool) {
	if r.state != admitted {
		return
	}
	g.advance(now)
	r.state = ended
	g.inFlight--
	if r.importance == Stress {
		g.stress.inFlight--
	}
	if measure {
		g.measure(r)
	}
	for g.waiting > 0 && g.hasRoom() {
		next := g.first()
		g.dequeue(next)
		if now > next.deadline() { // its timer is late
			g.refuse(next)
		} else {
			g.admit(next)
		}
		g.decided(next)
	}
}

func (g *gate) measure(r *request) {
	method := r.method
	if g.faults.oneMethod.Active() {
		method = ""
	}
	latency := max(g.now-r.started, time.Microsecond) // a coarse clock may not have moved
	if r.importance == Stress {
		g.stress.answer(g.now, r, latency, g.stress.methods.compare(g.now, method, math.Log(latency.Seconds()), false))
		return
	}
	// The latency during a load test must not become the usual one.
	tested := g.now < g.stress.until
	excess := g.methods.compare(g.now, method, math.Log(latency.Seconds()), g.search.calm() && !tested)
	if tested {
		g.stress.answer(g.now, r, latency, excess)
	}
	// A request from an earlier window ran under another limit.
	if r.window == g.search.window.id {
		g.search.answer(excess, r.inFlight)
	}
}

func (g *gate) advance(now time.Duration) {
	g.search.pass(now-g.now, g.realInFlight(), g.waiting > 0)
	g.now = now
}

// realInFlight leaves out the marked requests, so that they never take the place of a real one.
func (g *gate) realInFlight() int { return g.inFlight - g.stress.inFlight }

func (g *gate) belowLimit() bool { return float64(g.realInFlight()) < g.search.limit }

// hasRoom reports whether a real request fits. Each marked request in flight adds a place, because it slows the real ones down.
func (g *gate) hasRoom() bool { return float64(g.realInFlight()-g.stress.inFlight) < g.search.limit }

func (g *gate) admit(r *request) {
	g.inFlight++
	if r.importance == Stress {
		g.stress.inFlight++
	}
	g.counts[r.importance-1].Admitted++
	r.state, r.started, r.window, r.inFlight = admitted, g.now, g.search.window.id, g.realInFlight()
}

func (g *gate) refuse(r *request) {
	g.counts[r.importance-1].Refused++
	r.state = refused
}

func (g *gate) queueOf(r *request) *list.List {
	if g.faults.arrivalOrder.Active() {
		return &g.queues[0]
	}
	return &g.queues[r.importance-1]
}

func (g *gate) dequeue(r *request) {
	g.queueOf(r).Remove(r.place)
	r.place = nil
	g.waiting--
}

// first returns the oldest of the most important waiting requests. At least one request must wait.
func (g *gate) first() *request {
	i := 0
	for g.queues[i].Len() == 0 {
		i++
	}
	return g.queues[i].Front().Value.(*request)
}

// displace refuses the newest of the least important waiting requests, if it is less important than by. It reports whether it did.
func (g *gate) displace(by Importance) bool {
	for i := LeastImportant; i > by; i-- {
		if last := g.queues[i-1].Back(); last != nil {
			r := last.Value.(*request)
			g.dequeue(r)
			g.refuse(r)
			g.decided(r)
			return true
		}
	}
	return false
}
