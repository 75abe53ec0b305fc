//go:build linux && e2e

package clusters

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/keeper/link"
)

// injectedIn names the only cluster, and its center.
const injectedIn = "sidecars"

// databaseSays is all that the test's database does.
const databaseSays = "this is the primary"

const estateForInjection = `
apiVersion: pentad.dev/v1alpha1
kind: Store
metadata: {name: orders-rz01}
spec:
  primary: sidecars
  members: [{center: sidecars, cluster: sidecars, mysql: {address: "%s", keeper: "%s"}}]
---
apiVersion: pentad.dev/v1alpha1
kind: Unitization
metadata: {name: users}
spec:
  shards: 2
  key: {header: x-user-id, function: Modulo}
  guard: true
  hold: {timeout: 1m0s}
  services: [{name: orders.default}, {name: ledger.default}, {name: carts.default}]
  units: [{name: rz01, store: orders-rz01, shards: [{from: 0, to: 1}], cells: [{center: sidecars}]}]
`

// restricted has what Pod Security's level restricted asks of the test's own containers.
const restricted = `image: "` + shopImage + `", securityContext: {runAsNonRoot: true, runAsUser: 1000, allowPrivilegeEscalation: false, ` +
	`capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}`

// shopCommand is where kube.WriteImage puts this test's program.
func shopCommand() string {
	program, _ := os.Executable()
	return "/" + filepath.Base(program)
}

// injectedServer returns a Deployment and its Service. An injected server exits at once on SIGTERM, and reads its store
// in an init container.
func injectedServer(name, annotations string) string {
	env, before := "", ""
	if annotations != "" {
		env, before = `{name: ABRUPT, value: "1"}`, `{name: migrate, args: [query], `+restricted+`}`
	}

	return fmt.Sprintf(`
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, annotations: {%[2]s}}
spec:
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      initContainers: [%[3]s]
      containers:
      - {name: main, command: [%[4]s], args: [serve], env: [%[5]s], ports: [{name: http, containerPort: 8080}],
         readinessProbe: {httpGet: {port: http}, periodSeconds: 1, timeoutSeconds: 5}, %[6]s}
---
apiVersion: v1
kind: Service
metadata: {name: %[1]s}
spec: {selector: {app: %[1]s}, ports: [{name: http, port: 80, targetPort: 8080}]}
`, name, annotations, before, shopCommand(), env, restricted)
}

const injectedByDefault = `pentad.dev/inject: "true"`

// injecting is an estate with one unit in one cluster of real kubelets. The unit's store runs in the test's process.
type injecting struct{ *deploying }

// openMember is a keeper whose database is the primary. Sidecars call only Role.
type openMember struct{ link.Keeper }

func (openMember) Role() (link.Role, <-chan struct{}) { return link.Role{Open: true, Token: 1}, nil }

func newInjecting(t testing.TB) injecting {
	if os.Getenv("PENTAD_E2E_PROVIDER") != "kind" {
		t.Skip("only a real kubelet runs native sidecars, and gives a container its own processes: make e2e-kind PARTS=applications")
	}

	d := injecting{deploy(t, 1, process.Place{Region: "hangzhou", Center: injectedIn})}
	d.loadShop()
	database, keeper := d.startStore()
	d.hub(fmt.Sprintf(estateForInjection, database, keeper), "apply --server-side -f -")
	d.hub("", `patch cluster `+injectedIn+` --type merge -p `+
		`{"spec":{"workloads":[{"namespace":"default","serviceAccount":"default","unitizations":["users"]}]}}`)
	d.kubectlHere("label namespace default pod-security.kubernetes.io/enforce=restricted")

	t.Cleanup(func() {
		if t.Failed() {
			d.explainPods()
		}
	})
	return d
}

