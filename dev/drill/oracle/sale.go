package oracle

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"pentad.dev/pentad/dev/sample/record"
)

// Period is the time from From until To, without To. A period that never began is zero.
type Period struct{ From, To Time }

// Has reports whether a time is in the period.
func (p Period) Has(at Time) bool { return p.From <= at && at < p.To }

// Seconds returns the length of the period.
func (p Period) Seconds() float64 { return p.To.Sub(p.From).Seconds() }

func within(periods []Period, at Time) bool {
	return slices.ContainsFunc(periods, func(p Period) bool { return p.Has(at) })
}

// Shares has the fraction of the calls that each center makes or gets.
type Shares map[string]float64

// Distance returns the fraction of the calls that must move to turn s into other.
func (s Shares) Distance(other Shares) float64 {
	sum := 0.0
	for center, share := range s {
		sum += math.Abs(share - other[center])
	}
	for center, share := range other {
		if _, both := s[center]; !both {
			sum += share
		}
	}
	return sum / 2
}

// SaleHistory contains what a sale adds to a History: its plan, and the periods of its story. The calls are in History.Requests, and
// the work of the autoscaler in History.Registrations.
type SaleHistory struct {
	// Service is the service whose load moves.
	Service string
	// Peak is the planned peak. Safe is the declared safe load of an instance, and Capacity the highest load that it answers. All are
	// calls a second.
	Peak, Safe, Capacity int
	WarmUp               time.Duration
	// Callers has the shares of the callers, which stay in their centers without a shift. Goal has the shares that the shift aims at.
	Callers, Goal Shares
	// Shards is the number of shards that move to the cell Elastic.
	Shards  int
	Elastic string

	// Rehearsal is nil for a sale without a load test.
	Rehearsal *Rehearsal

	// Versions contains the versions of the shift's status in order, as the API showed them.
	Versions []ShiftVersion
	// Stalls contains the periods in which a client or a workload did not run, because the machine was busy.
	Stalls []Period

	// Calm contains the periods in which nothing is broken or overloaded. Ramps contains those in which the shift ramps up.
	Calm, Ramps []Period
	// Reached contains periods in which the shift is in force. One of them ends before BadRelease.
	Reached []Period
	// BadRelease begins when instances begin to fail, and ends before the shift is resumed.
	BadRelease Period
	// During Overload, the center Overloaded gets more calls than it can answer.
	Overload   Period
	Overloaded string
	// Disaster lasts from the death of a region until it carries its load again. In Relief, the shift has adapted to the loss.
	Disaster, Relief Period
	// Back is a period after the end of the shift.
	Back Period
}

// ShiftVersion is one version of the status of a shift.
type ShiftVersion struct {
	// At is when the drill saw the version, so it is never before the commit.
	At             Time
	Phase, Message string
	Step           int
	// Shares is empty while the service has no weights.
	Shares Shares
}

// The phases that the rules look for.
const phaseRolledBack, phaseDone = "RolledBack", "Done"

// Sale answers questions about the records of a sale. The drill asks them too, to wait for conditions.
type Sale struct {
	*SaleHistory
	x *index
	// calls contains the service's calls that have ended, in the order of their starts.
	calls  []record.Request
	stalls []Period
}

// NewSale requires h.Sale.
func NewSale(h History) *Sale {
	s := &Sale{SaleHistory: h.Sale, x: newIndex(h)}
	for _, r := range h.Requests {
		if r.Service == s.Service && !r.Open {
			s.calls = append(s.calls, r)
		}
	}
	slices.SortStableFunc(s.calls, func(a, b record.Request) int { return cmp.Compare(a.Start, b.Start) })
	for _, stall := range slices.SortedFunc(slices.Values(s.Stalls), func(a, b Period) int { return cmp.Compare(a.From, b.From) }) {
		if n := len(s.stalls); n > 0 && stall.From <= s.stalls[n-1].To {
			s.stalls[n-1].To = max(s.stalls[n-1].To, stall.To)
		} else {
			s.stalls = append(s.stalls, stall)
		}
	}
	return s
}

// Calls returns the service's calls that began in a period, in order. The caller must not change them.
func (s *Sale) Calls(p Period) []record.Request {
	find := func(at Time) int {
		i, _ := slices.BinarySearchFunc(s.calls, at, func(r record.Request, at Time) int { return cmp.Compare(r.Start, at) })
		return i
	}
	return s.calls[find(p.From):find(max(p.From, p.To))]
}

// Arrivals counts the calls of a period by the center whose instance answered, refused or failed them.
func (s *Sale) Arrivals(p Period) map[string]int {
	arrivals := map[string]int{}
	for _, r := range s.Calls(p) {
		if r.Center != "" {
			arrivals[r.Center]++
		}
	}
	return arrivals
}

// Shares returns where the calls of a period arrived. Each client counts with its planned share, so a client that a busy machine
// slows down doesn't change the result.
func (s *Sale) Shares(p Period) Shares {
	made := map[string]int{}
	for _, r := range s.Calls(p) {
		made[r.Client]++
	}
	shares := Shares{}
	for _, r := range s.Calls(p) {
		if r.Center != "" {
			shares[r.Center] += s.Callers[r.Client] / float64(made[r.Client])
		}
	}
	return shares
}

// SafeLoads returns the safe load of each center at a time, in calls a second. An instance counts if it runs, and has been registered
// for the given age.
func (s *Sale) SafeLoads(at Time, age time.Duration) map[string]int {
	loads := map[string]int{}
	for _, history := range s.x.byService[s.Service] {
		r, known := last(history, at)
		runs := slices.ContainsFunc(s.x.byProcess[r.Process], func(l Life) bool { return l.Start <= at && (l.End == 0 || at < l.Signal) })
		if known && r.Ready && r.At.Add(age) <= at && runs {
			loads[r.Center] += s.Safe
		}
	}
	return loads
}

// Stalled returns for how long in a period some client or workload did not run.
func (s *Sale) Stalled(p Period) (total time.Duration) {
	for _, stall := range s.stalls {
		total += max(0, min(stall.To, p.To).Sub(max(stall.From, p.From)))
	}
	return total
}

const (
	// backlogLasts is how long the calls that piled up in a stall can delay others.
	backlogLasts = time.Second
	// longStall is how long processes must stall to explain a timeout, or a refusal of importance 1, which waits 500 ms for the limit.
	longStall = 200 * time.Millisecond
)

// excused reports whether a busy machine explains why a call failed. It explains only refusals and timeouts.
func (s *Sale) excused(r record.Request) bool {
	stalled := s.Stalled(Period{r.Start.Add(-backlogLasts), r.End})
	if r.Cause == record.CauseOverloaded && r.Importance > 1 {
		return stalled > 0
	}
	return (r.Cause == record.CauseOverloaded || r.Cause == record.CauseDeadline) && stalled >= longStall
}

// froze reports whether a process stalled for a whole second shortly before a time. Such a stall distorts a load report, and may let
// health checks fail.
func (s *Sale) froze(at Time) bool {
	return slices.ContainsFunc(s.Stalls, func(p Period) bool { return p.Seconds() >= 1 && p.From < at && at < p.To.Add(2*remembered) })
}

// gains reports whether the shift gives a center more load.
func (s *Sale) gains(center string) bool { return s.Goal[center] > s.Callers[center]+1e-9 }

// sure is the number of standard deviations by which a count must be wrong to break a promise. Data planes choose centers at random.
const sure = 5

// above reports whether a count exceeds its expected value by more than some standard deviations.
func above(count int, expected, deviations float64) bool {
	return float64(count) > expected+deviations*math.Sqrt(expected)+1
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
