package render

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// The routes of a port first choose a place: the whole service, or the cell that owns a shard. Lanes and rules then refine each of these
// routes. They choose among the pools of that place, so they can't send a call to another cell, or past a freeze.

// maxRefined limits the routes of a port with lanes and rules.
const maxRefined = 2048

// rule says what happens to the calls that it matches. The zero value changes nothing.
type rule struct {
	v1alpha1.Route
	// otherwise is the policy's split. It applies if the route has no split, or if none of its subsets can take calls.
	otherwise []v1alpha1.Subset
	// weights has the weight of each center.
	weights map[string]int32
	// hashHeader chooses the endpoint.
	hashHeader string
	// edit makes further changes to the route, unless it is nil.
	edit func(*routev3.Route) error
}

// rulesOf returns the rules for the HTTP and gRPC calls to a service, in their order. The last one matches all calls.
func (v View) rulesOf(s *catalog.Service) (all []rule) {
	if s.Policy == nil {
		return []rule{{}}
	}
	for _, r := range append(slices.Clone(s.Policy.Routes), v1alpha1.Route{}) {
		if v.hasUnits(s) && r.Match.Path != nil && r.Match.Path.Regex != "" {
			continue // a route can't match both this expression and the path of a read
		}
		if all = append(all, v.ruleOf(s, r)); r.Match.All() {
			break
		}
	}
	return all
}

// ruleOf adds the settings of a service's policy to a route.
func (v View) ruleOf(s *catalog.Service, r v1alpha1.Route) rule {
	out := rule{Route: r}
	if s.Policy != nil {
		out.Retries, out.otherwise, out.hashHeader = cmp.Or(r.Retries, s.Policy.Retries), s.Policy.Split, s.Policy.HashHeader
		if !v.hasUnits(s) {
			out.weights = s.Policy.Weights
		}
	}
	return out
}

// refiner refines the routes of one port.
type refiner struct {
	view    View
	service *catalog.Service
	port    *modelpb.Port
	pools   pools
	// retries is Envoy's retry policy for a service that declares no retries. It is nil for gRPC clients.
	retries *routev3.RetryPolicy
	// reduced says what was left out, because there would be too many routes.
	reduced string
}

// refine returns routes with lanes and rules. If these are too many, it leaves out the lanes, and then the rules.
func (f *refiner) refine(routes []*routev3.Route, rules []rule) ([]*routev3.Route, error) {
	if f.service.Policy == nil && len(f.pools.lanes) == 0 && len(rules) == 1 && rules[0].edit == nil {
		return routes, nil
	}
	out, err := f.refineAll(routes, f.pools.lanes, rules)
	if errors.Is(err, errTooManyRoutes) {
		f.reduced = fmt.Sprintf("lanes get no calls, because port %s would have more than %d routes: use fewer lanes or routes", f.port.GetName(), maxRefined)
		out, err = f.refineAll(routes, nil, rules)
	}
	if errors.Is(err, errTooManyRoutes) {
		f.reduced = fmt.Sprintf("lanes and routes are ignored, because port %s would have more than %d routes: use fewer routes", f.port.GetName(), maxRefined)
		out, err = f.refineAll(routes, nil, []rule{f.view.ruleOf(f.service, v1alpha1.Route{})})
	}
	return out, err
}

var errTooManyRoutes = errors.New("too many routes")

func (f *refiner) refineAll(routes []*routev3.Route, lanes []string, rules []rule) (out []*routev3.Route, _ error) {
	places, lanes := f.view.places(f.service, f.port), append(slices.Clone(lanes), "")
	for _, base := range routes {
		at := slices.IndexFunc(places, func(p place) bool { return pool{}.cluster(p.destination) == base.GetRoute().GetCluster() })
		if at < 0 || refuses(base) {
			out = append(out, base)
			continue
		}
		for _, lane := range lanes {
			if lane != "" && f.reach(pool{Choice: tiers.Choice{Lane: lane}}, places[at].destination) == tiers.ReachNone {
				continue
			}
			for _, r := range rules {
				refined, err := f.apply(base, places[at].destination, lane, r)
				if err != nil {
					return nil, err
				}
				if out = append(out, refined...); len(out) > maxRefined {
					return nil, errTooManyRoutes
				}
			}
		}
	}
	return out, nil
}

