package observer

import (
	"context"
	"slices"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/unitization/shift"
)

// WatchFindings passes the findings of keepers to the server's Watcher as they arrive, until ctx ends.
func (s *Observer) WatchFindings(ctx context.Context) error {
	watch := s.Feeds.Watch()
	defer watch.Close()
	hasReports := func(id feed.ID) bool {
		_, source, ok := model.SplitFeedID(id)
		return ok && source == model.ReportsSource
	}
	for {
		if slices.ContainsFunc(watch.Changed(), hasReports) {
			s.findings.Observe(s.Machine.View().Lookup(), s.Feeds, time.Now())
		}
		select {
		case <-ctx.Done():
			return nil
		case <-watch.C():
		}
	}
}

// Evidence returns what this server knows about all Stores. It needs no leader.
func (s *Observer) Evidence(declared v1alpha1.Lookup) []stores.Evidence {
	return s.findings.Gather(declared, s.Feeds, time.Now())
}

// storesOfShift implements contract.Env.Stores.
func (s *Observer) storesOfShift(declared v1alpha1.Lookup, plan []v1alpha1.PlannedStore) map[string]shift.Store {
	all := map[string]shift.Store{}
	for _, e := range s.Evidence(declared) {
		if i := slices.IndexFunc(plan, func(p v1alpha1.PlannedStore) bool { return p.Store == e.Store.Name }); i >= 0 {
			f := stores.ForShift(e, plan[i])
			all[e.Store.Name] = shift.Store{Progress: f.Progress, Out: f.Out, Back: f.Back, Retire: f.Retire, Absent: f.Absent}
		}
	}
	return all
}

func (s *Observer) storeStatuses() (all []overview.StoreStatus) {
	for _, e := range s.Evidence(s.Machine.View().Lookup()) {
		if e.Store.Spec.HasKeepers() {
			all = append(all, storeStatus(e))
		}
	}
	return all
}

func storeStatus(e stores.Evidence) overview.StoreStatus {
	state := stores.State(e)
	status := overview.StoreStatus{
		Name: state.Name, Red: stores.Red(state.Checks),
		Lags: map[string]time.Duration{}, Maintenance: map[string]answers.StoreMaintenance{},
	}
	for _, c := range state.Checks {
		switch c.Light {
		case answers.Yellow:
			status.Yellow++
		case answers.Green:
			status.Green++
		}
	}
	for _, m := range state.Members {
		if m.Role == answers.RoleStandby && (m.State == answers.MemberClosed || m.State == answers.MemberOpen) {
			status.Lags[m.Center] = m.Lag
		}
		if m.Maintenance != nil {
			status.Maintenance[m.Center] = *m.Maintenance
		}
	}
	if n := len(e.Moves); n > 0 {
		last := stores.Measure(e, e.Moves[n-1])
		status.WithoutWrites = last.WithoutWrites
		if last.Loss != nil && last.Loss.Exact() {
			status.Lost = &last.Loss.Transactions
		}
	}
	return status
}
