package gatewayapi

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

func check(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

const orders = `{group: "", kind: Service, name: orders}`

func manifest(k kind, name, parents, rules string) string {
	return fmt.Sprintf(`{apiVersion: %s, kind: %s, metadata: {namespace: shop, name: %s, generation: 3}, spec: {parentRefs: [%s], rules: [%s]}}`,
		version, k.name, name, parents, rules)
}

// object returns a route in the namespace shop. parents and rules are the items of these lists, in YAML.
func object(t testing.TB, k kind, name, parents, rules string) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{}
	check(t, yaml.Unmarshal([]byte(manifest(k, name, parents, rules)), u))
	return u
}

// converted returns the only rule of a valid route.
func converted(t *testing.T, k kind, rule string) *modelpb.RouteRule {
	t.Helper()
	r := read(k, object(t, k, "a", orders, rule))
	check(t, r.invalid)
	message, err := model.DecodeRoute(r.key(), r.value)
	check(t, err)
	return message.GetRules()[0]
}

func TestRulesAreConverted(t *testing.T) {
	suite.SingleThreaded(t)
	const all = `matches: [{prefix: /, rank: [0, 1, 0, 0, 0]}]`
	for name, c := range map[string]struct {
		kind       kind
		rule, want string
	}{
		"nothing": {httpRoute, ``, all},
		"matches": {httpRoute, `matches: [
			{path: {type: PathPrefix, value: /v2/}, method: GET, headers: [{name: X-Team, value: a}, {name: x-team, value: ignored}]},
			{path: {type: Exact, value: /v2/}, queryParams: [{name: Page, type: RegularExpression, value: "[0-9]+"}]},
			{path: {type: RegularExpression, value: "/v[0-9]"}}]`, `matches: [
			{prefix: /v2, method: GET, headers: [{name: x-team, value: a}], rank: [0, 3, 1, 1, 0]},
			{exact: /v2/, query: [{name: Page, value: "[0-9]+", regex: true}], rank: [2, 0, 0, 0, 1]},
			{regex: "/v[0-9]", rank: [1, 0, 0, 0, 0]}]`},
		"methods of gRPC": {grpcRoute, `matches: [{}, {method: {service: shop.Orders}}, {method: {service: .shop.Orders, method: Get}}, {method: {method: Get}}]`,
			`matches: [{prefix: /, rank: [0, 0, 0]}, {prefix: /shop.Orders, rank: [11, 0, 0]}, {exact: /shop.Orders/Get, rank: [12, 3, 0]},
			{regex: "/[^/]+/Get", rank: [0, 3, 0]}]`},
		"backends": {httpRoute, `backendRefs: [
			{kind: Service, name: a, port: 80}, {group: multicluster.x-k8s.io, kind: ServiceImport, name: b, namespace: bank, port: 81, weight: 0},
			{group: example.com, kind: Bucket, name: c, weight: 5}]`,
			all + `, backends: [{service: a.shop, port: 80, weight: 1}, {service: b.bank, port: 81}, {weight: 5}]`},
		"headers": {httpRoute, `filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: X-A, value: "100%"}], remove: [X-B]}}],
			backendRefs: [{kind: Service, name: a, port: 80, filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {add: [{name: x-c, value: c}]}}]}]`,
			all + `, requestHeaders: {set: [{name: x-a, value: "100%"}], remove: [x-b]},
			backends: [{service: a.shop, port: 80, weight: 1, responseHeaders: {add: [{name: x-c, value: c}]}}]`},
		"redirect": {httpRoute, `filters: [{type: RequestRedirect, requestRedirect: {scheme: https, path: {type: ReplaceFullPath, replaceFullPath: /new}}}]`,
			all + `, redirect: {scheme: https, path: {value: /new}, status: 302}`},
		"rewrite": {httpRoute, `filters: [{type: URLRewrite, urlRewrite: {hostname: a.example, path: {type: ReplacePrefixMatch, replacePrefixMatch: ""}}}]`,
			all + `, rewrite: {hostname: a.example, path: {value: /, prefix: true}}`},
		"mirrors": {httpRoute, `filters: [
			{type: RequestMirror, requestMirror: {backendRef: {kind: Service, name: a, port: 80}}},
			{type: RequestMirror, requestMirror: {backendRef: {kind: Service, name: a, port: 80}, percent: 0}},
			{type: RequestMirror, requestMirror: {backendRef: {kind: Service, name: a, port: 80}, fraction: {numerator: 1, denominator: 3}}}]`,
			all + `, mirrors: [{service: a.shop, port: 80, perMillion: 1000000}, {service: a.shop, port: 80}, {service: a.shop, port: 80, perMillion: 333333}]`},
		"timeouts": {httpRoute, `timeouts: {request: 0s, backendRequest: 1m500ms}`, all + `, timeoutMs: 0, attemptTimeoutMs: 60500`},
		"an extension is not skipped": {httpRoute,
			`filters: [{type: ExtensionRef, extensionRef: {name: login}}], backendRefs: [{kind: Service, name: a, port: 80}]`, all},
	} {
		t.Run(name, func(t *testing.T) {
			flow := func(fields string) string { return "{" + strings.ReplaceAll(fields, "\t", " ") + "}" }
			text, err := yaml.YAMLToJSON([]byte(flow(c.want)))
			want := &modelpb.RouteRule{}
			check(t, err, protojson.Unmarshal(text, want))
			if got := converted(t, c.kind, flow(c.rule)); !proto.Equal(got, want) {
				t.Errorf("got %v\nwant %v", got, want)
			}
		})
	}
}

