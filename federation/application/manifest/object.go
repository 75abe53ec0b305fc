package manifest

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"pentad.dev/pentad/crds/v1alpha1"
)

// ID names an object as KIND.GROUP/NAMESPACE/NAME, such as Deployment.apps/shop/orders, Service/shop/orders or Namespace//shop.
func ID(object *unstructured.Unstructured) string {
	return object.GroupVersionKind().GroupKind().String() + "/" + object.GetNamespace() + "/" + object.GetName()
}

// Matches reports whether the selector selects the object with this ID.
func Matches(s v1alpha1.ResourceSelector, id string) bool {
	kind, rest, _ := strings.Cut(id, "/")
	kind, group, _ := strings.Cut(kind, ".")
	namespace, name, _ := strings.Cut(rest, "/")
	fits := func(want, got string) bool { return want == "" || want == got }
	return fits(s.Group, group) && fits(s.Kind, kind) && fits(s.Namespace, namespace) && fits(s.Name, name)
}

// SecretValues returns the field in which a Secret has values, or "" if it has none or the object is no Secret.
func SecretValues(object *unstructured.Unstructured) string {
	if !strings.EqualFold(object.GroupVersionKind().GroupKind().String(), "Secret") { // a cluster refuses "secret" only after it is stored
		return ""
	}
	for _, field := range []string{"data", "stringData"} {
		if values, ok := object.Object[field].(map[string]any); len(values) > 0 || !ok && object.Object[field] != nil {
			return field
		}
	}
	return ""
}

// PodSpecs returns the spec of a Pod, or those of an object's pod templates. They are parts of the object, not copies. In any kind, a pod template
// is a field whose name ends in "template" and that has a list at spec.containers.
func PodSpecs(object *unstructured.Unstructured) (specs []map[string]any) {
	for _, template := range PodTemplates(object) {
		specs = append(specs, template["spec"].(map[string]any))
	}
	return specs
}

// PodTemplates is like PodSpecs, but returns the maps that have the specs and the pods' metadata.
func PodTemplates(object *unstructured.Unstructured) []map[string]any {
	switch object.GroupVersionKind().GroupKind().String() {
	case "Pod":
		return podTemplates("template", object.Object)
	case "CustomResourceDefinition.apiextensions.k8s.io":
		return nil
	}
	return podTemplates("spec", object.Object["spec"])
}

func podTemplates(field string, value any) (found []map[string]any) {
	switch value := value.(type) {
	case map[string]any:
		spec, _ := value["spec"].(map[string]any)
		if _, ok := spec["containers"].([]any); ok && strings.HasSuffix(strings.ToLower(field), "template") {
			return []map[string]any{value}
		}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			found = append(found, podTemplates(key, value[key])...)
		}
	case []any:
		for _, item := range value {
			found = append(found, podTemplates(field, item)...)
		}
	}
	return found
}

// Containers returns the containers and init containers of all PodSpecs. They are parts of the object, not copies.
func Containers(object *unstructured.Unstructured) (found []map[string]any) {
	for _, spec := range PodSpecs(object) {
		for _, field := range []string{"initContainers", "containers"} {
			list, _ := spec[field].([]any)
			for _, item := range list {
				if container, ok := item.(map[string]any); ok {
					found = append(found, container)
				}
			}
		}
	}
	return found
}

// Images returns the images of all Containers, sorted, and each once.
func Images(objects []*unstructured.Unstructured) (images []string) {
	for _, object := range objects {
		for _, container := range Containers(object) {
			if image, _ := container["image"].(string); image != "" {
				images = append(images, image)
			}
		}
	}
	slices.Sort(images)
	return slices.Compact(images)
}

// Fields splits a JSON Pointer (RFC 6901), such as a path of a WorkloadKind, into the fields that package unstructured takes.
func Fields(pointer string) []string {
	fields := strings.Split(strings.TrimPrefix(pointer, "/"), "/")
	for i, field := range fields {
		fields[i] = strings.ReplaceAll(strings.ReplaceAll(field, "~1", "/"), "~0", "~")
	}
	return fields
}
