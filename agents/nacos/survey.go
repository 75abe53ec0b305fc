package nacos

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Survey implements mismatch.Surveyor.
func (c *client) Survey(ctx context.Context) (text string, err error) {
	err = c.query(ctx, func(s *session) error {
		text = c.explainEmpty(ctx, s.address)
		return nil
	})
	return text, err
}

// explainEmpty describes a group without instances. Nacos answers in the same way for a namespace or a group that doesn't exist. Only the
// APIs for administrators list those that do, so the user may lack the right.
func (c *client) explainEmpty(ctx context.Context, address string) string {
	query := url.Values{"namespaceId": {c.settings.Namespace}, "pageNo": {"1"}, "pageSize": {"100"}}
	get := func(answer any, paths ...string) {
		for _, path := range paths {
			if body, err := c.send(ctx, address, http.MethodGet, path, query); err == nil && json.Unmarshal(body, answer) == nil {
				return
			}
		}
	}
	type service struct{ GroupName string }
	var services struct {
		ServiceList []service
		Data        struct{ PageItems []service }
	}
	var namespaces struct {
		Data []struct{ Namespace, NamespaceShowName string }
	}
	var there []string
	get(&services, "/v1/ns/catalog/services", "/v3/admin/ns/service/list")
	for _, s := range slices.Concat(services.ServiceList, services.Data.PageItems) {
		if s.GroupName != c.settings.Group { // its services may be empty, or have only exported entries
			there = append(there, fmt.Sprintf("the group %.64q", s.GroupName))
		}
	}
	if len(there) == 0 {
		get(&namespaces, "/v1/console/namespaces", "/v3/admin/core/namespace/list")
	}
	for _, n := range namespaces.Data {
		there = append(there, fmt.Sprintf("the namespace %.64q (shown as %.64q)", cmp.Or(n.Namespace, "public"), n.NamespaceShowName))
	}
	slices.Sort(there)
	advice := "look up the group and the namespace's id in the console"
	if there = slices.Compact(there); len(there) > 0 {
		advice = "Nacos has " + strings.Join(there[:min(len(there), 10)], ", ")
	}
	return fmt.Sprintf("spec.nacos: the group %q of the namespace %q has no instance to import: %s", c.settings.Group, c.settings.Namespace, advice)
}