func TestExpressionsForServiceAndMethodMatchTheirPartsOfThePath(t *testing.T) {
	suite.SingleThreaded(t)
	rule := converted(t, grpcRoute, `{matches: [{method: {type: RegularExpression, service: '^shop\.[A-Z][a-z]+$', method: "Get|List"}}]}`)
	whole := regexp.MustCompile("^(?:" + rule.GetMatches()[0].GetRegex() + ")$")
	for path, want := range map[string]bool{"/shop.Orders/Get": true, "/shop.Orders/List": true, "/shop.Orders/GetAll": false, "/bank.Orders/List": false} {
		if whole.MatchString(path) != want {
			t.Errorf("%s matches %s: %v", whole, path, !want)
		}
	}
}

func TestABadRouteIsRefusedAsAWhole(t *testing.T) {
	suite.SingleThreaded(t)
	header := func(change string) string {
		return `{filters: [{type: RequestHeaderModifier, requestHeaderModifier: {` + change + `}}]}`
	}
	for rule, want := range map[string]string{
		header(`set: [{name: X-Pentad-Shard, value: "7"}]`):                                                    `spec.rules[1].filters[RequestHeaderModifier].set[0].name: Invalid value: "x-pentad-shard": must not begin with x-pentad-`,
		header(`add: [{name: x_pentad_lane, value: a}]`):                                                       `must not begin with x-pentad-`,
		header(`remove: [x-pentad-cell]`):                                                                      `must not begin with x-pentad-`,
		header(`set: [{name: Host, value: a}]`):                                                                `use the filter URLRewrite`,
		header(`remove: [":path"]`):                                                                            `must be the name of a header`,
		header(`set: [{name: a, value: "b\r\nc: d"}]`):                                                         `printable ASCII`,
		`{filters: [{type: CORS}]}`:                                                                            `spec.rules[1].filters[0].type: Unsupported value: "CORS"`,
		`{backendRefs: [{filters: [{type: URLRewrite}]}]}`:                                                     `spec.rules[1].backendRefs[0].filters[0].type: Unsupported value: "URLRewrite"`,
		`{matches: [{path: {type: Glob, value: /a}}]}`:                                                         `spec.rules[1].matches[0].path.type: Unsupported value: "Glob"`,
		`{timeouts: {request: 99999h}}`:                                                                        `must be at most 24h`,
		`{matches: [{headers: [{name: a, type: RegularExpression, value: ".{99}"}]}]}`:                         `spec.rules[1].matches[0].headers[0].regex: Invalid value: ".{99}": is too complex for Envoy`,
		`{matches: [{path: {type: RegularExpression, value: "("}}]}`:                                           `spec.rules[1].matches[0].path.regex`,
		`{filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: '/\1'}}}]}`: `must be a path`,
	} {
		r := read(httpRoute, object(t, httpRoute, "a", orders, "{}, "+rule))
		if r.value != nil || r.invalid == nil || !strings.Contains(r.invalid.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", rule, r.invalid, want)
		}
	}
}

