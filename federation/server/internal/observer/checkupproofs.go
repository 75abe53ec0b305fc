package observer

import (
	"pentad.dev/pentad/federation/internal/readiness"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/stores"
	"pentad.dev/pentad/internal/control/checkup"
	"pentad.dev/pentad/unitization/switchover"
)

// Unproven returns the stores that declare more than their agents and keepers report.
func (s *Observer) Unproven() []checkup.Unproven {
	view := s.Machine.View()

	var observed []switchover.MemberObserved
	for _, e := range s.Evidence(view.Lookup()) {
		observed = append(observed, stores.ObservedCommits(e))

		for _, m := range e.Members {
			log, ok := s.Feeds.Get(model.ReportsFeed(m.Cluster))
			if !ok {
				continue
			}
			if r, ok := log.Get(model.KindStoreReport, e.Store.Name); ok {
				if said, err := model.DecodeStoreReport(r.Key, r.Value); err == nil && said.GetMember() == m.Center {
					observed = append(observed, stores.Observed(said))
				}
			}
		}
	}

	return readiness.Unproven(recoveryEstate(view), observed)
}
