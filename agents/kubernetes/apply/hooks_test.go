//go:build linux && e2e

package apply

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
)

func TestApplicationsInAClusterRunTheirHooks(t *testing.T) {
	m := startMember(t)
	must(t, m.Apply(t.Context(), binding("ClusterRoleBinding", "cluster-admin", "pentad-system")))

	for name, test := range map[string]func(*rig){
		"order":    hooksRunInOrderOnce,
		"failure":  aFailedHookHoldsTheRelease,
		"first":    aFailedFirstReleaseIsInstalledAgain,
		"adopted":  anAdoptedReleaseIsNotInstalled,
		"canary":   hooksPrecedeTheCanary,
		"turn":     aMovedTurnRepeatsNoJob,
		"missed":   aMissedRolloutRepeatsNoJob,
		"cell":     aNewCellsHookHoldsNoScaling,
		"webhook":  aNewWebhookFailsOpenUntilItWorks,
		"deletion": aWebhookGoesBeforeItsServer,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newRig(t, m, name))
		})
	}
}

// task returns a Job with the annotations of a hook. events may be followed by more annotations.
func task(name, events string) string {
	return with(migration(name+", annotations: {pentad.dev/hook: "+events+"}"), "spec: {template", "spec: {backoffLimit: 0, template")
}

func failing(job string) string { return with(job, `"true"`, `"false"`) }

// noteStart records the name of a Job that a request creates, or of a Deployment that it applies.
func (r *rig) noteStart(q *http.Request) {
	isJob := strings.Contains(q.URL.Path, "/jobs")
	writes := q.Method == http.MethodPost || q.Header.Get("Content-Type") == string(types.ApplyYAMLPatchType)
	if !writes || q.URL.Query().Has("dryRun") || !isJob && !strings.Contains(q.URL.Path, "/deployments") {
		return
	}

	var sent metav1.PartialObjectMetadata
	if body, err := q.GetBody(); err == nil && json.NewDecoder(body).Decode(&sent) == nil && (!isJob || sent.UID == "") {
		r.started = append(r.started, sent.Name)
	}
}

// wantStarted checks what noteStart has recorded since the last call.
func (r *rig) wantStarted(want ...string) {
	r.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.started, want) {
		r.Errorf("got the Jobs %q, want %q", r.started, want)
	}
	r.started = nil
}

func (r *rig) awaitGone(documents ...string) {
	r.Helper()
	for _, document := range documents {
		r.awaitField(document, nil, "kind")
	}
}

func hooksRunInOrderOnce(r *rig) {
	const transient = ", pentad.dev/hook-delete: succeeded"
	hookAccount := with(account, "web", "hooks, annotations: {pentad.dev/hook: 'pre-install,pre-upgrade'"+transient+"}")
	settings := func(value string) string {
		return configMap("settings, annotations: {pentad.dev/hook: 'pre-install,pre-upgrade'}", value)
	}
	migrate := with(task("a-migrate", "'pre-install,pre-upgrade'"+transient), "restartPolicy", "serviceAccountName: hooks, restartPolicy")
	hooks := []string{
		task("smoke", "post-ready"), task("seed", "post-install"), task("notify", "post-upgrade"), migrate, hookAccount,
		task("z-create", "pre-install, pentad.dev/hook-weight: '-5'"),
	}
	one := r.numbered(1, append(hooks, deployment, settings("1"))...)
	two := r.numbered(2, append(hooks, second, settings("2"))...)

	r.assign(assignment{Next: one.Run}, `"Ready"`)
	r.wantStarted()
	r.assign(one, `"Ready"`)
	r.wantStarted("z-create", "a-migrate", "web", "seed", "smoke")
	r.awaitGone(migrate, hookAccount)
	r.wantExisting(true, hooks[0], settings(""))

	r.restart()
	one.Run.Scales = []v1alpha1.Scale{{Workload: "Deployment.apps/order/web", Replicas: 2}}
	r.assign(one, `"Ready"`, `"ready":2`)
	r.wantStarted("web")

	r.assign(assignment{Run: one.Run, Next: two.Run}, `"next":{"number":2,"health":"Ready"`)
	r.assign(two, `"Ready"`)
	r.wantStarted("a-migrate", "web", "notify", "smoke")
	r.awaitGone(migrate, hookAccount)

	r.assign(one, `"Ready"`)
	r.wantStarted("web")
	r.awaitField(settings(""), "1", "data", "key")

	r.assign(assignment{Remove: true}, `"removed":true`)
	r.wantExisting(false, append(hooks, settings(""))...)
}

