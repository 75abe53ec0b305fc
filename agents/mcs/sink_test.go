package mcs

import (
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/cache"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/imports/importstest"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/internal/foundation/await"
)

// cluster is a Kubernetes cluster whose API server is client-go's fake.
type cluster struct {
	*testing.T
	core    *fake.Clientset
	imports *mcsfake.Clientset
	writer  *imports.Writer
	active  atomic.Bool
	// refuses, if set, is what requests that write get.
	refuses atomic.Pointer[apierrors.StatusError]
	// admit, if set, decides about each object that is created.
	admit atomic.Pointer[func(runtime.Object) error]

	mu sync.Mutex
	// services are what the catalog has.
	services map[cache.ObjectName]*catalog.Service
}

func newCluster(t *testing.T, namespaces ...string) *cluster {
	c := &cluster{T: t, core: fake.NewClientset(), imports: mcsfake.NewSimpleClientset(), services: map[cache.ObjectName]*catalog.Service{}}
	for _, name := range namespaces {
		check(t, c.core.Tracker().Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}))
	}
	refuse := func(a clienttesting.Action) (bool, runtime.Object, error) {
		if err := c.refuses.Load(); err != nil && !slices.Contains([]string{"get", "list", "watch"}, a.GetVerb()) {
			return true, nil, err
		}
		if admit := c.admit.Load(); admit != nil && a.GetVerb() == "create" {
			err := (*admit)(a.(clienttesting.CreateAction).GetObject())
			return err != nil, nil, err
		}
		return false, nil, nil
	}
	c.core.PrependReactor("create", "services", func(a clienttesting.Action) (bool, runtime.Object, error) {
		service := a.(clienttesting.CreateAction).GetObject().(*corev1.Service)
		service.Spec.ClusterIPs, service.Spec.IPFamilies = []string{"10.96.0.7"}, []corev1.IPFamily{corev1.IPv4Protocol}
		return false, nil, nil
	})
	c.core.PrependReactor("*", "*", refuse)
	c.imports.PrependReactor("*", "*", refuse)
	connection := kubernetes.NewConnection(c.core, c.imports, metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme()), slog.New(slog.DiscardHandler))
	c.active.Store(true)
	c.writer = imports.NewWriter(connection, NewSink(connection), c, c.active.Load, slog.New(slog.DiscardHandler))
	var running sync.WaitGroup
	running.Go(func() { _ = connection.Run(t.Context()) })
	running.Go(func() { _ = c.writer.Run(t.Context()) })
	t.Cleanup(running.Wait)
	c.eventually("the informers have synced", func() bool { return connection.Ready() == nil })
	return c
}

func (c *cluster) Names() []cache.ObjectName {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Keys(c.services))
}

func (c *cluster) Offer(at cache.ObjectName, _ *corev1.Namespace) (imports.Offer, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return imports.Offer{View: importstest.View(""), Service: c.services[at], Withdrawn: always}, true
}

// exports has the catalog say that some clusters export a service; none: it is gone.
func (c *cluster) exports(name string, clusters ...string) {
	c.Helper()
	at, _ := imports.ObjectName(name)
	c.mu.Lock()
	delete(c.services, at)
	if len(clusters) > 0 {
		c.services[at] = importstest.Plain(clusters...).Service(c.T, name)
	}
	c.mu.Unlock()
	c.writer.Changed(at)
}

// has returns what there is in a namespace.
func (c *cluster) has(namespace string) string {
	c.Helper()
	made := &site{}
	imports, err := c.imports.MulticlusterV1beta1().ServiceImports(namespace).List(c.Context(), metav1.ListOptions{})
	check(c, err)
	if len(imports.Items) > 0 && len(imports.Items[0].Spec.IPs) > 0 && len(imports.Items[0].Status.Conditions) > 0 {
		made.serviceImport = &imports.Items[0]
	}
	services, err := c.core.CoreV1().Services(namespace).List(c.Context(), metav1.ListOptions{})
	check(c, err)
	for i := range services.Items {
		made.services = append(made.services, &services.Items[i])
	}
	endpoints, err := c.core.DiscoveryV1().EndpointSlices(namespace).List(c.Context(), metav1.ListOptions{})
	check(c, err)
	for i := range endpoints.Items {
		made.slices = append(made.slices, &endpoints.Items[i])
	}
	return made.has()
}

