// The tests build this program together with KubeFed's own files for placement and overrides. It reads federated objects and KubeFedClusters,
// and prints each cluster's objects by CLUSTER/KIND/NAMESPACE/NAME, without their apiVersion.
package main

import (
	"encoding/json"
	"os"
	"path"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	var all []*unstructured.Unstructured
	check(json.NewDecoder(os.Stdin).Decode(&all))
	var clusters []*metav1.ObjectMeta
	namespaces := map[string]*unstructured.Unstructured{}
	for _, o := range all {
		switch o.GetKind() {
		case "KubeFedCluster":
			clusters = append(clusters, &metav1.ObjectMeta{Name: o.GetName(), Labels: o.GetLabels()})
		case "FederatedNamespace":
			namespaces[o.GetName()] = o
		}
	}
	results := map[string]any{}
	for _, o := range all {
		selected, err := ComputePlacement(o, clusters, false)
		if o.GetNamespace() != "" {
			selected, err = ComputeNamespacedPlacement(o, namespaces[o.GetNamespace()], clusters, false, false)
		}
		check(err)
		overrides, err := GetOverrides(o)
		check(err)
		for cluster := range selected {
			template, _, _ := unstructured.NestedMap(o.Object, "spec", "template")
			result := &unstructured.Unstructured{Object: template}
			result.SetName(o.GetName())
			if result.SetKind(strings.TrimPrefix(o.GetKind(), "Federated")); result.GetKind() != "Namespace" {
				result.SetNamespace(o.GetNamespace())
			}
			check(ApplyJSONPatch(result, overrides[cluster]))
			results[path.Join(cluster, result.GetKind(), result.GetNamespace(), result.GetName())] = result
		}
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}
