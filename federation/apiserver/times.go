package apiserver

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/apiserver/pkg/warning"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// timeNames are the names of the durations and times of Pentad's kinds.
var timeNames = strings.Fields("request connect duration deadline timeout delay interval ejectFor hold warmUp soak coverAfter maxMeanLatency")

// timeFields finds these fields in JSON and YAML, with their values.
var timeFields = regexp.MustCompile(`\b(?:` + strings.Join(timeNames, "|") + `)["']?[ \t]*:[ \t]*["']?([^"',}\s]*)`)

// refuseInvalidTimes refuses invalid durations and times, with the field, the value and an example. The errors of the
// library's decoders contain none of these, and differ from each other. It decodes a request a second time only if a
// value looks unusual.
func refuseInvalidTimes(codecs runtime.NegotiatedSerializer, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info, ok := request.RequestInfoFrom(r.Context())
		writes := ok && (info.Verb == "create" || info.Verb == "update" || info.Verb == "patch")
		if !writes || info.APIGroup != v1alpha1.GroupName || info.Subresource != "" {
			next.ServeHTTP(w, r)
			return
		}
		body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
		r.Body = replayed{Reader: io.MultiReader(bytes.NewReader(body), r.Body), Closer: r.Body}
		kind := kindOf(info.Resource)
		manifest := map[string]any{}
		if err == nil && len(body) <= maxBody && hasUnusualTimes(body) && yamlfile.Default().Unmarshal(body, &manifest) == nil {
			errs, warnings := v1alpha1.CheckTimes(kind, manifest)
			if len(errs) > 0 {
				name := info.Name
				if metadata, ok := manifest["metadata"].(map[string]any); ok && name == "" {
					name, _ = metadata["name"].(string)
				}
				invalid := apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind(kind).GroupKind(), name, errs)
				responsewriters.ErrorNegotiated(invalid, codecs, v1alpha1.GroupVersion, w, r)
				return
			}
			for _, text := range warnings {
				warning.AddWarning(r.Context(), "", text)
			}
		}
		next.ServeHTTP(w, r)
	})
}

// hasUnusualTimes reports whether a body has a field that may be a time, with a value that isn't one, or is written in
// another way than it is stored.
func hasUnusualTimes(body []byte) bool {
	if !slices.ContainsFunc(timeNames, func(name string) bool { return bytes.Contains(body, []byte(name)) }) {
		return false // much faster than the regular expression
	}
	for _, found := range timeFields.FindAllSubmatch(body, -1) {
		if len(found[1]) > 0 && !v1alpha1.PlainTime(string(found[1])) {
			return true
		}
	}
	return false
}

func kindOf(resource string) string {
	for _, kind := range v1alpha1.Kinds() {
		if v1alpha1.Describe(kind).Called().Plural == resource {
			return kind
		}
	}
	return ""
}
