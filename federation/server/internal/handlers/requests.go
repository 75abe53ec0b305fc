package handlers

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/federation/apiserver"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/internal/routes"
)

func decodeOrder(r *http.Request, into any) error {
	decoder := json.NewDecoder(r.Body) // routes.Handler limits its size
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}

// callerOf returns the caller's name from the certificate or token that the API server verified.
func callerOf(r *http.Request) string {
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return apiserver.TokenUser(r)
	}
	if id, err := identity.FromCertificate(r.TLS.PeerCertificates[0]); err == nil {
		return id.String()
	}
	return r.TLS.PeerCertificates[0].Subject.CommonName
}

func refuseQuery(w http.ResponseWriter, err error) {
	routes.Refuse(w, http.StatusBadRequest, metav1.StatusReasonBadRequest, err.Error())
}

// onlyParameters refuses parameters that a page doesn't know: a filter that is misspelled would select everything.
func onlyParameters(query url.Values, known ...string) error {
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s: there is no such parameter, only %s", name, strings.Join(known, ", "))
		}
		if len(query[name]) > 1 {
			return fmt.Errorf("%s: may be given only once", name)
		}
	}
	return nil
}
