package apiserver

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// limitYAML refuses a YAML body that would take too much memory in the library's handlers, which only limit its size.
func limitYAML(codecs runtime.NegotiatedSerializer, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(strings.ToLower(r.Header.Get("Content-Type")), "yaml") {
			next.ServeHTTP(w, r)
			return
		}

		body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
		r.Body = replayed{Reader: io.MultiReader(bytes.NewReader(body), r.Body), Closer: r.Body}

		// kubectl labels its JSON as YAML in a server-side apply. JSON has no aliases.
		if err == nil && len(body) <= maxBody && !json.Valid(body) {
			budget := yamlfile.Default()
			budget.Bytes = 2 * maxBody
			err = budget.Check(body)
		}
		if err != nil {
			refusal := apierrors.NewBadRequest("can't read the YAML body: " + err.Error())
			responsewriters.ErrorNegotiated(refusal, codecs, v1alpha1.GroupVersion, w, r)
			return
		}

		next.ServeHTTP(w, r)
	})
}
