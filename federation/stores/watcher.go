package stores

import (
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/fence"
)

// clockSamples is the number of records from which an agent's clock is estimated. A record can arrive late, but never early, so the fastest
// one gives the best estimate.
const clockSamples = 3

// Watcher remembers what the records of findings don't show: when each arrived, and the standbys' lags while their primary worked. The zero
// value is ready to use. It is safe for concurrent use.
type Watcher struct {
	mu      sync.Mutex
	members map[memberKey]*watched
}

type memberKey struct {
	store           types.UID
	center, cluster string
}

// watched is the Watcher's memory of one member.
type watched struct {
	// position and hash identify the last record, and arrived is when the Watcher first saw it.
	position feed.Position
	hash     uint64
	arrived  time.Time
	findings *modelpb.StoreFindings
	// unanswered is the arrival of the first record after the keeper was last known to run its server.
	unanswered time.Time
	// ahead has, for each of the last records, the agent's time minus the time of arrival.
	ahead   []time.Duration
	contact contact
	// openUntil is the last time at which the member was known to be the open primary.
	openUntil   time.Time
	standbyLags map[string]answers.StoreLag
	// alone says that the store ran without a standby at the last look.
	alone bool
}

// Observe reads the new findings in the feeds. Call it whenever a feed of reports has changed.
func (w *Watcher) Observe(declared v1alpha1.Lookup, feeds *feed.Set, now time.Time) {
	w.observe(declared, feeds, now)
}

// Gather is like Observe, and returns the Evidence of all Stores, sorted by name. Members with webhooks have no findings.
func (w *Watcher) Gather(declared v1alpha1.Lookup, feeds *feed.Set, now time.Time) []Evidence {
	moves := map[string][]Move{}
	for s := range declared.Switchovers() {
		for _, planned := range s.Status.StorePlan {
			moves[planned.Store] = append(moves[planned.Store], Move{s, planned})
		}
	}
	all := w.observe(declared, feeds, now)
	for i := range all {
		e := &all[i]
		// A switchover that began before the Store was created moved an earlier Store with the same name.
		e.Moves = slices.DeleteFunc(moves[e.Store.Name], func(m Move) bool {
			return m.began().IsZero() || m.began().Before(e.Store.CreationTimestamp.Time)
		})
		slices.SortStableFunc(e.Moves, func(a, b Move) int { return a.began().Compare(b.began()) })
	}
	return all
}

// observe returns the Evidence of all Stores without their Moves. It forgets the members that are no longer declared.
func (w *Watcher) observe(declared v1alpha1.Lookup, feeds *feed.Set, now time.Time) (all []Evidence) {
	w.mu.Lock()
	defer w.mu.Unlock()
	kept := make(map[memberKey]*watched, len(w.members))
	for s := range declared.Stores() {
		s = s.InForce()
		members := s.Spec.AllMembers()
		e := Evidence{Store: s, Now: now, Members: make([]Member, len(members))}
		memories := map[string]*watched{}
		var primary *watched // set if the primary has new findings
		for i, spec := range members {
			m := &e.Members[i]
			m.StoreMember = spec
			log, ok := feeds.Get(model.ReportsFeed(spec.Cluster))
			if !ok {
				continue
			}
			key := memberKey{s.UID, spec.Center, spec.Cluster}
			memory := w.members[key]
			if memory == nil {
				memory = &watched{}
			}
			kept[key] = memory
			if !s.Spec.HasKeepers() {
				m.WebhookMoves = memory.readWebhook(log, s.Name, spec.Center)
				continue
			}
			memories[spec.Center] = memory
			if s.Status.WithoutStandby && !memory.alone && spec.Center == s.Status.Primary {
				memory.standbyLags = nil // they are from before the primary acknowledged writes alone
			}
			memory.alone = s.Status.WithoutStandby
			if memory.read(log, s.Name, spec.Center, now) && spec.Center == s.Status.Primary {
				primary = memory
			}
			m.Silence, m.Heard = log.Age()
			m.Findings, m.Age, m.StandbyLags = memory.findings, now.Sub(memory.arrived), memory.standbyLags
			if runsNoServer(m.Findings) {
				m.keeperOverdue = now.Sub(memory.unanswered) - permitDuration(declared)
			}
			if len(memory.ahead) == clockSamples {
				ahead := slices.Max(memory.ahead)
				m.AgentAhead = &ahead
			}
		}
		noteDetached(e, memories)
		if primary != nil && s.Status.State == v1alpha1.StoreOpen && e.member(s.Status.Primary).state() == answers.MemberOpen {
			primary.standbyLags = standbyLags(e)
		}
		if memory := memories[s.Status.Primary]; memory != nil && s.Status.State == v1alpha1.StoreOpen {
			memory.updateLags(e)
		}
		if n := len(s.Spec.Members); n < len(members) {
			e.Members, e.Elastic = e.Members[:n:n], &e.Members[n]
		}
		all = append(all, e)
	}
	w.members = kept
	return all
}

// read takes the member's record from the feed of its cluster, and reports whether it is new. A record about another member is ignored.
func (m *watched) read(log *feed.Log, store, center string, now time.Time) bool {
	record, ok := log.Get(model.KindStoreFindings, store)
	if !ok {
		// A restarted agent has no record at first. The last findings stay until they are stale.
		return false
	}
	if record.At == m.position && record.Hash == m.hash {
		return false
	}
	m.position, m.hash = record.At, record.Hash
	findings, err := model.DecodeStoreFindings(record.Key, record.Value)
	if err != nil || findings.GetMember() != center || findings.GetWebhook() {
		return false
	}
	m.contact.note(findings, m.findings, now)
	if !runsNoServer(m.findings) {
		m.unanswered = now
	}
	m.findings, m.arrived = findings, now
	m.ahead = append(m.ahead, time.UnixMilli(findings.GetReportedUnixMs()).Sub(now))
	m.ahead = m.ahead[max(0, len(m.ahead)-clockSamples):]
	return true
}

func standbyLags(e Evidence) map[string]answers.StoreLag {
	lags := map[string]answers.StoreLag{}
	for _, m := range e.Members {
		if m.Center != e.Store.Status.Primary && m.up() {
			lags[m.Center] = m.lag()
		}
	}
	return lags
}

// updateLags takes the lags that standbys have measured while the primary accepted writes. The primary's own records may be ten
// seconds apart. A standby without a source may report too little.
func (m *watched) updateLags(e Evidence) {
	for _, standby := range e.Members {
		lag := standby.reportedLag()
		before, known := m.standbyLags[standby.Center]
		changed := lag.Age > before.Age || lag.Age < before.Age && standby.Detached == 0

		if known && changed && standby.seesPrimaryOpen() {
			m.standbyLags = maps.Clone(m.standbyLags) // earlier Evidence has the map
			m.standbyLags[standby.Center] = lag
		}
	}
}

// runsNoServer reports whether a keeper doesn't answer, or can't start its server.
func runsNoServer(f *modelpb.StoreFindings) bool {
	return f.GetError() != "" || isRed(f, fence.CheckProcess)
}
