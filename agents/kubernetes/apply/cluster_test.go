//go:build linux && e2e

package apply

import (
	"fmt"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
)

type assignment = v1alpha1.Assignment

var (
	second     = with(deployment, "web:1", "web:2")
	unpullable = with(deployment, "web:1", "registry.invalid/web:1")
)

func TestApplicationsInACluster(t *testing.T) {
	m := startMember(t)
	t.Run("running", func(t *testing.T) {
		for name, test := range map[string]func(*rig){
			"writes": writesOnlyWhatChanges, "pruning": prunesLast, "removal": removesOnlyItsUID, "orphans": orphansKeepTheirPods,
			"refusals": namesRefusals, "quota": namesQuotas, "bundle": bringsNamespaceAndCRD, "passwords": waitsForSecrets,
			"adoption": adoptsWithoutRestarts, "always": adoptsWhatDiffers, "drift": correctsDrift, "autoscaler": leavesReplicasToTheAutoscaler,
			"partitions": followsPartitions, "jobs": runsAJobOnce, "pulls": pullsImages, "reasons": namesThePodsReason,
			"config": restartsPodsForTheirConfigMaps, "moving": movesAKeptObject, "strategy": changesTheStrategy, "disguise": refusesClusterWideObjectsInANamespace,
			"canary": runsACanary, "hanging": outlastsHangingRequests, "rights": hasFewRightsOfItsOwn, "webhook": namesAWebhook,
			"openshift": pullsWhereTheUserIsRefused,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(newRig(t, m, name))
			})
		}
	})
	t.Run("outage", func(t *testing.T) {
		r := newRig(t, m, "outage")
		r.run(configMap("a", "1"))
		r.writes()
		must(t, m.StopAPIServer(t.Context()))
		r.await(r.name, `"unknown"`)
		must(t, m.StartAPIServer(t.Context()))
		r.awaitKnown()
		r.wantWrites()
		r.patch(configMap("a", ""), `data: {key: x}`)
		r.awaitField(configMap("a", ""), 1, "data", "key")
	})
}

func (r *rig) awaitKnown() {
	r.Helper()
	r.await(r.name, r.orders[r.name].Hash()+`","run":{"health":"Ready"`)
}

func writesOnlyWhatChanges(r *rig) {
	r.assign(assignment{Next: r.release(deployment, service, account)}, `"Ready"`)
	r.wantWrites("DRY serviceaccounts", "DRY services", "DRY deployments")
	r.run(deployment, service, account)
	r.await(r.name, `"services":["web.writes"]`, `{"name":"Deployment.apps/writes/web","wanted":1,"ready":1}`)
	r.wantWrites("POST inventory", "PATCH serviceaccounts", "PATCH services", "PATCH deployments")
	r.awaitField(deployment, "map[app:web pentad.dev/application:writes pentad.dev/track:stable]", "spec", "template", "metadata", "labels")
	r.wantQuietRestart()
	r.run(second, service, account)
	r.wantWrites("DRY deployments", "PATCH deployments")

	// Another client creates an object between the dry run and the apply.
	next := r.release(second, service, account, configMap("a", "ours"))
	r.assign(assignment{Next: next}, `"Ready"`)
	r.create("rival", configMap("a", "theirs"))
	r.assign(assignment{Run: next}, `"Refused"`, "rival")
	r.assign(assignment{Remove: true}, `"removed":true`)
	r.awaitField(configMap("a", ""), "theirs", "data", "key")
}

func prunesLast(r *rig) {
	old, replaced := configMap("old", ""), configMap("replaced", "")
	r.assign(assignment{Run: r.release(deployment, old, replaced, claim)}, "not Bound")
	r.assign(assignment{Run: &v1alpha1.Variant{}}, "no server answers")
	r.assign(assignment{})
	r.assign(assignment{Run: r.release(unpullable)}, "ImagePullBackOff")
	r.wantExisting(true, old)
	r.delete(replaced)
	r.create("rival", replaced)
	r.restart()
	r.run(second)
	r.wantExisting(false, old)
	r.wantExisting(true, replaced, claim)
	r.assign(assignment{Run: r.release(second, claim)}, "not Bound") // a rollback gets the claim back
}

