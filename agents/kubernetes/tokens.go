package kubernetes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/pods"
)

// accountPrefix begins the names by which the API server knows ServiceAccounts.
const accountPrefix = "system:serviceaccount:"

// Account implements pods.Tokens: the cluster's API server checks the token.
func (c *Connection) Account(ctx context.Context, token, audience string) (pods.Account, error) {
	account, _, err := c.review(ctx, token, audience)
	return account, err
}

func (c *Connection) review(ctx context.Context, token, audience string) (none pods.Account, user authenticationv1.UserInfo, _ error) {
	review, err := c.Core.AuthenticationV1().TokenReviews().Create(ctx, &authenticationv1.TokenReview{
		Spec: authenticationv1.TokenReviewSpec{Token: token, Audiences: []string{audience}},
	}, metav1.CreateOptions{})
	c.access.note("create", authenticationv1.Resource("tokenreviews"), err)
	if err != nil {
		return none, user, fmt.Errorf("the cluster's API server does not check the token: %w", err)
	}
	// An API server that doesn't know audiences returns none.
	if !review.Status.Authenticated || !slices.Contains(review.Status.Audiences, audience) {
		return none, user, fmt.Errorf("%w: it must be valid, and for the audience %s", pods.ErrToken, audience)
	}
	name, ok := strings.CutPrefix(review.Status.User.Username, accountPrefix)
	namespace, name, _ := strings.Cut(name, ":")
	if !ok || namespace == "" || name == "" {
		return none, user, fmt.Errorf("%w: it is that of %q, and must be that of a ServiceAccount", pods.ErrToken, review.Status.User.Username)
	}
	return pods.Account{Namespace: namespace, Name: name}, review.Status.User, nil
}
