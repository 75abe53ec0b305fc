//go:build linux && e2e

package apply

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

const (
	// cronJob is due so rarely that no controller disturbs the runs that a test makes up.
	cronJob = `{apiVersion: batch/v1, kind: CronJob, metadata: {name: nightly}, spec: {schedule: "0 0 29 2 *",
jobTemplate: {spec: {backoffLimit: 0,
template: {spec: {restartPolicy: Never, hostNetwork: false, containers: [{name: a, image: a, command: ["false"]}]}}}}}}`
	password = `{apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {a: hunter2, tls.crt: x}}`
	mounting = `volumes: [{name: a, secret: {secretName: password}}]`
)

var cold = with(deployment, "replicas: 1", "replicas: 0")

// naming adds fields to the spec of a workload's pods.
func naming(workload, fields string) string { return with(workload, "hostNetwork: false", fields) }

func TestReadyMeansReady(t *testing.T) {
	m := startMember(t)
	run := func(name string, tests map[string]func(*rig)) {
		t.Run(name, func(t *testing.T) {
			for name, test := range tests {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					r := newRig(t, m, name)
					r.recheck = time.Second
					r.restart()
					test(r)
				})
			}
		})
	}

	run("with the role edit", map[string]func(*rig){
		"references": findsMissingReferences, "keys": findsMissingKeys, "vanishing": findsAVanishedSecret, "provided": trustsTheRelease,
		"beforehand": holdsADryRunForAReference, "turns": checksWorkloadsOffTurn, "blind": saysWhereItMayNotLook, "idle": asksLittleWhileIdle,
		"cron": namesAFailingCronJob, "stuck": namesARunThatCannotStart, "operators": namesAnUnseenResource,
		"events": judgesAClaimByItsEvents, "edits": repairsEditedKeys, "edited": releasesOverAnEditedPort,
	})
	must(t, m.Apply(t.Context(), binding("ClusterRoleBinding", "cluster-admin", join.Namespace)))
	run("with rights for classes", map[string]func(*rig){"classes": judgesAClaimByItsClass})
}

// finds waits until the release is healthy, and has one finding for each text, which is KIND OBJECT: MESSAGE or a part of that.
func (r *rig) finds(want ...string) {
	r.Helper()
	r.until(func() error {
		report := r.report(r.name)
		if report == nil || report.Order != r.orders[r.name].Hash() || report.Run.Health != application.Ready {
			return fmt.Errorf("got the report %+v, want a healthy release", report)
		}

		var got []string
		for _, f := range report.Run.Findings {
			got = append(got, string(f.Kind)+" "+f.String())
		}
		if !slices.EqualFunc(got, want, func(got, want string) bool {
			kind, text, _ := strings.Cut(want, " ")
			return strings.HasPrefix(got, kind) && strings.Contains(got, text)
		}) {
			return fmt.Errorf("got the findings %q, want %q", got, want)
		}
		return nil
	})
}

func findsMissingReferences(r *rig) {
	for _, c := range []struct{ fields, want, remedy string }{
		{mounting, "Secret password", password},
		{`volumes: [{name: a, configMap: {name: b}}]`, "ConfigMap b", configMap("b", "")},
		{`volumes: [{name: a, projected: {sources: [{secret: {name: c}}]}}]`, "Secret c", with(secret, "password", "c")},
		{`initContainers: [{name: first, image: a, envFrom: [{secretRef: {name: d}}]}]`, "Secret d", with(secret, "password", "d")},
		{`imagePullSecrets: [{name: e}]`, "pull secret e", with(secret, "password", "e")},
		{`serviceAccountName: web`, "ServiceAccount web", account},
		{`priorityClassName: f`, "PriorityClass f", `{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: f}, value: 1}`},
		{`runtimeClassName: g`, "RuntimeClass g", `{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: g}, handler: g}`},
	} {
		r.run(naming(cold, c.fields), naming(cronJob, c.fields))
		r.finds("Missing web: needs the "+c.want+", which doesn't exist", "Missing nightly: needs the "+c.want)
		r.create("test", c.remedy)
		r.finds()
	}

	r.run(naming(cold, `volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]`))
	r.finds("Missing PersistentVolumeClaim data, which doesn't exist")
	r.create("test", claim)
	r.finds("Missing is not Bound")
	r.patch(claim, `status: {phase: Lost}`, "status")
	r.finds("Missing has lost its volume")

	r.run(naming(cold, `priorityClassName: system-node-critical, volumes: [{name: a, secret: {secretName: x, optional: true}}]`))
	r.finds()
	r.run(naming(deployment, `imagePullSecrets: [{name: unused}]`))
	r.finds("Note pull secret unused")
}

