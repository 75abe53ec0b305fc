package pack

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// serverAnnotations has the prefixes of annotations that kubectl, Helm and a cluster's controllers write.
var serverAnnotations = []string{
	"kubectl.kubernetes.io/last-applied-configuration", "meta.helm.sh/", "deployment.kubernetes.io/", "deprecated.daemonset.template.generation",
	"pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller", "volume.kubernetes.io/", "volume.beta.kubernetes.io/storage-provisioner",
}

// saved reports whether an object was read from a cluster.
func saved(object *unstructured.Unstructured) bool {
	return object.GetUID() != "" || object.GetResourceVersion() != ""
}

// generated says why each cluster creates an object by itself, or "". The output of "kubectl get all" has many of them.
func generated(object *unstructured.Unstructured) string {
	if owner := metav1.GetControllerOf(object); owner != nil {
		return fmt.Sprintf("%s %s creates it", owner.Kind, owner.Name)
	}
	name := kindOf(object) + "/" + object.GetName()
	if name == "ConfigMap/kube-root-ca.crt" || name == "Service/kubernetes" && object.GetNamespace() == metav1.NamespaceDefault {
		return "Kubernetes creates it"
	}
	return ""
}

// strip removes what one cluster has set, and another would refuse or set differently.
func strip(object *unstructured.Unstructured) {
	if saved(object) {
		stripAllocated(object)
	}
	delete(object.Object, "status")
	metadata, annotations := mapAt(object, "metadata"), mapAt(object, "metadata", "annotations")
	deleteKeys(metadata, "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds",
		"managedFields", "selfLink", "ownerReferences")
	delete(mapAt(object, "spec", "template", "metadata"), "creationTimestamp")
	maps.DeleteFunc(annotations, func(key string, _ any) bool {
		return slices.ContainsFunc(serverAnnotations, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	})
	if annotations != nil && len(annotations) == 0 {
		delete(metadata, "annotations")
	}
}

// stripAllocated removes fields that people may also declare, so it is only for saved objects.
func stripAllocated(object *unstructured.Unstructured) {
	object.SetFinalizers(nil)
	spec := mapAt(object, "spec")
	switch kindOf(object) {
	case "Service":
		deleteKeys(spec, "clusterIPs", "healthCheckNodePort")
		if spec["clusterIP"] != "None" {
			delete(spec, "clusterIP")
		}
	case "PersistentVolumeClaim":
		if annotation(object, "pv.kubernetes.io/bound-by-controller") != "" {
			delete(spec, "volumeName")
		}
	case "Pod":
		delete(spec, "nodeName")
	case "Job.batch":
		if spec["manualSelector"] != true {
			delete(spec, "selector")
			for _, labels := range []map[string]any{mapAt(object, "metadata", "labels"), mapAt(object, "spec", "template", "metadata", "labels")} {
				deleteKeys(labels, "controller-uid", "batch.kubernetes.io/controller-uid")
			}
		}
	}
}

// dropNulls removes the fields without a value, and returns their paths. Charts leave many. A cluster ignores them when it creates a custom object,
// but refuses them in a server-side apply. Those in spec.values stay, because in Helm's values null removes a default.
func dropNulls(value any, path string) (dropped []string) {
	switch value := value.(type) {
	case []any:
		for i, item := range value {
			dropped = append(dropped, dropNulls(item, fmt.Sprintf("%s[%d]", path, i))...)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			if field := path + "." + key; value[key] == nil {
				delete(value, key)
				dropped = append(dropped, field)
			} else if field != "spec.values" {
				dropped = append(dropped, dropNulls(value[key], field)...)
			}
		}
	}
	return dropped
}

func deleteKeys(fields map[string]any, keys ...string) {
	for _, key := range keys {
		delete(fields, key)
	}
}
