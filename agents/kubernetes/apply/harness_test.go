//go:build linux && e2e

package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	join "pentad.dev/pentad/agents/kubernetes/manifest"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/e2e-multicluster/kube"
	"pentad.dev/pentad/e2e-multicluster/kube/providers"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process"
)

func TestMain(m *testing.M) {
	klog.SetSlogLogger(slog.New(slog.DiscardHandler))
	os.Exit(providers.Run(m))
}

// member is a real cluster with the accounts and rights of the join manifest.
type member struct {
	providers.Cluster
	admin dynamic.Interface
	agent *rest.Config
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startMember(t testing.TB) *member {
	m := &member{Cluster: providers.Start(t, providers.New(t), kube.Spec{Name: "east"})[0]}
	at := process.Place{Region: "east", Center: "east-a"}
	all, err := join.Join(join.Config{Cluster: "east", Place: at, Image: "pentad", Deploy: true, Servers: []join.Server{{Name: "a", Place: at, GRPC: "127.0.0.1:1"}}})
	must(t, err)
	for document := range strings.SplitSeq(string(all), "\n---\n") {
		if kind := parse(t, document).GetKind(); kind == "Namespace" || kind == "ServiceAccount" || strings.Contains(kind, "Role") {
			must(t, m.Apply(t.Context(), document))
		}
	}
	token, err := m.CoreV1().ServiceAccounts(join.Namespace).CreateToken(t.Context(), join.Agent, &authenticationv1.TokenRequest{}, metav1.CreateOptions{})
	must(t, err)
	m.admin, m.agent = dynamic.NewForConfigOrDie(m.Config), rest.AnonymousClientConfig(m.Config)
	m.agent.BearerToken = token.Status.Token
	return m
}

// rig runs an Applier for one test. The test's namespace and its application have the same name.
type rig struct {
	testing.TB
	*member
	name     string
	applier  *Applier
	stop     func()
	orders   map[string]application.Order
	contents sync.Map
	reports  sync.Map
	// hang makes requests wait whose path contains this text.
	hang atomic.Pointer[string]
	// recheck replaces recheckEvery at the next restart, unless it is 0.
	recheck time.Duration

	mu       sync.Mutex
	requests []string
	started  []string
}

func newRig(t testing.TB, m *member, name string) *rig {
	r := &rig{TB: t, member: m, name: name, orders: map[string]application.Order{}, stop: func() {}}
	r.create("test", namespace(name), binding("RoleBinding", "edit", name))
	r.restart()
	t.Cleanup(func() { r.stop() })
	return r
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// restart replaces the Applier by one that has only the orders.
func (r *rig) restart() {
	r.stop()
	r.reports.Clear()
	config := rest.CopyConfig(r.agent)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return roundTripper(func(q *http.Request) (*http.Response, error) {
			method := q.Method
			if q.URL.Query().Has("dryRun") {
				method = "DRY"
			}
			r.mu.Lock()
			r.requests = append(r.requests, method+" "+q.URL.Path)
			r.noteStart(q)
			r.mu.Unlock()
			for h := r.hang.Load(); h != nil && strings.Contains(q.URL.Path, *h) && q.Context().Err() == nil; h = r.hang.Load() {
				time.Sleep(50 * time.Millisecond)
			}
			response, err := next.RoundTrip(q)
			if err == nil && q.Method != http.MethodPost && strings.Contains(q.URL.Path, "/secrets") && response.StatusCode < 400 {
				r.Errorf("the agent has got a Secret: %s %s", q.Method, q.URL)
			}
			return response, err
		})
	})
	a, err := New(Config{
		REST: config, Namespace: join.Namespace,
		Content: func(_ context.Context, _, digest string) (manifest.Content, error) {
			if c, ok := r.contents.Load(digest); ok {
				return c.(manifest.Content), nil
			}
			return manifest.Content{}, errors.New("no server answers")
		},
		Report: func(key string, report *application.Report) { r.reports.Store(key, report) },
	})
	must(r, err)
	a.recheckEvery = cmp.Or(r.recheck, a.recheckEvery)
	for key, order := range r.orders {
		a.Set(key, &order)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = a.Run(ctx) })
	r.applier, r.stop = a, func() { cancel(); running.Wait() }
}

// writes returns the writes and dry runs since the last call, each with its resource.
func (r *rig) writes() (writes []string) {
	r.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, request := range r.requests {
		method, path, _ := strings.Cut(request, " ")
		if strings.Contains(path, "/secrets") && method != "DRY" {
			r.Errorf("the agent has touched a Secret: %s", request)
		}
		if _, rest, ok := strings.Cut(path, "/"+r.name+"/"); ok {
			path, _, _ = strings.Cut(rest, "/")
		} else if strings.Contains(path, join.Namespace) {
			path = "inventory"
		}
		if method != http.MethodGet {
			writes = append(writes, method+" "+path)
		}
	}
	r.requests = nil
	return writes
}

func (r *rig) wantWrites(want ...string) {
	r.Helper()
	if got := r.writes(); !slices.Equal(got, want) {
		r.Errorf("got the writes %q, want %q", got, want)
	}
}

// wantQuietRestart checks that a new agent finds the application ready without a write, and with only these dry runs.
func (r *rig) wantQuietRestart(dryRuns ...string) {
	r.Helper()
	r.stop()
	r.writes()
	r.restart()
	r.await(r.name, `"run":{"health":"Ready"`)
	r.wantWrites(dryRuns...)
}

