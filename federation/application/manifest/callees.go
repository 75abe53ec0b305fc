package manifest

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// Local is "false" on a Service or its workload if no pod of the application needs it in its own cluster.
const Local = "pentad.dev/local"

// Callee is a workload that the other workloads of its release may call by a name that reaches only their own cluster.
type Callee struct {
	// Workload and Service are IDs. Service is empty for a kind whose operator makes the pods and Services.
	Workload, Service string
	// Single says that the workload is declared so that only one pod of it runs.
	Single bool
}

// callees returns the workloads that a Service among the objects selects, unless callers reach it from other clusters too.
func (c Content) callees(objects []*unstructured.Unstructured) (all []Callee) {
	var workloads, services []*unstructured.Unstructured
	for _, object := range objects {
		if _, ok := c.Kind(object); ok {
			workloads = append(workloads, object)
		}
	}
	if len(workloads) < 2 {
		return nil
	}

	for _, object := range objects {
		if kindOf(object) == "Service" && Annotation(object, Local) != "false" && !c.callsAcrossClusters(object) {
			services = append(services, object)
		}
	}

	autoscalers := Autoscalers(objects)
	for _, workload := range workloads {
		callee := Callee{Workload: ID(workload), Single: autoscalers[ID(workload)] == nil && c.isSingleton(workload)}
		if i := slices.IndexFunc(services, func(s *unstructured.Unstructured) bool { return selects(s, workload) }); i >= 0 {
			callee.Service = placedID(services[i])
		}

		if Annotation(workload, Local) != "false" && (callee.Service != "" || len(PodTemplates(workload)) == 0) {
			all = append(all, callee)
		}
	}
	return all
}

// selects reports whether a Service sends calls to the pods of a workload.
func selects(service, workload *unstructured.Unstructured) bool {
	selector, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector")
	if len(selector) == 0 || placedID(service) != idBeside(workload, "Service", service.GetName()) {
		return false
	}

	return slices.ContainsFunc(PodTemplates(workload), func(template map[string]any) bool {
		for key, want := range selector {
			if got, _, _ := unstructured.NestedString(template, "metadata", "labels", key); got != want {
				return false
			}
		}
		return true
	})
}

// callsAcrossClusters reports whether a resource has a name of the Service that reaches all clusters. An export alone changes nothing
// for a pod that calls the plain name.
func (c Content) callsAcrossClusters(service *unstructured.Unstructured) bool {
	namespace := service.GetNamespace()
	if namespace == "" {
		namespace = "default"
	}

	name := regexp.QuoteMeta(service.GetName() + "." + namespace)
	var pattern *regexp.Regexp
	return slices.ContainsFunc(c.Resources, func(r runtime.RawExtension) bool {
		if !bytes.Contains(r.Raw, []byte("clusterset.local")) && !bytes.Contains(r.Raw, []byte("xds:///")) {
			return false
		}
		if pattern == nil {
			pattern, _ = regexp.Compile(`[^\w-]` + name + `\.svc\.clusterset\.local|xds:///` + name + `[^\w.-]`)
		}
		return pattern != nil && pattern.Match(r.Raw) // a name that isn't UTF-8 has no pattern
	})
}

// isSingleton reports whether a workload has one replica, and Kubernetes starts no second one even for an update.
func (c Content) isSingleton(workload *unstructured.Unstructured) bool {
	kind, _ := c.Kind(workload)
	replicas, _ := replicasAt(workload, kind.Replicas) // Render has checked the number
	strategy, _, _ := unstructured.NestedString(workload.Object, "spec", "strategy", "type")

	rolls := kindOf(workload) == "Deployment.apps" && strategy != "Recreate"
	return replicas == 1 && !rolls && workload.GetAnnotations()[Movable] != "true"
}

// checkLocal refuses a value of the annotation Local that would be ignored.
func checkLocal(object *unstructured.Unstructured) error {
	for _, value := range annotationValues(object, Local) {
		if value != "true" && value != "false" {
			return fmt.Errorf(`the annotation %s is %.64q, but must be "true" or "false", in quotes`, Local, fmt.Sprint(value))
		}
	}
	return nil
}