func aFailedHookHoldsTheRelease(r *rig) {
	migrate := task("migrate", "pre-upgrade")
	one := r.numbered(1, deployment)
	two := r.numbered(2, second, failing(migrate))
	r.assign(one, `"Ready"`)
	r.wantStarted("web")

	for range 2 { // the second time is a retry
		r.assign(assignment{Run: one.Run, Next: two.Run}, `"next":{"number":2,"health":"Ready"`)
		r.assign(two, `"Failed"`, "the pre-upgrade hook has failed")
		r.restart()
		r.await(r.name, `"Failed"`)
		r.assign(one, `"Ready"`)
		r.wantStarted("migrate")
		r.wantExisting(true, migrate)
	}

	r.assign(r.numbered(3, second, migrate), `"Ready"`)
	r.wantStarted("migrate", "web")
}

func aFailedFirstReleaseIsInstalledAgain(r *rig) {
	create := task("create", "pre-install, pentad.dev/hook-delete: failed")
	one := r.numbered(1, deployment, failing(create))
	r.assign(one, `"Failed"`)
	r.awaitGone(create)
	r.restart()
	r.await(r.name, `"Failed"`)
	r.wantStarted("create")

	r.assign(assignment{Run: one.Run, Next: one.Run}, `"next":{"number":1,"health":"Ready"`)
	r.assign(one, `"Failed"`)
	r.wantStarted("create")

	r.assign(r.numbered(2, deployment, create), `"Ready"`)
	r.wantStarted("create", "web")
}

func anAdoptedReleaseIsNotInstalled(r *rig) {
	r.create("helm", deployment, migration("migrate"))
	release := r.numbered(1, deployment, task("create", "pre-install"), task("migrate", "pre-upgrade"))
	r.assign(assignment{Next: release.Run}, `"Refused"`, "the hook's object exists already")

	r.orders[r.name] = application.Order{Adopt: v1alpha1.AdoptIfSame}
	r.assign(release, `"Ready"`)
	r.wantExisting(false, migration("create"))
	r.awaitField(migration("migrate"), r.name, "metadata", "labels", application.NameLabel)
}

func hooksPrecedeTheCanary(r *rig) {
	hooks := []string{task("migrate", "pre-upgrade"), task("notify", "post-upgrade")}
	one, two := r.numbered(1, append(hooks, deployment)...), r.numbered(2, append(hooks, second)...)
	r.assign(one, `"Ready"`)
	r.wantStarted("web")

	r.assign(assignment{Run: one.Run, Canary: two.Run}, `"canary":{"number":2,"health":"Ready"`)
	r.wantStarted("migrate", "web-canary")
	r.assign(assignment{Run: two.Run, Canary: two.Run}, `"run":{"number":2,"health":"Ready"`)
	r.wantStarted("web", "notify")
}

// atCells returns the assignment of a release for some cells. A unit that ends in ! is chosen.
func (r *rig) atCells(number int64, units []string, documents ...string) assignment {
	a := r.numbered(number, documents...)
	stored, _ := r.contents.Load(a.Run.Digest)
	content := stored.(manifest.Content)
	content.Cells = &manifest.Cells{All: true}
	a.Run.Digest = content.Digest()
	r.contents.Store(a.Run.Digest, content)

	a.Run.Site = &v1alpha1.Site{Cluster: "east", Region: "east", Center: "east-a"}
	for _, unit := range units {
		name, chosen := strings.CutSuffix(unit, "!")
		a.Run.Site.Cells = append(a.Run.Site.Cells, v1alpha1.SiteCell{Unit: name, Chosen: chosen, Active: chosen})
	}
	return a
}

var singles = []string{
	task("migrate", "'pre-install,pre-upgrade', pentad.dev/run: single"),
	migration("load, annotations: {pentad.dev/run: single}"),
}

