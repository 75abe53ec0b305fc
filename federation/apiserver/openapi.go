package apiserver

import (
	"maps"
	"net/http"
	"reflect"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	genericserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/mux"
	"k8s.io/apiserver/pkg/server/routes"
	"k8s.io/kube-openapi/pkg/common"
	"k8s.io/kube-openapi/pkg/validation/spec"

	generatedopenapi "pentad.dev/pentad/crds/v1alpha1/openapi"
)

// serveOpenAPI serves the OpenAPI documents, and builds each version when it is first requested. The library would build both at
// the start, which takes longer than all the rest of a server's start.
func serveOpenAPI(api *genericserver.APIServerHandler, documents routes.OpenAPI) {
	lazily := func(install func(*mux.PathRecorderMux)) http.Handler {
		built := sync.OnceValue(func() http.Handler {
			paths := mux.NewPathRecorderMux("openapi")
			install(paths)
			return paths
		})
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { built().ServeHTTP(w, r) })
	}
	v2 := lazily(func(paths *mux.PathRecorderMux) { documents.InstallV2(api.GoRestfulContainer, paths) })
	v3 := lazily(func(paths *mux.PathRecorderMux) { documents.InstallV3(api.GoRestfulContainer, paths) })
	api.NonGoRestfulMux.Handle("/openapi/v2", v2)
	api.NonGoRestfulMux.Handle("/openapi/v3", v3)
	api.NonGoRestfulMux.HandlePrefix("/openapi/v3/", v3)
}

// documented is a type of the API machinery with a name in OpenAPI and descriptions of its fields.
type documented interface {
	OpenAPIModelName() string
	SwaggerDoc() map[string]string
}

// openAPIDefinitions returns the generated definitions and those of events. Generating the latter would include all of
// core/v1.
func openAPIDefinitions(ref common.ReferenceCallback) map[string]common.OpenAPIDefinition {
	all := map[string]common.OpenAPIDefinition{}
	for _, object := range []documented{
		corev1.Event{}, corev1.EventList{}, corev1.EventSeries{}, corev1.EventSource{}, corev1.ObjectReference{},
	} {
		all[object.OpenAPIModelName()] = definitionOf(object, ref)
	}
	maps.Copy(all, generatedopenapi.GetOpenAPIDefinitions(ref))
	return all
}

// definitionOf describes a struct whose fields are texts, numbers, other documented types, or lists of these.
func definitionOf(object documented, ref common.ReferenceCallback) common.OpenAPIDefinition {
	out := common.OpenAPIDefinition{Schema: spec.Schema{SchemaProps: spec.SchemaProps{
		Type: []string{"object"}, Description: object.SwaggerDoc()[""], Properties: map[string]spec.Schema{},
	}}}
	var schemaOf func(t reflect.Type) *spec.Schema
	schemaOf = func(t reflect.Type) *spec.Schema {
		switch t.Kind() {
		case reflect.String:
			return spec.StringProperty()
		case reflect.Int32:
			return spec.Int32Property()
		case reflect.Slice:
			return spec.ArrayProperty(schemaOf(t.Elem()))
		case reflect.Pointer:
			return schemaOf(t.Elem())
		default:
			name := reflect.Zero(t).Interface().(interface{ OpenAPIModelName() string }).OpenAPIModelName()
			out.Dependencies = append(out.Dependencies, name)
			return &spec.Schema{SchemaProps: spec.SchemaProps{Ref: ref(name)}}
		}
	}
	add := func(t reflect.Type, doc map[string]string) {
		for i := range t.NumField() {
			name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
			if name == "" {
				continue // TypeMeta is inline
			}
			field := schemaOf(t.Field(i).Type)
			field.Description = doc[name]
			out.Schema.Properties[name] = *field
		}
	}
	t := reflect.TypeOf(object)
	if _, typed := t.FieldByName("TypeMeta"); typed {
		add(reflect.TypeFor[metav1.TypeMeta](), metav1.TypeMeta{}.SwaggerDoc())
	}
	add(t, object.SwaggerDoc())
	return out
}
