package manifest

import (
	"bytes"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Movable is the annotation that overrules Content.Pinned: "true" lets an object's replicas start on empty volumes in
// another cluster, and any other value keeps them where they are.
const Movable = "pentad.dev/movable"

// volumeFields are the fields by which pods, StatefulSets and the custom kinds of operators ask for persistent volumes.
var volumeFields = []string{
	"persistentVolumeClaim", "volumeClaimTemplate", "volumeClaimTemplates", "storage", "storageClass", "storageClassName", "persistence",
}

// Pinned returns the IDs of the workloads and custom resources that keep data in their cluster, sorted.
// A volume that an override adds counts in all clusters. Resources that don't render are left out.
func (c Content) Pinned() (ids []string) {
	var patched []v1alpha1.ResourceSelector
	for _, o := range c.Overrides {
		if slices.ContainsFunc(o.Patch, addsVolume) {
			patched = append(patched, o.Target)
		}
	}

	for _, resource := range c.Resources {
		mentions := func(word string) bool { return bytes.Contains(resource.Raw, []byte(word)) }
		if len(patched) == 0 && !mentions("movable") && !slices.ContainsFunc(volumeFields, mentions) {
			continue // much faster than parsing
		}
		if object, err := c.object(resource.Raw); err == nil && isPinned(object, patched) {
			ids = append(ids, ID(object))
		}
	}

	slices.Sort(ids)
	return ids
}

// isPinned judges one object. patched selects the objects to which overrides add volumes.
func isPinned(object *unstructured.Unstructured, patched []v1alpha1.ResourceSelector) bool {
	if value, ok := object.GetAnnotations()[Movable]; ok {
		return value != "true"
	}

	if !IsCustom(object.GroupVersionKind().Group) && len(PodSpecs(object)) == 0 {
		return false
	}

	selects := func(s v1alpha1.ResourceSelector) bool { return Matches(s, ID(object)) }
	return hasVolume("spec", object.Object["spec"]) || slices.ContainsFunc(patched, selects)
}

func addsVolume(op v1alpha1.PatchOperation) bool {
	var value any
	if op.Op == "test" || op.Value == nil || json.Unmarshal(op.Value.Raw, &value) != nil {
		return false
	}

	for _, field := range slices.Backward(Fields(op.Path)) {
		value = map[string]any{field: value}
	}
	return hasVolume("", value)
}

// hasVolume reports whether a field is or contains a persistent volume.
func hasVolume(field string, value any) bool {
	switch field {
	case "ephemeral", "metadata", "selector", "nodeSelector", "matchLabels": // a volume that ends with its pod, and labels
		return false
	}

	switch value := value.(type) {
	case nil:
		return false
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return hasVolume(field, item) })
	case map[string]any:
		for name, item := range value {
			if hasVolume(name, item) {
				return true
			}
		}
	}
	return slices.Contains(volumeFields, field)
}
