package v1alpha1

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func public(service, host string, paths ...string) *ServicePolicy {
	p := policy(service)
	p.Name, p.Spec.Gateway = service, &GatewayRoutes{Hosts: []string{host}, Paths: paths, Port: "http"}
	return p
}

func TestGatewayRoutesMustBeInTheFormThatGatewaysCompare(t *testing.T) {
	expect(t, ValidateServicePolicy(public("orders", "shop.example.com", "/", "/api/v1.2/orders", "/shop.Orders")))
	for _, host := range []string{"", "Shop.example.com", "shop:443", "https://shop", "*.example.com", "shop."} {
		expect(t, ValidateServicePolicy(public("orders", host)), mistake{"spec.gateway.hosts[0]", host, "lower case"})
	}
	for _, path := range []string{"", "orders", "/orders/", "/orders/*", "//a", "/a/..", "/./a", "/a?b", "/a%2F", "/a\n"} {
		expect(t, ValidateServicePolicy(public("orders", "shop", path)), mistake{"spec.gateway.paths[0]", path, "/api/orders"})
	}
	expect(t, ValidateServicePolicy(public("orders", "shop", "/a", "/a")), mistake{"spec.gateway.paths[1]", "/a", "Duplicate"})
}

func TestSettingsThatOlderRelaysWouldMisreadNeedLevel5(t *testing.T) {
	for want, change := range map[string]func(*ServicePolicySpec){
		"spec.gateway.allowEscapedSlashes": func(s *ServicePolicySpec) { s.Gateway.AllowEscapedSlashes = true },
		"spec.gateway.allowUnderscores":    func(s *ServicePolicySpec) { s.Gateway.AllowUnderscores = true },
		"spec.routes[].timeout: 0s":        func(s *ServicePolicySpec) { s.Routes = []Route{{Timeout: &metav1.Duration{}}} },
	} {
		p := public("orders", "shop")
		change(&p.Spec)
		expect(t, ValidateServicePolicy(p))
		if level, got := LevelOf(p); level != 5 || got != want {
			t.Errorf("got level %d for %q, want 5 for %q", level, got, want)
		}
	}
}

func TestAHostAndPathBelongToOneService(t *testing.T) {
	d := declared{policies: map[string]*ServicePolicy{"web": public("web", "shop")}}
	for _, p := range []*ServicePolicy{public("web", "shop"), public("orders", "shop", "/orders"), public("orders", "api")} {
		expect(t, validateServicePolicyReferences(p, nil, d))
	}
	expect(t, validateServicePolicyReferences(public("orders", "shop", "/orders", "/"), nil, d),
		mistake{"spec.gateway.hosts[0]", "shop", `policy "web" has the path /`})
}

func TestAnEstateHasALimitedNumberOfGatewayRoutes(t *testing.T) {
	d := declared{policies: map[string]*ServicePolicy{}}
	for i := range MaxGatewayRoutes {
		name := fmt.Sprint("s", i)
		d.policies[name] = public(name, name)
	}
	expect(t, validateServicePolicyReferences(d.policies["s0"], nil, d))
	expect(t, validateServicePolicyReferences(public("orders", "shop"), nil, d), mistake{"spec.gateway", "", "4097 pairs"})
}

func TestValidateKeySources(t *testing.T) {
	with := func(all ...KeySource) *Unitization { return users(func(s *UnitizationSpec) { s.KeySources = all }) }
	good := with(KeySource{Cookie: "uid"}, KeySource{Query: "uid"}, KeySource{Path: "/*/users/{key}"}, KeySource{Path: "/{key}"}, KeySource{Claim: "sub"})
	expect(t, ValidateUnitization(good))
	expect(t, ValidateUnitizationUpdate(good, users()))
	for _, path := range []string{"/users", "users/{key}", "/{key}/orders", "/a*/{key}", "//{key}", "/{key}/{key}"} {
		expect(t, ValidateUnitization(with(KeySource{Path: path})), mistake{"spec.keySources[0].path", path, "ends with /{key}"})
	}
	both, uid := KeySource{Cookie: "a", Query: "a"}, KeySource{Cookie: "uid"}
	expect(t, ValidateUnitization(with(both, uid, uid, KeySource{Cookie: "a;b"})),
		mistake{"spec.keySources[0]", both, "exactly one"}, mistake{"spec.keySources[2]", uid, "Duplicate"},
		mistake{"spec.keySources[3].cookie", "a;b", "letters"})
}
