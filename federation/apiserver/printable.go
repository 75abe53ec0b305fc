package apiserver

import (
	"io"
	"net/http"
	"reflect"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/warning"

	"pentad.dev/pentad/internal/foundation/printable"
)

// printableSerializer replaces control characters in errors and statuses, which quote users and which kubectl prints
// unchanged. It works on responses, so it also covers stored text and the errors of a leader with an older build.
type printableSerializer struct{ runtime.NegotiatedSerializer }

// EncoderForVersion implements runtime.NegotiatedSerializer.
func (s printableSerializer) EncoderForVersion(encoder runtime.Encoder, version runtime.GroupVersioner) runtime.Encoder {
	return printableEncoder{s.NegotiatedSerializer.EncoderForVersion(encoder, version)}
}

type printableEncoder struct{ runtime.Encoder }

// Encode implements runtime.Encoder.
func (e printableEncoder) Encode(object runtime.Object, w io.Writer) error {
	clean := true
	visitTexts(reflect.ValueOf(object), func(text reflect.Value) {
		clean = clean && printable.Line(text.String()) == text.String()
	})

	if !clean {
		object = object.DeepCopyObject() // other requests may share the object
		visitTexts(reflect.ValueOf(object), func(text reflect.Value) { text.SetString(printable.Line(text.String())) })
	}
	return e.Encoder.Encode(object, w)
}

// visitTexts visits the strings in an object, except those that clients must get back exactly as they wrote them.
func visitTexts(v reflect.Value, visit func(reflect.Value)) {
	switch v.Kind() {
	case reflect.String:
		if v.CanSet() {
			visit(v)
		}

	case reflect.Pointer:
		visitTexts(v.Elem(), visit)

	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Uint8 {
			for i := range v.Len() {
				visitTexts(v.Index(i), visit)
			}
		}

	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			verbatim := f.Name == "ObjectMeta" || f.Name == "Spec" || f.Name == "Query"
			if f.IsExported() && !verbatim {
				visitTexts(v.Field(i), visit)
			}
		}
	}
}

// printableWarnings replaces control characters in warnings. The library would drop such a warning silently.
func printableWarnings(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(warning.WithWarningRecorder(r.Context(), printableRecorder{r})))
	})
}

type printableRecorder struct{ request *http.Request }

// AddWarning implements warning.Recorder.
func (p printableRecorder) AddWarning(agent, text string) {
	warning.AddWarning(p.request.Context(), agent, printable.Line(text))
}