func findsMissingKeys(r *rig) {
	r.create("test", with(password, "stringData", "immutable: true, stringData"), with(secret, "password", "empty"), configMap("theirs", ""))
	variable := func(source, name, key string) string {
		return fmt.Sprintf("{name: V_%[2]s_%[3]s, valueFrom: {%[1]sKeyRef: {name: %[2]s, key: %[3]s}}}, ", source, name, key)
	}
	present := variable("secret", "password", "a") + variable("secret", "password", "tls.crt") +
		variable("configMap", "theirs", "key") + variable("configMap", "ours", "key")
	r.run(with(cold, "env: [", "env: ["+present), configMap("ours", ""))
	r.finds()

	missing := variable("secret", "password", "b") + variable("secret", "empty", "c") +
		variable("configMap", "theirs", "d") + variable("configMap", "ours", "e")
	r.run(with(cold, "env: [", "env: ["+present+missing), configMap("ours", ""))
	r.finds("Missing password, which has no key b;", "Missing theirs, which has no key d;", "Missing ours, which has no key e;",
		"Missing empty, which has no key c;")
	r.writes()
}

func findsAVanishedSecret(r *rig) {
	r.create("test", password)
	r.run(naming(deployment, mounting))
	r.finds()
	r.delete(password)
	r.finds("Missing needs the Secret password")

	r.create("test", password)
	r.run(cold, secret)
	r.finds()
	r.delete(password)
	r.restart()
	r.finds("Missing Secret/vanishing/password: doesn't exist")
}

func trustsTheRelease(r *rig) {
	const (
		role = `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a},
rules: [{apiGroups: [""], resources: [secrets], verbs: [create]}]}`
		job = `{apiVersion: batch/v1, kind: Job, metadata: {name: a},
spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a, command: ["true"]}]}}}}`
	)
	r.create("test", binding("RoleBinding", "admin", r.name))
	r.rollOut(naming(cold, `serviceAccountName: web, volumes: [{name: a, configMap: {name: a}}]`), account, configMap("a", ""))
	r.finds()

	// A Job may create the Secret, so the dry run passes, and the application waits afterwards.
	r.rollOut(naming(cold, mounting), job)
	r.finds("Missing needs the Secret password")

	// An operator without pods can't have created it yet.
	r.rollOut(naming(cold, mounting+", serviceAccountName: web"), account, role)
	r.finds("Note creates it when it starts")
}

func holdsADryRunForAReference(r *rig) {
	old, next := r.release(cold), r.release(naming(cold, mounting))
	r.assign(assignment{Run: old, Next: next}, `"run":{"health":"Ready"`, `"next":{"health":"Progressing"`, "needs the Secret password")
	r.create("test", password)
	r.await(r.name, `"next":{"health":"Ready"`)

	// What the running release lacks too holds no other one.
	r.delete(password)
	third := r.release(naming(with(cold, "web:1", "web:2"), mounting))
	r.assign(assignment{Run: next, Next: third}, `"next":{"health":"Ready"`, `"kind":"Missing"`)
}

func checksWorkloadsOffTurn(r *rig) {
	single := with(naming(cronJob, mounting), "name: nightly", "name: nightly, annotations: {pentad.dev/run: single}")
	v := r.release(single)
	stored, _ := r.contents.Load(v.Digest)
	content := stored.(manifest.Content)
	content.Cells = &manifest.Cells{}
	r.contents.Store(v.Digest, content)

	v.Site = &v1alpha1.Site{Cluster: "east", Center: "east-a", Cells: []v1alpha1.SiteCell{{Unit: "a"}}}
	r.assign(assignment{Next: v}, `"next":{"health":"Progressing"`, "needs the Secret password")
	r.assign(assignment{Run: v})
	r.finds("Missing nightly: needs the Secret password")
	r.wantExisting(false, cronJob)
}

