package v1alpha1

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func allowing(rules ...AccessRule) *ServicePolicy {
	p := policy("orders")
	p.Spec.Access = &Access{Allow: rules}
	return p
}

func TestCallersAndServersMustBeWorkloads(t *testing.T) {
	good := []string{"workload/checkout", "workload/pod/*/shop/web", "workload/cell/rz01.hz-a", "workload/*", "workload/**", "workload/pod/*/shop/**"}
	p := allowing(AccessRule{Callers: append(good, Anyone)})
	p.Spec.Access.Servers = good
	expect(t, ValidateServicePolicy(p))
	for _, name := range []string{
		"", "*", "checkout", "workload", "workload/", "agent/hz-a", "*/checkout", "spiffe://pentad.example/workload/a", "workload/check*", "workload/**/web",
		"workload//a", "workload/a/..", "workload/a|b", "workload/a\n", "workload/" + strings.Repeat("a", maxIdentity),
	} {
		expect(t, ValidateServicePolicy(allowing(AccessRule{Callers: []string{name}})), mistake{"spec.access.allow[0].callers[0]", name, "workload/checkout"})
	}
	p.Spec.Access.Servers = []string{Anyone}
	expect(t, ValidateServicePolicy(p), mistake{"spec.access.servers[0]", Anyone, "must be a workload"})
}

func TestBadAccessRulesAreRefusedWithFieldAndValue(t *testing.T) {
	p := allowing(AccessRule{Paths: []string{"/orders/*", "/"}, Methods: []string{"get", "GET", "GET"}})
	p.Spec.Access.Mode = "Permissive"
	expect(t, ValidateServicePolicy(p),
		mistake{"spec.access.mode", "Permissive", `"Report"`},
		mistake{"spec.access.allow[0].callers", "", "Required"},
		mistake{"spec.access.allow[0].paths[0]", "/orders/*", "without / or * at the end"},
		mistake{"spec.access.allow[0].paths[1]", "/", "leave paths out"},
		mistake{"spec.access.allow[0].methods[0]", "get", "GET, HEAD"},
		mistake{"spec.access.allow[0].methods[2]", "GET", "Duplicate"})
}

func TestAccessRulesAreLimited(t *testing.T) {
	rule := AccessRule{}
	for i := range MaxAccessEntries / MaxAccessRules {
		rule.Callers = append(rule.Callers, fmt.Sprint("workload/w", i))
	}
	most := slices.Repeat([]AccessRule{rule}, MaxAccessRules)
	expect(t, ValidateServicePolicy(allowing(most...)))
	expect(t, ValidateServicePolicy(allowing(append(most, rule)...)), mistake{"spec.access.allow", MaxAccessRules + 1, "at most 64"})
	most[0].Callers = append(most[0].Callers, Anyone)
	expect(t, ValidateServicePolicy(allowing(most...)), mistake{"spec.access.allow", "", "257 callers"})
}

func TestAccessRulesNeedLevel4(t *testing.T) {
	if level, field := LevelOf(allowing()); level != 4 || field != "spec.access" {
		t.Errorf("got level %d for %q", level, field)
	}
}
