package whereis

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/answers"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

func ask(t *testing.T, w *world, limit string) answers.Service {
	t.Helper()
	page, err := ParsePage(limit, "")
	if err != nil {
		t.Fatal(err)
	}
	s, ok := w.estate().Service("orders", page)
	if !ok {
		t.Fatal("the service is not known")
	}
	return s
}

func TestEachEndpointHasItsStateAndTheReason(t *testing.T) {
	for name, c := range map[string]struct {
		change           func(*world)
		state, why       string
		clusterWhy       string
		ready, ofCluster int
	}{
		"ready":     {func(*world) {}, answers.Ready, "", "", 2, 1},
		"draining":  {func(w *world) { w.exports("a", "orders", 1, at("10.0.0.1", draining)) }, answers.Draining, "gets no new ones", "", 1, 0},
		"not ready": {func(w *world) { w.exports("a", "orders", 1, at("10.0.0.1", unhealthy)) }, answers.NotReady, "its health check", "", 1, 0},
		"silent": {func(w *world) { w.silence("a") }, answers.Demoted, "its cluster is silent",
			"silent, last heard 3m0s ago: its endpoints are used after all live ones", 1, 0},
		"expired": {func(w *world) { w.expire("a") }, answers.Unused, "its cluster has expired",
			"expired, last heard 3m0s ago: its endpoints are withdrawn", 1, 0},
		"drained": {func(w *world) { w.drain("a") }, answers.Demoted, "its center is drained", "center a is drained", 1, 0},
		"undeclared": {func(w *world) {
			w.clusters = slices.DeleteFunc(w.clusters, func(c *v1alpha1.Cluster) bool { return c.Name == "a" })
		}, answers.Unused, "its cluster is not declared", "there is no Cluster object", 1, 0},
		"without a center": {func(w *world) {
			w.centers = slices.DeleteFunc(w.centers, func(c *v1alpha1.Center) bool { return c.Name == "a" })
		}, answers.Unused, "the center of its cluster is not declared", `no Center object "a"`, 1, 0},
		"an address that is not allowed": {func(w *world) {
			w.cluster("a").Spec.Allow = &v1alpha1.ClusterAllow{Namespaces: []string{"*"}, Addresses: []string{"10.9.0.0/16"}}
		}, answers.Unused, "cluster a may not publish 10.0.0.1: spec.allow.addresses lacks it", "", 1, 0},
		"a namespace that is not allowed": {func(w *world) {
			w.cluster("a").Spec.Allow = &v1alpha1.ClusterAllow{Namespaces: []string{"shop"}, Addresses: []string{"10.0.0.0/16"}}
		}, answers.Unused, "its cluster may not export the service", "spec.allow.namespaces lacks", 1, 0},
		"in another network": {func(w *world) { w.cluster("a").Spec.Network = "office" }, answers.Ready, "",
			"callers in other networks don't reach it: it has no gateways", 2, 1},
		"port in conflict": {func(w *world) {
			w.exportsPort("a", "orders", 9, &modelpb.Port{Name: "web", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_HTTP}, at("10.0.0.1", ready))
		}, answers.Unused, "other clusters declare its ports differently", "", 1, 0},
	} {
		w := newWorld(t)
		w.exports("a", "orders", 1, at("10.0.0.1", ready))
		w.exports("b", "orders", 2, at("10.0.0.2", ready))
		c.change(w)
		s := ask(t, w, "")
		i := slices.IndexFunc(s.Endpoints, func(e answers.Endpoint) bool { return e.Cluster == "a" })
		if i < 0 || s.Endpoints[i].State != c.state || !strings.Contains(s.Endpoints[i].Why, c.why) || (c.why == "") != (s.Endpoints[i].Why == "") {
			t.Errorf("%s: endpoints %+v, want %s: %s", name, s.Endpoints, c.state, c.why)
		}
		if e := s.Exports[0]; !strings.Contains(e.Why, c.clusterWhy) || (c.clusterWhy == "") != (e.Why == "") || e.Ready != c.ofCluster || e.Total != 1 {
			t.Errorf("%s: export %+v, want %d ready: %s", name, e, c.ofCluster, c.clusterWhy)
		}
		if s.Ready != c.ready || s.Total != 2 {
			t.Errorf("%s: %d of %d ready, want %d of 2", name, s.Ready, s.Total, c.ready)
		}
	}
}