func removesOnlyItsUID(r *rig) {
	a := configMap("a", "")
	r.run(a)
	r.writes()
	clear(r.orders)
	r.applier.Set(r.name, nil)
	r.await(r.name, `{"uid":"first"}`)
	r.restart()
	r.await(r.name, `{"uid":"first"}`)
	r.set(r.name, application.Order{UID: "second", Assignment: assignment{Next: r.release(a)}})
	r.set(r.name+"/first", application.Order{UID: "first", Assignment: assignment{Remove: true}})
	r.await(r.name+"/first", `"removed":true`)
	r.wantWrites("PUT inventory")

	r.patch(a, `metadata: {finalizers: [example.com/keep]}`)
	r.set(r.name+"/second", application.Order{UID: "second", Assignment: assignment{Remove: true}})
	if r.await(r.name+"/second", "example.com/keep").Removed {
		r.Error("removed, although an object is left")
	}
	r.patch(a, `metadata: {finalizers: null}`)
	r.await(r.name+"/second", `"removed":true`)
	r.wantExisting(false, a, configMap("pentad-app-removal, namespace: pentad-system", ""))
	for key := range r.orders {
		r.applier.Set(key, nil)
	}
	r.until(func() error {
		if report := r.report(r.name + "/second"); report != nil || r.report(r.name) != nil {
			return fmt.Errorf("a report is left: %+v", report)
		}
		return nil
	})
}

func orphansKeepTheirPods(r *rig) {
	r.orders[r.name] = application.Order{Deletion: v1alpha1.DeletionOrphan}
	r.run(deployment)
	spec := field(r.get(deployment), "spec")
	r.set("heir", application.Order{UID: "heir", Adopt: v1alpha1.AdoptIfSame, Assignment: assignment{Run: r.release(deployment)}})
	r.await("heir", `"Refused"`, "belongs to the Application orphans")
	r.assign(assignment{Remove: true}, `"removed":true`)
	r.await("heir", `"Ready"`)
	r.awaitField(deployment, spec, "spec")
}

func namesRefusals(r *rig) {
	const role = `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a}}`
	r.create("helm", configMap("chart, annotations: {meta.helm.sh/release-name: shop}", ""))
	r.run(deployment)
	for document, want := range map[string]string{
		`{apiVersion: example.com/v1, kind: Gadget, metadata: {name: a}}`: "install the CRD",
		configMap("chart", ""):                              "the Helm release shop",
		with(deployment, "app: web", "app: other"):          "spec.selector",
		with(deployment, "replicas", "replica"):             ".spec.replica: field not declared",
		with(service, "port: 53", "port: 99999"):            "spec.ports[0].port",
		with(account, "web", "web, namespace: kube-system"): "kube-system:pentad-deployer",
		role: "pentad app rights",
	} {
		r.assign(assignment{Run: r.release(configMap("innocent", ""), document)}, `"Refused"`, `"object":"`+r.object(document).GetKind(), want)
	}
	r.wantExisting(false, configMap("innocent", ""))
	r.wantExisting(true, deployment)
	r.assign(assignment{Run: r.release(role)}, `"Refused"`)
	r.create("test", binding("RoleBinding", "admin", r.name))
	r.await(r.name, `"Ready"`)
}