func (c *cluster) eventually(what string, is func() bool) {
	c.Helper()
	await.Poll{Within: time.Minute, Every: 5 * time.Millisecond}.Must(c, what, is)
}

func (c *cluster) becomes(namespace, want string) {
	c.Helper()
	c.eventually(namespace+" has "+want, func() bool { return c.has(namespace) == want })
}

func TestTheWriterFollowsTheCatalog(t *testing.T) {
	c := newCluster(t, "shop", "pay")
	c.exports("orders.shop", "a1-k8s")
	c.becomes("shop", "a1-k8s import service")
	c.exports("orders.shop", "b1-k8s")
	c.becomes("shop", "b1-k8s import service")
	c.exports("orders.shop")
	c.becomes("shop", "")
	c.exports("orders.elsewhere", "b1-k8s")
	c.exports("cards.pay", "b1-k8s")
	c.becomes("pay", "b1-k8s import service")
	if got := c.has("elsewhere"); got != "" {
		t.Errorf("a namespace that doesn't exist has %q", got)
	}
}

func TestWhatOthersDeleteComesBack(t *testing.T) {
	c := newCluster(t, "shop")
	c.exports("orders.shop", "a1-k8s")
	c.becomes("shop", "a1-k8s import service")
	check(t, c.core.DiscoveryV1().EndpointSlices("shop").Delete(t.Context(), newImport(importstest.View(""), c.services[cache.NewObjectName("shop", "orders")]).EndpointSlices[0].Name, metav1.DeleteOptions{}))
	c.becomes("shop", "a1-k8s import service")
}

// The informers of a settled cluster report nothing, so a writer that goes on would never end.
func TestASettledImportIsNotWrittenAgain(t *testing.T) {
	c := newCluster(t, "shop")
	c.exports("orders.shop", "a1-k8s")
	c.becomes("shop", "a1-k8s import service")
	writes := func() (n int) {
		for _, a := range append(c.core.Actions(), c.imports.Actions()...) {
			if !slices.Contains([]string{"get", "list", "watch"}, a.GetVerb()) {
				n++
			}
		}
		return n
	}
	before := writes()
	for range 10 {
		c.writer.Changed(cache.NewObjectName("shop", "orders"))
		time.Sleep(5 * time.Millisecond)
	}
	if after := writes(); after != before {
		t.Errorf("%d more writes", after-before)
	}
}

func TestAReplicaThatIsNotActiveWritesNothing(t *testing.T) {
	c := newCluster(t, "shop")
	c.active.Store(false)
	c.exports("orders.shop", "a1-k8s")
	time.Sleep(50 * time.Millisecond)
	if got := c.has("shop"); got != "" {
		t.Errorf("it wrote %s", got)
	}
	c.active.Store(true)
	c.becomes("shop", "a1-k8s import service")
}

func TestTheWriterGoesOnWhenTheAPIServerTakesRequestsAgain(t *testing.T) {
	for name, refusal := range map[string]*apierrors.StatusError{
		"unavailable": apierrors.NewServiceUnavailable("away"),
		"forbidden":   apierrors.NewForbidden(corev1.Resource("serviceimports"), "orders", nil),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, "shop")
			c.refuses.Store(refusal)
			c.exports("orders.shop", "a1-k8s")
			if refusal.ErrStatus.Code == http.StatusForbidden {
				c.eventually("a problem that names the import", func() bool {
					got := c.writer.Problems()
					return len(got) == 1 && strings.HasPrefix(got[0], "shop/orders: ") && strings.Contains(got[0], "forbidden")
				})
			} else {
				time.Sleep(50 * time.Millisecond)
			}
			c.refuses.Store(nil)
			c.becomes("shop", "a1-k8s import service")
			c.eventually("no problem", func() bool { return len(c.writer.Problems()) == 0 })
		})
	}
}
