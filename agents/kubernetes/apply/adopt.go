package apply

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"pentad.dev/pentad/crds/v1alpha1"
)

// creator names the tool that manages an object.
func creator(live *unstructured.Unstructured) string {
	if name := annotation(live, "meta.helm.sh/release-name"); name != "" {
		return "the Helm release " + name
	}
	if text(live, "metadata", "labels", "kubefed.io/managed") == "true" {
		return "KubeFed"
	}
	for _, e := range live.GetManagedFields() {
		if e.Subresource == "" {
			return "the field manager " + e.Manager
		}
	}
	return "another client"
}

// changedField returns a field whose value an apply would change, or "". Additional labels and annotations of the object itself don't count.
func changedField(live, result *unstructured.Unstructured) string {
	for _, part := range []string{"labels", "annotations"} {
		values, _ := field(live, "metadata", part).(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if !strings.HasPrefix(name, "pentad.dev/") && values[name] != field(result, "metadata", part, name) {
				return "metadata." + part + "." + name
			}
		}
	}
	after := maps.Clone(result.Object)
	after["metadata"], after["status"] = live.Object["metadata"], live.Object["status"]
	return strings.TrimPrefix(difference(live.Object, after, ""), ".")
}

// difference returns the path of the first value that differs, or "".
func difference(a, b any, path string) string {
	if reflect.DeepEqual(a, b) {
		return ""
	}
	switch a := a.(type) {
	case map[string]any:
		b, _ := b.(map[string]any)
		for _, name := range slices.Concat(slices.Sorted(maps.Keys(a)), slices.Sorted(maps.Keys(b))) {
			if found := difference(a[name], b[name], path+"."+name); found != "" {
				return found
			}
		}
	case []any:
		b, _ := b.([]any)
		for i := range min(len(a), len(b)) {
			if found := difference(a[i], b[i], fmt.Sprintf("%s[%d]", path, i)); found != "" {
				return found
			}
		}
	}
	return path
}

// inheritFields makes the agent the successor of the managers that own declared fields. Otherwise a field would stay when a later release drops it.
// With Always, the agent also gets their other fields, which the apply then removes. With IfSame those stay, without an owner.
func (p *pass) inheritFields(o *object) error {
	tried := o.history.result.GetManagedFields()
	i := slices.IndexFunc(tried, func(e metav1.ManagedFieldsEntry) bool { return e.Manager == manager })
	if i < 0 { // an aggregated API may keep no managed fields
		return nil
	}
	own, declared, inherited := tried[i], fieldsOf(tried[i]), fieldpath.NewSet()
	var entries []metav1.ManagedFieldsEntry
	for _, e := range o.live.GetManagedFields() {
		fields := fieldsOf(e)
		if e.Manager != manager && (e.Subresource != "" || fields.Leaves().Intersection(declared).Empty()) {
			entries = append(entries, e)
		} else if p.order.Adopt == v1alpha1.AdoptAlways && e.APIVersion == own.APIVersion {
			inherited = inherited.Union(fields)
		}
	}
	// Removing these would scale or restart the workload, or skip another controller's cleanup.
	inherited = inherited.RecursiveDifference(fieldpath.NewSet(
		fieldpath.MakePathOrDie("spec", "replicas"), fieldpath.MakePathOrDie("spec", "template", "metadata", "annotations"),
		fieldpath.MakePathOrDie("metadata", "finalizers")))
	encoded, err := declared.Union(inherited).ToJSON()
	if err != nil {
		return err
	}
	own.FieldsV1 = metav1.NewFieldsV1(string(encoded))
	return p.patchMetadata(o, map[string]any{"managedFields": append(entries, own)})
}

func fieldsOf(e metav1.ManagedFieldsEntry) *fieldpath.Set {
	fields := fieldpath.NewSet()
	if e.FieldsV1 != nil {
		_ = fields.FromJSON(e.FieldsV1.GetRawReader()) // the API server has written it
	}
	return fields
}

func (p *pass) patchMetadata(o *object, metadata map[string]any) error {
	return p.patch(o, map[string]any{"metadata": metadata})
}

// patch changes the live object, unless another client has changed it first.
func (p *pass) patch(o *object, fields map[string]any) error {
	set(&unstructured.Unstructured{Object: fields}, o.live.GetResourceVersion(), "metadata", "resourceVersion")
	patch, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	result, err := p.client(o).Patch(p.as(o.namespace), o.name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: manager})
	if err == nil {
		o.live = result
	}
	return err
}
