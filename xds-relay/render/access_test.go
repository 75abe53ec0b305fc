package render

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/suite"
)

func (w *world) revoke(workload string, at uint64) {
	w.t.Helper()
	w.commit(feed.IntentID, feed.Change{Kind: model.KindIdentity, Key: workload, Value: encoded(w.t, &modelpb.Identity{Identity: workload, Revoked: at})})
}

// callee renders what the instances of a scenario's service request, if it has access rules.
func (s scenario) callee(t *testing.T, w *world) (all []Resource) {
	for _, workload := range s.Revoked {
		w.revoke(workload, 1)
	}
	for service, access := range w.catalog.Access() {
		rules, err := s.view().accessRules(service, access, w.catalog.Revoked())
		if err != nil {
			t.Fatal(err)
		}
		if all = append(all, rules...); s.view().Class == ClassGRPC {
			listener, err := ServerListener(serverPrefix+"/"+service+addressParameter+"127.0.0.1:9000", rules[0].Body)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, listener)
		}
	}
	return all
}

func onlyFor(service string, callers ...string) v1alpha1.ServicePolicySpec {
	return v1alpha1.ServicePolicySpec{Service: service, Access: &v1alpha1.Access{Allow: []v1alpha1.AccessRule{{Callers: callers}}}}
}

func TestAccessRulesFollowPoliciesAndRevocationsWithoutAnExport(t *testing.T) {
	r := newRelay(t, hangzhou)
	for _, step := range []struct {
		name   string
		change func()
		want   string // the workloads in the rules
	}{
		{"a new policy", func() { r.policy(onlyFor("orders", "workload/cell/**")) }, "cell"},
		{"the revocation of another workload", func() { r.revoke("workload/mail", 7) }, "cell"},
		{"the revocation of a caller", func() { r.revoke("workload/cell/a", 8) }, "cell cell"},
		{"the end of that revocation", func() { r.revoke("workload/cell/a", 0) }, "cell"},
		{"other callers", func() { r.policy(onlyFor("orders", "workload/web", "workload/mail")) }, "web mail mail"},
		{"a policy without rules", func() { r.policy(v1alpha1.ServicePolicySpec{Service: "orders"}) }, ""},
	} {
		step.change()
		r.render()
		body, exists := contents(r.log)[Name{TypeRoute, "access/orders"}]
		if got := strings.Join(regexp.MustCompile(`cell|web|mail`).FindAllString(body, -1), " "); got != step.want || exists != (got != "") {
			t.Errorf("after %s: the rules name %q, want %q", step.name, got, step.want)
		}
		if difference := diverged(r); difference != "" {
			t.Errorf("after %s, a relay that starts has other resources: %s", step.name, difference)
		}
	}
}

func TestEveryClusterKeepsTLSWhenThePolicyIsRejected(t *testing.T) {
	r := newUnits(t, hangzhou)
	policy := onlyFor("orders", "workload/web")
	policy.Timeouts = timeouts(3, 1)
	r.policy(policy)
	r.render()
	bareClusters := 0
	for record := range r.log.All() {
		resource := Resource{Type: record.Kind, Body: record.Value}
		if bare, ok := BareOf(record.Kind, record.Value); ok && bare.Type == TypeCluster {
			resource = Resource{Type: bare.Type, Body: bare.Body}
			bareClusters++
		}
		if resource.Type == TypeCluster && strings.HasPrefix(record.Key, "orders:") && unpack(t, resource).(*clusterv3.Cluster).GetTransportSocket() == nil {
			t.Errorf("%s %s has no TLS", record.Kind, record.Key)
		}
	}
	if bareClusters == 0 {
		t.Error("no cluster has a bare form")
	}
}

func TestTheLargestAccessRulesFitIntoAFeed(t *testing.T) {
	suite.SingleThreaded(t)
	access := &v1alpha1.Access{Allow: make([]v1alpha1.AccessRule, v1alpha1.MaxAccessRules)}
	for i := range v1alpha1.MaxAccessEntries {
		rule := &access.Allow[i%v1alpha1.MaxAccessRules]
		rule.Callers = append(rule.Callers, "workload"+strings.Repeat("/*", 252))
		rule.Paths, rule.Methods = append(rule.Paths, "/"+strings.Repeat("a", 255)), []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
	}
	rules, err := View{Class: ClassEnvoy, TrustDomain: strings.Repeat("a", 255)}.accessRules("orders", access, nil)
	if err != nil || len(rules[0].Body) > feed.MaxValue {
		t.Errorf("got %d bytes, %v", len(rules[0].Body), err)
	}
}

