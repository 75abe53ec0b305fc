package render

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/suite"
)

func parsePolicy(t testing.TB, fields string) *v1alpha1.ServicePolicySpec {
	t.Helper()
	policy := &v1alpha1.ServicePolicySpec{}
	if err := yaml.UnmarshalStrict([]byte("{service: orders, "+fields+"}"), policy); err != nil {
		t.Fatal(err)
	}
	return policy
}

func firstMatch(config *routev3.RouteConfiguration, c unitCall) *routev3.Route {
	all := config.GetVirtualHosts()[0].GetRoutes()
	return all[slices.IndexFunc(all, func(r *routev3.Route) bool { ok, _ := matches(r.GetMatch(), c); return ok })]
}

// The timeout of a route tells which rule it came from.
func TestRoutesOfAPolicyNeverChangeTheCellOfACall(t *testing.T) {
	suite.SingleThreaded(t)
	paths := []string{"/", "/shop.Orders", "/shop.Orders/", "/shop.Orders/Get", "/shop.Orders/Put", "/shop.Find", "/shop.Find/Any", "/shop"}
	rapid.Check(t, func(t *rapid.T) {
		plain := drawUnits(t)
		ruled := *plain
		ruled.Policy = &v1alpha1.ServicePolicySpec{Retries: &v1alpha1.Retries{Count: 1}, Weights: map[string]int32{"hz-a": 1}}
		for i := range rapid.IntRange(1, 3).Draw(t, "routes") {
			match := &v1alpha1.PathMatch{Prefix: rapid.SampledFrom(paths).Draw(t, "path")}
			if rapid.Bool().Draw(t, "exact") {
				match = &v1alpha1.PathMatch{Exact: match.Prefix}
			}
			ruled.Policy.Routes = append(ruled.Policy.Routes, v1alpha1.Route{
				Match: v1alpha1.RouteMatch{Path: match}, Timeout: &metav1.Duration{Duration: time.Duration(i+1) * time.Second},
			})
		}
		without, withoutErr := Service(plain, shanghai)
		with, withErr := Service(&ruled, shanghai)
		if why := unresolved(with); withoutErr != nil || withErr != nil || why != "" {
			t.Fatal(withoutErr, withErr, why)
		}
		before, after := routesOf(without), routesOf(with)
		for _, c := range callsOf(plain.Units) {
			want, _ := take(plain, before, c)
			if got, why := take(plain, after, c); got != want || why != "" {
				t.Fatalf("%s: got %+v, want %+v %s", c, got, want, why)
			}
			if want.cell == "" {
				continue
			}
			rule := slices.IndexFunc(ruled.Policy.Routes, func(r v1alpha1.Route) bool {
				folder := strings.TrimSuffix(r.Match.Path.Prefix, "/")
				return c.path == r.Match.Path.Exact || r.Match.Path.Prefix != "" && strings.HasPrefix(c.path+"/", folder+"/")
			})
			action := firstMatch(after, c).GetRoute()
			if got := action.GetTimeout().GetSeconds(); got != int64(rule+1) {
				t.Fatalf("%s: got rule %d, want %d", c, got-1, rule)
			}
			if named := len(c.cell) == 1 && c.cell[0] == want.cell; (action.GetRetryPolicy() != nil) != (isDeclaredRead(plain.Units, c) && !named) {
				t.Fatalf("%s: got the retries %v", c, action.GetRetryPolicy())
			}
		}
	})
}

func inLanes(n int) (all []exportedHost) {
	all = hosts(1, n+1, "")
	for i := range n {
		all[i].Labels = map[string]string{v1alpha1.LabelLane: fmt.Sprintf("l%02d", i)}
	}
	return all
}

