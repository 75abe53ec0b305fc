package handlers

import (
	"fmt"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application/link"
	"pentad.dev/pentad/federation/internal/routes"
	"pentad.dev/pentad/federation/server/internal/replica"
)

// Proxy serves clusters/NAME/proxy. That is a subresource, so the table of routes has no row for it.
type Proxy struct {
	*replica.Replica
	Link *link.Service
}

// Serve sends a request to the API server of a declared cluster.
func (s *Proxy) Serve(name string, w http.ResponseWriter, r *http.Request) {
	cluster, ok := v1alpha1.Get[*v1alpha1.Cluster](s.Machine.View().Lookup(), name)
	if !ok || cluster.Spec.Type != v1alpha1.ClusterKubernetes {
		message := fmt.Sprintf("server %s knows no Kubernetes cluster %.63q: `pentad status` lists the clusters", s.Name, name)
		w.Header().Set("Warning", fmt.Sprintf("299 - %q", message)) // kubectl drops the body of a failed discovery request
		routes.Refuse(w, http.StatusNotFound, metav1.StatusReasonNotFound, message)
		return
	}
	s.Link.Proxy(name, w, r)
}