// matchesText evaluates a matcher as data planes do.
func matchesText(m *matcherv3.StringMatcher, text string) bool {
	if m.GetSafeRegex() != nil {
		return regexp.MustCompile("^(?:" + m.GetSafeRegex().GetRegex() + ")$").MatchString(text)
	}
	return m.GetExact() == text || m.GetPrefix() != "" && strings.HasPrefix(text, m.GetPrefix())
}

// checkIdentity compares the two readings of an entry, and reports whether it includes the workload.
func checkIdentity(t *testing.T, entry, workload string) bool {
	matcher, want := View{TrustDomain: "a.b"}.identity(entry), includes(entry, workload)
	if got := matchesText(matcher, "spiffe://a.b/"+workload); got != want {
		t.Errorf("%s as %v matches %s: %t, want %t", entry, matcher, workload, got, want)
	}
	if matchesText(matcher, "spiffe://a-b/"+workload) {
		t.Errorf("%s as %v matches %s of another trust domain", entry, matcher, workload)
	}
	return want
}

func TestDataPlanesAndRevocationsReadWildcardsAlike(t *testing.T) {
	suite.SingleThreaded(t)
	random := rand.New(rand.NewPCG(1, 2))
	name := func(parts ...string) string {
		text := "workload"
		for range random.IntN(3) {
			text += "/" + parts[random.IntN(len(parts))]
		}
		return text
	}
	found := 0
	for range 3000 {
		entry := name("a", "a.a", "*") + []string{"/a", "/*", "/**"}[random.IntN(3)]
		if checkIdentity(t, entry, name("a", "a.a", "a-a", "aa")+"/a") {
			found++
		}
	}
	if found < 300 || found > 2700 {
		t.Errorf("%d of 3,000 entries included their workload", found)
	}
}

func FuzzAccessNames(f *testing.F) {
	f.Add("workload/pod/*/shop/**", "workload/pod/a/shop/web", "grpc/server/orders.shop?xds.resource.listening_address=[::]:1")
	valid := func(name string) bool {
		p := &v1alpha1.ServicePolicy{Spec: onlyFor("orders", name)}
		p.Name = "orders"
		return name != v1alpha1.Anyone && len(v1alpha1.ValidateServicePolicy(p)) == 0
	}
	f.Fuzz(func(t *testing.T, entry, workload, listener string) {
		if valid(entry) && valid(workload) && !strings.Contains(workload, "*") {
			checkIdentity(t, entry, workload)
		}
		r, err := ServerListener(listener, nil)
		rules, checks := ServerRules(listener)
		if open := strings.HasPrefix(listener, ServerListenerPrefix); checks != (err == nil && !open) ||
			checks && !strings.Contains(fmt.Sprint(unpack(t, r)), rules) {
			t.Errorf("%q: got the rules %q, %t, and the error %v", listener, rules, checks, err)
		}
	})
}

func TestGapsNameTheViewsWithoutCertificates(t *testing.T) {
	suite.SingleThreaded(t)
	for mode, want := range map[v1alpha1.AccessMode][]string{
		v1alpha1.AccessOpen:   nil,
		"":                    {"envoy for Dubbo and TCP", "mosn", "network-gateway"},
		v1alpha1.AccessReport: {"envoy for Dubbo and TCP", "mosn", "network-gateway", "grpc servers"},
	} {
		var got []string
		for _, gap := range Gaps(&v1alpha1.ServicePolicySpec{Access: &v1alpha1.Access{Mode: mode}}, false) {
			view, _, _ := strings.Cut(gap, ":")
			got = append(got, view)
		}
		if !slices.Equal(got, want) {
			t.Errorf("mode %q: got %q, want %q", mode, got, want)
		}
	}
}
