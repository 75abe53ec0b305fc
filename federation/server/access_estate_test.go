package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/internal/controllers"
	"pentad.dev/pentad/federation/internal/routes"
)

// rightsOfGroups says what each group has for the objects of tenant shop, and for the objects of tenant bank.
var rightsOfGroups = map[string]struct{ shop, bank string }{
	"team:stranger":          {"", ""},
	"team:shop-viewer":       {"read", "read"},
	"team:shop-editor":       {"read policy edit", "read"},
	"team:shop-operator":     {"read operate", "read"},
	"team:shop-responder":    {"read glass", "read glass"},
	"team:all-viewer":        {"read tokens estate", "read"},
	"team:all-editor":        {"read tokens estate policy edit", "read policy edit"},
	"team:all-operator":      {"read tokens estate operate", "read operate"},
	"team:all-responder":     {"read tokens estate glass", "read glass"},
	"team:all-admin":         {everyRight, everyRight},
	"pentad:admins":          {everyRight, everyRight},
	"pentad:viewers":         {"read tokens estate", "read"},
	"pentad:owners:web.shop": {"read tokens policy", "read"},
	"pentad:owners:*.shop":   {"read tokens policy", "read"},
}

const everyRight = "read tokens estate policy edit operate glass admin"

// resourcesOfRights lists the resources that each right writes. Only admins delete collections, and what only Pentad writes.
var resourcesOfRights = map[string]string{
	"policy": "servicepolicies",
	"edit":   "applications unitizations",
	"operate": `switchovers switchovers/approve switchovers/abort
		trafficshifts trafficshifts/approve trafficshifts/rollback trafficshifts/resume trafficshifts/end trafficshifts/extend
		loadtests loadtests/approve loadtests/stop
		recoveries recoveries/approve recoveries/retry recoveries/skip recoveries/abort recoveryplans/approve recoveryplans/revoke
		stores/approve stores/revoke
		applications/approve applications/pause applications/resume applications/rollback applications/retry applications/confirm removals/confirm`,
	"glass":  "estates/break-glass",
	"admin":  "centers clusters stores registries estates entries recoveryplans tenants changefreezes",
	"pentad": "releases removals",
}

// rightsOfRoutes has the right that each route needs. PLURAL stands for each kind that acts.
var rightsOfRoutes = map[string]string{
	"GET /pentad/leadership": "read", "GET /pentad/status": "read", "GET /pentad/switchovers/{name}": "read", "GET /pentad/drain": "read",
	"GET /pentad/reconciliation": "read", "GET /pentad/servers": "read", "GET /pentad/identities": "read", "GET /pentad/joining": "read",
	"GET /v1/services": "read", "GET /v1/services/{name}": "read", "GET /v1/load": "read", "GET /v1/stores": "read", "GET /v1/stores/{name}": "read",
	"GET /v1/jobs": "read", "GET /v1/shifts/{name}": "read", "GET /v1/PLURAL": "read", "GET /v1/PLURAL/{name}": "read",

	"POST /v1/loadtests/{name}/heartbeat": "operate",

	"GET /pentad/tokens": "tokens",
	"GET /pentad/backup": "estate",
	"GET /v1/audit":      "estate",

	"POST /pentad/leadership": "admin", "POST /pentad/servers/{name}": "admin", "POST /pentad/tokens": "admin", "DELETE /pentad/tokens/{name}": "admin",
	"POST /pentad/invitations/{role}/{name...}": "admin", "POST /pentad/revocations/{role}/{name...}": "admin",
	"DELETE /pentad/revocations/{role}/{name...}": "admin", "POST /pentad/checkup": "admin", "POST /pentad/log": "admin",
}

// routeWords turns a pattern into a request.
var routeWords = strings.NewReplacer("PLURAL", "recoveries", "{name}", "none", "{role}/{name...}", "none/none")

func hasWord(words, word string) bool { return slices.Contains(strings.Fields(words), word) }

func TestEveryRouteHasItsRight(t *testing.T) {
	for _, route := range routes.All() {
		pattern := route.Pattern
		for _, kind := range controllers.All() {
			if rightsOfRoutes[pattern] != "" {
				break
			}
			pattern = strings.Replace(pattern, "GET /v1/"+v1alpha1.Describe(kind.Name).Called().Plural, "GET /v1/PLURAL", 1)
		}

		if rightsOfRoutes[pattern] == "" {
			t.Errorf("decide who may call %q, and add it to rightsOfRoutes", pattern)
		}
	}
}

