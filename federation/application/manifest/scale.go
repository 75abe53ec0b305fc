package manifest

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"pentad.dev/pentad/crds/v1alpha1"
)

const minReplicas, maxReplicas = "/spec/minReplicas", "/spec/maxReplicas"

var builtinKinds = []v1alpha1.WorkloadKind{
	{Group: "apps", Kind: "Deployment"},
	{Group: "apps", Kind: "ReplicaSet"},
	{Group: "apps", Kind: "StatefulSet", Partition: "/spec/updateStrategy/rollingUpdate/partition"},
	{Kind: "ReplicationController"},
}

func groupKind(k v1alpha1.WorkloadKind) schema.GroupKind {
	return schema.GroupKind{Group: k.Group, Kind: k.Kind}
}

func withPaths(k v1alpha1.WorkloadKind) v1alpha1.WorkloadKind {
	k.Replicas = cmp.Or(k.Replicas, "/spec/replicas")
	k.ReadyReplicas = cmp.Or(k.ReadyReplicas, "/status/readyReplicas")
	return k
}

// Kind returns the paths of a workload's fields, or false if the object has no replicas. A StatefulSet with the strategy OnDelete has no partition.
func (c Content) Kind(object *unstructured.Unstructured) (v1alpha1.WorkloadKind, bool) {
	want := object.GroupVersionKind().GroupKind()
	for _, kind := range slices.Concat(builtinKinds, c.Kinds) {
		if groupKind(kind) != want {
			continue
		}
		if strategy, _, _ := unstructured.NestedString(object.Object, "spec", "updateStrategy", "type"); strategy == "OnDelete" {
			kind.Partition = ""
		}
		return withPaths(kind), true
	}
	return v1alpha1.WorkloadKind{}, false
}

func isAutoscaler(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().GroupKind() == schema.GroupKind{Group: "autoscaling", Kind: "HorizontalPodAutoscaler"}
}

// Autoscalers returns the HorizontalPodAutoscalers among the objects, by the ID of the workload that each scales.
func Autoscalers(objects []*unstructured.Unstructured) map[string]*unstructured.Unstructured {
	found := map[string]*unstructured.Unstructured{}
	for _, object := range objects {
		if isAutoscaler(object) {
			ref, _, _ := unstructured.NestedStringMap(object.Object, "spec", "scaleTargetRef")
			kind := schema.FromAPIVersionAndKind(ref["apiVersion"], ref["kind"]).GroupKind()
			found[kind.String()+"/"+object.GetNamespace()+"/"+ref["name"]] = object
		}
	}
	return found
}

// Scales returns the size of each workload among rendered objects, sorted by workload. An absent number is 1, as in Kubernetes.
func (c Content) Scales(objects []*unstructured.Unstructured) (scales []v1alpha1.Scale) {
	autoscalers := Autoscalers(objects)
	for _, object := range objects {
		kind, ok := c.Kind(object)
		if !ok {
			continue
		}
		scale := v1alpha1.Scale{Workload: ID(object)}
		scale.Replicas, _ = replicasAt(object, kind.Replicas) // Render has checked the numbers
		if autoscaler := autoscalers[scale.Workload]; autoscaler != nil {
			scale.Replicas, _ = replicasAt(autoscaler, minReplicas)
			scale.Max, _ = replicasAt(autoscaler, maxReplicas)
		}
		scales = append(scales, scale)
	}
	slices.SortFunc(scales, func(a, b v1alpha1.Scale) int { return cmp.Compare(a.Workload, b.Workload) })
	return scales
}

// replicaPaths returns the paths at which a workload or an autoscaler has numbers of replicas.
func (c Content) replicaPaths(object *unstructured.Unstructured) []string {
	if kind, ok := c.Kind(object); ok {
		return []string{kind.Replicas}
	}
	if isAutoscaler(object) {
		return []string{minReplicas, maxReplicas}
	}
	return nil
}

func replicasAt(object *unstructured.Unstructured, path string) (int32, error) {
	value, _, err := unstructured.NestedFieldNoCopy(object.Object, Fields(path)...)
	if err != nil || value == nil {
		return 1, err
	}
	n, ok := value.(int64)
	if !ok || n < 0 || n > math.MaxInt32 {
		return 1, fmt.Errorf("%s is %#v, but must be a whole number from 0 to %d", path, value, math.MaxInt32)
	}
	return int32(n), nil
}

// resize gives the workloads their scales. An autoscaler can't have a maximum of 0, so that of a workload without replicas is left out.
func (c Content) resize(objects []*unstructured.Unstructured, scales []v1alpha1.Scale) ([]*unstructured.Unstructured, error) {
	autoscalers := Autoscalers(objects)
	unused := map[*unstructured.Unstructured]bool{}
	for _, object := range objects {
		id := ID(object)
		kind, ok := c.Kind(object)
		i := slices.IndexFunc(scales, func(s v1alpha1.Scale) bool { return s.Workload == id })
		if !ok || i < 0 {
			continue
		}
		replicas := int64(scales[i].Replicas)
		if reserved := int64(scales[i].Reserved); reserved > 0 {
			reserve(object, reserved, objects)
			if autoscalers[id] != nil {
				reserved = min(reserved, int64(scales[i].Max))
			}
			replicas = max(replicas, reserved)
		}
		if err := unstructured.SetNestedField(object.Object, replicas, Fields(kind.Replicas)...); err != nil {
			return nil, fmt.Errorf("%s: set %s: %w", id, kind.Replicas, err)
		}
		if autoscaler := autoscalers[id]; autoscaler != nil {
			spec := autoscaler.Object["spec"].(map[string]any) // it has scaleTargetRef
			spec["minReplicas"], spec["maxReplicas"] = replicas, max(replicas, int64(scales[i].Max))
			unused[autoscaler] = replicas == 0
		}
	}
	return slices.DeleteFunc(objects, func(object *unstructured.Unstructured) bool { return unused[object] }), nil
}
