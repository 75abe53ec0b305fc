package client

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"k8s.io/client-go/rest"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Rights says who the caller is, and what the servers let it do.
type Rights struct {
	User string
	// Limited says that some rights apply only to the objects of the caller's teams. Client.Can answers for one object.
	Limited bool
	rules   []rule
}

type rule struct{ Verbs, APIGroups, Resources []string }

// Allow reports whether the caller may use a verb on a resource of Pentad, such as "create" on "switchovers/approve". The servers may
// still refuse it for a single object.
func (r *Rights) Allow(verb, resource string) bool {
	has := func(list []string, want string) bool {
		return slices.Contains(list, want) || slices.Contains(list, "*")
	}
	return slices.ContainsFunc(r.rules, func(r rule) bool {
		return has(r.Verbs, verb) && has(r.APIGroups, v1alpha1.GroupName) && has(r.Resources, resource)
	})
}

// Rights asks what `kubectl auth whoami` and `kubectl auth can-i --list` ask. It needs no leader.
func (c *Client) Rights(ctx context.Context) (*Rights, error) {
	var review struct {
		Status struct {
			UserInfo      struct{ Username string }
			ResourceRules []rule
			Incomplete    bool
		}
	}
	for _, path := range []string{"authentication.k8s.io/v1/selfsubjectreviews", "authorization.k8s.io/v1/selfsubjectrulesreviews"} {
		if err := c.review(ctx, path, []byte("{}"), &review); err != nil {
			return nil, fmt.Errorf("read the caller's rights: %w", err)
		}
	}
	return &Rights{User: review.Status.UserInfo.Username, Limited: review.Status.Incomplete, rules: review.Status.ResourceRules}, nil
}

// Can asks what `kubectl auth can-i` asks about one object. verb and resource are as in Rights.Allow. It needs no leader.
func (c *Client) Can(ctx context.Context, verb, resource, name string) (bool, error) {
	plural, action, _ := strings.Cut(resource, "/")
	asked := map[string]string{"group": v1alpha1.GroupName, "verb": verb, "resource": plural, "subresource": action, "name": name}
	body, _ := json.Marshal(map[string]any{"spec": map[string]any{"resourceAttributes": asked}}) // strings can always be encoded
	var review struct{ Status struct{ Allowed bool } }
	if err := c.review(ctx, "authorization.k8s.io/v1/selfsubjectaccessreviews", body, &review); err != nil {
		return false, fmt.Errorf("read the caller's rights for %s %q: %w", plural, name, err)
	}
	return review.Status.Allowed, nil
}

func (c *Client) review(ctx context.Context, path string, body []byte, into any) error {
	return c.call(ctx, repeatable, func(ctx context.Context, r rest.Interface) error {
		data, err := page(r.Post().AbsPath("/apis", path).SetHeader("Content-Type", "application/json").Body(body).DoRaw(ctx))
		if err != nil {
			return err
		}
		return json.Unmarshal(data, into)
	})
}