// follow returns a renderer for Envoy with a function that updates it.
func follow(t *testing.T, w *world) (*Renderer, func()) {
	r, err := New(View{Class: ClassEnvoy, Region: "hangzhou", Center: "hz-a"})
	log := feed.NewLog("resources", feed.Filter{}, feed.Options{})
	if err == nil {
		_, err = r.Begin(w.catalog, 1, log)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r, func() {
		if _, err := r.Update(w.catalog, w.news(), log); err != nil || len(r.Failed()) > 0 {
			t.Fatal(err, r.Failed())
		}
	}
}

func TestRoutesFollowTheInstancesOfSubsetsAndLanes(t *testing.T) {
	w := newWorld(t)
	r, update := follow(t, w)
	w.policy(*parsePolicy(t, "split: [{version: v1, weight: 1}, {version: v2, weight: 1}]"))
	for _, step := range []struct{ key, value, state, want string }{
		{"version", "v2", "", "|version=v1 |version=v2"},
		{"version", "v2", "Unhealthy", "|version=v1"},
		{v1alpha1.LabelLane, "blue", "Unhealthy", "|lane:blue |version=v1"},
		{v1alpha1.LabelLane, "blue", "Draining", "|version=v1"},
	} {
		two := hosts(1, 2, "")
		two[0].Labels, two[1].Labels, two[1].State = map[string]string{"version": "v1"}, map[string]string{step.key: step.value}, step.state
		w.export("orders", export{Cluster: "hz-a", Endpoints: two})
		update()
		if got := strings.ReplaceAll(strings.Join(Clusters(TypeRoute, r.served["orders"].routes[0].Body), " "), "orders:grpc", ""); got != step.want {
			t.Errorf("with %+v: the routes name %s", step, got)
		}
	}
}

func TestTooManyLanesOrRoutesAreLeftOutAndReported(t *testing.T) {
	w := newWorld(t)
	r, update := follow(t, w)
	w.export("orders", export{Cluster: "hz-a", Endpoints: inLanes(maxLanes + 2)})
	update()
	if got := fmt.Sprint(r.Refused()); !strings.Contains(got, `the 2 lanes after "l63" get no calls`) {
		t.Errorf("got %s", got)
	}
	w.policy(*parsePolicy(t, "routes: ["+strings.Repeat("{match: {path: {prefix: /a}}}, ", v1alpha1.MaxRoutes)+"]"))
	update()
	if got := fmt.Sprint(r.Refused()); !strings.Contains(got, "lanes get no calls, because port grpc would have more than 2048 routes") {
		t.Errorf("got %s", got)
	}
	if got := Clusters(TypeRoute, r.served["orders"].routes[0].Body); !slices.Equal(got, []string{"orders:grpc"}) {
		t.Errorf("the routes name %v", got)
	}
}

func TestOutlierDetectionLeavesEachCenterAnInstance(t *testing.T) {
	suite.SingleThreaded(t)
	rapid.Check(t, func(rt *rapid.T) {
		w, total := newWorld(t), 0
		sizes := rapid.SliceOfN(rapid.SampledFrom([]int{2, 3, 4, 7, 60, 120}), 1, len(places)).Draw(rt, "instances")
		for i, n := range sizes {
			w.export("orders", export{Cluster: places[i].center, Endpoints: hosts(i, n, "")})
			total += n
		}
		from := shanghai.from()
		// Envoy rounds the number of ejected endpoints down, and gRPC up.
		if most := (total*int(ejectable(from.Arrange(from.Tiers(w.service("orders"), "grpc")))) + 99) / 100; most >= slices.Min(sizes) {
			rt.Fatalf("%d instances may be ejected", most)
		}
	})
}

func TestCheckRefusesWhatEnvoyWouldReject(t *testing.T) {
	subsets := ""
	for i := range 8 {
		subsets += fmt.Sprintf("{match: {methods: [GET]}, split: [{version: a%[1]d, weight: 1}, {version: b%[1]d, weight: 1}]},", i)
	}
	for fields, want := range map[string]string{
		`routes: [{match: {path: {regex: "/api/v[0-9]+/[^/]+/.*"}, headers: [{name: a, regex: "(?i)ios|android"}]}}]`: "",
		`routes: [{match: {headers: [{name: a, regex: "[0-9a-f]{64}"}]}}]`:                                            "spec.routes[0].match.headers[0].regex",
		`routes: [{match: {query: [{name: a, regex: "\\pL+"}]}}]`:                                                     "spec.routes[0].match.query[0].regex",
		"weights: {a: 1, b: 1, c: 1, d: 1, e: 1, f: 1, g: 1}, routes: [" + subsets + "]":                              "would need 135 clusters",
	} {
		if errs := Check(parsePolicy(t, fields)); (len(errs) == 0) != (want == "") || !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("%s: got %v, want %q", fields, errs, want)
		}
	}
}

func FuzzProgramSize(f *testing.F) {
	for _, seed := range []string{"", "a{1000}", "(a|b)*", "(?i)k", `[^\x00-\x{10FFFF}]`, "(", `\pL`, "((a{10}){10}){10}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, expression string) {
		if len(expression) <= 256 && ProgramSize(expression) < 4 {
			t.Errorf("%q is smaller than the empty expression", expression)
		}
	})
}

func TestGapsNameViewAndField(t *testing.T) {
	for _, c := range []struct {
		fields string
		units  bool
		want   []string
	}{
		{"timeouts: {request: 1s}, split: [{version: v1}]", true, nil},
		{"limits: {callsPerSecond: 5}", false, []string{
			"grpc: ignores limits.callsPerSecond", "envoy for Dubbo and TCP: ignores limits.callsPerSecond", "mosn: ignores limits",
		}},
		{"weights: {hz-a: 1}, routes: [{retries: {count: 2}, mirror: {service: next, percent: 1}}]", true, []string{
			"every view, because the service has units: ignores weights, and repeats only declared reads, and mirrors only declared reads",
			"grpc: ignores routes[0].mirror, and has no budget of retries, so it repeats a call at most once",
			"gateway: ignores routes[0].mirror.service", "envoy for Dubbo and TCP: ignores weights, routes", "mosn: ignores weights, routes",
		}},
	} {
		if got := Gaps(parsePolicy(t, c.fields), c.units); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.fields, got, c.want)
		}
	}
}