// apply returns the routes for the calls of a base route that name a lane and match a rule. The lane is empty for all other calls.
func (f *refiner) apply(base *routev3.Route, to destination, lane string, r rule) (all []*routev3.Route, err error) {
	route := proto.CloneOf(base)
	action := route.GetRoute()
	targets := []*routev3.WeightedCluster_ClusterWeight{{Name: pool{Choice: tiers.Choice{Lane: lane}}.cluster(to)}}
	if lane != "" {
		r.Mirror = nil
		r.Match.Headers = append(slices.Clone(r.Match.Headers), v1alpha1.ValueMatch{Name: v1alpha1.HeaderLane, Exact: lane})
	} else {
		targets = f.targets(to, r)
	}
	f.view.sendTo(action, targets, r.hashHeader)
	if r.Timeout != nil {
		f.view.limitDuration(action, r.Timeout.Duration)
	}
	// A write that is repeated or copied would be applied twice.
	if to.cell == "" || isRead(base) || base.GetMatch().GetPathMatchPolicy() != nil {
		f.retry(action, r.Retries)
		f.mirror(action, to, r.Mirror)
	}
	if err = injectFault(route, r.Fault); err == nil && r.edit != nil {
		err = r.edit(route)
	}
	for _, match := range f.view.narrow(base.GetMatch(), r.Match) {
		all = append(all, proto.CloneOf(route))
		all[len(all)-1].Match = match
	}
	return all, err
}

func (f *refiner) reach(p pool, to destination) tiers.Reach {
	state, ok := f.pools.states[p.cluster(to)]
	if !ok {
		return tiers.ReachNone
	}
	return state.reach
}

// targets returns the clusters among which a rule divides its calls.
func (f *refiner) targets(to destination, r rule) (all []*routev3.WeightedCluster_ClusterWeight) {
	reach := func(c tiers.Choice) tiers.Reach { return f.reach(pool{Choice: c}, to) }
	for _, part := range tiers.Divide(reach, r.weights, r.Split, r.otherwise) {
		all = append(all, &routev3.WeightedCluster_ClusterWeight{Name: pool{Choice: part.Choice}.cluster(to), Weight: wrapperspb.UInt32(part.Weight)})
	}
	return all
}

// nameInAdvance adds a route that takes no calls, but names every pool of the policy. grpc-go uses new routes before its balancer knows their
// clusters, and fails the calls in between. With this route, changes of weights and of instances name nothing new (rule 23).
func (f *refiner) nameInAdvance(host *routev3.VirtualHost) error {
	pools := f.view.policyPools(f.service)
	if len(pools) == 0 || len(host.GetRoutes()) == 1 && refuses(host.GetRoutes()[0]) {
		return nil
	}
	var all []*routev3.WeightedCluster_ClusterWeight
	for _, at := range f.view.places(f.service, f.port) {
		for _, p := range append([]pool{{}}, pools...) {
			all = append(all, &routev3.WeightedCluster_ClusterWeight{Name: p.cluster(at.destination), Weight: wrapperspb.UInt32(1)})
		}
	}
	action := &routev3.RouteAction{}
	f.view.sendTo(action, all, "")
	abort, err := refusal()
	host.Routes = slices.Insert(host.Routes, 0, &routev3.Route{
		Match:  &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Path{Path: "/pentad.None/None"}},
		Action: &routev3.Route_Route{Route: action}, TypedPerFilterConfig: map[string]*anypb.Any{filterFault: abort},
	})
	return err
}

// sendTo sets the clusters of an action. Calls with the same value of hashHeader get the same endpoint, and in Envoy the same cluster.
func (v View) sendTo(action *routev3.RouteAction, targets []*routev3.WeightedCluster_ClusterWeight, hashHeader string) {
	if hashHeader != "" {
		action.HashPolicy = []*routev3.RouteAction_HashPolicy{{
			PolicySpecifier: &routev3.RouteAction_HashPolicy_Header_{Header: &routev3.RouteAction_HashPolicy_Header{HeaderName: hashHeader}},
		}}
	}
	if len(targets) == 1 {
		action.ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: targets[0].GetName()}
		return
	}
	weighted := &routev3.WeightedCluster{Clusters: targets}
	if hashHeader != "" && v.Class.isEnvoy() {
		weighted.RandomValueSpecifier = &routev3.WeightedCluster_UseHashPolicy{UseHashPolicy: wrapperspb.Bool(true)}
	}
	if v.Class == ClassGRPC { // the C core 1.51 requires it
		var total uint32
		for _, t := range targets {
			total += t.GetWeight().GetValue()
		}
		//lint:ignore SA1019 older clients need it
		weighted.TotalWeight = wrapperspb.UInt32(total)
	}
	action.ClusterSpecifier = &routev3.RouteAction_WeightedClusters{WeightedClusters: weighted}
}