func TestProblemsComeInTheOrderOfWhatTheyCost(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world)
		want   []string // reasons
		says   string   // of the first message
	}{
		"none":           {func(*world) {}, nil, ""},
		"a drained one":  {func(w *world) { w.drain("a") }, nil, ""},
		"a draining one": {func(w *world) { w.exports("a", "orders", 1, at("10.0.0.1", draining)) }, nil, ""},
		"one not ready": {func(w *world) { w.exports("a", "orders", 1, at("10.0.0.1", unhealthy), at("10.0.0.9", ready)) },
			[]string{answers.Unhealthy}, "not ready: 1 of 3 endpoints"},
		"silent":  {func(w *world) { w.silence("a") }, []string{answers.ClusterSilent}, "cluster a is silent"},
		"expired": {func(w *world) { w.expire("a") }, []string{answers.ClusterExpired}, "cluster a is expired"},
		"all silent": {func(w *world) { w.silence("a"); w.silence("b") }, []string{answers.NoHealthyEndpoint, answers.ClusterSilent},
			"callers everywhere find no healthy endpoint"},
		"a policy leaves out what is ready": {func(w *world) { w.policy("orders", v1alpha1.FailoverTier{Centers: []string{"c"}}) },
			[]string{answers.NoHealthyEndpoint}, "omits a, b"},
		"what is not allowed": {func(w *world) {
			w.cluster("a").Spec.Allow = &v1alpha1.ClusterAllow{Namespaces: []string{"*"}, Addresses: []string{"10.9.0.0/16"}}
		}, []string{answers.NotAllowed}, "not used, because spec.allow of the Cluster lacks them: 1 endpoint of a"},
		"a source fails": {func(w *world) {
			w.heard["a"] = Hearing{Heard: true, Failures: map[string]string{"vm": "no such file", "other": "not its own"}}
		},
			[]string{answers.SourceFailed}, "cluster a: source vm: no such file"},
		"ports differ": {func(w *world) {
			w.exportsPort("b", "orders", 2, &modelpb.Port{Name: "grpc", Number: 9001}, at("10.0.0.2", ready))
		}, []string{answers.PortConflict}, "clusters a, b declare its ports differently: the oldest export decides, that of a"},
		"a record that can't be read": {func(w *world) {
			w.change(model.FeedID("a", "vm"), &feed.Record{Kind: model.KindEndpointSlice, Key: "orders/0", Value: []byte("nonsense")})
		}, []string{answers.RecordRefused}, "EndpointSlice orders/0 can't be read"},
	} {
		w := newWorld(t)
		w.exports("a", "orders", 1, at("10.0.0.1", ready))
		w.exports("b", "orders", 2, at("10.0.0.2", ready))
		c.change(w)
		var got []string
		found := w.estate().Summary("orders").Problems
		for _, p := range found {
			got = append(got, p.Reason)
		}
		if !slices.Equal(got, c.want) || c.says != "" && !strings.Contains(found[0].Message, c.says) {
			t.Errorf("%s: %+v, want %v: %s", name, found, c.want, c.says)
		}
	}
}

func TestAServiceThatOnlyObjectsNameIsAnsweredWithTheirNames(t *testing.T) {
	w := newWorld(t)
	w.policy("assets")
	e := w.estate()
	s, ok := e.Service("assets", Page{limit: 1})
	if !ok || len(s.Problems) != 1 || s.Problems[0].Reason != answers.NotExported || !strings.Contains(s.Problems[0].Message, "ServicePolicy p-assets names it") {
		t.Errorf("%v, %+v", ok, s)
	}
	if _, ok := e.Service("orders", Page{limit: 1}); ok {
		t.Error("a service that nothing names is known")
	}
}

// routeText is a route as "from a: a 100%; b; c 50% + d 50%".
func routeText(r answers.Route) string {
	var tiers []string
	for _, tier := range r.Tiers {
		var targets []string
		for _, t := range tier.Targets {
			targets = append(targets, fmt.Sprintf("%s %v%%", t.Cluster, t.Percent))
		}
		tiers = append(tiers, strings.Join(targets, " + "))
	}
	return r.Center + ": " + strings.Join(tiers, "; ")
}

