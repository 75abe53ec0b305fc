package server

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
)

const shopEditor, shopOperator = "team:shop-editor", "team:shop-operator"

func TestNoWriteLeavesItsTenant(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	const foreign = `belongs to Tenant "bank"`
	for _, kind := range []string{"ServicePolicy", "Unitization", "Application"} {
		plural := v1alpha1.Describe(kind).Called().Plural
		for name, into := range map[string]string{"bank": "shop", "shop": "bank"} {
			e.apply(shopEditor, kind, name, teamSpec(kind, into)).is(403, foreign)
			e.do(shopEditor, "PUT "+plural+"/"+name, manifestOf(kind, name, teamSpec(kind, into))).is(403, foreign)
		}
		e.apply(shopEditor, kind, "new", teamSpec(kind, "bank")).is(403, foreign)
		e.do(shopEditor, "PATCH "+plural+"/shop", `{"metadata":{"labels":{"a":"b"}}}`).ok()
	}
	e.do(shopEditor, "PATCH applications/shop", `[{"op":"replace","path":"/spec/resources/0/metadata/namespace","value":"bank"}]`,
		"Content-Type", "application/json-patch+json").is(403, `not its cluster "shop"`)
	e.do(shopEditor, "PATCH unitizations/shop", `{"spec":{"services":[{"name":"shop"},{"name":"pay.bank"}]}}`).is(403, `not its namespace "bank"`)
	e.do(shopEditor, "PATCH servicepolicies/shop", `{"spec":{"importance":2}}`).is(403, "spec.importance")
	e.apply(shopEditor, "ServicePolicy", "new", "service: a.shop.bank").is(403, foreign)
	e.apply(shopEditor, "ServicePolicy", "new", "service: unlisted").is(403, "no Tenant lists")
	e.apply(shopEditor, "ServicePolicy", "new", "service: a.bank.shop").ok()
	// Roles don't add up across tenants.
	e.do(shopEditor+" team:bank-operator", "DELETE applications/bank", "").is(403, foreign)

	own := teamSpec("Application", "shop")
	for resource, want := range map[string]string{
		"kind: ConfigMap, metadata: {name: a, namespace: bank}":    `namespace "bank"`,
		"kind: ConfigMap, metadata: {name: a}":                     "has no namespace",
		"kind: Namespace, metadata: {name: bank, namespace: shop}": "cluster-wide",
		"kind: Namespace, metadata: {name: shop}":                  "cluster-wide",
	} {
		e.apply(shopEditor, "Application", "shop", strings.TrimSuffix(own, "]")+", {apiVersion: v1, "+resource+"}]").is(403, want)
	}
	e.apply(shopEditor, "Application", "shop", own+`, overrides: [{in: {}, target: {}, patch: [{op: add, path: /metadata/namespace, value: bank}]}]`).
		is(422, "an override can't change")
	e.apply(shopEditor, "Application", "shop", strings.Replace(own, "names: [shop]", "regions: [shop, bank]", 1)).is(403, `not its cluster "bank"`)
	again := strings.Replace(own, "web", "old", 1)
	e.apply(shopEditor, "Application", "bank-old", again).is(403, "take over from Removal")
	e.apply(shopEditor, "Application", "shop-old", again).ok()
}

