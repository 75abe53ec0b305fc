package server

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/level"
)

const (
	kindsPath = "/apis/pentad.dev/v1alpha1/"
	asAdmin   = v1alpha1.AdminGroup
)

// teamSpecs has an object of each kind that users write. Both tenants have one, with their name in place of @.
var teamSpecs = map[string]string{
	"Center":        `region: @`,
	"Cluster":       `center: @, type: Kubernetes`,
	"ServicePolicy": `service: web.@, capacity: {callsPerInstance: 10}`,
	"Store": `primary: shop, replication: Synchronous, holdsPermit: true, members: [{center: shop, cluster: shop, webhook: {url: "http://127.0.0.1:1/@"}},
		{center: bank, cluster: bank, webhook: {url: "http://127.0.0.1:2/@"}}]`,
	"Unitization": `shards: 10, key: {header: x-user, function: Modulo}, services: [{name: @}],
		units: [{name: @, store: @, shards: [{from: 0, to: 9}], cells: [{center: shop}, {center: bank, standby: true}]}]`,
	"Switchover":   `mode: Planned, moves: [{unitization: @, unit: @, toCenters: [bank]}]`,
	"TrafficShift": `end: "2099-01-01T00:00:00Z", services: [{name: web.@, peak: 1}], weights: {shop: 50, bank: 50}`,
	"Registry":     `type: Consul, addresses: ["127.0.0.1:1"], names: {template: "{name}.@"}, import: {clusters: [{name: @}]}`,
	"Estate": `members: [{group: "team:all-viewer", roles: [viewer]}, {group: "team:all-editor", roles: [editor]},
		{group: "team:all-operator", roles: [operator]}, {group: "team:all-responder", roles: [responder]}, {group: "team:all-admin", roles: [admin]}]`,
	"Application":  `placement: {names: [@]}, resources: [{apiVersion: v1, kind: ConfigMap, metadata: {name: web, namespace: @}}]`,
	"Entry":        `names: [@.example.com], addresses: [{center: @, ip: 127.0.0.1}], externalDNS: @`,
	"RecoveryPlan": `evacuate: {center: shop}, stages: [{steps: [{name: ask, approval: {}}]}, {steps: [{name: move, switchover: [@]}]}]`,
	"Recovery":     `plan: @, mode: Disaster`,
	"Tenant": `namespaces: [@], services: [@], stores: [@], clusters: [@], members: [{group: "team:@-viewer", roles: [viewer]},
		{group: "team:@-editor", roles: [editor]}, {group: "team:@-operator", roles: [operator]}, {group: "team:@-responder", roles: [responder]}]`,
	"LoadTest":     `services: [web.@], unguarded: [web.@], checks: [{maxMeanLatency: 1s}], maxDuration: 1m0s, credentialSHA256: ` + strings.Repeat("a", 64),
	"ChangeFreeze": `environments: [production], start: "2099-01-01T00:00:00Z", end: "2099-01-02T00:00:00Z"`,
}

func teamSpec(kind, tenant string) string { return strings.ReplaceAll(teamSpecs[kind], "@", tenant) }

func manifestOf(kind, name, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: pentad.dev/v1alpha1, kind: %s, metadata: {name: %s}, spec: {%s}}", kind, name, spec)
}

// tenantEstate is an estate with the tenants shop and bank.
type tenantEstate struct {
	*estate
	// at is the server that gets the requests.
	at    int
	users map[string]*http.Transport
}

func newTenantEstate(t *testing.T, servers int) *tenantEstate {
	e := &tenantEstate{estate: newEstate(t, servers), users: map[string]*http.Transport{}}
	e.at = (e.leader() + 1) % servers
	eventually(t, "the level", patient, func() bool { // the leader would first wait for agents; it refuses until it knows all servers
		_ = e.servers[e.leader()].order(t.Context(), &intentpb.Command{Operation: &intentpb.Command_RaiseLevel{RaiseLevel: &intentpb.RaiseLevel{Level: level.Known}}})
		return e.servers[e.at].machine.Level() == level.Known
	})
	for _, kind := range v1alpha1.Kinds() {
		for _, tenant := range []string{"shop", "bank"} {
			if teamSpecs[kind] != "" {
				e.apply(asAdmin, kind, e.nameOf(kind, tenant), teamSpec(kind, tenant)).ok()
			}
		}
	}
	for _, tenant := range []string{"shop", "bank"} { // a deleted Application leaves a Removal
		name := tenant + "-old"
		e.apply(asAdmin, "Application", name, strings.Replace(teamSpec("Application", tenant), "web", "old", 1)).ok()
		eventually(t, "an assignment", patient, func() bool {
			app, ok := v1alpha1.Get[*v1alpha1.Application](e.declared(), name)
			return ok && len(app.Status.Clusters) > 0 && e.nameOf("Release", tenant) != ""
		})
		e.do(asAdmin, "DELETE applications/"+name, "").ok()
	}
	e.settle()
	return e
}

