package registry

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/internal/foundation/yamlfile"
)

type appliedKey struct{}

// RememberApplied gives the registry a copy of the body of each server-side apply, as far as next reads it.
func RememberApplied(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch && strings.HasPrefix(r.Header.Get("Content-Type"), string(types.ApplyYAMLPatchType)) {
			body := &bytes.Buffer{}
			r = r.WithContext(context.WithValue(r.Context(), appliedKey{}, body))
			r.Body = io.NopCloser(io.TeeReader(r.Body, body)) // the server closes the original
		}
		next.ServeHTTP(w, r)
	})
}

// restoreEmptied puts back the objects in the spec that a server-side apply has lost, although a manager declares them.
// structured-merge-diff turns an object into null when it removes its last field (typed/remove.go), but in many
// fields, such as division, {} means something else than absence.
func (i admittedInfo) restoreEmptied(ctx context.Context, merged, old v1alpha1.Object) {
	body, ok := ctx.Value(appliedKey{}).(*bytes.Buffer)
	if !ok || v1alpha1.SpecEqual(merged, old) {
		return
	}
	spec := func(o v1alpha1.Object) reflect.Value { return reflect.ValueOf(i.main.kind.SpecOf(o)) }

	applied := i.main.New().(v1alpha1.Object)
	if json.Unmarshal(body.Bytes(), applied) == nil || yamlfile.Default().Unmarshal(body.Bytes(), applied) == nil {
		restoreObjects(spec(merged), spec(applied), nil)
	}

	for _, e := range merged.GetManagedFields() {
		owned := fieldpath.NewSet()
		other := e.Manager != i.manager && e.Operation == metav1.ManagedFieldsOperationApply
		if other && e.FieldsV1 != nil && owned.FromJSON(e.FieldsV1.GetRawReader()) == nil {
			restoreObjects(spec(merged), spec(old), owned.WithPrefix(fieldpath.FieldNameElement("spec")))
		}
	}
	v1alpha1.Default(merged)
}

// restoreObjects gives to an empty struct wherever it has a nil pointer and from has a struct.
// If only isn't nil, it does so only for the fields in that set. It skips lists: the optional objects in their items
// are atomic or have required fields.
func restoreObjects(to, from reflect.Value, only *fieldpath.Set) {
	switch to.Kind() {
	case reflect.Pointer:
		if !to.IsNil() && !from.IsNil() {
			restoreObjects(to.Elem(), from.Elem(), only)
		}
	case reflect.Struct:
		for n := range to.NumField() {
			field := to.Type().Field(n)
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if !field.IsExported() {
				continue
			}

			at := fieldpath.FieldNameElement(name)
			optional := field.Type.Kind() == reflect.Pointer && field.Type.Elem().Kind() == reflect.Struct
			if optional && to.Field(n).IsNil() && !from.Field(n).IsNil() && (only == nil || only.Members.Has(at)) {
				to.Field(n).Set(reflect.New(field.Type.Elem()))
			}

			inner := only
			if only != nil && name != "" {
				inner = only.WithPrefix(at)
			}
			restoreObjects(to.Field(n), from.Field(n), inner)
		}
	}
}