func TestAnOperatorMovesOnlyTheOwnTenant(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	for _, spec := range []string{
		"evacuate: {center: shop}", "returnToBaseline: true", "evacuate: {center: shop}, unitizations: [shop, bank]",
		"stores: [{store: bank, toPrimary: bank}]", "evacuate: {center: shop}, unitizations: [shop], supersedes: bank",
		"moves: [{unitization: bank, unit: wrong, toCenters: [wrong]}]", // refused before validation and planning say anything
	} {
		for _, query := range []string{"", "?dryRun=All"} {
			e.do(shopOperator, "POST switchovers"+query, manifestOf("Switchover", "new", "mode: Disaster, "+spec)).is(403, "the role operator")
		}
	}
	e.apply(shopOperator, "Switchover", "new", "mode: Planned, evacuate: {center: shop}, unitizations: [shop]").ok()
	e.do(shopOperator, "POST recoveries", manifestOf("Recovery", "new", "plan: bank, mode: Disaster}, status: {steps: [{name: a, switchover: [shop]}]")).
		is(403, `Tenant "bank"`)
	e.apply(asAdmin, "RecoveryPlan", "all", "evacuate: {center: shop}, stages: [{steps: [{name: a, switchover: [shop]}]}, {steps: [{name: b, drain: {}}]}]").ok()
	e.apply(shopOperator, "Recovery", "new", "plan: all, mode: Disaster").is(403, "drains")

	approve := func(group, name string, header ...string) reply {
		run, _ := v1alpha1.Get[*v1alpha1.Recovery](e.declared(), name)
		return e.do(group, "POST recoveries/"+name+"/approve", `{"planHash":"`+run.Status.PlanHash+`"}`, header...)
	}
	asBank := []string{"Impersonate-User", "li", "Impersonate-Group", "team:bank-operator"}
	approve(shopOperator, "bank", asBank...).is(403, "impersonate")
	approve(asAdmin, "shop", asBank...).is(403, `Tenant "shop"`)
	approve(asAdmin, "bank", asBank...).is(201, `"by":"mei"`)
	approve(shopOperator, "shop").is(403, `take over from Recovery "bank"`)
	approve("team:all-operator", "shop").ok()
}

func TestMembersReadOnlyTheirNamespacesInClusters(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	for path, allowed := range map[string]bool{
		"shop/proxy/api": true, "shop/proxy/apis/apps/v1": true, "shop/proxy/api/v1/namespaces/shop/pods/a/log": true,
		"shop/proxy/api/v1/namespaces/bank/pods": false, "shop/proxy/api/v1/watch/namespaces/bank/pods": false, "shop/proxy/api/v1/pods": false,
		"shop/proxy/api/v1/nodes": false, "shop/proxy/logs": false, "shop/proxy/api/v1/namespaces/shop/%2e%2e/bank/pods": false,
		"bank/proxy/api": false, "bank/proxy/api/v1/namespaces/shop/pods": false,
	} {
		if r := e.do(shopEditor, "GET clusters/"+path, ""); allowed {
			r.is(502, "can't be reached") // no agent runs
		} else {
			r.is(403, "")
		}
	}
	e.do(shopEditor, "DELETE clusters/shop/proxy/api/v1/namespaces/shop/pods/a", "").is(403, "admin")
	for _, path := range []string{"/pentad//backup", "/pentad/%62ackup", "/v1/../pentad/backup"} {
		e.do(shopEditor, "GET "+path, "").is(403, "a role in the Estate")
	}
}

func TestRolesEndWithTheTenantAndOutlastTheQuorum(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	watch := e.open("team:bank-viewer", "GET centers?watch=true", "")
	defer watch.Body.Close()
	e.do(asAdmin, "DELETE tenants/bank", "").ok()
	if events, _ := io.ReadAll(watch.Body); !strings.Contains(string(events), "ADDED") { // it returns when the server ends the watch
		t.Errorf("the watch got %s", events)
	}
	e.do("team:bank-viewer", "GET centers", "").is(403, "reading requires")

	e.stop((e.at + 1) % 3)
	e.stop((e.at + 2) % 3)
	e.do(shopEditor, "GET centers?resourceVersion=0", "").ok()
	e.do(shopEditor, "POST /apis/authentication.k8s.io/v1/selfsubjectreviews", "{}").is(201, `["tenant/shop:editor","tenant/shop:viewer"]`)
	const rules = "POST /apis/authorization.k8s.io/v1/selfsubjectrulesreviews"
	e.do(shopOperator, rules, "{}").is(201, `"trafficshifts/rollback"`)
	e.do(shopOperator, rules, "{}").is(201, `"incomplete":true`)
	e.do("team:all-operator", rules, "{}").is(201, `"incomplete":false`)
}

