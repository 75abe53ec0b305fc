package apiserver

import (
	"bytes"
	"encoding/json"
	"io"
	"mime"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/apiserver/pkg/endpoints/request"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/apiserver/registry"
	"pentad.dev/pentad/internal/foundation/yamlfile"
)

// refuseOwned refuses a POST whose object has fields that only Pentad sets. The library's handler clears metadata.uid
// before the registry sees the object, so the check is here. A body that can't be read this way goes on to the handler,
// which returns the error.
func refuseOwned(codecs runtime.NegotiatedSerializer, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		info, ok := request.RequestInfoFrom(r.Context())
		if !ok || info.APIGroup != v1alpha1.GroupName || info.Verb != "create" || info.Subresource != "" {
			next.ServeHTTP(w, r)
			return
		}
		body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
		r.Body = replayed{Reader: io.MultiReader(bytes.NewReader(body), r.Body), Closer: r.Body}
		object := metav1.PartialObjectMetadata{}
		// The YAML parser reads JSON too, but takes many times as long.
		if err == nil && len(body) <= maxBody && readsAsYAML(r) &&
			(json.Unmarshal(body, &object) == nil || yamlfile.Default().Unmarshal(body, &object) == nil) {
			if errs := registry.ValidateOwnedAtCreate(&object); len(errs) > 0 {
				kind := v1alpha1.GroupVersion.WithKind(object.Kind).GroupKind()
				responsewriters.ErrorNegotiated(apierrors.NewInvalid(kind, object.Name, errs), codecs,
					v1alpha1.GroupVersion, w, r)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// replayed is a body whose beginning was already read, and is read again.
type replayed struct {
	io.Reader
	io.Closer
}

// readsAsYAML reports whether the body is YAML or JSON, which is also valid YAML. Pentad's kinds have no other form.
func readsAsYAML(r *http.Request) bool {
	mediaType, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return err != nil || mediaType == runtime.ContentTypeJSON || mediaType == runtime.ContentTypeYAML
}
