package kubernetes

import (
	"errors"
	"sync/atomic"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"pentad.dev/pentad/agents/pods"
	"pentad.dev/pentad/internal/foundation/podconfig"
)

func TestAWrappedProgramServesOnlyWhileItsOwnPodSaysSo(t *testing.T) {
	both := slice("shop", "orders", "orders-a")
	both.Endpoints = []discoveryv1.Endpoint{podEndpoint("10.0.0.1", "a", "1"), podEndpoint("10.0.0.2", "b", "2")}
	s := newSite(t, namespace("shop", nil), service("shop", "orders"), both)
	check(t, s.pods.Tracker().Create(podResource, labelledPod("a", "1", map[string]string{podconfig.LabelWrapped: "true"}), "shop"))
	check(t, s.pods.Tracker().Create(podResource, labelledPod("b", "2", nil), "shop"))

	// Each token is the UID of a pod named a.
	var reviews atomic.Int32
	s.core.PrependReactor("create", "tokenreviews", func(action clienttesting.Action) (bool, runtime.Object, error) {
		reviews.Add(1)
		review := action.(clienttesting.CreateAction).GetObject().(*authenticationv1.TokenReview).DeepCopy()
		review.Status = authenticationv1.TokenReviewStatus{Authenticated: true, Audiences: review.Spec.Audiences}
		review.Status.User.Username = "system:serviceaccount:shop:orders"
		if review.Spec.Token != "" {
			review.Status.User.Extra = map[string]authenticationv1.ExtraValue{extraPodName: {"a"}, extraPodUID: {review.Spec.Token}}
		}
		return true, review, nil
	})

	s.declare(`{"exports": {"namespaceSelector": {}}}`)
	s.run()
	report := func(token, state string) error {
		return s.connection.ReportProgram(t.Context(), token, "pentad/k1", state)
	}
	has := func(label string) { s.sink.waitForLabels(t, "10.0.0.1 "+label+"pentad.dev/wrapped=true; 10.0.0.2 ") }
	has("pentad.dev/not-serving=unreported,")

	check(t, report("1", "waiting"))
	has("pentad.dev/not-serving=waiting,")
	check(t, report("1", ""))
	has("")
	if got := reviews.Load(); got != 1 {
		t.Errorf("one token has got %d reviews", got)
	}

	if err := report("an earlier pod", "exited"); err == nil {
		t.Error("an earlier pod with the same name may report")
	}
	if err := report("", "exited"); !errors.Is(err, pods.ErrToken) {
		t.Errorf("a token without a pod: got %v", err)
	}

	s.connection.programs.reports["1"].expiry.Reset(0)
	has("pentad.dev/not-serving=unreported,")
}
