// Package agreement judges one promise: what Pentad reports agrees with what clients see. It compares the calls of clients with the outages
// on the servers' status pages. All times are durations since one origin.
package agreement

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
)

const (
	// Within is how long calls may fail before a status names them, and how long they may succeed before it clears.
	Within = 15 * time.Second
	// Ahead is how long before the last failure a status may clear: servers learn of a repair before clients do.
	Ahead = 2 * time.Second
	// pause is the longest time between two calls of a client that is running.
	pause = 10 * time.Second
)

// Target is what a client calls: a service, a shard of a service, or a store.
type Target struct {
	Service, Store string
	// Shard counts only if Unitization is set.
	Unitization string
	Shard       int
}

func (t Target) String() string {
	switch {
	case t.Store != "":
		return "store " + t.Store
	case t.Unitization != "":
		return fmt.Sprintf("shard %d of %s", t.Shard, t.Service)
	}
	return t.Service
}

// Call is a call that has ended.
type Call struct {
	Target
	// Client names the caller. Center is where it is, or empty if it is outside all centers.
	Client, Center string
	Start          time.Duration
	OK             bool
}

// Look is one answer of a server.
type Look struct {
	Center string
	At     time.Duration
	answers.Outages
}

// Result has the violations, and says how much was judged.
type Result struct {
	// Long counts the series of failures of a client that lasted for longer than Within.
	Long       int
	Violations []string
}

// Judge compares calls and looks, which may be in any order.
func Judge(calls []Call, looks []Look) (r Result) {
	calls = slices.SortedFunc(slices.Values(calls), func(a, b Call) int { return cmp.Compare(a.Start, b.Start) })
	looks = slices.SortedFunc(slices.Values(looks), func(a, b Look) int { return cmp.Compare(a.At, b.At) })
	for _, s := range failureSeries(calls) {
		if s.last-s.first.Start > Within+Ahead {
			r.Long++
			r.Violations = append(r.Violations, s.unnamed(looks)...)
		}
	}
	said := map[string]bool{}
	for _, l := range looks {
		for _, o := range l.List {
			if l.Unknown == "" && !said[o.Subject()] && l.stale(o, calls, looks) {
				said[o.Subject()] = true
				r.Violations = append(r.Violations, fmt.Sprintf("at %s, the server in %s still named %s (%s), whose calls had succeeded for %s",
					l.At.Round(time.Second), l.Center, o.Subject(), o.Message, Within))
			}
		}
	}
	return r
}

// series is a time in which all calls of one client to one target failed.
type series struct {
	first Call
	last  time.Duration
}

func failureSeries(calls []Call) (all []*series) {
	open := map[Call]*series{}
	for _, c := range calls {
		key := Call{Target: c.Target, Client: c.Client, Center: c.Center}
		switch s := open[key]; {
		case c.OK:
			delete(open, key)
		case s != nil && c.Start-s.last <= pause:
			s.last = c.Start
		default:
			open[key] = &series{c, c.Start}
			all = append(all, open[key])
		}
	}
	return all
}

// unnamed returns a violation if a look missed the series. Only the server of the client's center counts if it answers, because a network cut
// may hide the client from the others.
func (s *series) unnamed(looks []Look) []string {
	from, to := s.first.Start+Within, s.last-Ahead
	own := slices.ContainsFunc(between(looks, from-Ahead, s.last), func(l Look) bool { return l.Center == s.first.Center })
	what := fmt.Sprintf("the calls of %s to %s failed from %s to %s", s.first.Client, s.first.Target, s.first.Start.Round(time.Second), s.last.Round(time.Second))
	if len(between(looks, from-Ahead, s.last)) == 0 {
		return []string{what + ", and no server answered"}
	}
	for _, l := range between(looks, from, to) {
		if (!own || l.Center == s.first.Center) && l.Unknown == "" && !slices.ContainsFunc(l.List, s.first.NamedBy) {
			return []string{fmt.Sprintf("%s, but the server in %s didn't name them at %s", what, l.Center, l.At.Round(time.Second))}
		}
	}
	return nil
}

func between(looks []Look, from, to time.Duration) []Look {
	looks = looks[sort.Search(len(looks), func(i int) bool { return looks[i].At >= from }):]
	return looks[:sort.Search(len(looks), func(i int) bool { return looks[i].At > to })]
}

// NamedBy reports whether an outage covers the target.
func (t Target) NamedBy(o answers.Outage) bool {
	name := map[string]string{v1alpha1.KindUnitization: t.Unitization, v1alpha1.KindStore: t.Store, answers.KindService: t.Service}[o.Kind]
	return name == o.Name && (len(o.Shards) == 0 || t.Unitization == "" ||
		slices.ContainsFunc(o.Shards, func(r answers.Shards) bool { return r.From <= t.Shard && t.Shard <= r.To }))
}

// stale reports whether the server has named an outage for all of Within, while there were calls and none of them failed.
func (l Look) stale(o answers.Outage, calls []Call, looks []Look) bool {
	from := l.At - Within
	for _, earlier := range between(looks, from, l.At) {
		if earlier.Center == l.Center && !slices.ContainsFunc(earlier.List, func(e answers.Outage) bool { return e.Subject() == o.Subject() }) {
			return false
		}
	}
	first, last := l.At, from
	for _, c := range calls[sort.Search(len(calls), func(i int) bool { return calls[i].Start >= from }):] {
		if c.Start > l.At {
			break
		}
		if c.NamedBy(o) {
			if !c.OK {
				return false
			}
			first, last = min(first, c.Start), c.Start
		}
	}
	return last-first >= Within-Ahead
}
