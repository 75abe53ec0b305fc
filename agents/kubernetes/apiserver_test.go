package kubernetes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// apiServer answers lists in protobuf, as a real API server does, and sends changes of EndpointSlices to who watches them.
type apiServer struct {
	testing.TB
	url   string
	lists map[string][]byte // by path
	// slices are those that list has.
	slices []discoveryv1.EndpointSlice

	mu       sync.Mutex
	watchers []chan []byte
}

// perSlice is how many endpoints each EndpointSlice has. Each Service has one.
const perSlice = 50

// newAPIServer has a cluster with this many ready endpoints.
func newAPIServer(t testing.TB, endpoints int) *apiServer {
	a := &apiServer{TB: t, lists: map[string][]byte{}}
	meta := metav1.ListMeta{ResourceVersion: "1"}
	services, slices := &corev1.ServiceList{ListMeta: meta}, &discoveryv1.EndpointSliceList{ListMeta: meta}
	for i := range endpoints / perSlice {
		s := service("shop", fmt.Sprintf("service-%d", i))
		s.ResourceVersion, s.Spec.IPFamilies = "1", []corev1.IPFamily{corev1.IPv4Protocol}
		services.Items = append(services.Items, *s)
		slices.Items = append(slices.Items, *fullSlice(s.Name, i))
	}
	a.slices = slices.Items
	a.serve("/api/v1/services", corev1.SchemeGroupVersion, services)
	a.serve("/apis/discovery.k8s.io/v1/endpointslices", discoveryv1.SchemeGroupVersion, slices)
	a.serve("/api/v1/namespaces", corev1.SchemeGroupVersion, &corev1.NamespaceList{ListMeta: meta, Items: []corev1.Namespace{*namespace("shop", nil)}})
	a.serve("/api/v1/nodes", corev1.SchemeGroupVersion, &corev1.NodeList{ListMeta: meta})
	a.servePods()
	server := httptest.NewServer(a)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	a.url = server.URL
	return a
}

// fullSlice has what the EndpointSlice controller writes for pods.
func fullSlice(service string, number int) *discoveryv1.EndpointSlice {
	s := slice("shop", service, service+"-x7k2p")
	s.ResourceVersion = "1"
	yes, no := true, false
	for i := range perSlice {
		node, zone := fmt.Sprintf("node-%d", (number+i)%200), fmt.Sprintf("hz-a-%d", i%3)
		s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{
			Addresses:  []string{fmt.Sprintf("10.%d.%d.%d", number/250, number%250, i+1)},
			Conditions: discoveryv1.EndpointConditions{Ready: &yes, Serving: &yes, Terminating: &no}, NodeName: &node, Zone: &zone,
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: "shop", Name: fmt.Sprintf("%s-6c9f7d8b5-%05d", service, i), UID: "0e8c8f0e-4b1c-4c8e-9a51-0242ac120002"},
		})
	}
	return s
}

// servePods lists the metadata of the pods of all slices, with the labels of a usual Deployment.
func (a *apiServer) servePods() {
	a.Helper()
	pods := metav1.PartialObjectMetadataList{
		TypeMeta: metav1.TypeMeta{APIVersion: "meta.k8s.io/v1", Kind: "PartialObjectMetadataList"}, ListMeta: metav1.ListMeta{ResourceVersion: "1"},
	}
	for _, s := range a.slices {
		for _, e := range s.Endpoints {
			pods.Items = append(pods.Items, *labelledPod(e.TargetRef.Name, e.TargetRef.UID, map[string]string{
				"app.kubernetes.io/name": s.Labels[discoveryv1.LabelServiceName], "app.kubernetes.io/version": "1.2.3", "pod-template-hash": "6c9f7d8b5",
			}))
		}
	}
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), runtime.ContentTypeProtobuf)
	text, err := runtime.Encode(info.Serializer, &pods)
	check(a, err)
	a.lists["/api/v1/pods"] = text
}

func (a *apiServer) serve(path string, version runtime.GroupVersioner, list runtime.Object) {
	a.Helper()
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), runtime.ContentTypeProtobuf)
	text, err := runtime.Encode(scheme.Codecs.EncoderForVersion(info.Serializer, version), list)
	check(a, err)
	a.lists[path] = text
}

func (a *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	switch {
	case query.Get("sendInitialEvents") != "": // an API server without this feature
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusUnprocessableEntity)
		_ = json.NewEncoder(w).Encode(metav1.Status{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: "Failure", Reason: metav1.StatusReasonInvalid, Code: 422})
	case query.Get("watch") != "":
		w.Header().Set("Content-Type", runtime.ContentTypeProtobuf+";stream=watch")
		a.watch(w, r)
	case a.lists[r.URL.Path] == nil: // the cluster has none of these
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"metadata": {"resourceVersion": "1"}, "items": []}`)
	default:
		w.Header().Set("Content-Type", runtime.ContentTypeProtobuf)
		_, _ = w.Write(a.lists[r.URL.Path])
	}
}

func (a *apiServer) watch(w http.ResponseWriter, r *http.Request) {
	events := make(chan []byte, 100_000)
	if strings.HasSuffix(r.URL.Path, "/endpointslices") {
		a.mu.Lock()
		a.watchers = append(a.watchers, events)
		a.mu.Unlock()
	}
	w.(http.Flusher).Flush()
	for {
		select {
		case <-r.Context().Done():
			return
		case event := <-events:
			_, _ = w.Write(event)
			w.(http.Flusher).Flush()
		}
	}
}

// watched reports whether the changes of slices reach anybody.
func (a *apiServer) watched() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.watchers) > 0
}

// change sends a new version of a slice to who watches.
func (a *apiServer) change(s *discoveryv1.EndpointSlice) {
	info, _ := runtime.SerializerInfoForMediaType(scheme.Codecs.SupportedMediaTypes(), runtime.ContentTypeProtobuf)
	object, err := runtime.Encode(scheme.Codecs.EncoderForVersion(info.Serializer, discoveryv1.SchemeGroupVersion), s)
	check(a, err)
	var frame bytes.Buffer
	event := &metav1.WatchEvent{Type: "MODIFIED", Object: runtime.RawExtension{Raw: object}}
	check(a, info.StreamSerializer.Encode(event, info.StreamSerializer.NewFrameWriter(&frame)))
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, w := range a.watchers {
		w <- frame.Bytes()
	}
}

// connection reads a kubeconfig that names the server.
func (a *apiServer) connection() *Connection {
	a.Helper()
	file := api.NewConfig()
	file.Clusters["c"], file.Contexts["c"], file.CurrentContext = &api.Cluster{Server: a.url}, &api.Context{Cluster: "c"}, "c"
	path := a.TempDir() + "/kubeconfig"
	check(a, clientcmd.WriteToFile(*file, path))
	c, err := Connect(Config{Kubeconfig: path}, quiet)
	check(a, err)
	return c
}
