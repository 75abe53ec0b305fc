package server

import (
	"fmt"
	"net/http"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/registries"
)

// registries lists the states of all Registries.
func (s *servicePages) registries(w http.ResponseWriter, _ *http.Request) {
	declared, heard := s.machine.View().Lookup(), s.hearsNow()
	page := answers.Registries{About: s.about(declared), Registries: []answers.Registry{}}
	for o := range v1alpha1.RegistriesOf(declared) {
		page.Registries = append(page.Registries, registries.State(o, s.feeds, heard))
	}
	answer(w, page)
}

// registry shows the state of one Registry.
func (s *servicePages) registry(w http.ResponseWriter, r *http.Request) {
	declared := s.machine.View().Lookup()
	for o := range v1alpha1.RegistriesOf(declared) {
		if o.Name == r.PathValue("name") {
			answer(w, answers.OneRegistry{About: s.about(declared), Registry: registries.State(o, s.feeds, s.hearsNow())})
			return
		}
	}
	refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, fmt.Sprintf("server %s knows no such registry: `pentad registry` lists them", s.config.Name))
}

// hearsNow returns a function that reports whether this server hears the agent of a cluster.
func (s *servicePages) hearsNow() func(cluster string) bool {
	heard := map[string]bool{}
	for _, h := range s.hearing().GetClusters() {
		heard[h.GetCluster()] = h.GetHeard() && time.Duration(h.GetAgeMs())*time.Millisecond <= silentAfter
	}
	return func(cluster string) bool { return heard[cluster] }
}
