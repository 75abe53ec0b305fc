package v1alpha1

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func policyWith(t testing.TB, service, fields string) *ServicePolicy {
	t.Helper()
	p := policy(service)
	if err := yaml.UnmarshalStrict([]byte("{"+fields+"}"), &p.Spec); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestAMistakeInAPolicyIsNamedByItsField(t *testing.T) {
	for fields, want := range map[string]string{
		"weights: {hz-a: 0}":                                                  "spec.weights: Invalid",
		"weights: {hz-a: 1001}":                                               "spec.weights[hz-a]: Invalid value: 1001: must be from 0 to 1000",
		"split: [{version: v1}, {version: v2, weight: 1}]":                    "spec.split[0].weight: Required",
		"split: [{version: v1, weight: 0}]":                                   "spec.split[0].weight: Invalid value: 0",
		"split: [{weight: 1}]":                                                "spec.split[0]: Required value: must have version or labels",
		"split: [{version: 'v 1'}]":                                           `spec.split[0].version: Invalid value: "v 1"`,
		"split: [{version: a, weight: 1}, {labels: {version: a}, weight: 1}]": "spec.split[1]: Duplicate",
		"split: [{labels: {pentad.dev/lane: blue}}]":                          "spec.split[0].labels[pentad.dev/lane]: Forbidden",
		"hashHeader: X-User-Id":                                               "spec.hashHeader: Invalid value: \"X-User-Id\": must be the name of a header in lower case",
		"hashHeader: token-bin":                                               "routes don't see these headers",
		"retries: {count: 5}":                                                 "spec.retries.count: Invalid value: 5: must be from 0 to 4",
		"retries: {count: 1, when: [5xx]}":                                    `spec.retries.when[0]: Unsupported value: "5xx"`,
		"limits: {burst: 5}":                                                  "spec.limits.callsPerSecond: Required",
		"limits: {calls: -1}":                                                 "spec.limits.calls: Invalid value: -1",
		"outliers: {errorPercent: 50, interval: 1ms}":                         `spec.outliers.interval: Invalid value: "1ms"`,
		"calls: [Payments]":                                                   `spec.calls[0]: Invalid value: "Payments"`,
		"routes: [{timeout: 1s}, {timeout: 2s}]":                              "spec.routes[0].match: Required value: only the last route may match all calls",
		"routes: [{timeout: 1us}]":                                            "spec.routes[0].timeout: Invalid",
		"routes: [{match: {path: {prefix: /orders/*}}}]":                      `spec.routes[0].match.path.prefix: Invalid value: "/orders/*"`,
		"routes: [{match: {path: {prefix: /a, exact: /a}}}]":                  "exactly one of exact, prefix and regex",
		"routes: [{match: {methods: [get]}}]":                                 "spec.routes[0].match.methods[0]",
		"routes: [{match: {headers: [{name: a, regex: '(?=a)'}]}}]":           "spec.routes[0].match.headers[0].regex",
		`routes: [{match: {headers: [{name: a, exact: "a\r\nb"}]}}]`:          "printable ASCII",
		"routes: [{match: {query: [{exact: a}]}}]":                            "spec.routes[0].match.query[0].name: Required",
		"routes: [{mirror: {service: orders, percent: 1}}]":                   "each call would be applied twice",
		"routes: [{mirror: {lane: shadow}}]":                                  "spec.routes[0].mirror.percent: Invalid value: 0",
		"routes: [{fault: {percent: 1}}]":                                     "spec.routes[0].fault: Required",
		"routes: [{fault: {percent: 1, status: 200}}]":                        "must be from 400 to 599",
		"routes: [" + strings.Repeat("{}, ", MaxRoutes+1) + "]":               "spec.routes: Too many",
		"gateway: {hosts: [shop], port: http, lanesFrom: [203.0.113.7/24]}":   "spec.gateway.lanesFrom[0]",
	} {
		p := policyWith(t, "orders", fields)
		if errs := ValidateServicePolicy(p); len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("%s: got %v, want %s", fields, errs, want)
		}
		if level, _ := LevelOf(p); level != 4 {
			t.Errorf("%s: got level %d, want 4", fields, level)
		}
	}
}

func TestWeightsKeepTheirCentersDeclared(t *testing.T) {
	d := estate()
	expect(t, ValidateReferences(policyWith(t, "assets", "weights: {hz-x: 1}"), nil, d), mistake{"spec.weights[hz-x]", "hz-x", "declared Center"})
	d.policies["assets"] = policyWith(t, "assets", "weights: {hz-a: 1, hz-b: 0}")
	expect(t, ValidateDelete(d.centers["hz-b"], d), mistake{"metadata.name", "hz-b", "spec.weights"})
}

func TestAReviewNamesEachCalleeWithALongerTimeout(t *testing.T) {
	d := declared{policies: map[string]*ServicePolicy{}}
	for service, fields := range map[string]string{"a": "timeouts: {request: 3s}", "b": "timeouts: {request: 2s}", "c": "", "d": "timeouts: {request: 1m}"} {
		d.policies[service] = policyWith(t, service, fields)
	}
	got := NewPolicyReview(d, DataPlanes{}).SlowerCallees(&policyWith(t, "orders", "timeouts: {request: 2s}, calls: [d, c, b, a, e]").Spec)
	if !strings.HasSuffix(fmt.Sprint(got), "may take longer: a (3s), d (1m0s)]") {
		t.Errorf("got %q", got)
	}
}

func TestEndpointsPerCallerHasARangeAndExcludesAHash(t *testing.T) {
	const path = "spec.endpointsPerCaller"
	expect(t, ValidateServicePolicy(policyWith(t, "orders", "endpointsPerCaller: 99")), mistake{path, "99", "between 100 and 10000"})
	expect(t, ValidateServicePolicy(policyWith(t, "orders", "endpointsPerCaller: 100, hashHeader: x-user-id")), mistake{path, "100", "remove one"})
	p := policyWith(t, "orders", "endpointsPerCaller: 10000")
	expect(t, ValidateServicePolicy(p))
	if level, _ := LevelOf(p); level != 5 {
		t.Errorf("got level %d, want 5", level)
	}
}