func saysWhereItMayNotLook(r *rig) {
	const role = `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: blind},
rules: [{apiGroups: [apps], resources: ["*"], verbs: ["*"]}]}`
	stateful := with(cold, "Deployment", "StatefulSet", "selector:", `volumeClaimTemplates: [{metadata: {name: data},
spec: {storageClassName: fast, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], selector:`)
	r.rollOut(stateful)
	r.finds("Unchecked --verb=get --resource=storageclasses")
	r.create("test", with(claim, "spec: {", "spec: {storageClassName: fast, volumeName: a, "))
	r.patch(claim, `status: {phase: Bound}`, "status")
	r.finds()

	r.create("test", password, role, binding("RoleBinding", "blind", r.name))
	r.delete(binding("RoleBinding", "edit", r.name))
	keyed := with(cold, "env: [", "env: [{name: A, valueFrom: {secretKeyRef: {name: password, key: a}}}, ")
	r.rollOut(keyed)
	r.finds(`Unchecked cannot create resource "secrets"`)
	r.rollOut(with(keyed, "replicas: 0", "replicas: 1"))
	r.finds("Note can't be checked")

	r.patch(role, `rules: [{apiGroups: [apps], resources: ["*"], verbs: ["*"]}, {apiGroups: [""], resources: [secrets], verbs: [create]}]`)
	r.finds("Note its keys are unknown")
}

func asksLittleWhileIdle(r *rig) {
	r.recheck = 0
	r.restart()
	r.create("test", password)
	r.run(naming(cold, mounting), naming(cronJob, mounting))
	r.wantWrites("DRY deployments", "DRY cronjobs", "POST inventory", "PATCH deployments", "PATCH cronjobs", "DRY secrets")

	for _, replicas := range []int{2, 3} { // each correction takes several passes
		r.patch(cold, fmt.Sprintf("spec: {replicas: %d}", replicas), "scale")
		r.awaitField(cold, 0, "spec", "replicas")
	}
	r.wantWrites("PATCH deployments", "PATCH deployments")
}

// runOnce does what the controller of CronJobs does for one run, and returns the Job.
func (r *rig) runOnce(name, container string) string {
	r.Helper()
	began := time.Now().Truncate(time.Second)
	r.until(func() error { // the API's times have whole seconds
		if !time.Now().Truncate(time.Second).After(began) {
			return fmt.Errorf("it is still %s", began)
		}
		return nil
	})

	job := fmt.Sprintf(`{apiVersion: batch/v1, kind: Job, metadata: {name: %s,
ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: nightly,
uid: %q, controller: true}]}, spec: {backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: a, %s}]}}}}`,
		name, r.get(cronJob).GetUID(), container)
	r.create("test", job)
	r.patch(cronJob, fmt.Sprintf(`status: {lastScheduleTime: %q, active: [{name: %s, namespace: %s, uid: %q}]}`,
		text(r.get(job), "metadata", "creationTimestamp"), name, r.name, r.get(job).GetUID()), "status")
	return job
}

func (r *rig) failOnce(name string) string {
	r.Helper()
	job := r.runOnce(name, `image: a, command: ["false"]`)
	r.until(func() error {
		if condition(r.get(job), "Failed") == nil {
			return fmt.Errorf("the Job %s hasn't failed", name)
		}
		return nil
	})
	r.patch(cronJob, `status: {active: null}`, "status")
	return job
}

func namesAFailingCronJob(r *rig) {
	r.run(cronJob, configMap("a", "1"))
	first := r.failOnce("first")
	r.finds("Failing Job first: BackoffLimitExceeded")

	// The finding outlasts a restart, and the next run until that succeeds.
	running := r.runOnce("running", `image: a, command: [sleep, "999"]`)
	r.restart()
	r.finds("Failing Job first")
	r.delete(running)
	r.delete(first)
	r.patch(cronJob, `status: {active: null}`, "status")
	r.finds("Failing its Job is gone")

	r.failOnce("old")
	good := r.runOnce("clock", `image: a, command: [sleep, "999"]`)
	r.run(cronJob, configMap("a", "2"))
	r.finds("Note before the last change")
	r.delete(good)

	good = r.runOnce("good", `image: a, command: ["true"]`)
	r.awaitField(good, 1, "status", "succeeded")
	r.patch(cronJob, fmt.Sprintf(`status: {active: null, lastSuccessfulTime: %q}`, time.Now().UTC().Format(time.RFC3339)), "status")
	r.finds()

	once := r.failOnce("once")
	r.finds("Note Job once")
	r.delete(once) // by default, Kubernetes keeps one failed Job
	r.failOnce("twice")
	r.finds("Failing Job twice")
	r.run(with(cronJob, "schedule:", "suspend: true, schedule:"), configMap("a", "2"))
	r.finds()
}

func namesARunThatCannotStart(r *rig) {
	r.run(cronJob)
	r.runOnce("first", "image: registry.invalid/a")
	r.finds("Failing ImagePullBackOff")
}

