package apiserver

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestATeamWritesOnlyThePoliciesOfItsServices(t *testing.T) {
	t.Parallel()
	e := newEstate(t, 1)
	s := serve(t, newAuthority(t), e.members[0])
	s.ready(t)
	e.conditioned() // spec.gateway needs the same level
	const policies, label = api + "servicepolicies", `{"metadata":{"labels":{"a":"b"}}}`
	policy := func(name, service string) string {
		return fmt.Sprintf(`{"apiVersion":"pentad.dev/v1alpha1","kind":"ServicePolicy","metadata":{"name":%q},"spec":{"service":%q}}`, name, service)
	}
	for name, service := range map[string]string{"assets": "assets", "payments": "payments.shop"} {
		if a := s.do(t, admins(), "POST", policies, asJSON, policy(name, service)); a.code != http.StatusCreated {
			t.Fatalf("policy of %s: %d %s", service, a.code, a.body)
		}
	}
	const public = `{"spec":{"gateway":{"hosts":["shop.example.com"],"port":"http"}}}`
	const mirror = `{"spec":{"routes":[{"mirror":{"service":"assets","percent":1}}]}}`
	const team, namespace = TeamPrefix + "orders", TeamPrefix + "*.shop"
	for _, c := range []struct {
		group, method, path, as, body string
		want                          int
	}{
		{team, "GET", api + "centers", asJSON, "", http.StatusOK},
		{team, "GET", policies, asJSON, "", http.StatusOK},
		{team, "POST", policies, asJSON, policy("orders", "orders"), http.StatusCreated},
		{team, "PUT", policies + "/orders", asJSON, policy("orders", "orders"), http.StatusOK},
		{team, "PATCH", policies + "/orders", asMerge, label, http.StatusOK},
		{team, "PATCH", policies + "/orders?fieldManager=test&force=true", asApply, policy("orders", "orders"), http.StatusOK},
		{team, "DELETE", policies + "/orders", asJSON, "", http.StatusOK},
		{team, "PATCH", policies + "/orders?fieldManager=test", asApply, policy("orders", "orders"), http.StatusCreated},

		{team, "POST", policies, asJSON, policy("other", "stock"), http.StatusForbidden},
		{team, "PATCH", policies + "/other?fieldManager=test", asApply, policy("other", "stock"), http.StatusForbidden},
		{team, "PUT", policies + "/assets", asJSON, policy("assets", "assets"), http.StatusForbidden},
		{team, "PATCH", policies + "/assets", asMerge, label, http.StatusForbidden},
		{team, "DELETE", policies + "/assets", asJSON, "", http.StatusForbidden},
		{team, "DELETE", policies + "?labelSelector=a=b", asJSON, "", http.StatusForbidden},
		{team, "PATCH", policies + "/orders/status", asMerge, label, http.StatusForbidden},
		{team, "POST", api + "centers", asJSON, centerJSON(`"name":"hz-a"`), http.StatusForbidden},

		{team, "PATCH", policies + "/orders", asMerge, public, http.StatusForbidden},
		{AdminGroup, "PATCH", policies + "/orders", asMerge, public, http.StatusOK},
		{team, "PATCH", policies + "/orders", asMerge, label, http.StatusOK},
		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"gateway":{"port":"admin"}}}`, http.StatusForbidden},
		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"gateway":null}}`, http.StatusOK},

		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"routes":[{"mirror":{"lane":"shadow","percent":1}}]}}`, http.StatusOK},
		{team, "PATCH", policies + "/orders", asMerge, mirror, http.StatusForbidden},
		{AdminGroup, "PATCH", policies + "/orders", asMerge, mirror, http.StatusOK},
		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"retries":{"count":1}}}`, http.StatusOK},

		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"importance":2}}`, http.StatusForbidden},
		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"routes":[{"importance":2}]}}`, http.StatusForbidden},
		{AdminGroup, "PATCH", policies + "/orders", asMerge, `{"spec":{"importance":2}}`, http.StatusOK},
		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"capacity":{"callsPerInstance":100}}}`, http.StatusOK},
		{team, "PATCH", policies + "/orders", asMerge, `{"spec":{"importance":null}}`, http.StatusForbidden},
		{team, "DELETE", policies + "/orders", asJSON, "", http.StatusForbidden},

		{namespace, "PATCH", policies + "/payments", asMerge, label, http.StatusOK},
		{namespace, "POST", policies, asJSON, policy("stock", "stock.shop"), http.StatusCreated},
		{namespace, "POST", policies, asJSON, policy("deep", "a.b.shop"), http.StatusForbidden},
		{namespace, "POST", policies, asJSON, policy("shop", "shop"), http.StatusForbidden},
	} {
		a := s.do(t, []string{c.group}, c.method, c.path, c.as, c.body)
		if a.code != c.want || a.code == http.StatusForbidden && !strings.Contains(a.body, TeamPrefix) {
			t.Errorf("%s %s by %s: %d %.300s, want %d", c.method, c.path, c.group, a.code, a.body, c.want)
		}
	}
}

func TestAGroupGivesRightsOrIsRefused(t *testing.T) {
	for group, right := range map[string]bool{
		AdminGroup: true, ViewerGroup: true, TeamPrefix + "orders": true, TeamPrefix + "payments.shop": true, TeamPrefix + "*.shop": true,
		"team:shop": true, "oidc:Shop on/call": true, "team:": false, "oidc:a\n": false,
		"": false, "admins": false, TeamPrefix: false, TeamPrefix + "*": false, TeamPrefix + "*.": false, TeamPrefix + "a*": false,
		TeamPrefix + "*.*": false, TeamPrefix + "Orders": false,
	} {
		if err := ValidateGroup(group); (err == nil) != right {
			t.Errorf("%q: %v, want it to give rights: %v", group, err, right)
		}
	}
}