func (d injecting) startStore() (database, keeper net.Addr) {
	listen := func() net.Listener {
		listener, err := net.Listen("tcp", net.JoinHostPort(d.machine().String(), "0"))
		d.must(err)
		context.AfterFunc(d.Context(), func() { _ = listener.Close() })
		return listener
	}
	forClients, forSidecars := listen(), listen()

	files, err := d.Issue(identity.RoleWorkload, link.Name("orders-rz01", injectedIn))
	d.must(err)
	own, err := identity.Load(files)
	d.must(err)
	server, err := link.NewServer(link.ServerConfig{
		Store: "orders-rz01", Member: injectedIn, Agent: "none", Identity: own, Keeper: openMember{}, Log: slog.New(slog.DiscardHandler),
	})
	d.must(err)

	var running sync.WaitGroup
	d.Cleanup(running.Wait)
	running.Go(func() { _ = server.Serve(d.Context(), forSidecars) })
	running.Go(func() {
		for conn, err := forClients.Accept(); err == nil; conn, err = forClients.Accept() {
			_, _ = io.WriteString(conn, databaseSays)
			_ = conn.Close()
		}
	})
	return forClients.Addr(), forSidecars.Addr()
}

func (d injecting) kubectlHere(args string) string {
	d.Helper()
	return d.member(injectedIn, "", args)
}

func (d injecting) injected(objects string) string {
	d.Helper()
	out, _ := d.pipe(objects, d.Path("pentad"), "inject", "--cluster", injectedIn, "--kubeconfig", d.kubeconfig,
		"--sidecar-image", pentadImage, "--envoy-image", envoyImage)
	return out
}

func (d injecting) apply(objects string) {
	d.Helper()
	d.member(injectedIn, d.injected(objects), "apply -f -")
}

// settles waits until a Deployment's rollout has ended, and its old pods are gone.
func (d injecting) settles(deployment, app string) (pod corev1.Pod) {
	d.Helper()
	d.must(d.cluster(injectedIn).WaitDeployment(d.within(), "default", deployment))
	d.must(kube.Until(d.within(), func() error {
		pods, err := d.cluster(injectedIn).CoreV1().Pods("default").List(d.Context(), metav1.ListOptions{LabelSelector: "app=" + app})
		if err != nil || len(pods.Items) != 1 {
			return fmt.Errorf("%s doesn't have exactly one pod: %w", app, err)
		}
		pod = pods.Items[0]
		return nil
	}))
	return pod
}

func (d injecting) explainPods() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	pods := d.cluster(injectedIn).CoreV1().Pods("default")
	list, err := pods.List(ctx, metav1.ListOptions{})
	if err != nil {
		return
	}
	for _, pod := range list.Items {
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			text, _ := pods.GetLogs(pod.Name, &corev1.PodLogOptions{Container: c.Name, TailLines: new(int64(20))}).DoRaw(ctx)
			d.Logf("%s, %s: ready %t, %d restarts, %v\n%s", pod.Name, c.Name, c.Ready, c.RestartCount, c.State.Waiting, text)
		}
	}
}

