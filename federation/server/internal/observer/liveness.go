package observer

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/internal/foundation/reason"
	"pentad.dev/pentad/process/beat"
)

const (
	// uptimeEvery is how often a server records that it is running.
	uptimeEvery = time.Second
	// maxUptimeGap is the longest gap between two records. A longer gap means that the process or the machine was suspended.
	maxUptimeGap = 5 * time.Second
)

// uptime records since when a server has run without interruption. Only a server that was running can report that a
// cluster was silent.
type uptime struct {
	mu          sync.Mutex
	since, last time.Time
}

func newUptime(now time.Time) *uptime { return &uptime{since: now, last: now} }

func (a *uptime) run(ctx context.Context) error {
	ticker := beat.Every(uptimeEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			a.at(time.Now())
		}
	}
}

// at records that the server is running, and returns for how long it has been without interruption.
func (a *uptime) at(now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Sub(a.last) > maxUptimeGap {
		a.since = now
	}
	a.last = now
	return now.Sub(a.since)
}

// Hearing reports how recently this server heard each cluster, through any of its feeds.
func (s *Observer) Hearing() *intentpb.HearingResponse {
	heard := map[string]*intentpb.ClusterHearing{}
	for _, id := range s.Feeds.IDs() {
		cluster, _, ok := model.SplitFeedID(id)
		log, held := s.Feeds.Get(id)
		if !ok || !held || log.Position().IsZero() {
			continue
		}
		h := heard[cluster]
		if h == nil {
			h = &intentpb.ClusterHearing{Cluster: cluster}
			heard[cluster] = h
		}
		if age, ok := log.Age(); ok && (!h.Heard || age.Milliseconds() < h.AgeMs) {
			h.Heard, h.AgeMs = true, age.Milliseconds()
		}
	}
	response := &intentpb.HearingResponse{UpMs: s.uptime.at(time.Now()).Milliseconds()}
	for _, h := range heard {
		response.Clusters = append(response.Clusters, h)
	}
	return response
}

// Clusters returns the state of the declared clusters, sorted by name.
func (s *Observer) Clusters() []overview.ClusterStatus {
	heard := map[string]*intentpb.ClusterHearing{}
	for _, h := range s.Hearing().GetClusters() {
		heard[h.GetCluster()] = h
	}
	view, conflicts, overlaps, refused := s.Machine.View(), s.Ports.ByCluster(), s.Ports.Overlaps(), s.refused()
	var all []overview.ClusterStatus
	for c := range view.Lookup().Clusters() {
		h := heard[c.Name]
		notJoined := ""
		if !h.GetHeard() {
			notJoined = s.notJoined(c, time.Now())
		}
		all = append(all, overview.ClusterStatus{
			NotJoined: notJoined,
			Name:      c.Name, Heard: h.GetHeard(), Age: time.Duration(h.GetAgeMs()) * time.Millisecond, Expired: view.Expired(c.Name),
			Failures: slices.Concat(s.misplaced.failures(c, time.Now()), s.failures(c.Name), overlaps[c.Name], conflicts[c.Name]), Refused: refused[c.Name],
		})
	}
	return all
}

// undeclared returns the clusters without a Cluster object whose agents are heard, sorted. Their endpoints are not used.
func (s *Observer) undeclared() (names []string) {
	view := s.Machine.View()
	for _, h := range s.Hearing().GetClusters() {
		_, declared := view.Get(v1alpha1.KindCluster, h.GetCluster())
		if !declared && h.GetHeard() && time.Duration(h.GetAgeMs())*time.Millisecond <= SilentAfter {
			names = append(names, h.GetCluster())
		}
	}
	slices.Sort(names)
	return names
}

// failures returns the problems in the last reports of a cluster's agent, sorted.
func (s *Observer) failures(cluster string) []string {
	var all []string
	for source, problem := range s.sourceFailures(cluster) {
		all = append(all, reason.SourceFailedText+source+": "+problem)
	}
	for r := range s.reports(cluster, model.KindStoreReport) {
		if said, err := model.DecodeStoreReport(r.Key, r.Value); err == nil && said.GetError() != "" {
			all = append(all, fmt.Sprintf("store %s, member %s: %s", said.GetStore(), said.GetMember(), said.GetError()))
		}
	}
	slices.Sort(all)
	return all
}

// sourceFailures returns why a cluster's agent can't read some of its sources, by source.
func (s *Observer) sourceFailures(cluster string) map[string]string {
	all := map[string]string{}
	for r := range s.reports(cluster, model.KindSourceReport) {
		if said, err := model.DecodeSourceReport(r.Key, r.Value); err == nil && said.GetError() != "" {
			all[said.GetSource()] = said.GetError()
		}
	}
	return all
}

// reports returns the last reports of one kind of a cluster's agent.
func (s *Observer) reports(cluster, kind string) iter.Seq[*feed.Record] {
	return func(yield func(*feed.Record) bool) {
		log, ok := s.Feeds.Get(model.ReportsFeed(cluster))
		if !ok {
			return
		}
		for r := range log.All() {
			if r.Kind == kind && !yield(r) {
				return
			}
		}
	}
}

// hearsNow returns a function that reports whether this server hears the agent of a cluster.
func (s *Observer) hearsNow() func(cluster string) bool {
	heard := map[string]bool{}
	for _, h := range s.Hearing().GetClusters() {
		heard[h.GetCluster()] = h.GetHeard() && time.Duration(h.GetAgeMs())*time.Millisecond <= SilentAfter
	}
	return func(cluster string) bool { return heard[cluster] }
}