func namesAnUnseenResource(r *rig) {
	define := func(kind, status string) string {
		definition := r.definition(kind, version("v1", true, "size: {type: integer}"))
		if status != "" {
			definition = with(definition, "schema:", "subresources: {status: {}}, schema:",
				"properties: {spec:", "properties: {status: "+status+", spec:")
		}
		r.create("test", definition)
		return r.custom(kind, "v1", "size: 1")
	}
	const conditions = `conditions: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}`
	r.create("test", binding("RoleBinding", "cluster-admin", r.name))
	database, door := define("Database", "{type: object, properties: {"+conditions+"}}"),
		define("Door", "{type: object, default: {conditions: [{type: Accepted, status: Unknown}]}, properties: {"+conditions+"}}")
	route, monitor := define("Route", ""), define("Monitor", "{type: object, properties: {bindings: {type: string}}}")

	r.run(database, door, route, monitor)
	r.finds("Failing Database", "Failing Door", "Note Monitor")
	r.patch(database, `status: {conditions: [{type: Accepted, status: "True", observedGeneration: 1}]}`, "status")
	r.run(database, with(door, "name: a", "name: a, annotations: {pentad.dev/status: none}"), route)
	r.finds()
	r.run(with(database, "size: 1", "size: 2"))
	r.finds("Note has seen generation 2")

	// A rollout gives the operator of a new resource some time to find fault with it.
	r.recheck = 0
	r.restart()
	fresh := with(database, "name: a", "name: fresh")
	r.assign(assignment{Run: r.release(fresh)}, `"Progressing"`, "no operator has written its status yet")
	r.patch(fresh, `status: {conditions: [{type: Stalled, status: "True"}]}`, "status")
	r.await(r.name, `"Failed"`)
}

const claiming = `volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]`

func claimOf(name, class string) string {
	return with(claim, "name: data", "name: "+name, "spec: {", "spec: {storageClassName: "+class+", ")
}

func storageClass(name, provisioner, mode string) string {
	return fmt.Sprintf(`{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: %s}, provisioner: %s, volumeBindingMode: %s}`,
		name, provisioner, mode)
}

func judgesAClaimByItsEvents(r *rig) {
	tell := func(claim, reason string) { // as the controller of volumes does, which the cluster may lack
		r.until(func() error {
			if r.get(claim) == nil {
				return fmt.Errorf("%s doesn't exist", claim)
			}
			return nil
		})
		live := r.get(claim)
		r.create("test", fmt.Sprintf(`{apiVersion: v1, kind: Event, metadata: {name: %s}, reason: %s, lastTimestamp: %q,
involvedObject: {kind: PersistentVolumeClaim, namespace: %s, name: %[1]s, uid: %[5]q}}`,
			live.GetName(), reason, time.Now().UTC().Format(time.RFC3339), r.name, live.GetUID()))
	}

	r.create("test", storageClass("late", "example.org/disks", "WaitForFirstConsumer"))
	r.assign(assignment{Run: r.release(naming(cronJob, claiming), naming(cold, claiming), claimOf("data", "late"))})
	tell(claimOf("data", "late"), "WaitForFirstConsumer")
	r.finds()

	r.patch(claim, `metadata: {annotations: {volume.kubernetes.io/selected-node: east}}`)
	r.await(r.name, `"Progressing"`, "is not Bound")

	r.assign(assignment{Run: r.release(claimOf("never", "mistyped"))})
	tell(claimOf("never", "mistyped"), "ProvisioningFailed")
	r.await(r.name, `"Progressing"`, "is not Bound: ProvisioningFailed")
}

func judgesAClaimByItsClass(r *rig) {
	r.create("test", storageClass("lazy", "example.org/disks", "WaitForFirstConsumer"),
		storageClass("eager", "example.org/disks", "Immediate"),
		storageClass("local", "kubernetes.io/no-provisioner", "WaitForFirstConsumer"))
	r.run(naming(cronJob, claiming), claimOf("data", "lazy"))
	r.finds()
	for class, want := range map[string]string{
		"eager": "is not Bound", "local": "no volume is available", "mistyped": "mistyped doesn't exist",
	} {
		r.assign(assignment{Run: r.release(claimOf(class, class))}, `"Progressing"`, want)
	}

	ephemeral := naming(cronJob, `volumes: [{name: a, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: lazy,
accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]`)
	r.run(ephemeral)
	r.finds()
	r.run(with(ephemeral, "lazy", "mistyped"))
	r.finds("Missing StorageClass mistyped, which doesn't exist")
}
