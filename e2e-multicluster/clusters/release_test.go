//go:build linux && e2e

package clusters

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/estate"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/process"
)

// releasing is an estate with the Application orders, which a gRPC client in each cluster calls through xDS.
type releasing struct {
	*deploying
	*callers
	ledgers map[string]*ledger
	// first is the cluster of the first step. last has an override, and is cut off.
	first, last string
	// version is what the last good release answers.
	version string
}

// One Application goes through good and bad releases in five clusters, while parts of the estate fail. PENTAD_CLUSTERS=2 is quicker.
func TestReleases(t *testing.T) {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("PENTAD_CLUSTERS"), "5"))
	if err != nil || n < 2 || n > 5 {
		t.Fatal("PENTAD_CLUSTERS must be between 2 and 5")
	}
	places := estate.Places()[:n]
	r := &releasing{deploying: deploy(t, min(3, n), places...), ledgers: map[string]*ledger{}, first: places[0].Center, last: places[n-1].Center}
	r.loadShop()
	for _, c := range r.clusters {
		r.ledgers[c.Name()] = r.startLedger(c)
	}
	r.hub("", "label clusters --all tier=shop")
	r.pentad("backup --file " + r.Path("empty.backup"))
	r.firstRelease()
	r.pentad("backup --file " + r.Path("old.backup"))
	r.startCalls(places)
	defer r.callers.end()

	r.phase("good", r.goodRelease)
	r.phase("bad", r.badRelease)
	r.phase("unready", r.unreadyRelease)
	r.phase("pull", r.missingImage)
	r.phase("kills", r.kills)
	r.phase("cut", r.cutOff)
	r.phase("typo", r.mistypedLabel)
	r.phase("restore", r.restores)
	r.phase("undo", r.undoDeletion)
	r.callers.end()
	r.step("delete", r.deleteNow)
}

// ordersObjects returns a release whose pods answer with its version, and exit at once on SIGTERM. Each version has a new image to pull.
// edits are pairs of an old and a new text.
func ordersObjects(version string, edits ...string) string {
	return strings.NewReplacer(edits...).Replace(fmt.Sprintf(`
apiVersion: v1
kind: ConfigMap
metadata: {name: orders, labels: {app: orders}}
data: {CLUSTER: %[1]s, ABRUPT: "yes"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: orders, labels: {app: orders}}
spec:
  replicas: 2
  revisionHistoryLimit: 20
  selector: {matchLabels: {app: orders}}
  template:
    metadata: {labels: {app: orders}}
    spec:
      initContainers: [{name: setup, image: "pentad.test/setup:%[1]s", command: ["true"]}]
      containers:
      - name: shop
        image: %[2]s
        args: [serve]
        envFrom: [{configMapRef: {name: orders}}]
        readinessProbe: {httpGet: {port: 8080, path: /}, periodSeconds: 1, timeoutSeconds: 5}
---
apiVersion: v1
kind: Service
metadata: {name: orders, labels: {app: orders}}
spec:
  selector: {app: orders}
  ports: [{name: grpc, port: 9000}]
`, version, shopImage))
}

// plan declares all but the resources. edits are pairs of an old and a new text.
func (r *releasing) plan(edits ...string) {
	r.Helper()
	r.declare("orders", strings.NewReplacer(edits...).Replace(fmt.Sprintf(`
placement: {clusters: {matchLabels: {tier: shop}}}
overrides:
- in: {names: [%s]}
  target: {kind: Deployment, name: orders}
  patch: [{op: add, path: /spec/template/metadata/labels/overridden, value: "yes"}]
rollout:
  steps:
  - {in: {names: [%s]}, traffic: [50], soak: 2s}
  - {in: {}, approval: false}
  checks: [{maxErrorPercent: 10}]
  deadline: 10m`, r.last, r.first)))
}

// noChecks edits the plan for a release that needn't wait for load reports.
var noChecks = []string{"checks: [{maxErrorPercent: 10}]", ""}

