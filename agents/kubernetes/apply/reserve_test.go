//go:build linux && e2e

package apply

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

// No server has the metric, so this autoscaler only keeps the replicas within its bounds.
const foreignAutoscaler = `{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: keda-hpa-web},
spec: {minReplicas: 1, maxReplicas: 4, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web},
metrics: [{type: External, external: {metric: {name: calls}, target: {type: Value, value: "1"}}}]}}`

const scaledObject = `{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: web},
spec: {idleReplicaCount: 0, minReplicaCount: 1, maxReplicaCount: 4, scaleTargetRef: {name: web}}}`

const scaledObjectKind = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: scaledobjects.keda.sh},
spec: {group: keda.sh, scope: Namespaced, names: {kind: ScaledObject, plural: scaledobjects},
versions: [{name: v1alpha1, served: true, storage: true,
schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`

func TestReservationsHoldAgainstAutoscalers(t *testing.T) {
	m := startMember(t)
	must(t, m.Apply(t.Context(), scaledObjectKind))
	for name, test := range map[string]func(*rig){
		"foreign": borrowsAForeignAutoscaler, "keda": borrowsAScaledObject, "own-keda": raisesItsOwnScaledObject,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newRig(t, m, name))
		})
	}
}

// reserve orders a release whose Deployment has some replicas and some reserved ones, and awaits the report.
func (r *rig) reserve(v *v1alpha1.Variant, replicas, reserved int32, want ...string) application.Workload {
	r.Helper()
	scaled := *v
	scaled.Scales = []v1alpha1.Scale{{Workload: "Deployment.apps/" + r.name + "/web", Replicas: replicas, Reserved: reserved}}
	return r.assign(assignment{Run: &scaled}, want...).Run.Workloads[0]
}

// applyAsOwner applies an object as a GitOps tool does. It fails if another field manager has one of the fields.
func (r *rig) applyAsOwner(document string) {
	r.Helper()
	u := r.object(document)
	_, err := clientOf(r.admin, u).Apply(r.Context(), u.GetName(), u, metav1.ApplyOptions{FieldManager: "owner"})
	must(r, err)
}

func borrowsAForeignAutoscaler(r *rig) {
	v := r.release(deployment)
	r.reserve(v, 0, 0, `"Ready"`)
	r.applyAsOwner(foreignAutoscaler)
	if got := r.reserve(v, 1, 3, `"wanted":3,"ready":3,"max":4`); got.Unreserved != "" {
		r.Errorf("got %+v", got)
	}
	r.awaitField(foreignAutoscaler, 3, "spec", "minReplicas")

	r.restart()
	r.reserve(v, 1, 9, `"wanted":4,"ready":4,"max":4`)
	r.reserve(v, 0, 0, `"wanted":0`)
	r.awaitField(foreignAutoscaler, 1, "spec", "minReplicas")

	// The owner's change during a reservation is what comes back, also when the application leaves.
	r.reserve(v, 1, 3, `"wanted":3`)
	r.applyAsOwner(with(foreignAutoscaler, "minReplicas: 1", "minReplicas: 2"))
	r.awaitField(foreignAutoscaler, 3, "spec", "minReplicas")
	r.assign(assignment{Remove: true}, `"removed":true`)
	r.awaitField(foreignAutoscaler, 2, "spec", "minReplicas")
	for _, entry := range r.get(foreignAutoscaler).GetManagedFields() {
		if entry.Manager == manager {
			r.Errorf("the agent still manages %s", entry.FieldsV1)
		}
	}
}

// actAsKEDA creates the autoscaler of the ScaledObject, with its annotations.
func (r *rig) actAsKEDA() {
	owner := r.get(scaledObject)
	u := r.object(foreignAutoscaler)
	u.SetAnnotations(owner.GetAnnotations())
	u.SetOwnerReferences([]metav1.OwnerReference{*metav1.NewControllerRef(owner, owner.GroupVersionKind())})
	_, err := clientOf(r.admin, u).Create(r.Context(), u, metav1.CreateOptions{FieldManager: "keda"})
	must(r, err)
}

func (r *rig) allowScaledObjects() {
	r.create("test", fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: %s},
rules: [{apiGroups: [keda.sh], resources: [scaledobjects], verbs: ["*"]}]}`, r.name), binding("RoleBinding", r.name, r.name))
}

func (r *rig) awaitLimits(want string) {
	r.Helper()
	r.awaitField(scaledObject, "map["+want+" scaleTargetRef:map[name:web]]", "spec")
}

func borrowsAScaledObject(r *rig) {
	r.until(func() error { // the kind is served a moment after its CRD
		_, err := clientOf(r.admin, r.object(scaledObject)).List(r.Context(), metav1.ListOptions{})
		return err
	})
	r.applyAsOwner(scaledObject)
	r.actAsKEDA()
	v := r.release(deployment)
	r.reserve(v, 1, 0, `"Ready"`, `"max":4`)

	r.reserve(v, 1, 3, `"Ready"`, `"wanted":1`, "--resource=scaledobjects.keda.sh")
	r.allowScaledObjects()
	r.await(r.name, `"wanted":1`, "check KEDA")
	r.awaitLimits("maxReplicaCount:4 minReplicaCount:3")
	r.patch(foreignAutoscaler, `spec: {minReplicas: 3}`)
	r.await(r.name, `"wanted":3,"ready":3,"max":4}`)

	r.reserve(v, 1, 0, `"Ready"`)
	r.awaitLimits("idleReplicaCount:0 maxReplicaCount:4 minReplicaCount:1")
	r.applyAsOwner(with(scaledObject, "minReplicaCount: 1", "minReplicaCount: 2"))
}

func raisesItsOwnScaledObject(r *rig) {
	r.allowScaledObjects()
	v := r.release(deployment, scaledObject)
	r.reserve(v, 1, 0, `"wanted":1,"ready":1`)
	r.actAsKEDA()
	r.patch(deployment, `spec: {replicas: 2}`)
	r.await(r.name, `"wanted":2,"ready":2,"max":4`)

	r.reserve(v, 1, 3, "check KEDA")
	r.awaitLimits("maxReplicaCount:4 minReplicaCount:3")
	r.patch(foreignAutoscaler, `spec: {minReplicas: 3}`)
	r.await(r.name, `"wanted":3,"ready":3,"max":4}`)

	r.reserve(v, 1, 0, `"wanted":3`)
	r.awaitLimits("idleReplicaCount:0 maxReplicaCount:4 minReplicaCount:1")
}