func TestRoutesSayWhereCallersOfEachCenterAreSent(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*world)
		want    []string
		problem string
	}{
		"own center, own region, the rest": {func(*world) {},
			[]string{"a: a 100%; b 100%; c 100%", "b: b 100%; a 100%; c 100%", "c: c 100%; a 50% + b 50%"}, ""},
		"a silent cluster comes last": {func(w *world) { w.silence("a") },
			[]string{"a: b 100%; c 100%; a 100%", "b: b 100%; c 100%; a 100%", "c: c 100%; b 100%; a 100%"}, ""},
		"a policy": {func(w *world) { w.policy("orders", v1alpha1.FailoverTier{Regions: []string{"west"}}) },
			[]string{"a: c 100%", "b: c 100%", "c: c 100%"}, ""},
		"half of a center is not ready": {func(w *world) {
			w.exports("a", "orders", 1, at("10.0.0.1", ready), at("10.0.0.9", unhealthy))
		}, []string{"a: a 70% + b 30%; c 100%", "b: b 100%; a 100%; c 100%", "c: c 100%; a 50% + b 50%"}, ""},
		"nobody is ready": {func(w *world) {
			for cluster, address := range map[string]string{"a": "10.0.0.1", "b": "10.0.0.2", "c": "10.0.0.3"} {
				w.exports(cluster, "orders", 1, at(address, unhealthy))
			}
		}, []string{"a: a 100%; b 100%; c 100%", "b: b 100%; a 100%; c 100%", "c: c 100%; a 50% + b 50%"}, "no endpoint is ready"},
		"another network": {func(w *world) { w.cluster("a").Spec.Network = "office" },
			[]string{"a: a 100%", "b: b 100%; c 100%", "c: c 100%; b 100%"}, ""},
		"a policy leads nowhere": {func(w *world) { w.policy("orders", v1alpha1.FailoverTier{Centers: []string{"x"}}) },
			[]string{"a: ", "b: ", "c: "}, "calls fail"},
	} {
		w := newWorld(t)
		w.exports("a", "orders", 1, at("10.0.0.1", ready))
		w.exports("b", "orders", 2, at("10.0.0.2", ready))
		w.exports("c", "orders", 2, at("10.0.0.3", ready))
		c.change(w)
		var got []string
		for _, r := range ask(t, w, "").Routes {
			got = append(got, routeText(r))
			if !strings.Contains(r.Problem, c.problem) || (r.Problem == "") != (c.problem == "") {
				t.Errorf("%s: %q, want %q", name, r.Problem, c.problem)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func TestAnswersSayWhoGoesThroughGateways(t *testing.T) {
	for protocol, crosses := range map[modelpb.Protocol]bool{modelpb.Protocol_PROTOCOL_GRPC: true, modelpb.Protocol_PROTOCOL_TCP: false} {
		w := newWorld(t)
		w.exportsPort("a", "orders", 1, &modelpb.Port{Name: "main", Number: 9000, Protocol: protocol}, at("10.0.0.1", ready))
		spec := &w.cluster("a").Spec
		spec.Network, spec.Gateways = "office", []v1alpha1.ClusterGateway{{Address: "203.0.113.7", Port: 15080}}
		s := ask(t, w, "")
		own, other := s.Routes[0], s.Routes[1]
		through := len(other.Tiers) == 1 && other.Tiers[0].Targets[0].ThroughGateways
		if own.Tiers[0].Targets[0].ThroughGateways || through != crosses || (len(other.OtherNetworks) == 0) != crosses {
			t.Errorf("%s: got the routes %+v", protocol, s.Routes)
		}
		if why := s.Exports[0].Why; strings.Contains(why, "203.0.113.7:15080") != crosses {
			t.Errorf("%s: got %q", protocol, why)
		}
	}
}

func TestOwnersOfShardsTakeThePlaceOfRoutes(t *testing.T) {
	w := newWorld(t)
	w.exports("a", "orders", 1, at("10.0.0.1", ready))
	w.exports("b", "orders", 1, at("10.0.0.2", unhealthy))
	w.units = append(w.units, &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
		Shards: 100, Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
		Units: []v1alpha1.Unit{{Name: "u1", Cells: []v1alpha1.Cell{{Center: "a"}}}, {Name: "u2", Cells: []v1alpha1.Cell{{Center: "b"}}}},
	}})
	if s := ask(t, w, ""); s.Unitization != "users" || s.Problems[0].Reason != answers.CallsRefused {
		t.Errorf("without a map: %+v", s)
	}
	w.change(feed.IntentID, w.record(model.KindOwnership, "users", &modelpb.Ownership{Unitization: "users", Shards: 100, Epoch: 1,
		Ranges: []*modelpb.OwnedRange{
			{From: 0, To: 9, Unit: "u1", Cells: []string{"u1.a"}, State: modelpb.RangeState_RANGE_STATE_OPEN, Since: 1},
			{From: 10, To: 19, Unit: "u2", Cells: []string{"u2.b"}, State: modelpb.RangeState_RANGE_STATE_OPEN, Since: 1},
			{From: 20, To: 99, Unit: "u1", Cells: []string{"u1.a"}, State: modelpb.RangeState_RANGE_STATE_OPEN, Since: 1},
		}}))
	s := ask(t, w, "")
	want := "[{u1 90 [{u1.a 1}] false} {u2 10 [{u2.b 0}] false}]"
	if got := fmt.Sprint(s.Owners); got != want || s.Routes != nil {
		t.Errorf("owners %s, want %s; routes %v, want none", got, want, s.Routes)
	}
	if p := s.Problems[0]; p.Reason != answers.NoHealthyEndpoint || !strings.Contains(p.Message, "unit u2: no endpoint is ready in u2.b, for the calls of 10 shards") {
		t.Errorf("problems %+v", s.Problems)
	}
}

func TestUnitsNeedAStoreWithAPermitForOtherProtocols(t *testing.T) {
	for protocol, want := range map[string]bool{"dubbo": true, "grpc": false, "http": false} {
		w := newWorld(t)
		w.exportsPort("a", "orders", 1, &modelpb.Port{Name: "main", Number: 20880, AppProtocol: protocol}, at("10.0.0.1", ready))
		w.stores = map[string]*v1alpha1.Store{"plain": {}, "holds": {Spec: v1alpha1.StoreSpec{HoldsPermit: true}}}
		users := &v1alpha1.Unitization{ObjectMeta: metav1.ObjectMeta{Name: "users"}, Spec: v1alpha1.UnitizationSpec{
			Shards: 100, Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
			Units: []v1alpha1.Unit{
				{Name: "u1"}, {Name: "u2", Store: "holds"}, {Name: "u3", Store: "plain"},
				{Name: "u4", Store: "holds", AdditionalStores: []string{"plain"}},
			},
		}}
		v1alpha1.DefaultUnitization(users)
		w.units = append(w.units, users)
		got := fmt.Sprint(ask(t, w, "").Problems)
		if strings.Contains(got, "give u1, u3, u4 (store plain) a Store with holdsPermit") != want {
			t.Errorf("%s: got %s", protocol, got)
		}
	}
}

func TestPagesHaveEveryEndpointOnceAndTheWorstFirst(t *testing.T) {
	w := newWorld(t)
	var a, b []*modelpb.Endpoint
	for i := range 20 {
		state := ready
		if i%7 == 3 {
			state = unhealthy
		}
		a, b = append(a, at(fmt.Sprintf("10.0.0.%d", i+1), state)), append(b, at(fmt.Sprintf("10.0.1.%d", i+1), ready))
	}
	w.exports("a", "orders", 1, a...)
	w.exports("b", "orders", 1, b...)
	w.change(model.FeedID("a", "second"), // the same endpoint by another source, which calls it worse
		w.record(model.KindService, "orders", &modelpb.Service{Name: "orders", Ports: []*modelpb.Port{{Name: "grpc", Number: 9000, Protocol: modelpb.Protocol_PROTOCOL_GRPC}}}),
		w.record(model.KindEndpointSlice, "orders/0", &modelpb.EndpointSlice{Service: "orders", PortNames: []string{"grpc"},
			Endpoints: []*modelpb.Endpoint{at("10.0.0.1", draining)}}))
	e := w.estate()
	whole, _ := e.Service("orders", Page{limit: 100})
	if len(whole.Endpoints) != 40 || whole.Total != 40 || whole.Continue != "" {
		t.Fatalf("%d endpoints, %d in all, continue %q", len(whole.Endpoints), whole.Total, whole.Continue)
	}
	for i, at := range whole.Endpoints {
		if (at.State != answers.Ready) != (i < 4) {
			t.Errorf("endpoint %d is %s", i, at.State)
		}
	}
	for limit := 1; limit <= 41; limit += 8 {
		var got []answers.Endpoint
		for after, first := "", true; after != "" || first; first = false {
			page, err := ParsePage(fmt.Sprint(limit), after)
			if err != nil {
				t.Fatal(err)
			}
			s, _ := e.Service("orders", page)
			got, after = append(got, s.Endpoints...), s.Continue
		}
		if fmt.Sprint(got) != fmt.Sprint(whole.Endpoints) {
			t.Errorf("in pages of %d: %v", limit, got)
		}
	}
}

func TestPagesThatCannotBeAreRefused(t *testing.T) {
	for _, c := range []struct{ limit, after, want string }{
		{"0", "", `limit: "0" must be a number from 1 to 5000`}, {"5001", "", "limit"}, {"all", "", "limit"},
		{"", "x", `continue: "x" is not what the page before gave`}, {"", "2/a/10.0.0.1/9000", "continue"}, {"", "1/a/b/9000", "continue"},
	} {
		if _, err := ParsePage(c.limit, c.after); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q, %q: %v, want %s", c.limit, c.after, err, c.want)
		}
	}
}

