package server

import (
	"fmt"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/rollout"
	"pentad.dev/pentad/federation/intent"
	"pentad.dev/pentad/federation/internal/contract"
	"pentad.dev/pentad/federation/internal/controllers"
	"pentad.dev/pentad/federation/internal/reconcile"
)

// openControllers opens the controllers of the kinds that act.
func (s *Core) openControllers() {
	env := contract.Env{
		View: func() contract.View { return s.machine.View() }, Feeds: s.feeds, Loads: s.loads, AllLoads: s.loads.All,
		Heard: s.hearsNow, Silent: s.silent, Connected: s.controller.Connected, Contacts: s.contacts.Load, Problems: s.loads.Problems,
		Obstacle: s.obstacle, Precheck: s.precheck, Guards: s.loads.Guards, Stores: s.storesOfShift,
	}
	env.Readiness = (&planChecker{core: s, env: env}).check
	s.controllers = reconcile.New(reconcile.Config{Machine: s.machine, Propose: s.proposeHere, Log: s.log, Env: env}, controllers.All())
}

// hearsNow returns a function that reports whether this server hears the agent of a cluster.
func (s *Core) hearsNow() func(cluster string) bool {
	heard := map[string]bool{}
	for _, h := range s.hearing().GetClusters() {
		heard[h.GetCluster()] = h.GetHeard() && time.Duration(h.GetAgeMs())*time.Millisecond <= silentAfter
	}
	return func(cluster string) bool { return heard[cluster] }
}

// kindPages adds /v1/PLURAL/NAME for each kind that acts, and /v1/PLURAL if its controller has a list.
func (s *servicePages) kindPages(mux *http.ServeMux) {
	for _, c := range s.controllers {
		names := v1alpha1.Describe(c.Kind.Name).Called()
		show := s.inTurn(func(w http.ResponseWriter, r *http.Request) {
			view := s.machine.View()
			stored, ok := view.Get(names.Kind, r.PathValue("name"))
			if !ok {
				refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound,
					fmt.Sprintf("server %s knows no such %s: `kubectl get %s` lists them", s.config.Name, names.Words(), names.Plural))
				return
			}
			answer(w, c.Explain(view, stored.Declared(), s.about(view.Lookup())))
		})
		mux.HandleFunc("GET /v1/"+names.Plural+"/{name}", show)
		if names.Kind == v1alpha1.KindTrafficShift {
			mux.HandleFunc("GET /v1/shifts/{name}", show) // the released path
		}
		if c.List != nil {
			mux.HandleFunc("GET /v1/"+names.Plural, s.inTurn(func(w http.ResponseWriter, _ *http.Request) {
				view := s.machine.View()
				answer(w, c.List(view, s.about(view.Lookup())))
			}))
		}
	}
}

// phases counts the objects of the kinds that act, by kind and phase.
func (s *Core) phases() map[[2]string]int {
	counts, view := map[[2]string]int{}, s.machine.View()
	for _, c := range s.controllers {
		view.Range(c.Kind.Name, "", func(o *intent.Object) bool {
			p, _ := v1alpha1.ProgressOf(o.Declared())
			counts[[2]string{o.Kind, p.Phase}]++
			return true
		})
	}
	return counts
}

// stalled returns the reason of each Application that is Stalled.
func (s *Core) stalled() map[string]string {
	reasons := map[string]string{}
	for app := range v1alpha1.List[*v1alpha1.Application](s.machine.View().Lookup()) {
		if c := meta.FindStatusCondition(app.Status.Conditions, rollout.Stalled); c != nil && c.Status == metav1.ConditionTrue {
			reasons[app.Name] = c.Reason
		}
	}
	return reasons
}