func fetch(ctx context.Context, url string) (status int, body string, err error) {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// writer starts a pod that writes to a Service. Its result returns how many writes have failed since the last call, with new connections
// and with one that stays open.
func (d injecting) writer(service string) (failed func() (fresh, kept int)) {
	name := service + "-writer"
	d.member(injectedIn, fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s}, spec: {containers: [{name: main, `+
		`args: [write, "http://%s/"], readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}, %s}]}}`,
		name, service, restricted), "apply -f -")
	d.must(d.cluster(injectedIn).WaitPod(d.within(), "default", name))
	url := "http://" + net.JoinHostPort(d.kubectlHere("get pod "+name+" -o jsonpath={.status.podIP}"), httpPort)

	var sent, fresh, kept int
	failed = func() (int, int) {
		sentBefore, freshBefore, keptBefore := sent, fresh, kept
		d.must(kube.Until(d.within(), func() error {
			_, text, err := fetch(d.Context(), url)
			if _, _ = fmt.Sscan(text, &sent, &fresh, &kept); sent < sentBefore+20 {
				return errors.Join(err, errors.New("too few writes have ended"))
			}
			return nil
		}))
		d.Logf("%s: %d writes", name, sent-sentBefore)
		return fresh - freshBefore, kept - keptBefore
	}
	failed()
	return failed
}

// TestInjection follows docs/guides/applications/inject.md.
func TestInjection(t *testing.T) {
	d := newInjecting(t)
	d.step("service", d.turnOnAndOff)
	d.step("single", d.handOver)
	d.step("jobs", d.runJobs)
	d.step("envoy", d.callThroughEnvoy)
	d.step("start", func() { d.measureStarts(3, func(seconds float64, unit string) { t.Logf("%.2f %s", seconds, unit) }) })
}

func (d injecting) turnOnAndOff() {
	d.apply(injectedServer("orders", ""))
	d.settles("orders", "orders")
	failed := d.writer("orders")

	// A pod without the sidecar breaks the connections that it still has when it exits.
	d.apply(injectedServer("orders", injectedByDefault))
	d.must(d.cluster(injectedIn).WaitDeployment(d.within(), "default", "orders-rz01"))
	d.kubectlHere("delete deployment orders")
	pod := d.settles("orders-rz01", "orders")
	if fresh, _ := failed(); fresh > 0 {
		d.Errorf("%d writes have failed while injection was turned on", fresh)
	}

	d.sameLines("the init container's log", d.kubectlHere("logs -c migrate "+pod.Name), databaseSays)
	d.prints("service show orders.default", `15500`)
	if status, text, err := fetch(d.Context(), "http://"+net.JoinHostPort(pod.Status.PodIP, "15500")); status != http.StatusBadRequest {
		d.Errorf("a write without a shard has got %d %s %v", status, text, err)
	}

	d.kubectlHere("rollout restart deployment orders-rz01")
	d.settles("orders-rz01", "orders")
	if fresh, kept := failed(); fresh+kept > 0 {
		d.Errorf("%d and %d writes have failed while a pod was replaced", fresh, kept)
	}

	d.apply(injectedServer("orders", ""))
	d.must(d.cluster(injectedIn).WaitDeployment(d.within(), "default", "orders"))
	d.kubectlHere("delete deployment orders-rz01")
	d.settles("orders", "orders")
	if fresh, kept := failed(); fresh+kept > 0 {
		d.Logf("%d and %d writes have failed while injection was turned off", fresh, kept)
	}
	d.kubectlHere("delete pod/orders-writer deployment/orders --wait=false")
}

func (d injecting) handOver() {
	d.apply(injectedServer("ledger", injectedByDefault+", pentad.dev/run: single"))
	d.settles("ledger-rz01", "ledger")
	failed := d.writer("ledger")

	d.kubectlHere("rollout restart deployment ledger-rz01")
	pod := d.settles("ledger-rz01", "ledger")
	d.prints("job list", `default.deployment.ledger +Running +`+pod.Name+` .* never`)
	d.must(kube.Until(d.within(), func() error {
		if out := d.pentad("service show ledger.default -o json"); !strings.Contains(out, "wrapped") || strings.Contains(out, "not-serving") {
			return fmt.Errorf("the catalog doesn't say that the program serves: %s", out)
		}
		return nil
	}))
	if fresh, kept := failed(); fresh+kept > 0 {
		d.Errorf("%d and %d writes have failed during the handover", fresh, kept)
	}
	d.kubectlHere("delete pod/ledger-writer deployment/ledger-rz01 --wait=false")
}

func (d injecting) runJobs() {
	job := fmt.Sprintf(`{backoffLimit: 0, template: {spec: {restartPolicy: Never, containers: [{name: main, command: [%s, query], %s}]}}}`,
		shopCommand(), restricted)
	d.apply(fmt.Sprintf(`
{apiVersion: batch/v1, kind: CronJob, metadata: {name: invoices, annotations: {%[1]s}},
 spec: {schedule: "@yearly", suspend: true, jobTemplate: {spec: %[2]s}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, annotations: {%[1]s, pentad.dev/run: single}}, spec: %[2]s}