// The server's own discovery lists the resources and their verbs, so the test fails for one that the table lacks.
func TestEveryRoleHasExactlyItsRights(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	var served metav1.APIResourceList
	check(t, json.Unmarshal([]byte(e.do(asAdmin, "GET "+kindsPath, "").body), &served))
	leader := e.leader()
	for _, e.at = range []int{leader, (leader + 1) % 3} {
		e.settle()
		for group, has := range rightsOfGroups {
			kind := ""
			for _, resource := range served.APIResources { // a subresource follows its resource
				if !strings.Contains(resource.Name, "/") {
					kind = resource.Kind
				}
				for _, verb := range resource.Verbs {
					needs := rightFor(t, resource.Name, verb)
					inShop := hasWord(has.shop, needs)
					if hasWord("stores/approve stores/revoke", resource.Name) { // the store has a member in the bank's cluster
						inShop = inShop && hasWord(has.bank, needs)
					}
					e.tryVerb(group, verb, resource.Name, kind, "shop", inShop)
					e.tryVerb(group, verb, resource.Name, kind, "bank", hasWord(has.bank, needs))
				}
			}
			for pattern, needs := range rightsOfRoutes {
				e.tryRoute(group, routeWords.Replace(pattern), hasWord(has.shop, needs))
			}
		}
	}
}

func rightFor(t *testing.T, resource, verb string) string {
	for right, resources := range resourcesOfRights {
		switch main, status := strings.CutSuffix(resource, "/status"); {
		case !hasWord(resources, main):
		case hasWord("get list watch", verb):
			return "read"
		case status, verb == "deletecollection", right == "pentad" && verb == "delete":
			return "admin"
		default:
			return right
		}
	}
	t.Fatalf("decide who may write %s, and add it to resourcesOfRights", resource)
	return ""
}

// tryVerb compares a request and can-i with the table. Allowed writes are dry runs, so that the objects stay.
func (e *tenantEstate) tryVerb(group, verb, resource, kind, tenant string, want bool) {
	plural, sub, _ := strings.Cut(resource, "/")
	name := e.nameOf(kind, tenant)
	one, body := strings.TrimSuffix(plural+"/"+name+"/"+sub, "/"), manifestOf(kind, name, teamSpec(kind, tenant))
	requests := map[string]map[string]string{
		"get": {"GET " + one + "?": ""}, "list": {"GET " + plural + "?": ""}, "watch": {"GET " + plural + "?watch=true": ""},
		"create": {"POST " + plural + "?": body}, "update": {"PUT " + one + "?": body},
		"patch":  {"PATCH " + one + "?": `{"metadata":{"labels":{"a":"b"}}}`, "PATCH " + one + "?fieldManager=other": body},
		"delete": {"DELETE " + one + "?": ""}, "deletecollection": {"DELETE " + plural + "?": ""},
	}[verb]
	if verb == "create" && sub != "" {
		requests = map[string]string{"POST " + one + "?": "{}"}
	}
	if len(requests) == 0 {
		e.t.Fatalf("add a request for the verb %s", verb)
	}
	for line, body := range requests {
		if want {
			line += "&dryRun=All"
		} else if !strings.HasPrefix(line, "GET ") {
			e.do(group, line+"&dryRun=All", body).is(http.StatusForbidden, "")
		}
		r := e.do(group, line, body)
		// The object exists, another one needs it, or it isn't ready for the decision. These answers come after authorization.
		passed := r.code < 300 || r.code == http.StatusConflict || r.code == http.StatusUnprocessableEntity && (sub != "" || strings.HasPrefix(verb, "delete"))
		if want && !passed || !want && r.code != http.StatusForbidden {
			e.t.Errorf("server %d, tenant %s: %s, want allowed: %v", e.at, tenant, r, want)
		}
	}
	asked := fmt.Sprintf("resourceAttributes: {group: pentad.dev, verb: %s, resource: %s, subresource: %q, name: %s}", verb, plural, sub, name)
	if got := e.can(group, asked); got != want {
		e.t.Errorf("server %d: can %s %s %s: got %v, want %v", e.at, group, verb, one, got, want)
	}
}

// tryRoute sends an invalid body, so that nothing changes.
func (e *tenantEstate) tryRoute(group, line string, want bool) {
	method, path, _ := strings.Cut(line, " ")
	r, can := e.do(group, line, "?"), e.can(group, fmt.Sprintf("nonResourceAttributes: {verb: %s, path: %s}", strings.ToLower(method), path))
	if (r.code != http.StatusForbidden) != want || can != want {
		e.t.Errorf("server %d: %s, and can-i says %v, want allowed: %v", e.at, r, can, want)
	}
}
