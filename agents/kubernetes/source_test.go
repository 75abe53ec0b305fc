package kubernetes

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	corefake "k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/record"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/suite"
)

var quiet = slog.New(slog.DiscardHandler)

// site is a cluster whose API server is client-go's fake, and a source that reads it.
type site struct {
	*testing.T
	core    *corefake.Clientset
	exports *mcsfake.Clientset
	pods    *metadatafake.FakeMetadataClient
	sink    *recorder
	dir     string
	// declared gets the steps of the intent.
	declared chan feed.Batch
	// connection is that of the last run.
	connection *Connection
}

func newSite(t *testing.T, objects ...runtime.Object) *site {
	s := &site{T: t, core: corefake.NewClientset(), exports: mcsfake.NewSimpleClientset(), sink: newRecorder(), dir: t.TempDir(), declared: make(chan feed.Batch, 10)}
	s.pods = metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme())
	for _, o := range objects {
		check(t, s.core.Tracker().Add(o))
	}
	return s
}

// Read is source.Intent's.
func (s *site) Read(ctx context.Context, take func(feed.Batch)) {
	for {
		select {
		case <-ctx.Done():
			return
		case b := <-s.declared:
			take(b)
		}
	}
}

// declare sends a Cluster object.
func (s *site) declare(spec string) {
	value := `{"metadata": {"name": "hz-a-k8s"}, "spec": ` + spec + `}`
	s.declared <- feed.Batch{Reset: true, Records: []*feed.Record{{Kind: v1alpha1.KindCluster, Key: "hz-a-k8s", Value: []byte(value)}}}
}

// run runs the source until the returned function is called.
func (s *site) run() (stop func()) {
	s.Helper()
	connection := NewConnection(s.core, s.exports, s.pods, quiet)
	s.connection = connection
	reader, err := (&Settings{Connection: connection}).New(source.Environment{Name: "kubernetes", Cluster: "hz-a-k8s", Intent: s, Dir: s.dir, Log: quiet})
	check(s, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = connection.Run(ctx) })
	running.Go(func() {
		if err := reader.Run(ctx, s.sink); err != nil {
			s.Errorf("the source ended: %v", err)
		}
	})
	stop = sync.OnceFunc(func() { cancel(); running.Wait() })
	s.Cleanup(stop)
	return stop
}

// recorder is a sink that holds what the feed would.
type recorder struct {
	mu       sync.Mutex
	changed  chan struct{} // closed at each call
	records  map[string][]byte
	replaced int
	problem  error
	// away: no server has anything.
	away atomic.Bool
}

func newRecorder() *recorder {
	return &recorder{changed: make(chan struct{}), records: map[string][]byte{}}
}

func (r *recorder) Last(context.Context) ([]*feed.Record, error) { return nil, errors.New("no copy") }

func (r *recorder) Delivered() func() bool { return func() bool { return !r.away.Load() } }

func (r *recorder) Problem(err error) { r.change(func() { r.problem = err }) }

func (r *recorder) Replace(whole []feed.Change) error {
	r.mu.Lock()
	r.records, r.replaced = map[string][]byte{}, r.replaced+1
	r.mu.Unlock()
	return r.Apply(whole)
}

func (r *recorder) Apply(changes []feed.Change) error {
	for _, c := range changes {
		if c.Value != nil {
			if err := model.Check(c.Kind, c.Key, c.Value); err != nil {
				return err
			}
		}
	}
	r.change(func() {
		for _, c := range changes {
			if r.records[c.Kind+" "+c.Key] = c.Value; c.Value == nil {
				delete(r.records, c.Kind+" "+c.Key)
			}
		}
	})
	return nil
}

func (r *recorder) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	close(r.changed)
	r.changed = make(chan struct{})
}