`, injectedByDefault, job))

	for _, name := range []string{"migrate-rz01", "first", "second"} {
		if name != "migrate-rz01" {
			d.kubectlHere("create job " + name + " --from cronjob/invoices-rz01")
		}
		d.kubectlHere("wait --for condition=Complete --timeout 300s job/" + name)
		if log := d.kubectlHere("logs -c main job/" + name); !strings.Contains(log, databaseSays) {
			d.Errorf("the job %s has not reached its store:\n%s", name, log)
		}
	}
	d.prints("job list", `default.cronjob.invoices +Idle +`+injectedIn)
}

// callThroughEnvoy lets a pod call its own service, whose access rules admit only the cell.
func (d injecting) callThroughEnvoy() {
	envoy := os.Getenv("PENTAD_ENVOY")
	if envoy == "" {
		d.Fatal("PENTAD_ENVOY must name the executable of Envoy: make e2e-kind sets it")
	}
	archive := filepath.Join(d.TempDir(), "envoy.tar")
	d.must(kube.WriteImage(archive, envoyImage, envoy))
	d.must(d.cluster(injectedIn).Load(d.within(), archive))

	d.hub(`{apiVersion: pentad.dev/v1alpha1, kind: ServicePolicy, metadata: {name: carts}, spec: {service: carts.default, `+
		`access: {mode: Enforce, allow: [{callers: [workload/cell/rz01.`+injectedIn+`]}]}}}`, "apply --server-side -f -")
	objects := injectedServer("carts", injectedByDefault+", pentad.dev/envoy: access")
	d.apply(strings.Replace(objects, "env: [", `env: [{name: http_proxy, value: "http://127.0.0.1:15001"}, `, 1))
	pod := d.settles("carts-rz01", "carts")

	d.must(kube.Until(d.within(), func() error {
		_, err := d.kubectl(d.cluster(injectedIn).Kubeconfig(), "",
			"exec", pod.Name, "-c", "main", "--", shopCommand(), "write-once", "http://carts.default/")
		return err
	}))
	if status, text, _ := fetch(d.Context(), "http://"+net.JoinHostPort(pod.Status.PodIP, "15500")); status != http.StatusForbidden {
		d.Errorf("a caller without a certificate has got %d %s", status, text)
	}
	d.kubectlHere("delete deployment carts-rz01 --wait=false")
}

// measureStarts reports the median time from the creation of a pod until it is Ready: without the sidecar, with it, and with
// the wrapper too.
func (d injecting) measureStarts(rounds int, report func(seconds float64, unit string)) {
	sorts := []struct{ name, annotations string }{
		{"bare", ""}, {"injected", injectedByDefault}, {"wrapped", injectedByDefault + ", pentad.dev/run: active"},
	}
	took := map[string][]float64{}

	for range rounds {
		for _, sort := range sorts {
			pod := d.injected(fmt.Sprintf(`
{apiVersion: v1, kind: Pod, metadata: {name: timed, labels: {app: timed}, annotations: {%s}},
 spec: {containers: [{name: main, command: [%s, serve], readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1}, %s}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: timed}, spec: {selector: {app: timed}, ports: [{port: 8080}]}}
`, sort.annotations, shopCommand(), restricted))

			took[sort.name] = append(took[sort.name], d.timeUntilReady(pod).Seconds())
			d.kubectlHere("delete pod -l app=timed --grace-period 1")
		}
	}

	for _, sort := range sorts {
		slices.Sort(took[sort.name])
		report(took[sort.name][rounds/2], "s/"+sort.name)
	}
}

func (d injecting) timeUntilReady(objects string) time.Duration {
	c := d.cluster(injectedIn)
	watch, err := c.CoreV1().Pods("default").Watch(d.within(), metav1.ListOptions{LabelSelector: "app=timed"})
	d.must(err)
	defer watch.Stop()
	d.must(c.Apply(d.within(), objects))

	began := time.Now()
	for event := range watch.ResultChan() {
		if pod, ok := event.Object.(*corev1.Pod); ok && kube.Ready(pod) {
			return time.Since(began)
		}
	}
	d.Fatal("the pod has not become ready")
	return 0
}

// An injected pod should be ready at most 2 s later than a bare one. Give the number of rounds as in -benchtime 9x.
func BenchmarkInjectedStart(b *testing.B) {
	d, rounds := newInjecting(b), 0
	for b.Loop() {
		rounds++
	}
	d.measureStarts(rounds, b.ReportMetric)
}
