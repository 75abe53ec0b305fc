package apply

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Kinds, as an ID spells them.
const (
	kindDeployment  = "Deployment.apps"
	kindStatefulSet = "StatefulSet.apps"
	kindDaemonSet   = "DaemonSet.apps"
	kindJob         = "Job.batch"
	kindAutoscaler  = "HorizontalPodAutoscaler.autoscaling"
	kindCRD         = "CustomResourceDefinition.apiextensions.k8s.io"
	rbacGroup       = ".rbac.authorization.k8s.io"
)

// object is one object of a release during a pass.
type object struct {
	id string
	place
	role     role
	resource schema.GroupVersionResource
	watch    *watch
	history  *history
	// declared is what the release says, wanted is what the agent applies, and live is what the cluster has. Each may be nil.
	declared, wanted, live *unstructured.Unstructured

	paths      v1alpha1.WorkloadKind      // empty unless the object has replicas
	autoscaler *unstructured.Unstructured // the HorizontalPodAutoscaler that scales it
	external   bool                       // the autoscaler isn't part of the application
	completed  bool                       // it is a Job that must not run again
	config     string                     // the hash of the ConfigMaps that its pods name
	scales     *object                    // the workload of an autoscaler
	retain     bool                       // it must not have whenScaled: Delete for now
	reserved   int64                      // the replicas that its autoscaler must keep
	unreserved error                      // why the autoscaler may not keep them

	action action
	drift  drift
	// needs is an object of the release that must be applied before the API server can judge this one.
	needs *object
	err   error
	// verdict is what judge has found beside the health.
	verdict verdict
}

// action is the write that an object needs.
type action string

const none, change, adopt, correct action = "", "apply", "adopt", "correct"

// guard changes only the policy for the claims of a workload.
const guard action = "guard"

func (o *object) is(kinds ...string) bool {
	kind, _, _ := strings.Cut(o.id, "/")
	return slices.Contains(kinds, kind)
}

// unapplied reports whether the cluster doesn't have the object as it is wanted.
func (o *object) unapplied() bool { return o.err != nil || o.needs != nil || o.action != none }

// stage orders the writes. Custom kinds precede the Secrets that must exist, because an ExternalSecret may produce one.
func (o *object) stage() int {
	switch {
	case o.is("Namespace", kindCRD):
		return 0
	case o.is("ServiceAccount", "Role"+rbacGroup, "ClusterRole"+rbacGroup):
		return 1
	case o.is("Secret"):
		return 3
	case o.paths.Replicas != "", o.is(kindDeployment, kindStatefulSet, kindDaemonSet, kindJob, "CronJob.batch", "Pod"):
		return 4
	case o.is(kindAutoscaler):
		return 5
	case o.resource.Group == "admissionregistration.k8s.io", o.resource.Group == "apiregistration.k8s.io":
		return 6
	}
	return 2
}

func byStage(a, b *object) int { return a.stage() - b.stage() }

// newObject returns an empty object of the core API group.
func newObject(kind string, at place) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": kind, "metadata": map[string]any{"namespace": at.namespace, "name": at.name},
	}}
}

// field returns a part of an object, or nil. The object may be nil.
func field(u *unstructured.Unstructured, path ...string) any {
	if u == nil {
		return nil
	}
	value, _, _ := unstructured.NestedFieldNoCopy(u.Object, path...)
	return value
}

func text(u *unstructured.Unstructured, path ...string) string {
	s, _ := field(u, path...).(string)
	return s
}

func number(u *unstructured.Unstructured, absent int64, path ...string) int64 {
	if n, ok := field(u, path...).(int64); ok {
		return n
	}
	return absent
}

// items returns the maps in a list. They are parts of the object, not copies.
func items(u *unstructured.Unstructured, path ...string) (found []*unstructured.Unstructured) {
	list, _ := field(u, path...).([]any)
	for _, item := range list {
		if m, ok := item.(map[string]any); ok {
			found = append(found, &unstructured.Unstructured{Object: m})
		}
	}
	return found
}

// set writes a field, and creates parents that are absent or null. It leaves a parent of a wrong type for the API server to refuse.
func set(u *unstructured.Unstructured, value any, path ...string) {
	if parent := path[:len(path)-1]; len(parent) > 0 && field(u, parent...) == nil {
		set(u, map[string]any{}, parent...)
	}
	_ = unstructured.SetNestedField(u.Object, value, path...)
}

func annotation(u *unstructured.Unstructured, name string) string {
	return text(u, "metadata", "annotations", name)
}

func hash(value any) string {
	encoded, _ := json.Marshal(value) // all values come from JSON
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:10])
}
