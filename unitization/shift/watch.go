package shift

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// shortWindow is the window that finds sudden errors. In a long one, the good calls before them would hide them for a while.
	shortWindow = 10 * time.Second
	// longestRecent limits how long a high demand is remembered, and so how long drops outlast their cause.
	longestRecent = 30 * time.Second
	// shortestRecent is at least as long as the noise of a few reports.
	shortestRecent = 5 * time.Second
)

// Sample is what a server knows at one time, without any history.
type Sample struct {
	Now time.Time
	// Services has the services of the spec, and those that they call. Watch fills in Highest and Warm, and owns the values afterwards.
	Services map[string]*Service
	// WarmUp has the time that the instances of each service need to warm up.
	WarmUp map[string]time.Duration
	// Calls has running totals, by service and center. The empty center has the calls that failed before they reached one.
	Calls map[string]map[string]Calls
	// Results has the latest result of each query in each cluster.
	Results []Result
	// InForce reports whether all relays have received the intent up to the given revision.
	InForce func(revision uint64) bool
	// Revision is the server's present revision. It includes the shift's last change.
	Revision uint64
	Others
}

// Result is the result of a query in one cluster.
type Result struct {
	Cluster, Center string
	// Check is the index in spec.checks.
	Check int
	// Round changes with each new result.
	Round uint64
	Value float64
	// Error is why there is no value.
	Error string
}

// QueryInterval returns how often agents run the queries of a shift.
func QueryInterval(spec *v1alpha1.TrafficShiftSpec) time.Duration {
	return min(max(spec.Ramp.HoldFor()/(badRounds+1), time.Second), 15*time.Second)
}

// Watch remembers the recent past of one shift. Every server has its own, so a new leader need not begin from nothing. The zero value is
// ready for use.
type Watch struct {
	// step identifies the present step. It was first seen at revision and at since, and all relays have had it from inForce on.
	step           stepKey
	revision       uint64
	since, inForce time.Time
	services       map[string]*history
	queries        map[queryKey]*queryHistory
	broken         breakage
}

type stepKey struct {
	phase  v1alpha1.ShiftPhase
	step   int32
	shards v1alpha1.ShiftedShards
}

type queryKey struct {
	cluster string
	check   int
}

// Observe adds a sample, and returns what follows from it and from the earlier ones. Times must not go back.
func (w *Watch) Observe(o *v1alpha1.TrafficShift, sample Sample) Seen {
	now, key := sample.Now, stepKey{o.Status.Phase, o.Status.Step, o.Status.Shards}
	if key.phase == v1alpha1.ShiftInForce || key.phase == v1alpha1.ShiftPreparing { // these phases begin no step, so the windows go on
		key.phase = v1alpha1.ShiftRamping
	}
	resumed := key.phase != w.step.phase && !w.step.phase.Running() || w.step.phase == v1alpha1.ShiftRolledBack
	if key != w.step {
		w.step, w.revision, w.since, w.inForce = key, sample.Revision, now, time.Time{}
	}
	if w.inForce.IsZero() && sample.InForce(w.revision) {
		w.inForce = now
	}
	seen := Seen{Now: now, Services: sample.Services, Age: now.Sub(w.since), InForce: !w.inForce.IsZero(), Others: sample.Others}
	if seen.InForce {
		seen.Watched = now.Sub(w.inForce)
	}
	hold := o.Spec.Ramp.HoldFor()
	w.services = noteServices(w.services, sample, hold, !o.Status.Phase.Running())
	for name, h := range w.services {
		h.noteCalls(sample.Calls[name], now, hold, seen.Watched == 0, resumed)
	}
	w.noteResults(o, sample)
	seen.Checks = w.judge(o, seen, sample.Calls)
	return seen
}

// noteServices adds a sample's instances and demand to the past, and returns the histories of the sample's services.
func noteServices(past map[string]*history, sample Sample, hold time.Duration, planOnly bool) map[string]*history {
	kept := map[string]*history{}
	for name, s := range sample.Services {
		h := past[name]
		if h == nil {
			h = &history{ready: map[string]readiness{}}
		}

		h.noteInstances(s, sample.Now, sample.WarmUp[name], planOnly)
		h.noteDemand(s, sample.Now, min(max(hold, shortestRecent), longestRecent))
		kept[name] = h
	}

	return kept
}

// queryHistory is the recent past of one query in one cluster.
type queryHistory struct {
	Result
	// arrived is when the round last changed. It is zero for the first result, whose age is unknown.
	arrived time.Time
	// unsteady is the last time at which the result was outside the limits or missing.
	unsteady      time.Time
	outsideRounds int
}

func (w *Watch) noteResults(o *v1alpha1.TrafficShift, sample Sample) {
	kept := map[queryKey]*queryHistory{}
	for _, result := range sample.Results {
		if result.Check >= len(o.Spec.Checks) {
			continue
		}
		key := queryKey{result.Cluster, result.Check}
		h := w.queries[key]
		if h == nil {
			h = &queryHistory{Result: result}
			if o.Status.TriesQueries { // no result is older than its shift, so the approver needn't wait for a second round
				h.arrived = o.CreationTimestamp.Time
			}
		}
		h.note(o.Spec.Checks[result.Check], result, sample.Now)
		kept[key] = h
	}
	w.queries = kept
}

// note takes a result, if it is of a new round.
func (h *queryHistory) note(check v1alpha1.ShiftCheck, result Result, now time.Time) {
	if result.Round == h.Round {
		return
	}
	h.Result, h.arrived = result, now
	switch {
	case result.Error != "":
		h.unsteady, h.outsideRounds = now, 0
	case outside(check, result.Value) > 0:
		h.unsteady = now
		h.outsideRounds++
	default:
		h.outsideRounds = 0
	}
}

// reading sums up the results. every is the time between two rounds.
func (h *queryHistory) reading(now time.Time, every, steadyAfter time.Duration) reading {
	r := reading{problem: h.Error, value: h.Value, outsideRounds: h.outsideRounds, steady: now.Sub(h.unsteady) >= steadyAfter}
	if now.Sub(h.arrived) > (badRounds+1)*every {
		r.problem = fmt.Sprintf("cluster %s has reported no new result", h.Cluster)
	}
	return r
}

// readings returns the reading of each center. Of several clusters, the worst one with a value counts.
func (w *Watch) readings(o *v1alpha1.TrafficShift, check int, now time.Time) map[string]reading {
	all := map[string]reading{}
	for _, key := range slices.SortedFunc(maps.Keys(w.queries), func(a, b queryKey) int { return cmp.Compare(a.cluster, b.cluster) }) {
		if key.check != check {
			continue
		}
		h := w.queries[key]
		// A center that has just gained its first calls had no value until the query's own window had some. So half a hold is enough.
		r := h.reading(now, QueryInterval(&o.Spec), o.Spec.Ramp.HoldFor()/2)
		other, ok := all[h.Center]
		if !ok || r.problem == "" && (other.problem != "" || r.outsideRounds > other.outsideRounds || !r.steady && other.steady) {
			all[h.Center] = r
		}
	}
	return all
}