func namesQuotas(r *rig) {
	const quota = `{apiVersion: v1, kind: ResourceQuota, metadata: {name: small}, spec: {hard: {requests.cpu: 1, services: 0}}}`
	r.create("test", quota)
	r.patch(quota, `status: {hard: {requests.cpu: 1, services: 0}, used: {requests.cpu: 0, services: 0}}`, "status") // the cluster has no quota controller
	three := r.release(with(deployment, "replicas: 1", "replicas: 3"))
	r.assign(assignment{Next: three}, `"Refused"`, "requests.cpu to 1500m", "small")
	r.assign(assignment{Next: r.release(service)}, `"Refused"`, "exceeded quota")
	r.assign(assignment{Next: r.release(with(deployment, "cpu: 0.5", ""))}, `"Refused"`, "must specify requests.cpu")
	r.assign(assignment{Run: three}, `"Progressing"`, "exceeded quota", `"ready":2`)
	r.assign(assignment{Next: r.release(with(second, "replicas: 1", "replicas: 2"))}, `"Ready"`)
}

func bringsNamespaceAndCRD(r *rig) {
	const (
		crd = `{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: widgets.example.org}, spec: {group: example.org,
scope: Namespaced, names: {kind: Widget, plural: widgets}, versions: [{name: v1, served: true, storage: true,
schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}]}}`
		widget = `{apiVersion: example.org/v1, kind: Widget, metadata: {name: a, namespace: fresh}, spec: {size: 1}}`
		role   = `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: a}, rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]}`
		bound  = `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: a}, roleRef: {kind: Role, name: a}, subjects: [{kind: User, name: a}]}`
	)
	r.create("test", binding("ClusterRoleBinding", "cluster-admin", join.Namespace), binding("ClusterRoleBinding", "cluster-admin", "fresh"),
		binding("RoleBinding", "admin", r.name))
	fresh := namespace("fresh, labels: {a: b}")
	all := []string{widget, bound, role, configMap("a, namespace: fresh", ""), crd, fresh}
	r.assign(assignment{Next: r.release(all...)}, `"Ready"`)
	r.wantExisting(false, fresh)
	r.run(all...)
	r.patch(widget, `spec: {size: 2}`)
	r.awaitField(widget, 1, "spec", "size")
	r.set("neighbor", application.Order{UID: "a", Assignment: assignment{Run: r.release(namespace("fresh, labels: {a: x}"))}})
	r.await("neighbor", `"Refused"`, "pentad/bundle", ".metadata.labels.a")
	r.set("neighbor", application.Order{UID: "a", Assignment: assignment{Run: r.release(namespace("fresh, labels: {c: d}"))}})
	r.await("neighbor", `"Ready"`)
	r.wantQuietRestart()
	r.run(with(widget, "spec:", "color: red, spec:"), with(crd, "properties: {", "properties: {color: {type: string}, "), fresh, deployment, bound, role)
	r.patch(widget, `metadata: {finalizers: [example.org/cleanup]}`)
	r.assign(assignment{Remove: true}, "example.org/cleanup")
	r.wantExisting(true, deployment, bound, role) // an operator needs them to remove its finalizer
	r.patch(widget, `metadata: {finalizers: null}`)
	r.await(r.name, `"removed":true`)
	r.wantExisting(false, widget, deployment, bound, role)
	r.awaitField(fresh, "Active", "status", "phase")
	r.create("test", widget) // the CRD is still there
}

func waitsForSecrets(r *rig) {
	v := r.release(deployment, secret)
	r.assign(assignment{Next: v}, `"Progressing"`, "Secret/passwords/password", "must exist")
	r.assign(assignment{Run: v}, `"Progressing"`, "must exist")
	r.wantExisting(false, deployment, secret)
	r.create("test", secret)
	r.await(r.name, `"Ready"`)
	r.set("sharer", application.Order{UID: "a", Assignment: assignment{Run: r.release(secret)}})
	r.await("sharer", `"Ready"`)
	delete(r.orders, "sharer")
	r.wantQuietRestart("DRY secrets")
	r.assign(assignment{Remove: true}, `"removed":true`)
	r.wantWrites("DELETE deployments", "DELETE inventory")
}