// updatedOnce is what one release does to a cluster.
var updatedOnce = changes{"ConfigMap changed": 1, "Deployment changed": 1, "ReplicaSet created": 1, "Pod created": 2, "Pod deleted": 2}

// oneCanary is a canary of one pod, from its start to its end.
var oneCanary = changes{
	"canary ConfigMap created": 1, "canary Deployment created": 1, "canary ReplicaSet created": 1, "canary Pod created": 1,
	"canary ConfigMap deleted": 1, "canary Deployment deleted": 1, "canary ReplicaSet deleted": 1, "canary Pod deleted": 1,
}

// changed waits until exactly this has happened in the first cluster, and in each other one, since the last call.
func (r *releasing) changed(first, others changes) {
	r.Helper()
	r.changedIn(r.first, first)
	for _, c := range r.clusters[1:] {
		r.changedIn(c.Name(), others)
	}
}

func (r *releasing) changedIn(cluster string, want changes) {
	r.Helper()
	if err := kube.Until(r.within(), func() error { return r.ledgers[cluster].take(want) }); err != nil {
		r.Fatalf("cluster %s: %v", cluster, err)
	}
}

func (r *releasing) startCalls(places []process.Place) {
	var all []*caller
	for _, p := range places {
		files := map[string]string{"bootstrap.json": r.bootstrap(p.Center+"-client", p, relayService, podFiles)}
		r.must(r.cluster(p.Center).Apply(r.within(), certified(p.Center, grpcClient, fmt.Sprintf(grpcContainer, shopImage), files)))
	}
	r.must(r.each(func(ctx context.Context, c providers.Cluster) error {
		return c.WaitDeployment(ctx, "default", "grpc-client")
	}))
	for _, c := range r.clusters {
		address, err := pod(r.within(), c, grpcClient)
		r.must(err)
		for range 2 {
			all = append(all, &caller{name: c.Name(), center: c.Name(), app: grpcClient, target: overGRPC, address: address})
		}
	}
	r.callers = startCallers(all)
	r.answers(r.version, r.all)
}

// answers waits until one version answers all calls of some clients.
func (r *releasing) answers(version string, some []*caller) {
	r.Helper()
	for _, c := range some {
		c.expect([]string{version})
	}
	r.must(kube.Until(r.within(), func() error { return settled(some) }))
}

// phase runs a step, after which the last good release must answer everywhere. It also judges the calls of that time.
func (r *releasing) phase(name string, run func()) {
	r.Helper()
	r.step(name, func() {
		r.Begin(name, time.Now())
		run()
		r.answers(r.version, r.all)
		ended := time.Now()
		r.must(kube.Until(r.within(), func() error { return r.completed(ended) }))
		r.changed(nil, nil)
		for _, c := range r.clusters {
			seen, most := r.Seen(c.Name(), name, ended), 0
			switch {
			case name == "bad" && c.Name() == r.first:
				most = seen.Failed
			case name == "kills": // the catalog can't follow pods that end while their agent or API server is down
				most = accepted(seen)
			}
			r.Logf("%s: the client in %s got %v, and %d calls failed (%v)", name, c.Name(), seen.Answers, seen.Failed, seen.Err)
			if seen.Failed > most || seen.Down {
				r.Errorf("%s: %d calls in %s failed, want at most %d (the client was down: %t)", name, seen.Failed, c.Name(), most, seen.Down)
			}
		}
	})
}

// has logs the output of a command, which must match a regular expression.
func (r *releasing) has(out, want string) {
	r.Helper()
	r.Log("\n" + out)
	if !regexp.MustCompile(want).MatchString(out) {
		r.Errorf("this output doesn't match %s", want)
	}
}

