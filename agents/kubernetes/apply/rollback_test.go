//go:build linux && e2e

package apply

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

const (
	databaseCRD = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: databases.example.org},
spec: {group: example.org, scope: Namespaced, names: {kind: Database, plural: databases}, versions: [{name: v1, served: true,
storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`
	database = `{apiVersion: example.org/v1, kind: Database, metadata: {name: db}, spec: {instances: 1}}`
)

var (
	// The node of a test cluster may keep the taint not-ready.
	daemonSet   = with(deployment, "Deployment", "DaemonSet", "replicas: 1, ", "", "tolerations: []", "tolerations: [{operator: Exists}]")
	statefulSet = with(deployment, "Deployment", "StatefulSet")
	claimingSet = with(statefulSet, "selector:", `persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Delete},
volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}],
selector:`)
)

func TestApplicationsInAClusterKeepTheirData(t *testing.T) {
	m := startMember(t)
	must(t, m.Apply(t.Context(), databaseCRD))

	for name, test := range map[string]func(*rig){
		"adopted":     rollbackKeepsAdoptedObjects,
		"dropped":     onlyALaterReleaseDeletesAnAdoptedObject,
		"canary":      canaryDeletesNothingOfOthers,
		"unmarked":    rollbackDistrustsAnOlderInventory,
		"refused":     rollbackPassesARefusedObject,
		"password":    rollbackHoldsOnlyTheUsersOfAMissingSecret,
		"jobs":        rollbackRunsNoJob,
		"renumbered":  aReleaseAfterARestoreRunsItsJob,
		"statefulset": func(r *rig) { onDeleteWaitsForPods(r, statefulSet) },
		"daemonset": func(r *rig) {
			onDeleteWaitsForPods(r, daemonSet)
		},
		"values":        onDeleteWaitsForPodsToReadAConfigMap,
		"partition":     aDeclaredPartitionNeedsOneNewPod,
		"used":          prunesNothingThatAPodUses,
		"claims":        automaticChangesKeepClaims,
		"hpa-back":      func(r *rig) { aLoweredAutoscalerKeepsClaims(r, false) },
		"hpa-divided":   func(r *rig) { aLoweredAutoscalerKeepsClaims(r, true) },
		"terminating":   deleteReturnsAfterTheLastPodHasGone,
		"ordinals":      otherOrdinalsKeepClaims,
		"undeclared":    anUndeclaredPolicyDeletesNoClaim,
		"created":       rollbackKeepsANewDatabase,
		"provisional":   onlyAGoodReleaseDeletesData,
		"orphan":        anOrphanIsNamedAndKeepsWhatItNeeds,
		"phase":         aFailedPhaseIsNotReady,
		"failed-job":    aFailedJobStaysUntilTheNextAttempt,
		"ondelete-back": onDeleteRollbackNamesTheRevision,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, m, name)
			r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptAlways}
			test(r)
		})
	}
}

// numbered returns the assignment to run a release with a number.
func (r *rig) numbered(number int64, documents ...string) assignment {
	v := r.release(documents...)
	v.Number = number
	return assignment{Run: v}
}

// stripInventory restarts the agent with an inventory that has only the fields of level 5.
func (r *rig) stripInventory() {
	r.stop()
	client := r.CoreV1().ConfigMaps(join.Namespace)
	stored, err := client.Get(r.Context(), inventoryPrefix+r.name, metav1.GetOptions{})
	must(r, err)

	var old struct {
		UID     string                    `json:"uid"`
		Objects map[string]map[string]any `json:"objects"`
	}
	must(r, json.Unmarshal([]byte(stored.Data[inventoryKey]), &old))
	for _, e := range old.Objects {
		maps.DeleteFunc(e, func(name string, _ any) bool {
			return !slices.Contains([]string{"version", "resource", "role", "completed"}, name)
		})
	}

	encoded, err := json.Marshal(old)
	must(r, err)
	stored.Data[inventoryKey] = string(encoded)
	_, err = client.Update(r.Context(), stored, metav1.UpdateOptions{})
	must(r, err)

	r.restart()
	r.await(r.name, `"Ready"`)
}

func (r *rig) deletePods() {
	must(r, r.CoreV1().Pods(r.name).DeleteCollection(r.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}))
}

func migration(name string) string {
	return `{apiVersion: batch/v1, kind: Job, metadata: {name: ` + name + `},
spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a, command: ["true"]}]}}}}`
}

// reading returns a workload whose pods name a ConfigMap.
func reading(workload, name string) string {
	return with(workload, "ports:", "envFrom: [{configMapRef: {name: "+name+"}}], ports:")
}

func onDelete(workload string) string {
	return with(workload, "selector:", "updateStrategy: {type: OnDelete}, selector:")
}

func rollbackKeepsAdoptedObjects(r *rig) {
	r.create("test", binding("RoleBinding", "cluster-admin", r.name))
	r.until(func() error { return r.Apply(r.Context(), with(database, "name: db", "name: db, namespace: "+r.name)) })
	r.create("helm", deployment)
	broken := with(unpullable, "web", "broken")
	r.assign(r.numbered(1, account), `"Ready"`)

	for range 2 { // a retry finds orphaned objects
		r.assign(r.numbered(2, account, deployment, database, broken), "ImagePullBackOff")
		r.restart()
		r.assign(r.numbered(1, account), `"Ready"`)
		r.wantExisting(true, deployment, database)
		r.wantExisting(false, broken)
	}
}

func onlyALaterReleaseDeletesAnAdoptedObject(r *rig) {
	theirs := configMap("theirs", "")
	r.create("helm", theirs)
	r.assign(r.numbered(1, theirs, unpullable), "ImagePullBackOff")
	r.assign(r.numbered(2, account), `"Ready"`)
	r.wantExisting(true, theirs) // the release that adopted it was never ready

	r.assign(r.numbered(3, theirs), `"Ready"`)
	r.assign(r.numbered(2, account), `"Ready"`)
	r.wantExisting(true, theirs)

	r.assign(r.numbered(3, theirs), `"Ready"`)
	r.assign(r.numbered(4, account), `"Ready"`)
	r.wantExisting(false, theirs)
}

func canaryDeletesNothingOfOthers(r *rig) {
	r.create("helm", account, configMap("a-canary", "theirs"))
	stable := r.numbered(1, deployment)
	r.assign(stable, `"Ready"`)

	r.assign(assignment{Run: stable.Run, Canary: r.numbered(2, second, account).Run}, `"number":2,"health":"Ready"`)
	r.assign(stable, `"Ready"`)
	r.wantExisting(true, account)

	r.assign(assignment{Run: stable.Run, Canary: r.numbered(3, reading(second, "a"), configMap("a", "")).Run})
	r.assign(stable, `"Ready"`)
	r.wantExisting(true, configMap("a-canary", ""))
}

func rollbackDistrustsAnOlderInventory(r *rig) {
	theirs := configMap("theirs", "")
	r.create("helm", theirs)
	first := r.numbered(1, account, migration("mig-1"))
	r.assign(first, `"Ready"`)
	r.assign(r.numbered(2, account, theirs), `"Ready"`)
	r.stripInventory()

	r.assign(first, `"Ready"`)
	r.wantExisting(true, theirs)
	r.wantExisting(false, migration("mig-1"))

	r.assign(r.numbered(3, migration("mig-1")), `"Ready"`)
	r.wantExisting(false, account, migration("mig-1"))
}

func rollbackPassesARefusedObject(r *rig) {
	good := r.numbered(1, configMap("a", "1"), deployment)
	r.assign(good, `"Ready"`)
	r.assign(r.numbered(2, with(configMap("a", "2"), "kind:", "immutable: true, kind:"), unpullable, service), "ImagePullBackOff")

	r.assign(good, `"Refused"`, `"problems":[{"object":"ConfigMap/refused/a"`)
	if got := text(items(r.get(deployment), "spec", "template", "spec", "containers")[0], "image"); got != "web:1" {
		r.Fatalf("got the image %s, want web:1", got)
	}
	r.awaitField(service, nil, "kind")

	r.delete(configMap("a", ""))
	r.await(r.name, `"Ready"`)
}

func rollbackHoldsOnlyTheUsersOfAMissingSecret(r *rig) {
	user := with(deployment, "web", "user", "ports:", "envFrom: [{secretRef: {name: password}}], ports:")
	r.assign(r.numbered(2, account), `"Ready"`)
	r.assign(r.numbered(1, secret, user, deployment), "must exist")
	r.wantExisting(true, deployment)
	r.wantExisting(false, user)

	r.create("test", secret)
	r.await(r.name, `"Ready"`)
}

func rollbackRunsNoJob(r *rig) {
	one, two := migration("mig-1"), migration("mig-2")
	r.assign(r.numbered(1, one), `"Ready"`)
	r.assign(r.numbered(2, two), `"Ready"`)

	// A rollback, a retry, and a new release with the first content.
	for _, a := range []assignment{r.numbered(1, one), r.numbered(2, two), r.numbered(3, one)} {
		r.restart()
		r.assign(a, `"Ready"`)
		r.wantExisting(false, one, two)
	}
}

func aReleaseAfterARestoreRunsItsJob(r *rig) {
	r.assign(r.numbered(9, account), `"Ready"`)
	next := r.numbered(4, migration("mig"))
	r.assign(assignment{Next: next.Run}, `"Ready"`)
	r.assign(next, `"Ready"`)
	r.wantExisting(true, migration("mig"))
}

func (r *rig) wantWaitingForPods(a assignment) {
	r.Helper()
	r.assign(a)
	r.until(func() error {
		run := r.report(r.name).Run
		if run.Health == application.Ready {
			r.Fatal("the release is ready, although no pod runs it")
		}
		if message := run.Problems[0].Message; !strings.Contains(message, "Updated: 0/") {
			return fmt.Errorf("got %q, want a wait for updated pods", message)
		}
		return nil
	})
}

func onDeleteWaitsForPods(r *rig, workload string) {
	workload = onDelete(workload)
	good := r.numbered(1, reading(workload, "old"), configMap("old", ""))
	r.assign(good, `"Ready"`)

	r.wantWaitingForPods(r.numbered(2, reading(with(workload, `[sleep, "999"]`, `["false"]`), "new"), configMap("new", "")))
	r.wantExisting(true, configMap("old", ""))
	r.assign(good, `"Ready"`)

	r.wantWaitingForPods(r.numbered(3, reading(workload, "new"), configMap("new", "")))
	r.deletePods()
	r.await(r.name, `"Ready"`)
	r.awaitField(configMap("old", ""), nil, "kind")
}

func onDeleteWaitsForPodsToReadAConfigMap(r *rig) {
	// The first release leaves the pod template without a hash, as agents of level 5 do.
	workload := reading(onDelete(statefulSet), "reloaded")
	r.assign(r.numbered(1, workload, reloaded("1")), `"Ready"`)
	good := r.numbered(1, workload, configMap("reloaded", "1"))
	r.assign(good, `"Ready"`)

	r.wantWaitingForPods(r.numbered(2, workload, configMap("reloaded", "2")))
	r.assign(good, `"Ready"`)
}

func aDeclaredPartitionNeedsOneNewPod(r *rig) {
	r.assign(r.numbered(1, statefulSet), `"Ready"`)
	r.wantWaitingForPods(r.numbered(2,
		with(statefulSet, "web:1", "web:2", "selector:", "updateStrategy: {rollingUpdate: {partition: 1}}, selector:")))
}

func prunesNothingThatAPodUses(r *rig) {
	theirs := with(reading(deployment, "a"), "hostNetwork: false", "serviceAccountName: web")
	r.assign(r.numbered(1, configMap("a", ""), account), `"Ready"`)
	r.create("helm", theirs)
	r.awaitField(theirs, 1, "status", "readyReplicas")

	r.assign(r.numbered(2, service), `"Ready"`)
	r.wantExisting(true, configMap("a", ""), account)

	r.delete(theirs)
	r.awaitField(configMap("a", ""), nil, "kind")
	r.awaitField(account, nil, "kind")
}

func automaticChangesKeepClaims(r *rig) {
	wantClaim := func(ordinal int) {
		r.Helper()
		r.awaitField(claimingSet, ordinal, "status", "replicas")
		r.wantClaim(ordinal)
	}

	r.assign(r.numbered(3, with(claimingSet, "replicas: 1", "replicas: 2")), `"Ready"`)
	r.assign(r.numbered(2, claimingSet), `"Ready"`)
	wantClaim(1)

	divided := r.numbered(4, claimingSet)
	divided.Run.Scales = []v1alpha1.Scale{{Workload: "StatefulSet.apps/claims/web"}}
	r.assign(divided, `"Ready"`)
	wantClaim(0)

	r.assign(r.numbered(1, account), `"Ready"`)
	r.wantExisting(true, claimingSet)
}
