package observer

import (
	"sync"
	"time"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// allowances keeps, for a while, what clusters publish and may not.
type allowances struct {
	mu    sync.Mutex
	until time.Time
	last  map[string]catalog.Refused
}

// refused returns what clusters publish although spec.allow lacks it, by cluster, or the last result if it is recent. Clusters without
// spec.allow cost nothing.
func (s *Observer) refused() map[string]catalog.Refused {
	s.allowances.mu.Lock()
	defer s.allowances.mu.Unlock()
	began := time.Now()
	if began.Before(s.allowances.until) {
		return s.allowances.last
	}
	all := map[string]catalog.Refused{}
	sources := map[string][]*feed.Log{}
	for _, id := range s.Feeds.IDs() {
		cluster, source, _ := model.SplitFeedID(id)
		if log, held := s.Feeds.Get(id); held && source != model.ReportsSource {
			sources[cluster] = append(sources[cluster], log)
		}
	}
	for c := range s.Machine.View().Lookup().Clusters() {
		if c.Spec.Allow == nil {
			continue
		}
		bounds, err := catalog.NewBounds(c)
		if err != nil { // validation refuses such a Cluster
			s.Log.Error("what a cluster may publish cannot be read", "cluster", c.Name, "error", err)
			continue
		}
		all[c.Name] = bounds.Refused(func(yield func(*feed.Record) bool) { eachRecord(sources[c.Name], yield) })
	}
	s.allowances.last, s.allowances.until = all, time.Now().Add(max(surveyHolds, surveyShare*time.Since(began)))
	return all
}

// eachRecord calls yield with the records of some logs, until it returns false.
func eachRecord(logs []*feed.Log, yield func(*feed.Record) bool) {
	for _, log := range logs {
		for r := range log.All() {
			if !yield(r) {
				return
			}
		}
	}
}

// RefusedMessages returns what the leader's controller reports as conditions.
func (s *Observer) RefusedMessages() map[string][]string {
	all := map[string][]string{}
	for cluster, refused := range s.refused() {
		all[cluster] = refused.Messages()
	}
	return all
}
