// Package traffic records what clients see while parts of an estate fail: who answers their calls, which calls fail, and how long nobody
// answers. A test divides its time into phases, and prints a table with a row for each client and a column for each phase.
package traffic

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Call is a call that has ended.
type Call struct {
	Start, End time.Time
	// By is the cluster whose endpoint answered. It is empty if the call failed, and Err says why.
	By  string
	Err error
	// Down means that the client itself was not running, so there was no call.
	Down bool
}

// Record has the calls of all clients. Its methods are safe for concurrent use.
type Record struct {
	mu     sync.Mutex
	phases []phase
	calls  map[string][]Call
	order  []string
}

type phase struct {
	name  string
	began time.Time
}

// New returns a record of these clients. The table has them in this order.
func New(clients ...string) *Record { return &Record{calls: map[string][]Call{}, order: clients} }

// Begin begins a phase, and ends the one before. A call belongs to the phase in which it starts.
func (r *Record) Begin(name string, at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.phases = append(r.phases, phase{name, at})
}

// Add adds a call of a client.
func (r *Record) Add(client string, c Call) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls[client] = append(r.calls[client], c)
}

// Calls returns the calls of a client, in the order of their ends.
func (r *Record) Calls(client string) []Call {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.calls[client])
}

// Seen is what a client saw in a phase.
type Seen struct {
	// Answers counts the calls that were answered, by cluster.
	Answers map[string]int
	// Failed is the number of calls that failed, and Err the error of the first one.
	Failed int
	Err    error
	// Down means that the client did not run for at least a part of the phase.
	Down bool
	// Gap is the longest time without an answer while the client ran.
	Gap time.Duration
}

// By returns the clusters that answered, by name.
func (s Seen) By() []string { return slices.Sorted(maps.Keys(s.Answers)) }

// Seen returns what a client saw in a phase, until now if the phase goes on.
func (r *Record) Seen(client, phase string, now time.Time) Seen {
	r.mu.Lock()
	defer r.mu.Unlock()
	from, to := r.span(phase, now)
	return see(r.calls[client], from, to)
}

// span returns when a phase began and ended. It needs the mutex.
func (r *Record) span(name string, now time.Time) (from, to time.Time) {
	for i, p := range r.phases {
		if p.name != name {
			continue
		}
		if i+1 < len(r.phases) {
			return p.began, r.phases[i+1].began
		}
		return p.began, now
	}
	return now, now
}

// see summarises the calls that started in a span of time.
func see(calls []Call, from, to time.Time) Seen {
	s := Seen{Answers: map[string]int{}}
	calls = slices.DeleteFunc(slices.Clone(calls), func(c Call) bool { return c.Start.Before(from) || !c.Start.Before(to) })
	slices.SortStableFunc(calls, func(a, b Call) int { return a.End.Compare(b.End) })
	last := from // the last moment that is no part of a gap
	gap := func(until time.Time) {
		s.Gap, last = max(s.Gap, until.Sub(last)), until
	}
	down := false
	for _, c := range calls {
		switch {
		case c.Down:
			s.Down, last = true, c.End
		case c.By == "":
			if s.Failed++; s.Err == nil {
				s.Err = c.Err
			}
		default:
			s.Answers[c.By]++
			gap(c.End)
		}
		down = c.Down
	}
	if !down {
		gap(to)
	}
	return s
}
