package server

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/unitization/shift"
)

// watchFindings passes the findings of keepers to the server's Watcher as they arrive, until ctx ends.
func (s *Core) watchFindings(ctx context.Context) error {
	watch := s.feeds.Watch()
	defer watch.Close()
	hasReports := func(id feed.ID) bool {
		_, source, ok := model.SplitFeedID(id)
		return ok && source == model.ReportsSource
	}
	for {
		if slices.ContainsFunc(watch.Changed(), hasReports) {
			s.findings.Observe(s.machine.View().Lookup(), s.feeds, time.Now())
		}
		select {
		case <-ctx.Done():
			return nil
		case <-watch.C():
		}
	}
}

// evidence returns what this server knows about all Stores. It needs no leader.
func (s *Core) evidence(declared v1alpha1.Lookup) []stores.Evidence {
	return s.findings.Gather(declared, s.feeds, time.Now())
}

// storesOfShift implements contract.Env.Stores.
func (s *Core) storesOfShift(declared v1alpha1.Lookup, plan []v1alpha1.PlannedStore) map[string]shift.Store {
	all := map[string]shift.Store{}
	for _, e := range s.evidence(declared) {
		if i := slices.IndexFunc(plan, func(p v1alpha1.PlannedStore) bool { return p.Store == e.Store.Name }); i >= 0 {
			f := stores.ForShift(e, plan[i])
			all[e.Store.Name] = shift.Store{Progress: f.Progress, Out: f.Out, Back: f.Back, Retire: f.Retire, Absent: f.Absent}
		}
	}
	return all
}

// stores lists the states of all Stores.
func (s *servicePages) stores(w http.ResponseWriter, _ *http.Request) {
	declared := s.machine.View().Lookup()
	page := answers.Stores{About: s.about(declared), Stores: []answers.Store{}}
	outages := s.storeOutages(declared)
	for _, e := range s.evidence(declared) {
		state := stores.State(e)
		state.Outage = outages[state.Name]
		page.Stores = append(page.Stores, state)
	}
	answer(w, page)
}

// store shows the state of one Store, with its last moves.
func (s *servicePages) store(w http.ResponseWriter, r *http.Request) {
	declared := s.machine.View().Lookup()
	for _, e := range s.evidence(declared) {
		if e.Store.Name == r.PathValue("name") {
			page := answers.OneStore{About: s.about(declared), Store: stores.State(e)}
			page.Moves, page.Outage = stores.Moves(e), s.storeOutages(declared)[page.Name]
			answer(w, page)
			return
		}
	}
	refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, fmt.Sprintf("server %s knows no such store: `pentad store list` lists them", s.config.Name))
}

// StoreStatus sums up a Store with keepers, as one server knows it.
type StoreStatus = overview.StoreStatus

func (s *Core) storeStatuses() (all []StoreStatus) {
	for _, e := range s.evidence(s.machine.View().Lookup()) {
		if e.Store.Spec.HasKeepers() {
			all = append(all, storeStatus(e))
		}
	}
	return all
}

func storeStatus(e stores.Evidence) StoreStatus {
	state := stores.State(e)
	status := StoreStatus{Name: state.Name, Red: stores.Red(state.Checks), Lags: map[string]time.Duration{}, Maintenance: map[string]answers.StoreMaintenance{}}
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