func (r *releasing) firstRelease() {
	r.version = "first"
	r.plan(noChecks...)
	r.release("orders", ordersObjects(r.version))
	r.has(r.pentad("app wait orders --timeout 3m"), "RolledOut: release 1 is ready")
	r.hub("", "wait --for=condition=Ready app/orders")
	created := changes{"ConfigMap created": 1, "Service created": 1, "Deployment created": 1, "ReplicaSet created": 1, "Pod created": 2}
	r.changed(created, created)
	r.prints("app list", fmt.Sprintf(`orders +RolledOut +#1 +%d/%[1]d( +#1 2/2){%[1]d}`, len(r.clusters)))
	r.has(r.member(r.last, "", "get pods -l overridden -o name"), `^(pod/orders-.*\n){2}$`)
	r.has(r.member(r.first, "", "get pods -l overridden -o name"), `^$`)
}

func (r *releasing) goodRelease() {
	r.plan("[50]", "[50, 100]", "approval: false", "approval: true")
	diff, _ := r.tryPentad(r.pack("orders", ordersObjects("good")), "app diff -f -")
	r.has(diff, `(?s)- +CLUSTER: first.*\+ +CLUSTER: good`)
	r.release("orders", ordersObjects("good"))
	r.prints("app show orders", `#2 at 50 %`)
	r.prints("app show orders", `#2 at 100 %`)
	r.answers("good", r.in(r.first))
	r.until("orders", "waiting for approval", func(s *v1alpha1.ApplicationStatus) bool {
		return s.Rollout != nil && s.Rollout.Activity == "AwaitingApproval"
	})
	r.answers(r.version, r.in(r.last))
	r.has(r.pentad("app show orders"), "pentad app approve orders")
	r.changed(updatedOnce.and(oneCanary).and(changes{"canary Deployment changed": 1, "canary Pod created": 1, "canary Pod deleted": 1}), nil)
	r.has(r.pentad("app approve orders --release 2"), "RollingOut")
	r.has(r.pentad("app wait orders --timeout 3m"), "release 2 is ready")
	r.changed(nil, updatedOnce)
	r.version = "good"
}

// takenBack waits until the newest release is Bad for a reason, and all clusters have returned.
func (r *releasing) takenBack(why string) {
	r.Helper()
	out, err := r.tryPentad("", "app wait orders --timeout 3m")
	if r.has(out, "is Bad: .*"+why); err == nil {
		r.Fatal("pentad app wait has succeeded for a bad release")
	}
	r.until("orders", "rolled back", func(s *v1alpha1.ApplicationStatus) bool { return s.Phase == v1alpha1.ApplicationRolledBack })
	r.has(r.pentad("app show orders"), "the clusters run release")
}

func (r *releasing) badRelease() {
	r.plan()
	r.release("orders", ordersObjects("bad", "ABRUPT:", `BROKEN: "yes", ABRUPT:`))
	r.takenBack("a check has failed")
	r.changed(oneCanary, nil)
	r.has(r.hub("", "get releases"), "Bad")
}

// unreadyRelease has no canary, so the Deployment itself must return.
func (r *releasing) unreadyRelease() {
	r.plan("traffic: [50], ", "")
	r.release("orders", ordersObjects("unready", "port: 8080", "port: 8081"))
	r.changed(changes{"ConfigMap changed": 1, "Deployment changed": 1, "ReplicaSet created": 1, "Pod created": 1}, nil)
	r.plan("10m", "10s")
	r.takenBack("not ready within 10s")
	r.changed(changes{"ConfigMap changed": 1, "Deployment changed": 1, "Pod deleted": 1}, nil)
}

func (r *releasing) missingImage() {
	r.plan("10m", "10s")
	r.release("orders", ordersObjects("missing", "pentad.test/setup", "registry.invalid/setup"))
	r.prints("app show orders", `(?s)Paused.*registry.invalid/setup`)
	r.has(r.pentad("app show orders"), "pentad app resume orders")
	r.release("orders", ordersObjects(r.version))
	r.wait("orders")
	r.matches(`^(pod/(orders|grpc).*\n)*$`, func(context.Context) (string, error) { return r.member(r.first, "", "get pods -o name"), nil })
}