func (r *rig) object(document string) *unstructured.Unstructured {
	u := parse(r, document)
	if kind := u.GetKind(); u.GetNamespace() == "" && !strings.HasPrefix(kind, "Cluster") && !strings.HasPrefix(kind, "Validating") &&
		kind != "Namespace" && kind != "CustomResourceDefinition" && kind != "PersistentVolume" && !strings.HasSuffix(kind, "Class") {
		u.SetNamespace(r.name)
	}
	return u
}

func (r *rig) release(documents ...string) *v1alpha1.Variant {
	var c manifest.Content
	for _, document := range documents {
		raw, err := r.object(document).MarshalJSON()
		must(r, err)
		c.Resources = append(c.Resources, runtime.RawExtension{Raw: raw})
	}
	r.contents.Store(c.Digest(), c)
	return &v1alpha1.Variant{ReleaseRef: v1alpha1.ReleaseRef{Digest: c.Digest()}}
}

func (r *rig) set(key string, order application.Order) {
	r.orders[key] = order
	r.applier.Set(key, &order)
}

// assign changes the order of the test's application, and awaits its report.
func (r *rig) assign(a v1alpha1.Assignment, want ...string) *application.Report {
	r.Helper()
	order := r.orders[r.name]
	order.UID, order.Assignment = "first", a
	r.set(r.name, order)
	return r.await(r.name, want...)
}

func (r *rig) run(documents ...string) *application.Report {
	r.Helper()
	return r.assign(v1alpha1.Assignment{Run: r.release(documents...)}, `"Ready"`)
}

func (r *rig) report(key string) *application.Report {
	value, _ := r.reports.Load(key)
	report, _ := value.(*application.Report)
	return report
}

// await waits for a report about the present order whose JSON, without digests, contains all texts.
func (r *rig) await(key string, want ...string) (report *application.Report) {
	r.Helper()
	r.until(func() error {
		report = r.report(key)
		encoded, _ := json.Marshal(report)
		got := string(encoded)
		for digest := range r.contents.Range {
			got = strings.ReplaceAll(got, fmt.Sprintf(`"digest":%q,`, digest), "")
		}
		order, ordered := r.orders[key]
		if report == nil || ordered && report.Order != order.Hash() || slices.ContainsFunc(want, func(s string) bool { return !strings.Contains(got, s) }) {
			return fmt.Errorf("got the report %s, want %q", got, want)
		}
		return nil
	})
	return report
}

func (r *rig) until(f func() error) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), 2*time.Minute)
	defer cancel()
	must(r, kube.Until(ctx, f))
}

func clientOf(c dynamic.Interface, u *unstructured.Unstructured) dynamic.ResourceInterface {
	resource, _ := meta.UnsafeGuessKindToResource(u.GroupVersionKind())
	return c.Resource(resource).Namespace(u.GetNamespace())
}

func (r *rig) create(by string, documents ...string) {
	r.Helper()
	for _, document := range documents {
		u := r.object(document)
		_, err := clientOf(r.admin, u).Create(r.Context(), u, metav1.CreateOptions{FieldManager: by})
		must(r, err)
	}
}

func (r *rig) patch(document, patch string, subresource ...string) {
	r.Helper()
	u := r.object(document)
	body, _ := json.Marshal(parse(r, patch).Object)
	_, err := clientOf(r.admin, u).Patch(r.Context(), u.GetName(), types.MergePatchType, body, metav1.PatchOptions{FieldManager: "rival"}, subresource...)
	must(r, err)
}

func (r *rig) delete(document string) {
	r.Helper()
	u := r.object(document)
	must(r, clientOf(r.admin, u).Delete(r.Context(), u.GetName(), metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}))
}

// get returns the live version of an object, or nil.
func (r *rig) get(document string) *unstructured.Unstructured {
	r.Helper()
	u := r.object(document)
	live, err := clientOf(r.admin, u).Get(r.Context(), u.GetName(), metav1.GetOptions{})
	must(r, ignoreNotFound(err))
	return live
}

// awaitField waits until a field prints as want.
func (r *rig) awaitField(document string, want any, path ...string) {
	r.Helper()
	r.until(func() error {
		if got := field(r.get(document), path...); fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("%s: %s is %v, want %v", manifest.ID(r.object(document)), path, got, want)
		}
		return nil
	})
}

func (r *rig) wantExisting(want bool, documents ...string) {
	r.Helper()
	for _, document := range documents {
		if got := r.get(document) != nil; got != want {
			r.Errorf("%s exists: %t, want %t", manifest.ID(r.object(document)), got, want)
		}
	}
}

func namespace(name string) string {
	return `{apiVersion: v1, kind: Namespace, metadata: {name: ` + name + `}}`
}

func binding(kind, role, namespace string) string {
	return fmt.Sprintf(`{apiVersion: rbac.authorization.k8s.io/v1, kind: %s, metadata: {name: %[2]s-%[3]s},
roleRef: {kind: ClusterRole, name: %[2]s}, subjects: [{kind: ServiceAccount, name: pentad-deployer, namespace: %[3]s}]}`, kind, role, namespace)
}

func configMap(name, value string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {key: %q}}`, name, value)
}

const (
	service = `{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{name: a, port: 53}, {name: b, port: 53, protocol: UDP}]}}`
	account = `{apiVersion: v1, kind: ServiceAccount, metadata: {name: web}}`
	secret  = `{apiVersion: v1, kind: Secret, metadata: {name: password}}`
	claim   = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`
)
