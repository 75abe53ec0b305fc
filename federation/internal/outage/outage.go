// Package outage finds out which users can't write and which services fail, from what one server hears. See DESIGN.md.
package outage

import (
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/federation/survey"
)

const (
	// silentAfter is how long the reports of a cluster count as evidence.
	silentAfter = 5 * time.Second
	// lostAfter is the silence after which a center counts as down. Before, its processes may only be looking for another server.
	lostAfter = 10 * time.Second
	// electedWithin is how long a server may know no leader before it distrusts its own state.
	electedWithin = 3 * time.Second
	// reportedFor is how long reports may include the failures of an outage that has ended, with the default interval of reports.
	reportedFor = 15 * time.Second
	// confirmedWithin is how long an outage may have been Unknown, and still count as the beginning of a certain one. An agent
	// may be silent for hours beside a database that works.
	confirmedWithin = time.Minute
)

// Facts is what a server knows at one time.
type Facts struct {
	Declared v1alpha1.Lookup
	Now      time.Time
	// Up is how long the server has listened without a break. Leaderless is how long it has known no leader.
	Up, Leaderless time.Duration
	// Silence has the time since the agent of each cluster was heard. It lacks clusters that were never heard.
	Silence map[string]time.Duration
	// Services is from a Census. It is nil before the first count.
	Services map[string]Presence
	Stores   []stores.Evidence
	// Drivers has the agent's report on the primary of each store: its error, or an empty string. It lacks stores without a report.
	Drivers map[string]string
	// OpenWebhooks has, by store, the members whose webhooks last said that they are the open primary.
	OpenWebhooks map[string][]v1alpha1.StoreMember
	Load         load.Live
	// Unserved has, by service, what relays can't give their data planes, the worst first.
	Unserved map[string][]survey.Problem
	// Gateways is the result of survey.Gateways.Faults.
	Gateways map[string]string
	// GatewayReports has one report of each relay.
	GatewayReports []load.GatewayReport
	// AwaitedStore is targets.Cells.AwaitedStore. It may be nil.
	AwaitedStore func(targets.Target) string
	// Advice is readiness.Advice: how a RecoveryPlan leaves some dead centers, and what it leaves behind. It may be nil.
	Advice func(dead []string) (advice string, left []string)
}

// Watcher remembers when each outage began. The zero value is ready to use. It is not safe for concurrent use.
type Watcher struct {
	since map[subject]time.Time
	// certain says whether the outages of the last look were more than Unknown.
	certain map[subject]bool
	// stopped has, by unit, the last time at which a known cause stopped its writes.
	stopped   map[string]time.Time
	vacancies vacancies
}

type subject struct{ kind, name, unit string }

// Look returns the outages that follow from the facts. Call it about once a second.
func (w *Watcher) Look(facts Facts) *answers.Outages {
	found := &answers.Outages{Stores: len(facts.Stores), Services: len(facts.Services), CallsUnknown: facts.Load.Why, List: []answers.Outage{}}
	for range facts.Declared.Unitizations() {
		found.Unitizations++
	}
	if facts.Up < silentAfter || facts.Services == nil {
		w.since, w.certain, found.Unknown = nil, nil, "it has only just begun to listen: ask again in 5 s"
		return found
	}
	f := newFinder(facts)
	if f.leaderless() {
		found.Unknown = "it knows no leader, so it may be the one that is cut off"
	}
	if w.since == nil {
		w.since = recorded(facts.Declared)
	}
	found.Vacant = w.vacancies.settled(f.Services, f.Now)
	found.Unseen = f.unseen()
	ofStores := f.ofStores()
	since, certain := map[subject]time.Time{}, map[subject]bool{}
	all := slices.Concat(f.ofUnitizations(ofStores), ofStores, f.ofServices(found.Vacant), f.ofGateways(), f.ofUsersGateways())
	w.doubtOldFailures(all, f.Now)
	for _, o := range all {
		key := subject{o.Kind, o.Name, o.Unit}
		o.Since = earliest(w.inherited(o, f.Now), o.Since)
		since[key], certain[key] = earliest(o.Since, since[key]), certain[key] || !o.Unknown
		o.Since = o.Since.UTC().Truncate(time.Second)
		found.List = append(found.List, o)
	}
	w.since, w.certain = since, certain
	return found
}

// inherited returns when the trouble of the last look began, if the outage continues it. Otherwise it returns now.
func (w *Watcher) inherited(o answers.Outage, now time.Time) time.Time {
	began := now
	for _, key := range []subject{{o.Kind, o.Name, o.Unit}, {o.Kind, o.Name, ""}} {
		wasCertain, looked := w.certain[key]
		if onlyDoubted := looked && !wasCertain; o.Unknown || !onlyDoubted || now.Sub(w.since[key]) <= confirmedWithin {
			began = earliest(began, w.since[key])
		}
	}
	return began
}

// doubtOldFailures marks a unit's failing calls as Unknown while the reports still cover an outage whose cause has gone.
func (w *Watcher) doubtOldFailures(all []answers.Outage, now time.Time) {
	if w.stopped == nil {
		w.stopped = map[string]time.Time{}
	}
	maps.DeleteFunc(w.stopped, func(_ string, last time.Time) bool { return now.Sub(last) >= reportedFor })
	for _, o := range all {
		if o.Kind == v1alpha1.KindUnitization && o.Reason != answers.OutageCalls && !o.Unknown {
			w.stopped[o.Unit] = now
		}
	}
	for i := range all {
		o := &all[i]
		if last, ok := w.stopped[o.Unit]; ok && last.Before(now) && o.Reason == answers.OutageCalls {
			o.Unknown, o.Remedy = true, "ask again in "+reportedFor.String()+"; if calls still fail, "+o.Remedy
			o.Message += ", but the reports still include an outage or a move that has just ended"
		}
	}
}

// recorded returns when the outages began that a leader reported before this server listened.
func recorded(declared v1alpha1.Lookup) map[subject]time.Time {
	since := map[subject]time.Time{}
	for _, o := range judged(declared) {
		if c := meta.FindStatusCondition(v1alpha1.Conditions(o), v1alpha1.ConditionWritable); c != nil && c.Status == metav1.ConditionFalse {
			since[subject{kind: v1alpha1.KindOf(o), name: o.GetName()}] = c.LastTransitionTime.Time
		}
	}
	return since
}

// earliest ignores zero times among the others.
func earliest(first time.Time, others ...time.Time) time.Time {
	for _, t := range others {
		if !t.IsZero() && t.Before(first) {
			first = t
		}
	}
	return first
}
