package handlers

import (
	"fmt"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/reconcile"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// Kinds serves the views of the kinds that act.
type Kinds struct {
	*replica.Replica
	Controllers reconcile.Controllers
	About       func(v1alpha1.Lookup) answers.About
}

// kindPages adds /v1/PLURAL/NAME for each kind that acts, and /v1/PLURAL if its controller has a list.
func (s *Kinds) kindPages(all routes.Handlers) {
	for _, c := range s.Controllers {
		if c.Explain == nil {
			continue
		}
		names := v1alpha1.Describe(c.Kind.Name).Called()
		show := func(w http.ResponseWriter, r *http.Request) {
			view := s.Machine.View()
			stored, ok := view.Get(names.Kind, r.PathValue("name"))
			if !ok {
				routes.Refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound,
					fmt.Sprintf("server %s knows no such %s: `kubectl get %s` lists them", s.Name, names.Words(), names.Plural))
				return
			}
			routes.Answer(w, c.Explain(view, stored.Declared(), s.About(view.Lookup())))
		}
		all["GET /v1/"+names.Plural+"/{name}"] = show
		if names.Kind == v1alpha1.KindTrafficShift {
			all["GET /v1/shifts/{name}"] = show // the released path
		}
		if c.List != nil {
			all["GET /v1/"+names.Plural] = func(w http.ResponseWriter, _ *http.Request) {
				view := s.Machine.View()
				routes.Answer(w, c.List(view, s.About(view.Lookup())))
			}
		}
	}
}
