package kubernetes

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clienttesting "k8s.io/client-go/testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/suite"
)

var podResource = corev1.SchemeGroupVersion.WithResource("pods")

func labelledPod(name string, uid types.UID, labels map[string]string) *pod {
	return &pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: uid, Labels: labels}}
}

func podEndpoint(address, name string, uid types.UID) discoveryv1.Endpoint {
	return discoveryv1.Endpoint{Addresses: []string{address}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: "shop", Name: name, UID: uid}}
}

// waitForLabels waits until the slice orders-a has these endpoints, each as "ADDRESS LABELS".
func (r *recorder) waitForLabels(t *testing.T, want string) {
	t.Helper()
	r.wait(t, want, func(r *recorder) bool {
		s, _ := model.DecodeEndpointSlice("orders.shop/orders-a", r.records["EndpointSlice orders.shop/orders-a"])
		var got []string
		for _, e := range s.GetEndpoints() {
			got = append(got, e.GetAddress()+" "+labels.Set(e.GetDetails().GetLabels()).String())
		}
		return strings.Join(got, "; ") == want
	})
}

func TestAnEndpointWaitsForItsPodAndFollowsItsLabels(t *testing.T) {
	both := slice("shop", "orders", "orders-a")
	both.Endpoints = []discoveryv1.Endpoint{podEndpoint("10.0.0.1", "a", "1"), podEndpoint("10.0.0.2", "b", "2")}
	s := newSite(t, namespace("shop", nil), service("shop", "orders"), both)
	pods := s.pods.Tracker()
	check(t, pods.Create(podResource, labelledPod("a", "1", map[string]string{"version": "v1", "pod-template-hash": "6c9f7d8b5"}), "shop"))
	check(t, pods.Create(podResource, labelledPod("b", "an earlier pod", nil), "shop"))
	s.declare(`{"exports": {"namespaceSelector": {}}}`)
	s.run()
	s.sink.waitForLabels(t, "10.0.0.1 version=v1")
	for !slices.ContainsFunc(s.pods.Actions(), func(a clienttesting.Action) bool { return a.GetVerb() == "watch" }) {
		time.Sleep(time.Millisecond) // the fake loses the changes between a list and its watch
	}

	check(t, pods.Update(podResource, labelledPod("b", "2", map[string]string{model.LabelLane: "blue"}), "shop"))
	s.sink.waitForLabels(t, "10.0.0.1 version=v1; 10.0.0.2 pentad.dev/lane=blue")
	check(t, pods.Update(podResource, labelledPod("a", "1", map[string]string{"version": "v2"}), "shop"))
	s.sink.waitForLabels(t, "10.0.0.1 version=v2; 10.0.0.2 pentad.dev/lane=blue")
}

func TestWithoutTheRightToListPodsNothingIsHandedOver(t *testing.T) {
	s := newSite(t, namespace("shop", nil), service("shop", "orders"))
	s.pods.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewForbidden(podResource.GroupResource(), "", errors.New("no rule"))
	})
	s.declare(`{"exports": {"namespaceSelector": {}}}`)
	stop := s.run()
	const want = "the agent may not list pods in its Kubernetes cluster: apply the manifest that `pentad cluster upgrade` prints"
	s.sink.wait(t, want, func(r *recorder) bool { return r.problem != nil && r.problem.Error() == want })
	if stop(); s.sink.replaced > 0 {
		t.Error("the cluster was handed over without the labels of its pods")
	}
}

func TestTooManyLabelsLoseTheLongestButNeverLaneTrackOrUnit(t *testing.T) {
	suite.SingleThreaded(t)
	many := map[string]string{model.LabelLane: strings.Repeat("l", 63), "version": "v1", model.LabelTrack: "canary", model.LabelApplication: "orders"}
	many[v1alpha1.LabelUnit] = strings.Repeat("u", 63)
	for i := range 200 {
		many[fmt.Sprintf("label-%03d", i)] = "some-value"
	}
	cluster, full := emptyObjects(), slice("shop", "orders", "orders-a")
	for i := range model.MaxSliceEndpoints {
		cluster.add(t, labelledPod(fmt.Sprint(i), "", maps.Clone(many)))
		full.Endpoints = append(full.Endpoints, podEndpoint(fmt.Sprintf("10.0.%d.%d", i/250, i%250+1), fmt.Sprint(i), ""))
	}
	for _, size := range []int{1, model.MaxSliceEndpoints} {
		s := full.DeepCopy()
		s.Endpoints = s.Endpoints[:size]
		value, err := model.Encode(cluster.translateSlice("orders.shop", map[string]string{"http": "http"}, s, nil))
		if check(t, err); len(value) > feed.MaxValue {
			t.Errorf("the record of %d endpoints has %d bytes", size, len(value))
		}
		decoded, err := model.DecodeEndpointSlice("orders.shop/orders-a", value)
		check(t, err)
		if got := model.CanaryOf(decoded.Endpoints[0].GetDetails()); got != "orders" {
			t.Errorf("one of %d endpoints is a canary of %q, want orders", size, got)
		}
		if got := decoded.Endpoints[0].GetDetails().GetLabels(); got[model.LabelLane] != many[model.LabelLane] || got["version"] != "v1" {
			t.Errorf("one of %d endpoints has the labels %v", size, got)
		}
		if got := decoded.Endpoints[0].GetDetails().GetLabels()[v1alpha1.LabelUnit]; got != many[v1alpha1.LabelUnit] {
			t.Errorf("one of %d endpoints has the unit %q", size, got)
		}
	}
}
