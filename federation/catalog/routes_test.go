package catalog

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// routeTo returns a route for all ports of orders.shop. It has a rule for each rank, whose path names the route and the rule.
func routeTo(backend, name string, created int64, ranks ...uint32) *modelpb.Route {
	r := &modelpb.Route{Namespace: "shop", Name: name, CreatedUnixMs: created, Parents: []*modelpb.RouteParent{{Service: "orders.shop"}}}
	for i, rank := range ranks {
		r.Rules = append(r.Rules, &modelpb.RouteRule{
			Matches:  []*modelpb.RouteMatch{{Path: &modelpb.RouteMatch_Exact{Exact: fmt.Sprintf("/%s%d", name, i)}, Rank: []uint32{rank}}},
			Backends: []*modelpb.RouteBackend{{Service: backend, Port: 80, Weight: 1}},
		})
	}
	return r
}

func routeRecord(r *modelpb.Route) feed.Change {
	return feed.Change{Kind: model.KindRoute, Key: model.RouteKey(r), Value: encode(r)}
}

// routed returns the catalog of cluster a, which has the service orders.shop and these routes.
func routed(routes ...*modelpb.Route) *Catalog {
	c := declared("a", "b")
	c.Keep("a")
	c.Apply("a/k8s", batch(service("orders.shop", 1, port("http", 80), port("grpc", 9000))))
	for _, r := range routes {
		c.Apply("a/k8s", batch(routeRecord(r)))
	}
	return c
}

func paths(t *testing.T, c *Catalog, port string) (all []string) {
	t.Helper()
	for _, r := range mustService(t, c, "orders.shop").Routes.Rules[port] {
		all = append(all, r.Match.GetExact())
	}
	return all
}

func TestRulesAreOrderedByRankAgeNameAndPlace(t *testing.T) {
	c := routed(routeTo("", "c", 2, 1, 2), routeTo("", "b", 2, 1, 1), routeTo("", "old", 1, 0, 1))
	if got, want := paths(t, c, "http"), []string{"/c1", "/old1", "/b0", "/b1", "/c0", "/old0"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAGRPCRouteTakesOnlyItsOwnPortFromAnHTTPRoute(t *testing.T) {
	grpc := routeTo("", "grpc", 2, 0)
	grpc.Grpc, grpc.Parents[0].Port = true, 9000
	c := routed(routeTo("", "http", 1, 0), grpc)
	if got, want := append(paths(t, c, "http"), paths(t, c, "grpc")...), []string{"/http0", "/grpc0"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err := mustService(t, c, "orders.shop").Routes.Refused("HTTPRoute/shop/http", "grpc"); !errors.Is(err, ErrConflicted) {
		t.Errorf("the HTTPRoute is refused with %v", err)
	}
}

func TestTheYoungerRouteIsRefusedIfAPortHasTooManyMatches(t *testing.T) {
	c := routed(routeTo("", "young", 2, 0), routeTo("", "old", 1, make([]uint32, MaxPortMatches)...))
	routes := mustService(t, c, "orders.shop").Routes
	if err := routes.Refused("HTTPRoute/shop/young", "http"); !errors.Is(err, ErrTooMany) || len(routes.Rules["http"]) != MaxPortMatches {
		t.Errorf("there are %d rules, and the younger route is refused with %v", len(routes.Rules["http"]), err)
	}
}

func TestRoutesOfOtherClustersDoNotApply(t *testing.T) {
	c := routed()
	if changed := c.Apply("b/k8s", batch(routeRecord(routeTo("", "b", 1, 0)))); changed != nil || mustService(t, c, "orders.shop").Routes != nil {
		t.Errorf("a route of another cluster changes %v", changed)
	}
}

func TestAParentChangesWithItsRoutesAndBackends(t *testing.T) {
	c, r := routed(), routeTo("next.shop", "a", 1, 0)
	reset := batch(service("orders.shop", 1, port("http", 80), port("grpc", 9000)))
	reset.Reset = true
	for _, step := range []struct {
		name    string
		feed    feed.ID
		batch   feed.Batch
		changed []string
		backend error
	}{
		{"the route", "a/k8s", batch(routeRecord(r)), []string{"orders.shop"}, ErrNoService},
		{"the same again", "a/k8s", batch(routeRecord(r)), nil, ErrNoService},
		{"another port", "b/k8s", batch(service("next.shop", 1, port("http", 81))), []string{"next.shop", "orders.shop"}, ErrNoPort},
		{"the backend", "b/k8s", batch(service("next.shop", 1, port("http", 80))), []string{"next.shop", "orders.shop"}, nil},
		{"units", feed.IntentID, batch(object(v1alpha1.KindUnitization, "u", users("u", "next.shop"))), []string{"next.shop", "orders.shop"}, ErrUnits},
	} {
		if got := c.Apply(step.feed, step.batch); !slices.Equal(got, step.changed) {
			t.Errorf("%s: %v changed, want %v", step.name, got, step.changed)
		}
		if _, err := BackendPort(mustService(t, c, "orders.shop").Routes.Backends["next.shop"], 80); !errors.Is(err, step.backend) {
			t.Errorf("%s: the backend has the error %v, want %v", step.name, err, step.backend)
		}
	}
	if got := c.Apply("a/k8s", reset); !slices.Equal(got, []string{"orders.shop"}) || mustService(t, c, "orders.shop").Routes != nil {
		t.Errorf("a reset without the route changes %v, and leaves %v", got, mustService(t, c, "orders.shop").Routes)
	}
}

func TestNoRouteAppliesToAServiceWithUnits(t *testing.T) {
	c := routed(routeTo("next.shop", "a", 1, 0))
	c.Apply(feed.IntentID, batch(object(v1alpha1.KindUnitization, "u", users("u", "orders.shop"))))
	routes := mustService(t, c, "orders.shop").Routes
	if err := routes.Refused("HTTPRoute/shop/a", "http"); !errors.Is(err, ErrUnits) || len(routes.Rules) > 0 {
		t.Errorf("the rules are %v, and the route is refused with %v", routes.Rules, err)
	}
}

// A relay doesn't rely on the checks of its agent.
func TestAnUnsafeRouteIsRejected(t *testing.T) {
	for name, change := range map[string]func(*modelpb.Route){
		"a header of Pentad": func(r *modelpb.Route) {
			r.Rules[0].Backends[0].RequestHeaders = &modelpb.HeaderChanges{Set: []*modelpb.Header{{Name: "x-pentad-shard", Value: "7"}}}
		},
		"another namespace": func(r *modelpb.Route) { r.Namespace = "bank" },
		"a bad expression":  func(r *modelpb.Route) { r.Rules[0].Matches[0].Path = &modelpb.RouteMatch_Regex{Regex: "("} },
	} {
		r := routeTo("next.shop", "a", 1, 0)
		change(r)
		if c := routed(r); len(c.Rejected()) != 1 || mustService(t, c, "orders.shop").Routes != nil {
			t.Errorf("%s: rejected are %v", name, c.Rejected())
		}
	}
}
