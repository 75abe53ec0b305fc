package gatewayapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	corefake "k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/internal/foundation/await"
)

// site runs a Source with client-go's fake of an API server. It is also the source of services, the intent, the other clusters and the sink.
type site struct {
	*testing.T
	api         *dynamicfake.FakeDynamicClient
	own, others *feed.Set
	// last is what the feed had before the Run.
	last []*feed.Record
	// leaves is closed to delete the Cluster.
	leaves chan struct{}

	mu      sync.Mutex
	records map[string]bool
}

func newSite(t *testing.T) *site {
	s := &site{T: t, api: dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(),
		map[schema.GroupVersionResource]string{httpRoute.resource: "HTTPRouteList", grpcRoute.resource: "GRPCRouteList"})}
	var errs [2]error
	s.own, errs[0] = feed.OpenSet("", feed.Options{})
	s.others, errs[1] = feed.OpenSet("", feed.Options{})
	check(t, errs[:]...)
	return s
}

func (s *site) start() {
	quiet := slog.New(slog.DiscardHandler)
	c := kubernetes.NewConnection(corefake.NewClientset(), mcsfake.NewSimpleClientset(), metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme()), quiet)
	c.Dynamic = s.api
	routes := New(Config{
		Cluster: "a", Services: s, Connection: c, Intent: s, Own: func() *feed.Set { return s.own }, Others: s, Active: func() bool { return true }, Log: quiet,
	})
	var running sync.WaitGroup
	running.Go(func() { _ = routes.Run(s.Context(), s) })
	s.Cleanup(running.Wait)
}

func (s *site) Run(ctx context.Context, out source.Sink) error {
	whole := []feed.Change{exported(s, "orders.shop")}
	_, err := s.own.Log("a/kubernetes").Begin(1, whole)
	if err = errors.Join(err, out.Replace(whole)); err != nil {
		s.Error(err)
	}
	<-ctx.Done()
	return nil
}

func (s *site) Read(ctx context.Context, take func(feed.Batch)) {
	take(declared())
	select {
	case <-s.leaves:
		take(feed.Batch{Records: []*feed.Record{{Kind: model.KindCluster, Key: "a"}}})
	case <-ctx.Done():
	}
}

func (s *site) Feeds() *feed.Set                             { return s.others }
func (s *site) Complete() bool                               { return true }
func (s *site) Last(context.Context) ([]*feed.Record, error) { return s.last, nil }
func (s *site) Delivered() func() bool                       { return nil }
func (s *site) Problem(error)                                {}
func (s *site) Replace(whole []feed.Change) error            { return s.Apply(whole) }

func (s *site) Apply(changes []feed.Change) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.records == nil {
		s.records = map[string]bool{}
	}
	for _, c := range changes {
		if s.records[c.Key] = true; c.Value == nil {
			delete(s.records, c.Key)
		}
	}
	return nil
}

// until waits until got returns a text with want in it.
func (s *site) until(want string, got func() string) {
	s.Helper()
	poll := await.Poll{Within: 2 * time.Minute, Every: 5 * time.Millisecond}
	if !poll.True(func() bool { return strings.Contains(got(), want) }) {
		s.Fatalf("got %s, want %s", got(), want)
	}
}

func (s *site) keys() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprint(slices.Sorted(maps.Keys(s.records)))
}

// watched waits until both kinds are watched: the fake loses the changes between a list and its watch.
func (s *site) watched() {
	s.until("2", func() string {
		return fmt.Sprint(len(slices.DeleteFunc(s.api.Actions(), func(a clienttesting.Action) bool { return a.GetVerb() != "watch" })))
	})
}

func TestARouteIsPublishedUntilItIsDeleted(t *testing.T) {
	s := newSite(t)
	s.start()
	s.until("[orders.shop]", s.keys)
	s.watched()
	routes := s.api.Resource(grpcRoute.resource).Namespace("shop")
	_, err := routes.Create(t.Context(), object(t, grpcRoute, "a", orders, "{}"), metav1.CreateOptions{})
	check(t, err)
	s.until("[GRPCRoute/shop/a orders.shop]", s.keys)
	check(t, routes.Delete(t.Context(), "a", metav1.DeleteOptions{}))
	s.until("[orders.shop]", s.keys)
}

func TestTheLastRoutesStayWhileTheyCannotBeRead(t *testing.T) {
	s := newSite(t)
	before := read(httpRoute, object(t, httpRoute, "a", orders, "{}"))
	s.last = []*feed.Record{{Kind: model.KindRoute, Key: before.key(), Value: before.value}}
	var allowed atomic.Bool
	s.api.PrependReactor("list", "httproutes", func(clienttesting.Action) (bool, runtime.Object, error) {
		return !allowed.Load(), nil, apierrors.NewForbidden(httpRoute.resource.GroupResource(), "", errors.New("no rule"))
	})
	s.start()
	s.until("[HTTPRoute/shop/a orders.shop]", s.keys)
	allowed.Store(true)
	s.until("[orders.shop]", s.keys)
}

func TestAClusterWithoutTheCRDHasNoRoutes(t *testing.T) {
	s := newSite(t)
	before := read(httpRoute, object(t, httpRoute, "a", orders, "{}"))
	s.last = []*feed.Record{{Kind: model.KindRoute, Key: before.key(), Value: before.value}}
	s.api.PrependReactor("list", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewNotFound(httpRoute.resource.GroupResource(), "")
	})
	s.start()
	s.until("[orders.shop]", s.keys)
}

func TestTheStatusFollowsTheExportsOfOtherClusters(t *testing.T) {
	s := newSite(t)
	routes := s.api.Resource(httpRoute.resource).Namespace("shop")
	_, err := routes.Create(t.Context(), object(t, httpRoute, "a", orders, "{backendRefs: [{kind: Service, name: next, port: 80}]}"), metav1.CreateOptions{})
	check(t, err)
	s.start()
	status := func() string {
		u, err := routes.Get(t.Context(), "a", metav1.GetOptions{})
		check(t, err)
		parents, _, _ := unstructured.NestedSlice(u.Object, "status", "parents")
		return summary(t, parents)
	}
	s.until("ResolvedRefs False BackendNotFound", status)
	_, err = s.others.Log("b/kubernetes").Begin(1, []feed.Change{exported(t, "next.shop")})
	check(t, err)
	s.until("ResolvedRefs True", status)
}

func TestOnlyTheAgentsEntriesGoWhenTheClusterLeaves(t *testing.T) {
	s := newSite(t)
	s.leaves = make(chan struct{})
	s.start()
	s.watched()
	routes, route := s.api.Resource(httpRoute.resource).Namespace("shop"), object(t, httpRoute, "a", orders, "{}")
	route.Object["status"] = map[string]any{"parents": []any{map[string]any{"controllerName": "other"}}}
	_, err := routes.Create(t.Context(), route, metav1.CreateOptions{})
	check(t, err)
	status := func() string {
		u, err := routes.Get(t.Context(), "a", metav1.GetOptions{})
		check(t, err)
		return fmt.Sprint(u.Object["status"])
	}
	s.until(ControllerName, status)
	close(s.leaves)
	s.until("parents:[map[controllerName:other]]", status)
}