func adoptsWithoutRestarts(r *rig) {
	var first, later []string
	for by, marks := range map[string]string{
		"kubectl-client-side-apply": `annotations: {kubectl.kubernetes.io/last-applied-configuration: "{}"}`,
		"helm":                      `annotations: {meta.helm.sh/release-name: shop}, labels: {app.kubernetes.io/managed-by: Helm}`,
		"controller-manager":        `labels: {kubefed.io/managed: "true"}`,
		"server-side":               "",
	} {
		d := with(deployment, "web", by, "ports:", `livenessProbe: {exec: {command: ["true"]}}, ports:`)
		if marks == "" {
			must(r, r.Apply(r.Context(), with(d, "creationTimestamp: null", "namespace: "+r.name)))
		} else {
			r.create(by, with(d, "creationTimestamp: null", marks))
		}
		r.patch(d, `spec: {template: {metadata: {annotations: {kubectl.kubernetes.io/restartedAt: yesterday}}}}`)
		first, later = append(first, d), append(later, with(deployment, "web", by))
	}
	specs := func() (all []any) {
		for _, d := range first {
			all = append(all, field(r.get(d), "spec"))
		}
		return all
	}
	before := specs()
	r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptIfSame}
	r.assign(assignment{Next: r.release(with(first[0], `:1"`, `:2"`))}, `"Refused"`, "spec.template.spec.containers[0].image", `"wanted":1`)
	r.assign(assignment{Run: r.release(first...)}, `"Ready"`, `"untracked":true`)
	r.wantQuietRestart()
	if path := difference(before, specs(), "specs"); path != "" {
		r.Errorf("the adoption has changed %s", path)
	}
	r.run(later...)
	for _, d := range later {
		if c := items(r.get(d), "spec", "template", "spec", "containers")[0]; field(c, "livenessProbe") != nil || lacksPreStop(c) {
			r.Errorf("got %v, want a wait and no probe", c)
		}
	}
	r.restart()
	r.run(first...)
	if path := difference(before, specs(), "specs"); path != "" {
		r.Errorf("the rollback hasn't restored %s", path)
	}
}

func adoptsWhatDiffers(r *rig) {
	r.create("helm", with(configMap("a", "old"), "key:", "extra: x, key:"), with(deployment, "replicas: 1", "replicas: 2"), service)
	workload, ports := field(r.get(deployment), "spec"), field(r.get(service), "spec")
	r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptAlways}
	r.run(configMap("a", "new"), with(deployment, "replicas: 1, ", ""), service)
	r.awaitField(configMap("a", ""), "map[key:new]", "data")
	r.awaitField(deployment, workload, "spec")
	r.awaitField(service, ports, "spec")
	r.wantQuietRestart()
}

func correctsDrift(r *rig) {
	a := configMap("a", "1")
	r.run(a, deployment, service)
	r.contents.Clear() // the cluster is cut off
	r.patch(deployment, `spec: {replicas: 0}`, "scale")
	r.awaitField(deployment, 1, "spec", "replicas")
	r.patch(service, `spec: {selector: {more: x}}`)
	r.awaitField(service, "map[app:web]", "spec", "selector")
	r.patch(service, `spec: {ports: [{name: b, port: 53, protocol: UDP}]}`)
	r.until(func() error {
		if ports := items(r.get(service), "spec", "ports"); len(ports) != 2 {
			return fmt.Errorf("got the ports %v, want two", ports)
		}
		return nil
	})
	r.delete(a)
	r.awaitField(a, 1, "data", "key")
	r.patch(a, `metadata: {labels: null, annotations: null}`)
	r.awaitField(a, r.name, "metadata", "labels", application.NameLabel)
	for range maxCorrections {
		r.patch(a, `data: {key: x}`)
		r.awaitField(a, 1, "data", "key")
	}
	r.patch(a, `data: {key: x}`)
	r.await(r.name, "data.key 5 times", "rival")
	r.patch(a, `metadata: {annotations: {pentad.dev/hands-off: "true"}}`)
	r.await(r.name, "has the annotation pentad.dev/hands-off")
	r.awaitField(a, "x", "data", "key")
	r.patch(a, `metadata: {annotations: {pentad.dev/hands-off: null}}`)
	r.awaitField(a, 1, "data", "key")

	r.run(a, deployment, service)
	r.stop()
	r.patch(a, `data: null`)
	r.restart()
	r.awaitField(a, 1, "data", "key")
}