// wait waits until what was handed over is as it should be.
func (r *recorder) wait(t testing.TB, what string, good func(r *recorder) bool) {
	t.Helper()
	late := time.After(time.Minute)
	for {
		r.mu.Lock()
		is, changed, have, problem := good(r), r.changed, r.keys(), r.problem
		r.mu.Unlock()
		if is {
			return
		}
		select {
		case <-changed:
		case <-late:
			t.Fatalf("within a minute not %s: records %v, problem %v", what, have, problem)
		}
	}
}

// keys lists the records' kinds and keys, sorted. The lock is held.
func (r *recorder) keys() []string {
	keys := []string{}
	for k := range r.records {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

func (r *recorder) waitFor(t testing.TB, keys ...string) {
	t.Helper()
	r.wait(t, strings.Join(keys, ", "), func(r *recorder) bool { return r.replaced > 0 && slices.Equal(r.keys(), keys) })
}

func (r *recorder) waitForProblem(t testing.TB, text string) {
	t.Helper()
	r.wait(t, "the problem "+text, func(r *recorder) bool {
		return r.problem != nil && strings.Contains(r.problem.Error(), text) || r.problem == nil && text == ""
	})
}

func namespace(name string, labels map[string]string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
}

func TestChangesInTheClusterReachTheFeed(t *testing.T) {
	first := slice("shop", "orders", "orders-a")
	first.Endpoints = endpoints("10.0.0.1")
	s := newSite(t, namespace("shop", nil), namespace("bank", nil), service("shop", "orders"), service("bank", "accounts"), first)
	check(t, s.exports.Tracker().Add(export("shop", "orders")))
	s.run()
	s.sink.waitForProblem(t, "no server has said yet what the Cluster exports")
	s.declare(`{"exports": {"namespaceSelector": {"matchLabels": {"export": "all"}}}}`)
	s.sink.waitFor(t, "EndpointSlice orders.shop/orders-a", "Service orders.shop")
	s.sink.waitForProblem(t, "")

	ctx := t.Context()
	second := slice("shop", "orders", "orders-b")
	second.Endpoints = endpoints("10.0.0.2")
	_, err := s.core.DiscoveryV1().EndpointSlices("shop").Create(ctx, second, metav1.CreateOptions{})
	check(t, err)
	s.sink.waitFor(t, "EndpointSlice orders.shop/orders-a", "EndpointSlice orders.shop/orders-b", "Service orders.shop")
	check(t, s.core.DiscoveryV1().EndpointSlices("shop").Delete(ctx, "orders-a", metav1.DeleteOptions{}))
	s.sink.waitFor(t, "EndpointSlice orders.shop/orders-b", "Service orders.shop")

	_, err = s.core.CoreV1().Namespaces().Update(ctx, namespace("bank", map[string]string{"export": "all"}), metav1.UpdateOptions{})
	check(t, err)
	s.sink.waitFor(t, "EndpointSlice orders.shop/orders-b", "Service accounts.bank", "Service orders.shop")
	check(t, s.exports.MulticlusterV1beta1().ServiceExports("shop").Delete(ctx, "orders", metav1.DeleteOptions{}))
	s.sink.waitFor(t, "Service accounts.bank")
	s.declare(`{}`)
	s.sink.waitFor(t)
}

func TestAnAgentThatStartsWithoutServersExportsWhatTheClusterExportedBefore(t *testing.T) {
	s := newSite(t, namespace("shop", nil), service("shop", "orders"))
	stop := s.run()
	s.declare(`{"exports": {"namespaceSelector": {}}}`)
	s.sink.waitFor(t, "Service orders.shop")
	stop()
	s.sink = newRecorder()
	s.run()
	s.sink.waitFor(t, "Service orders.shop")
}

func TestAMissingRightIsNamedAndNothingIsHandedOver(t *testing.T) {
	s := newSite(t, namespace("shop", nil), service("shop", "orders"))
	allowed := make(chan struct{})
	refuse := func(clienttesting.Action) (bool, runtime.Object, error) {
		select {
		case <-allowed:
			return false, nil, nil
		default:
			return true, nil, apierrors.NewForbidden(corev1.Resource("nodes"), "", errors.New("no rule"))
		}
	}
	s.core.PrependReactor("list", "nodes", refuse)
	s.core.PrependReactor("list", "namespaces", refuse)
	s.declare(`{"exports": {"namespaceSelector": {}}}`)
	s.run()
	const want = "the agent may not list namespaces, list nodes in its Kubernetes cluster: apply the manifest that `pentad cluster upgrade` prints"
	s.sink.wait(t, want, func(r *recorder) bool { return r.problem != nil && r.problem.Error() == want })
	s.sink.mu.Lock()
	if s.sink.replaced > 0 {
		t.Error("a part of the cluster was handed over as the whole set")
	}
	s.sink.mu.Unlock()
	close(allowed)
	s.sink.waitForProblem(t, "")
	s.sink.waitFor(t, "Service orders.shop")
}

func TestASelectedServiceThatCannotBeExportedHasAnEvent(t *testing.T) {
	bare := service("shop", "db")
	bare.Spec.Ports = nil
	s := newSite(t, namespace("shop", nil), bare, service("shop", "orders"))
	s.declare(`{"exports": {"namespaceSelector": {}}}`)
	s.run()
	s.sink.waitFor(t, "Service orders.shop")
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		events, err := s.core.CoreV1().Events("shop").List(t.Context(), metav1.ListOptions{})
		check(t, err)
		if len(events.Items) > 0 {
			if e := events.Items[0]; len(events.Items) > 1 || e.InvolvedObject.Name != "db" || !strings.HasPrefix(e.Message, "the Service has no ports") {
				t.Errorf("the events are %+v", events.Items)
			}
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("there is no event")
		}
	}
}

func TestAnEventIsRepeatedBeforeKubernetesDeletesIt(t *testing.T) {
	suite.SingleThreaded(t)
	bare := service("shop", "db")
	bare.Spec.Ports = nil
	cluster := emptyObjects()
	cluster.add(t, namespace("shop", nil))
	cluster.add(t, bare)
	events := record.NewFakeRecorder(10)
	r := &reading{translator: newTranslator(cluster), events: events}
	r.translator.selected = labels.Everything()
	began := time.Now()
	r.translator.now = began
	r.translator.all()
	for _, c := range []struct {
		after time.Duration
		want  int
	}{{0, 1}, {10 * time.Minute, 1}, {40 * time.Minute, 2}, {50 * time.Minute, 2}, {80 * time.Minute, 3}} {
		r.translator.now = began.Add(c.after)
		r.report()
		if got := len(events.Events); got != c.want {
			t.Errorf("after %s there were %d events, want %d", c.after, got, c.want)
		}
	}
}

func TestARecordThatTheEstateCannotHaveIsLeftOutAlone(t *testing.T) {
	bad := slice("shop", "orders", "orders-a")
	bad.Endpoints = endpoints("10.0.0.1")
	node := "Not A Node"
	bad.Endpoints[0].NodeName = &node
	good := slice("shop", "orders", "orders-b")
	good.Endpoints = endpoints("10.0.0.2")
	s := newSite(t, namespace("shop", nil), service("shop", "orders"), bad, good)
	s.declare(`{"exports": {"namespaceSelector": {}}}`)
	s.run()
	s.sink.waitFor(t, "EndpointSlice orders.shop/orders-b", "Service orders.shop")
	s.sink.waitForProblem(t, `endpoints are left out: invalid record: EndpointSlice "orders.shop/orders-a": endpoints[0].details.node`)
	bad = bad.DeepCopy()
	bad.Endpoints[0].NodeName = nil
	_, err := s.core.DiscoveryV1().EndpointSlices("shop").Update(t.Context(), bad, metav1.UpdateOptions{})
	check(t, err)
	s.sink.waitFor(t, "EndpointSlice orders.shop/orders-a", "EndpointSlice orders.shop/orders-b", "Service orders.shop")
	s.sink.waitForProblem(t, "")
}
