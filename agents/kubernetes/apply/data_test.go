//go:build linux && e2e

package apply

import (
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

func (r *rig) wantClaim(ordinal int) {
	r.Helper()
	live := r.get(with(claim, "name: data", fmt.Sprint("name: data-web-", ordinal)))
	if live == nil || live.GetDeletionTimestamp() != nil ||
		slices.ContainsFunc(live.GetOwnerReferences(), func(o metav1.OwnerReference) bool { return o.Kind == "Pod" }) {
		r.Errorf("the claim of pod %d is deleted", ordinal)
	}
}

func (r *rig) awaitPolicy(want string) {
	r.Helper()
	r.awaitField(claimingSet, want, "spec", claimPolicy, "whenScaled")
}

func (r *rig) allowDatabases() { r.create("test", binding("RoleBinding", "cluster-admin", r.name)) }

func provisional(a assignment) assignment {
	a.Provisional = true
	return a
}

func fixedAutoscaler(replicas int) string {
	return fmt.Sprintf(`{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {
minReplicas: %d, maxReplicas: %[1]d, scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: web}}}`, replicas)
}

func aLoweredAutoscalerKeepsClaims(r *rig, byDivision bool) {
	r.assign(r.numbered(2, claimingSet, fixedAutoscaler(2)), `"Ready"`)
	r.awaitPolicy("Delete")

	lower := r.numbered(1, claimingSet, fixedAutoscaler(1))
	if byDivision {
		lower = r.numbered(2, claimingSet, fixedAutoscaler(2))
		lower.Run.Scales = []v1alpha1.Scale{{Workload: "StatefulSet.apps/" + r.name + "/web", Replicas: 1, Max: 1}}
	}
	r.assign(lower, `"Ready"`)
	r.awaitField(claimingSet, 1, "status", "replicas")
	r.wantClaim(1)
}

func deleteReturnsAfterTheLastPodHasGone(r *rig) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: web-1}}`
	r.assign(r.numbered(2, with(claimingSet, "replicas: 1", "replicas: 2")), `"Ready"`)
	r.patch(pod, `{metadata: {finalizers: [example.org/slow]}}`)
	r.assign(r.numbered(1, claimingSet))

	r.restart()
	r.assign(r.numbered(3, with(claimingSet, "web:1", "web:2")))
	if got := text(r.get(claimingSet), "spec", claimPolicy, "whenScaled"); got != "Retain" {
		r.Errorf("got %s while a pod terminates, want Retain", got)
	}

	r.patch(pod, `{metadata: {finalizers: null}}`)
	r.await(r.name, `"Ready"`)
	r.awaitPolicy("Delete")
	r.wantClaim(1)
}

func otherOrdinalsKeepClaims(r *rig) {
	r.assign(r.numbered(2, with(claimingSet, "replicas: 1", "replicas: 1, ordinals: {start: 1}")), `"Ready"`)
	r.assign(r.numbered(1, claimingSet))
	r.awaitField(`{apiVersion: v1, kind: Pod, metadata: {name: web-1}}`, nil, "kind")
	r.awaitPolicy("Delete")
	r.wantClaim(1)
}

func anUndeclaredPolicyDeletesNoClaim(r *rig) {
	r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptIfSame}
	existing := with(claimingSet, "replicas: 1", "replicas: 2")
	declared := with(existing, claimPolicy+": {whenScaled: Delete, whenDeleted: Delete},", "")
	r.create("helm", existing)
	r.assign(r.numbered(1, declared), `"Ready"`)
	r.awaitPolicy("Delete")

	r.assign(r.numbered(2, with(declared, "replicas: 2", "replicas: 1")), `"Ready"`)
	r.awaitField(claimingSet, 1, "status", "replicas")
	r.wantClaim(1)
}

func rollbackKeepsANewDatabase(r *rig) {
	r.allowDatabases()
	scratch := with(database, "name: db", `name: scratch, annotations: {pentad.dev/keep: "false"}`)
	r.assign(r.numbered(2, account, database, scratch), `"Ready"`)

	r.assign(r.numbered(1, account), `"Ready"`)
	r.wantExisting(true, database)
	r.wantExisting(false, scratch)
}

func onlyAGoodReleaseDeletesData(r *rig) {
	r.allowDatabases()
	first := r.numbered(1, account, claimingSet, service, database, configMap("unused", ""))
	r.assign(first, `"Ready"`)

	for range 2 {
		r.assign(provisional(r.numbered(2, account)), `"Ready"`)
		r.wantExisting(true, claimingSet, service, database)
		r.wantExisting(false, configMap("unused", ""))
		r.assign(first, `"Ready"`)
	}

	r.assign(r.numbered(2, account), `"Ready"`)
	r.wantExisting(false, claimingSet, service, database)
}

func anOrphanIsNamedAndKeepsWhatItNeeds(r *rig) {
	settings := configMap("settings", "")
	r.create("helm", statefulSet)
	r.assign(r.numbered(2, reading(statefulSet, "settings"), settings, service), `"Ready"`)
	r.assign(r.numbered(1, configMap("other", "")), `"Ready"`)
	r.wantExisting(true, statefulSet, settings, service)

	r.restart()
	r.await(r.name, `"Ready"`, `"StatefulSet.apps/orphan/web","message":"was left`)

	r.delete(settings)
	for _, kept := range []string{statefulSet, service} {
		r.patch(kept, `{metadata: {annotations: {pentad.dev/applied: null}}}`)
	}
	r.await(r.name, `"health":"Ready"}`)
	r.wantExisting(true, statefulSet, service)
}

func aFailedPhaseIsNotReady(r *rig) {
	r.allowDatabases()
	r.run(database)
	for _, status := range []string{`{phase: Failed}`, `{state: error}`, `{conditions: [{type: Available, status: "False"}]}`} {
		r.patch(database, `{status: `+status+`}`)
		r.await(r.name, `"Progressing"`)
		r.patch(database, `{status: {phase: Running, state: ready, conditions: null}}`)
		r.await(r.name, `"Ready"`)
	}
}

func aFailedJobStaysUntilTheNextAttempt(r *rig) {
	job := with(migration("mig"), `"true"`, `"false"`, "{template:", "{backoffLimit: 0, template:")
	r.assign(r.numbered(2, job), `"Failed"`)
	back := r.numbered(1, account)
	r.assign(back, `"Ready"`)
	r.wantExisting(true, job)

	back.Next = r.numbered(3, migration("mig")).Run
	r.assign(back, `"number":3,"health":"Ready"`)
	r.wantExisting(false, job)
}

func onDeleteRollbackNamesTheRevision(r *rig) {
	workload := onDelete(statefulSet)
	r.assign(r.numbered(2, with(workload, "web:1", "web:2")), `"Ready"`)
	r.wantWaitingForPods(r.numbered(1, workload))
	r.await(r.name, "isn't "+text(r.get(workload), "status", "updateRevision"))
}