func leavesReplicasToTheAutoscaler(r *rig) {
	const hpa = `{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web},
spec: {maxReplicas: 9, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}}`
	scale := func(d string, least, want int32) {
		r.Helper()
		v := r.release(d, hpa)
		v.Scales = []v1alpha1.Scale{{Workload: "Deployment.apps/autoscaler/web", Replicas: least, Max: 9}}
		if got := r.assign(assignment{Run: v}, `"Ready"`).Run.Workloads[0]; got.Wanted != want || got.Ready != want {
			r.Errorf("with a minimum of %d: got %+v, want %d replicas", least, got, want)
		}
	}
	scale(deployment, 2, 2)
	scale(second, 1, 2)
	scale(second, 3, 3)
	scale(deployment, 1, 3)
	r.wantQuietRestart()
	scale(deployment, 0, 0)
	r.wantExisting(false, hpa)
	scale(deployment, 2, 2)
	r.run(deployment)
	r.awaitField(deployment, 1, "spec", "replicas")
	r.create("keda", with(hpa, "maxReplicas", "minReplicas: 2, maxReplicas"))
	r.await(r.name, `"Ready"`, `"wanted":2`)
}

func followsPartitions(r *rig) {
	set := func(d string) string { return with(d, "Deployment", "StatefulSet", "replicas: 1", "replicas: 2") }
	r.run(set(deployment), configMap("old", ""))
	r.assign(assignment{Run: r.release(set(second)), Partition: 1}, `"Ready"`)
	r.awaitField(set(second), 1, "status", "updatedReplicas")
	r.wantExisting(true, configMap("old", ""))
	r.run(set(second))
	r.awaitField(set(second), 2, "status", "updatedReplicas")
	r.assign(assignment{Run: r.release(set(unpullable)), Partition: 1}, "ImagePullBackOff")
	r.run(set(second))
}

