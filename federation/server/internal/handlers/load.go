package handlers

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/internal/reconcile"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/federation/whereis"
	"pentad.dev/pentad/process/beat"
)

// Load shows the calls by center, and keeps the history of shifted services.
type Load struct {
	Machine     *intent.FSM
	Loads       *load.Reader
	Controllers reconcile.Controllers
	About       func(v1alpha1.Lookup) answers.About

	history atomic.Pointer[whereis.History]
}

// MaxHistories limits the services in a request for /v1/load.
const MaxHistories = 20

// loadPage answers /v1/load. It needs no leader.
func (s *Load) loadPage(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	services := query["service"]
	query.Del("service") // it may be repeated
	if err := onlyParameters(query, "service"); err != nil {
		refuseQuery(w, err)
		return
	}
	if len(services) > MaxHistories {
		refuseQuery(w, fmt.Errorf("service: is given %d times, and the limit is %d: send several requests", len(services), MaxHistories))
		return
	}
	found := whereis.EstateLoad(s.Loads.Centers())
	found.About, found.History = s.About(s.Machine.View().Lookup()), whereis.History{}
	if history := s.history.Load(); history != nil {
		for _, name := range services {
			if samples, ok := (*history)[name]; ok {
				found.History[name] = samples
			}
		}
	}
	routes.Answer(w, found)
}

// Run keeps the history of load until ctx ends.
func (s *Load) Run(ctx context.Context) error {
	ticker := beat.Every(whereis.SampleEvery)
	defer ticker.Stop()
	var history whereis.History
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			history = history.Next(time.Now(), s.shiftedServices(), s.Loads.Service)
			s.history.Store(new(history))
		}
	}
}

// shiftedServices returns the services of the shifts that have not ended, as /v1/shifts shows them. Running shifts come first.
func (s *Load) shiftedServices() (all []answers.ShiftService) {
	view := s.Machine.View()
	for _, c := range s.Controllers {
		if c.Kind.Name != v1alpha1.KindTrafficShift {
			continue
		}
		for o := range v1alpha1.ShiftsOf(view.Lookup()) {
			if o.Status.Phase.Ended() {
				continue
			}
			services := c.Explain(view, o, answers.About{}).(answers.Shift).Services
			if o.Status.Phase.Running() {
				all = slices.Concat(services, all)
			} else {
				all = append(all, services...)
			}
		}
	}
	return all
}
