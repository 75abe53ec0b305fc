package kubernetes

import (
	"errors"
	"log/slog"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/runtime"
	corefake "k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"pentad.dev/pentad/agents/pods"
)

func TestTheAPIServerSaysWhoseTokenItIs(t *testing.T) {
	const account = "system:serviceaccount:shop:orders"
	for name, c := range map[string]struct {
		status authenticationv1.TokenReviewStatus
		want   pods.Account
	}{
		"good":             {authenticationv1.TokenReviewStatus{Authenticated: true, Audiences: []string{"pentad/k1"}, User: authenticationv1.UserInfo{Username: account}}, pods.Account{Namespace: "shop", Name: "orders"}},
		"expired":          {authenticationv1.TokenReviewStatus{Error: "expired"}, pods.Account{}},
		"without audience": {authenticationv1.TokenReviewStatus{Authenticated: true, User: authenticationv1.UserInfo{Username: account}}, pods.Account{}},
		"of a person":      {authenticationv1.TokenReviewStatus{Authenticated: true, Audiences: []string{"pentad/k1"}, User: authenticationv1.UserInfo{Username: "alice"}}, pods.Account{}},
	} {
		core := corefake.NewClientset()
		core.PrependReactor("create", "tokenreviews", func(action clienttesting.Action) (bool, runtime.Object, error) {
			review := action.(clienttesting.CreateAction).GetObject().(*authenticationv1.TokenReview).DeepCopy()
			if review.Spec.Token != "token" || review.Spec.Audiences[0] != "pentad/k1" {
				t.Errorf("%s: reviewed %+v", name, review.Spec)
			}
			review.Status = c.status
			return true, review, nil
		})
		got, err := NewConnection(core, mcsfake.NewSimpleClientset(), metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme()), slog.New(slog.DiscardHandler)).Account(t.Context(), "token", "pentad/k1")
		if got != c.want || errors.Is(err, pods.ErrToken) != (c.want == pods.Account{}) {
			t.Errorf("%s: %+v, %v, want %+v", name, got, err, c.want)
		}
	}
}
