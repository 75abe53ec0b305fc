package manifest

import (
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	// KindScaledObject is KEDA's autoscaler, as an ID spells it.
	KindScaledObject = "ScaledObject.keda.sh"
	// Reserved is the annotation of a workload that has Scale.Reserved.
	Reserved = "pentad.dev/reserved"
	// kedaMaximum is KEDA's default for maxReplicaCount.
	kedaMaximum = 100
)

// reserve marks a workload that has reserved replicas, and raises the minimum of its ScaledObject if that is among the objects.
func reserve(workload *unstructured.Unstructured, reserved int64, objects []*unstructured.Unstructured) {
	_ = setField(workload.Object, strconv.FormatInt(reserved, 10), "metadata", "annotations", Reserved) // a cluster refuses a wrong type

	for _, object := range objects {
		if _, target := scaleTarget(object); kindOf(object) != KindScaledObject || target != ID(workload) {
			continue
		}
		spec, _ := object.Object["spec"].(map[string]any)
		if spec == nil {
			continue
		}

		least, _ := spec["minReplicaCount"].(int64)
		most, limited := spec["maxReplicaCount"].(int64)
		if !limited {
			most = kedaMaximum
		}
		spec["minReplicaCount"] = max(least, min(reserved, most))
		delete(spec, "idleReplicaCount") // KEDA would scale to it while no calls arrive
	}
}