// settle waits until the server has all acknowledged writes.
func (e *tenantEstate) settle() { e.do(asAdmin, "GET tenants", "").ok() }

func (e *tenantEstate) declared() v1alpha1.Lookup { return e.servers[e.at].machine.View().Lookup() }

// nameOf returns the name of a tenant's object.
func (e *tenantEstate) nameOf(kind, tenant string) string {
	switch kind {
	case "Estate":
		return v1alpha1.EstateName
	case "Release", "Removal":
		for o := range e.declared().(v1alpha1.Lister).Objects(v1alpha1.New(kind)) {
			if app := v1alpha1.Describe(kind).FieldSet(o)["spec.application"]; app == tenant || kind == "Removal" && app == tenant+"-old" {
				return o.GetName()
			}
		}
		return ""
	}
	return tenant
}

// reply is the answer to a request.
type reply struct {
	t             testing.TB
	request, body string
	code          int
}

func (r reply) String() string { return fmt.Sprintf("%s: %d %.600s", r.request, r.code, r.body) }

func (r reply) ok() {
	r.t.Helper()
	if r.code >= 300 {
		r.t.Fatalf("%s, want success", r)
	}
}

func (r reply) is(code int, text string) {
	r.t.Helper()
	if r.code != code || !strings.Contains(strings.ReplaceAll(r.body, `\"`, `"`), text) {
		r.t.Errorf("%s, want %d with %q", r, code, text)
	}
}

// open sends "METHOD PATH" as a user with these groups, separated by spaces. A relative path is below kindsPath.
func (e *tenantEstate) open(groups, line, body string, header ...string) *http.Response {
	if e.users[groups] == nil {
		e.users[groups] = &http.Transport{TLSClientConfig: e.source(identity.RoleOperator, "mei", strings.Fields(groups)...).Client(identity.RoleServer)}
		e.t.Cleanup(e.users[groups].CloseIdleConnections)
	}
	method, path, _ := strings.Cut(line, " ")
	if path[0] != '/' {
		path = kindsPath + path
	}
	r, err := http.NewRequestWithContext(e.t.Context(), method, "https://"+e.configs[e.at].Listen.API+path, strings.NewReader(body))
	check(e.t, err)
	r.Header.Set("Content-Type", "application/yaml")
	if strings.Contains(path, "fieldManager") {
		r.Header.Set("Content-Type", "application/apply-patch+yaml")
	} else if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response, err := e.users[groups].RoundTrip(r)
	check(e.t, err)
	return response
}

// do repeats a request that an election has interrupted before it had an effect.
func (e *tenantEstate) do(groups, line, body string, header ...string) (r reply) {
	eventually(e.t, line, patient, func() bool {
		response := e.open(groups, line, body, header...)
		defer response.Body.Close()
		r = reply{t: e.t, request: groups + ": " + line, code: response.StatusCode}
		if !strings.Contains(line, "watch=") {
			content, err := io.ReadAll(response.Body)
			check(e.t, err)
			r.body = string(content)
		}
		return r.code != http.StatusServiceUnavailable || strings.Contains(line, " /")
	})
	return r
}

func (e *tenantEstate) apply(groups, kind, name, spec string) reply {
	defer e.settle()
	return e.do(groups, "PATCH "+v1alpha1.Describe(kind).Called().Plural+"/"+name+"?fieldManager=test&force=true", manifestOf(kind, name, spec))
}

// can asks what kubectl auth can-i asks.
func (e *tenantEstate) can(groups, attributes string) bool {
	r := e.do(groups, "POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews", "spec: {"+attributes+"}")
	r.ok()
	return strings.Contains(r.body, `"allowed":true`)
}