func runsAJobOnce(r *rig) {
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {ttlSecondsAfterFinished: 0, backoffLimit: 0,
template: {spec: {restartPolicy: Never, containers: [{name: a, image: a, command: ["true"]}]}}}}`
	r.run(job)
	r.until(func() error {
		if live := r.get(job); live != nil && field(live, "spec", "ttlSecondsAfterFinished") == nil {
			return fmt.Errorf("the Job has no TTL: %+v", r.report(r.name).Run)
		}
		return nil
	})
	must(r, r.Delete(r.Context(), with(job, "migrate", "migrate, namespace: jobs"))) // the cluster may have no TTL controller
	r.wantQuietRestart()
	r.run(job, account)
	r.wantExisting(false, job)
	r.assign(assignment{Run: r.release(with(job, "true", "false"))}, `"Failed"`)
}

func pullsImages(r *rig) {
	r.patch(namespace(r.name), `metadata: {labels: {pod-security.kubernetes.io/enforce: restricted}}`)
	private := with(unpullable, "hostNetwork: false", "serviceAccountName: web, nodeSelector: {kubernetes.io/os: linux}")
	r.assign(assignment{Next: r.release(private, with(account, "kind:", "imagePullSecrets: [{name: key}], kind:")), Pull: true},
		`"pull":{"health":"Progressing"`, "registry.invalid/web:1: ImagePullBackOff")
	list, err := r.CoreV1().Pods(r.name).List(r.Context(), metav1.ListOptions{})
	must(r, err)
	if pod := list.Items[0]; pod.Labels["app"] != "" || len(pod.Spec.ImagePullSecrets) != 1 || len(pod.Spec.NodeSelector) != 1 {
		r.Errorf("got %v, want the pull secret and the node selector, but not the labels", pod)
	}
	r.create("test", `{apiVersion: v1, kind: LimitRange, metadata: {name: a}, spec: {limits: [{type: Container, min: {memory: 64Mi}}]}}`)
	r.assign(assignment{Run: r.release(with(deployment, "replicas: 1", "replicas: 0")), Pull: true}, `"pull":{"health":"Ready"`)
	if list, err = r.CoreV1().Pods(r.name).List(r.Context(), metav1.ListOptions{}); err != nil || len(list.Items) > 0 {
		r.Errorf("got the pods %v and the error %v, want neither", list, err)
	}
	r.wantQuietRestart()
}

func namesThePodsReason(r *rig) {
	crashing := with(deployment, `[sleep, "999"]`, `["false"], readinessProbe: {tcpSocket: {port: 80}}`)
	homeless := with(deployment, "web", "homeless", "hostNetwork: false", "nodeSelector: {disk: fast}")
	r.assign(assignment{Run: r.release(crashing, homeless)}, `"Progressing"`, "CrashLoopBackOff", "Unschedulable")
	r.assign(assignment{Run: r.release(with(unpullable, "replicas: 1", "progressDeadlineSeconds: 2"))}, `"Failed"`, "ImagePullBackOff")
	r.run(deployment)
}

func runsACanary(r *rig) {
	old, next, canary := r.release(deployment), r.release(second, account), with(deployment, "web", "web-canary")
	r.assign(assignment{Run: old, Canary: next}, `"canary":{"health":"Ready","workloads":[{"name":"Deployment.apps/canary/web",`)
	r.awaitField(canary, "map[app:web pentad.dev/application:canary pentad.dev/track:canary]", "spec", "template", "metadata", "labels")
	r.writes()
	r.assign(assignment{Run: next, Canary: next}, `"run":{"health":"Ready"`)
	r.wantWrites("DRY deployments", "PATCH deployments")
	if report := r.run(second, account); report.Canary != nil {
		r.Errorf("got %+v, want no canary", report.Canary)
	}
	r.wantWrites("DELETE deployments", "PUT inventory")
	r.wantExisting(false, canary)
}

func outlastsHangingRequests(r *rig) {
	r.hang.Store(new("/stuck-"))
	for i := range 2 * workers {
		name := fmt.Sprint("stuck-", i)
		r.set(name, application.Order{UID: name, Assignment: assignment{Next: r.release(configMap(name, ""))}})
	}
	var hanging []string
	r.until(func() error {
		if hanging = slices.Concat(hanging, r.writes()); len(hanging) < workers {
			return fmt.Errorf("only %d requests hang", len(hanging))
		}
		return nil
	})
	r.run(configMap("a", ""))
	r.hang.Store(new("/")) // as with a frozen server, watches stay open
	r.await(r.name, `"unknown"`)
	r.hang.Store(nil)
	r.awaitKnown()
}

func hasFewRightsOfItsOwn(r *rig) {
	for _, document := range []string{secret, configMap("a", "")} {
		u := r.object(document)
		client := clientOf(r.applier.cluster, u)
		_, reading := client.List(r.Context(), metav1.ListOptions{})
		_, writing := client.Create(r.Context(), u, metav1.CreateOptions{})
		if !apierrors.IsForbidden(reading) || !apierrors.IsForbidden(writing) {
			r.Errorf("%s: got %v and %v, want both forbidden", u.GetKind(), reading, writing)
		}
	}
}

func refusesClusterWideObjectsInANamespace(r *rig) {
	role := `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: disguise, namespace: disguise}}`
	r.assign(assignment{Run: r.release(role)}, "the kind is cluster-wide")
	r.wantWrites()
}
