package handlers

import (
	"fmt"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
	"pentad.dev/pentad/federation/stores"
)

// Stores shows the state of Stores.
type Stores struct {
	*replica.Replica
	Observer interface {
		About(v1alpha1.Lookup) answers.About
		Evidence(v1alpha1.Lookup) []stores.Evidence
		StoreOutages(v1alpha1.Lookup) map[string]*answers.Outage
	}
}

// stores lists the states of all Stores.
func (s *Stores) stores(w http.ResponseWriter, _ *http.Request) {
	declared := s.Machine.View().Lookup()
	page := answers.Stores{About: s.Observer.About(declared), Stores: []answers.Store{}}
	outages := s.Observer.StoreOutages(declared)
	for _, e := range s.Observer.Evidence(declared) {
		state := stores.State(e)
		state.Outage = outages[state.Name]
		page.Stores = append(page.Stores, state)
	}
	routes.Answer(w, page)
}

// store shows the state of one Store, with its last moves.
func (s *Stores) store(w http.ResponseWriter, r *http.Request) {
	declared := s.Machine.View().Lookup()
	for _, e := range s.Observer.Evidence(declared) {
		if e.Store.Name == r.PathValue("name") {
			page := answers.OneStore{About: s.Observer.About(declared), Store: stores.State(e)}
			page.Moves, page.Outage = stores.Moves(e), s.Observer.StoreOutages(declared)[page.Name]
			routes.Answer(w, page)
			return
		}
	}
	routes.Refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound,
		fmt.Sprintf("server %s knows no such store: `pentad store list` lists them", s.Name))
}