func TestANameWithAMistakeFindsTheService(t *testing.T) {
	known := []string{"orders.shop", "orders.test", "payments.shop", "assets", "a.b.shop"}
	for name, want := range map[string]string{
		"ordrs.shop": "orders.shop", "orders.shp": "orders.shop orders.test", "orders": "orders.shop orders.test",
		"Orders.Shop": "orders.shop orders.test", "shop/payments": "payments.shop", "orders.shop.svc.clusterset.local:9000": "orders.shop orders.test",
		"odrers": "orders.shop orders.test", "payments.bank": "payments.shop", "asset": "assets", "nothing": "", "": "", "/": "",
	} {
		if got := strings.Join(Alike(name, known), " "); got != want && !strings.HasPrefix(got, want+" ") || want == "" && got != "" {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
}

func FuzzPage(f *testing.F) {
	for _, after := range []string{"0/a/10.0.0.1/9000", "1/b/fd00::1/80,443", "1/a/10.0.0.1/", "2/a/b/c", "///"} {
		f.Add("5", after)
	}
	f.Fuzz(func(t *testing.T, limit, after string) {
		page, err := ParsePage(limit, after)
		if err != nil || page.after == nil {
			return
		}
		if again, err := ParsePage(limit, page.after.String()); err != nil || *again.after != *page.after {
			t.Errorf("%q became %q: %v", after, page.after, err)
		}
	})
}

func labelled(address, key, value string) *modelpb.Endpoint {
	e := at(address, ready)
	e.Details = &modelpb.EndpointDetails{Labels: map[string]string{key: value}}
	return e
}

func TestRoutesFollowTheWeightsOfAPolicyAndLeaveOutLanes(t *testing.T) {
	w := newWorld(t)
	w.exports("a", "orders", 1, at("10.0.0.1", ready), labelled("10.0.0.2", v1alpha1.LabelLane, "blue"))
	w.exports("b", "orders", 1, at("10.0.1.1", ready))
	w.exports("c", "orders", 1, at("10.0.2.1", ready))
	w.policy("orders")
	w.policies[0].Spec.Weights = map[string]int32{"a": 1, "c": 3}
	s := ask(t, w, "")
	if got, want := fmt.Sprint(s.Routes[0].Tiers), "[{[{a a 25 1 false} {c c 75 1 false}]} {[{b b 100 1 false}]}]"; got != want {
		t.Errorf("callers in a: got %s, want %s", got, want)
	}
	if e := s.Endpoints[0]; e.State != answers.InLane || !strings.Contains(e.Why, "lane blue") {
		t.Errorf("got %+v, want the endpoint of the lane first", e)
	}
}

func TestASubsetWithoutAReadyInstanceIsAProblem(t *testing.T) {
	w := newWorld(t)
	w.exports("a", "orders", 1, labelled("10.0.0.1", "version", "v1"))
	w.policy("orders")
	w.policies[0].Spec.Split = []v1alpha1.Subset{{Version: "v1"}, {Version: "V2"}}
	got := ask(t, w, "").Problems
	if len(got) != 1 || got[0].Reason != answers.EmptySubset || !strings.Contains(got[0].Message, "of spec.split[1] (version=V2) in") {
		t.Errorf("got %+v", got)
	}
}