func aMovedTurnRepeatsNoJob(r *rig) {
	r.assign(r.atCells(1, []string{"a!", "b"}, append(singles, deployment)...), `"Ready"`)
	r.wantStarted("migrate-a", "load-a", "web-a", "web-b")

	r.restart()
	moved := r.atCells(1, []string{"a", "b!"}, append(singles, deployment)...)
	moved.Provisional = true
	moved.Run.Scales = []v1alpha1.Scale{{Workload: "Deployment.apps/turn/web-b", Replicas: 2}}
	r.assign(moved, `"Ready"`, `"ready":2`)
	r.wantStarted("web-b")

	next := r.atCells(2, []string{"a", "b!"}, append(singles, deployment)...)
	next.Provisional = true
	r.assign(next, `"Ready"`)
	r.wantStarted("migrate-b", "web-b")
}

func aMissedRolloutRepeatsNoJob(r *rig) {
	r.assign(r.atCells(1, []string{"a"}, singles...), `"Ready"`)
	r.restart()
	r.assign(r.atCells(2, []string{"a!"}, singles[0], with(singles[1], "load", "load2"), deployment), `"Ready"`)
	r.restart()
	r.await(r.name, `"Ready"`)
	r.wantStarted("web-a")
}

func aNewCellsHookHoldsNoScaling(r *rig) {
	migrate := with(singles[0], `["true"]`, `[sh, -c, 'test $PENTAD_UNIT = a']`)
	r.assign(r.atCells(1, []string{"a!"}, migrate, deployment), `"Ready"`)

	grown := r.atCells(1, []string{"a!", "b!"}, migrate, deployment)
	grown.Run.Scales = []v1alpha1.Scale{{Workload: "Deployment.apps/cell/web-a", Replicas: 2}}
	r.assign(grown, `"Failed"`, "migrate-b", `"ready":2`)
	r.wantExisting(false, with(deployment, "name: web,", "name: web-b,"))
}

// ownWebhook returns a webhook for the Ingresses of a namespace, which calls the Service web there.
func ownWebhook(namespace string) string {
	return fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: %s}, webhooks: [
{name: a.example.com, sideEffects: None, admissionReviewVersions: [v1],
namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}},
rules: [{operations: [CREATE], apiGroups: [networking.k8s.io], apiVersions: [v1], resources: [ingresses]}],
clientConfig: {service: {namespace: %[1]s, name: web}}}]}`, namespace)
}

func (r *rig) wantPolicy(want string) {
	r.Helper()
	r.until(func() error {
		if got := text(items(r.get(ownWebhook(r.name)), "webhooks")[0], "failurePolicy"); got != want {
			return fmt.Errorf("got failurePolicy %s, want %s", got, want)
		}
		return nil
	})
}

// patchWebhook does what the hook of ingress-nginx does.
func (r *rig) patchWebhook() {
	client := r.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	patch := `{"webhooks": [{"name": "a.example.com", "failurePolicy": "Fail", "clientConfig": {"caBundle": "YQ=="}}]}`
	_, err := client.Patch(r.Context(), r.name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{})
	must(r, err)
}

func aNewWebhookFailsOpenUntilItWorks(r *rig) {
	webhook := ownWebhook(r.name)
	r.assign(r.numbered(1, deployment, service, webhook), "has no caBundle")
	r.wantPolicy("Ignore")

	r.assign(r.numbered(2, unpullable, service, webhook), "ImagePullBackOff")
	r.patchWebhook()
	r.wantPolicy("Ignore")

	cold := r.numbered(3, deployment, service, webhook)
	cold.Run.Scales = []v1alpha1.Scale{{Workload: "Deployment.apps/webhook/web"}}
	r.restart()
	r.assign(cold, `"Ready"`)
	r.wantPolicy("Ignore")

	r.assign(r.numbered(3, deployment, service, webhook), `"Ready"`)
	r.wantPolicy("Fail")

	// A webhook that has worked stays strict.
	r.assign(r.numbered(4, unpullable, service, webhook), "ImagePullBackOff")
	r.wantPolicy("Fail")
}

func aWebhookGoesBeforeItsServer(r *rig) {
	webhook := ownWebhook(r.name)
	r.assign(r.numbered(1, deployment, service, webhook), "has no caBundle")
	r.patch(webhook, `metadata: {finalizers: [example.com/keep]}`)

	r.assign(assignment{Remove: true}, "must be deleted first")
	r.wantExisting(true, deployment, service)
	r.patch(webhook, `metadata: {finalizers: null}`)
	r.await(r.name, `"removed":true`)
}
