package agents

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	corefake "k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
)

func TestAClusterGetsTheServicesOfOthersWhileItImports(t *testing.T) {
	s := newSite(t)
	held, address := s.holder(identity.RoleServer, "hz-a")
	core, multi := corefake.NewClientset(), mcsfake.NewSimpleClientset()
	check(t, core.Tracker().Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}))
	config := s.config([]Server{{Name: "hz-a", Place: process.Place{Region: "hangzhou", Center: "hz-a"}, GRPC: address}})
	config.Kubernetes = &kubernetes.Config{}
	config.Sources = []Source{{Name: "kubernetes", Settings: &kubernetes.Settings{}}}
	check(t, os.MkdirAll(config.DataDir, 0o700), os.WriteFile(filepath.Join(config.DataDir, "exports-kubernetes.json"), []byte("null"), 0o600))

	own := func(spec string) feed.Change {
		return feed.Change{Kind: "Cluster", Key: "vm-hz-a", Value: fmt.Appendf(nil, `{"metadata": {"name": "vm-hz-a"}, "spec": {"center": "hz-a", "type": "Kubernetes" %s}}`, spec)}
	}
	intent, other := held.Log(feed.IntentID), held.Log("other/vm")
	_, err := intent.Begin(feed.NextIncarnation(time.Now().UnixMilli(), 0, 0, 1), []feed.Change{
		{Kind: "Center", Key: "hz-a", Value: []byte(`{"spec": {"region": "hangzhou"}}`)},
		{Kind: "Cluster", Key: "other", Value: []byte(`{"spec": {"center": "hz-a"}}`)},
		own(`, "imports": {"spread": "Nearest"}`),
	})
	check(t, err)
	service, err := model.Encode(&modelpb.Service{Name: "orders.shop", Ports: []*modelpb.Port{{Name: "http", Number: 80}}})
	check(t, err)
	slice, err := model.Encode(&modelpb.EndpointSlice{Service: "orders.shop", PortNames: []string{"http"}, Endpoints: []*modelpb.Endpoint{{Address: "10.0.0.1", Ports: []uint32{8080}}}})
	check(t, err)
	_, err = other.Begin(feed.NextIncarnation(time.Now().UnixMilli(), 0, 0, 1), []feed.Change{
		{Kind: model.KindService, Key: "orders.shop", Value: service}, {Kind: model.KindEndpointSlice, Key: "orders.shop/0", Value: slice},
	})
	check(t, err)

	r, err := newReplica(config, connect(core, multi), quiet)
	check(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	defer func() { cancel(); check(t, <-done) }()
	count := func() int {
		imports, err := multi.MulticlusterV1beta1().ServiceImports("shop").List(ctx, metav1.ListOptions{})
		check(t, err)
		slices, err := core.DiscoveryV1().EndpointSlices("shop").List(ctx, metav1.ListOptions{})
		check(t, err)
		return len(imports.Items) + len(slices.Items)
	}
	eventually(t, "a ServiceImport with an EndpointSlice", func() bool { return count() == 2 })
	_, err = intent.Commit(own(""))
	check(t, err)
	eventually(t, "neither, once the Cluster has no spec.imports", func() bool { return count() == 0 })
}

// connect returns a connection to a cluster in which the agent has no rights to Istio's objects, and there are no routes.
func connect(core *corefake.Clientset, exports *mcsfake.Clientset) *kubernetes.Connection {
	entries := schema.GroupVersionResource{Group: "networking.istio.io", Version: "v1", Resource: "serviceentries"}
	routes := schema.GroupVersion{Group: "gateway.networking.k8s.io", Version: "v1"}
	others := dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), map[schema.GroupVersionResource]string{
		entries: "ServiceEntryList", routes.WithResource("httproutes"): "HTTPRouteList", routes.WithResource("grpcroutes"): "GRPCRouteList",
	})
	others.PrependReactor("*", entries.Resource, func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewForbidden(entries.GroupResource(), "", nil)
	})
	c := kubernetes.NewConnection(core, exports, metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme()), quiet)
	c.Dynamic = others
	return c
}