func TestOnlyServicesOfTheOwnNamespaceBecomeParents(t *testing.T) {
	suite.SingleThreaded(t)
	const others = `{group: gateway.networking.k8s.io, kind: Gateway, name: edge}, {group: "", kind: Service, name: accounts, namespace: bank}`
	if r := read(httpRoute, object(t, httpRoute, "a", others, "{}")); r.value != nil {
		t.Error("the route has a record")
	}
	r := read(httpRoute, object(t, httpRoute, "a", others+`, {group: multicluster.x-k8s.io, kind: ServiceImport, name: pay, port: 80, sectionName: http}`, "{}"))
	message, err := model.DecodeRoute("HTTPRoute/shop/a", r.value)
	check(t, err)
	if got := message.GetParents(); len(got) != 1 || !proto.Equal(got[0], &modelpb.RouteParent{Service: "pay.shop", Port: 80, PortName: "http"}) {
		t.Errorf("the parents are %v", got)
	}
}

const everyField = `{matches: [{path: {type: PathPrefix, value: /a}, method: GET, headers: [{name: a, value: b}]}], timeouts: {request: 1s},
 backendRefs: [{kind: Service, name: a, port: 80, weight: 2}], filters: [
 {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: x-pentad, value: b}]}},
 {type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /b}}},
 {type: RequestMirror, requestMirror: {backendRef: {kind: Service, name: a, port: 80}, fraction: {numerator: 1, denominator: 10}}}]}`

// readsOrRefuses checks that rules are refused, or become a record that relays take. It reports whether they became one.
func readsOrRefuses(t *testing.T, rules string) (taken bool) {
	for _, k := range []kind{httpRoute, grpcRoute} {
		u := &unstructured.Unstructured{}
		if yaml.Unmarshal([]byte(manifest(k, "a", orders, rules)), u) != nil {
			return false
		}
		r := read(k, u)
		if r.value == nil {
			continue
		}
		message, err := model.DecodeRoute(r.key(), r.value)
		if errs := catalog.ValidateMatches(message, v1alpha1.ValidateRouteMatch); err != nil || len(errs) > 0 || r.invalid != nil {
			t.Fatalf("%s: %v, %v, %v", rules, err, errs, r.invalid)
		}
		taken = true
	}
	return taken
}

func TestDamagedRulesAreRefusedOrValid(t *testing.T) {
	suite.SingleThreaded(t)
	random, taken := rand.New(rand.NewPCG(1, 2)), 0
	for range 1000 {
		text := []byte(everyField)
		for range 2 {
			text[random.IntN(len(text))] = `a0-/%\ `[random.IntN(7)]
		}
		if readsOrRefuses(t, string(text)) {
			taken++
		}
	}
	if taken < 100 {
		t.Errorf("only %d routes were taken", taken)
	}
}

func FuzzRulesAreRefusedOrValid(f *testing.F) {
	f.Add(everyField)
	f.Add(`{matches: [{method: {type: RegularExpression, service: "^a$", method: b}}]}`)
	f.Fuzz(func(t *testing.T, rules string) { readsOrRefuses(t, rules) })
}