func TestNoObjectSpansTwoEnvironments(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 1)
	const lab, allow = "center: lab, type: Kubernetes", ", allow: {addresses: [10.0.0.0/8], namespaces: "
	app := func(placement string) string {
		return strings.Replace(teamSpec("Application", "lab"), "names: [lab]", placement, 1)
	}
	unit := func(cells string) string {
		return "shards: 1, guard: true, services: [{name: a.lab, type: Global}], units: [{name: lab, type: Global, cells: [" + cells + "]}]"
	}
	for _, step := range []struct{ kind, name, spec, refusal string }{
		{"Tenant", "lab", "namespaces: [shop]", `belongs to Tenant "shop"`},
		{"Tenant", "lab", "services: [a.lab]", "must have no dot"},
		{"Tenant", "lab", "members: [{group: a, roles: [admin]}]", "Unsupported value"},
		{"Tenant", "lab", `members: [{group: "system:authenticated", roles: [viewer]}]`, "every user"},
		{"Tenant", "lab", "environment: staging, clusters: [shop]", "has one environment"},
		{"Tenant", "lab", "environment: staging, namespaces: [shop], takesOverFrom: shop", "has one environment"},
		{"Tenant", "shop", "environment: staging, " + teamSpec("Tenant", "shop"), `Store "bank" invalid`},
		{"Tenant", "lab", "environment: staging, namespaces: [lab], clusters: [lab]", ""},
		{"Center", "lab", "region: lab", ""},
		{"Cluster", "lab", lab, "add spec.allow"},
		{"Cluster", "lab", lab + allow + `["*"]}`, `remove "*"`},
		{"Cluster", "lab", lab + allow + "[lab, shop]}", `remove "shop"`},
		{"Cluster", "lab", lab + allow + "[lab]}", ""},
		{"Application", "lab", app(""), `cluster "bank" is in production`},
		{"Unitization", "lab", unit("{center: lab}"), ""},
		{"Application", "lab", app("unitization: lab"), ""},
		{"Unitization", "lab", unit("{center: lab}, {center: bank, standby: true}"), `Application "lab" invalid`},
		{"Cluster", "more", lab, `Application "lab" invalid`},
		{"Tenant", "next", "environment: staging, clusters: [lab, more]", ""},
		{"Cluster", "more", lab + allow + "[]}", `which Tenant "lab" doesn't list`},
		{"ServicePolicy", "lab", teamSpec("ServicePolicy", "lab"), ""},
		{"TrafficShift", "lab", strings.Replace(teamSpec("TrafficShift", "lab"), "[", "[{name: web.shop, peak: 1}, ", 1), "one environment"},
		{"RecoveryPlan", "lab", "evacuate: {center: shop}, stages: [{steps: [{name: a, scale: [{name: web.lab, peak: 1}, {name: web.shop, peak: 1}]}]}]", ""},
		{"Tenant", "lab", "environment: staging, clusters: [lab]", `Application "lab" invalid`},
		{"Tenant", "next", "environment: staging, clusters: [lab], namespaces: [lab], takesOverFrom: lab", ""},
		{"Tenant", "lab", "environment: staging, clusters: [lab]", ""},
	} {
		if r := e.apply(asAdmin, step.kind, step.name, step.spec); step.refusal == "" {
			r.ok()
		} else {
			r.is(422, step.refusal)
		}
	}
	e.do(asAdmin, "DELETE tenants/next", "").is(422, `Application "lab" invalid`)
	e.do(asAdmin, "DELETE tenants?fieldSelector=metadata.name=next", "").is(422, `Application "lab" invalid`)
	plan, _ := v1alpha1.Get[*v1alpha1.RecoveryPlan](e.declared(), "lab")
	if got := strings.Join(v1alpha1.EnvironmentsOf(plan, e.declared()), " "); got != "production staging" {
		t.Errorf("the plan is in %s, want production and staging", got)
	}
}

// A third server can learn the user's group only from the command in the Raft log.
func TestAFollowerPassesTheActorOn(t *testing.T) {
	t.Parallel()
	e := newTenantEstate(t, 3)
	third := e.configs[(e.at+1)%3]
	for group, request := range map[string][2]string{
		"team:by-object": {"PATCH centers/shop", `{"metadata":{"labels":{"a":"b"}}}`},
		"team:by-order":  {"POST /pentad/servers/" + third.Name, `{"order":"demote","force":true}`},
	} {
		eventually(t, request[0], patient, func() bool { return e.do(asAdmin+" "+group, request[0], request[1]).code < 300 })
		eventually(t, group+" in the log", patient, func() (found bool) {
			_ = filepath.WalkDir(third.DataDir, func(path string, _ fs.DirEntry, _ error) error {
				content, _ := os.ReadFile(path)
				found = found || bytes.Contains(content, []byte(group))
				return nil
			})
			return found
		})
	}
}
