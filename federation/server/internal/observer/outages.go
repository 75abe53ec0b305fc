package observer

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/outage"
	"pentad.dev/pentad/federation/internal/readiness"
	"pentad.dev/pentad/federation/internal/targets"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/beat"
)

const (
	// outagesEvery is how often a server looks for outages when nobody asks, so that it knows when they began.
	outagesEvery = time.Second
	// censusShare limits the load of counting instances: after a count, the next waits for this many times as long, but at most censusPause.
	censusShare, censusPause = 20, 5 * time.Second
)

// outageWatch holds what a server remembers between two looks for outages.
type outageWatch struct {
	mu      sync.Mutex
	watcher outage.Watcher
	// services is the last result of the census. It is nil before the first one.
	services map[string]outage.Presence
	// failing is read without mu, also during a look.
	failing atomic.Pointer[[]string]
}

// failingStores returns the stores that had an outage at the last look.
func (w *outageWatch) failingStores() []string {
	if names := w.failing.Load(); names != nil {
		return *names
	}
	return nil
}

// WatchOutages counts ready instances and looks for outages, until ctx ends.
func (s *Observer) WatchOutages(ctx context.Context) error {
	ticker := beat.Every(outagesEvery)
	defer ticker.Stop()
	var census outage.Census
	var next time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		if began := time.Now(); began.After(next) {
			services := census.Count(s.Feeds, s.Machine.View().Lookup())
			next = time.Now().Add(min(censusShare*time.Since(began), censusPause))
			s.outageWatch.mu.Lock()
			s.outageWatch.services = services
			s.outageWatch.mu.Unlock()
		}
		s.Outages(s.Machine.View().Lookup())
	}
}

// Outages returns whose calls fail now. It needs no leader.
func (s *Observer) Outages(declared v1alpha1.Lookup) *answers.Outages {
	hearing := s.Hearing()
	cells := sync.OnceValue(s.Targets.Look)
	facts := outage.Facts{
		Declared: declared, Now: time.Now(), Up: time.Duration(hearing.GetUpMs()) * time.Millisecond, Leaderless: s.Leaderless(),
		Silence: map[string]time.Duration{}, Stores: s.Evidence(declared), Load: s.Loads.Live(),
		Unserved: s.Serving().ByService(), Gateways: s.NetworkGateways().Faults(declared), GatewayReports: s.Loads.GatewayReports(),
		AwaitedStore: func(t targets.Target) string { return cells().AwaitedStore(t) },
		Advice: func(dead []string) (string, []string) {
			return readiness.Advice(recoveryEstate(s.Machine.View()), dead)
		},
	}
	facts.Drivers, facts.OpenWebhooks = s.memberReports(declared)
	for _, c := range hearing.GetClusters() {
		if c.GetHeard() {
			facts.Silence[c.GetCluster()] = time.Duration(c.GetAgeMs()) * time.Millisecond
		}
	}
	w := &s.outageWatch
	w.mu.Lock()
	defer w.mu.Unlock()
	facts.Services = w.services

	found := w.watcher.Look(facts)
	w.failing.Store(new(outage.FailingStores(found)))

	return found
}

// memberReports returns, by store, the error in the agent's report on the primary, and the webhooks that report an open primary.
func (s *Observer) memberReports(declared v1alpha1.Lookup) (failures map[string]string, open map[string][]v1alpha1.StoreMember) {
	failures = map[string]string{}
	open = map[string][]v1alpha1.StoreMember{}

	for store := range declared.Stores() {
		for _, m := range store.Spec.AllMembers() {
			log, ok := s.Feeds.Get(model.ReportsFeed(m.Cluster))
			if !ok {
				continue
			}
			r, ok := log.Get(model.KindStoreReport, store.Name)
			if !ok {
				continue
			}
			said, err := model.DecodeStoreReport(r.Key, r.Value)
			if err != nil || said.GetMember() != m.Center {
				continue
			}

			if m.Center == store.Status.Primary {
				failures[store.Name] = said.GetError()
			}
			// After a failed call, the observation is an old one.
			if m.Webhook != nil && said.GetObserved().GetOpen() && said.GetError() == "" {
				open[store.Name] = append(open[store.Name], m)
			}
		}
	}

	return failures, open
}

// StoreOutages returns the outages of Stores, by name.
func (s *Observer) StoreOutages(declared v1alpha1.Lookup) map[string]*answers.Outage {
	all := map[string]*answers.Outage{}
	for _, o := range s.Outages(declared).List {
		if o.Kind == v1alpha1.KindStore {
			all[o.Name] = &o
		}
	}
	return all
}

// Census returns the services in the last census. The caller must not change the map.
func (s *Observer) Census() map[string]outage.Presence {
	s.outageWatch.mu.Lock()
	defer s.outageWatch.mu.Unlock()
	return s.outageWatch.services
}

// ExportedServices returns the names of the services in the last census, in any order.
func (s *Observer) ExportedServices() []string {
	s.outageWatch.mu.Lock()
	defer s.outageWatch.mu.Unlock()
	return slices.AppendSeq(make([]string, 0, len(s.outageWatch.services)), maps.Keys(s.outageWatch.services))
}
