package render

import (
	"cmp"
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
		return []rule{v.ruleOf(s, v1alpha1.Route{})}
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

// ruleOf adds the settings of a service's policy and shift to a route.
func (v View) ruleOf(s *catalog.Service, r v1alpha1.Route) rule {
	out := rule{Route: r}
	if s.Policy != nil {
		out.Retries, out.otherwise, out.hashHeader = cmp.Or(r.Retries, s.Policy.Retries), s.Policy.Split, s.Policy.HashHeader
	}
	if !v.hasUnits(s) {
		out.weights = s.Weights(v.Center)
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
	// importances has the importance of the refined routes whose rule declares one.
	importances map[*routev3.Route]int32
	// reduced says what was left out, because there would be too many routes.
	reduced string
}

// refine returns routes with lanes and rules. It fails early if they are too large.
func (f *refiner) refine(routes []*routev3.Route, rules []rule) (out []*routev3.Route, _ error) {
	if f.service.Policy == nil && len(f.pools.lanes) == 0 && len(rules) == 1 && rules[0].edit == nil && rules[0].weights == nil {
		return routes, nil
	}
	places, lanes := map[string]destination{}, append(slices.Clone(f.pools.lanes), "")
	for _, p := range f.view.places(f.service, f.port) {
		places[pool{}.cluster(p.destination)] = p.destination
	}
	size := 0
	for _, base := range routes {
		var chosen []weightedPlace
		for _, t := range targetsOf(base.GetRoute()) {
			if to, ok := places[t.GetName()]; ok {
				chosen = append(chosen, weightedPlace{to, t.GetWeight().GetValue()})
			}
		}
		if len(chosen) == 0 || refuses(base) {
			out = append(out, base)
			continue
		}
		for _, lane := range lanes {
			withLane := slices.DeleteFunc(slices.Clone(chosen), func(p weightedPlace) bool {
				return lane != "" && f.reach(pool{Choice: tiers.Choice{Lane: lane}}, p.destination) == tiers.ReachNone
			})
			if len(withLane) == 0 {
				continue
			}
			for _, r := range rules {
				refined, err := f.apply(base, withLane, lane, r)
				if err != nil {
					return nil, err
				}
				for _, route := range refined {
					size += proto.Size(route.GetMatch()) // with many gaps between its shards, a match is too large to copy often
				}
				if size > maxBytes {
					return nil, errTooManyBytes
				}
				if out = append(out, refined...); len(out) > max(maxRefined, len(routes)) {
					return nil, errTooManyRoutes
				}
			}
		}
	}
	return out, nil
}

// weightedPlace is a place to which a base route sends calls. The route has several only if a shift weighs the active cells of a unit.
type weightedPlace struct {
	destination
	weight uint32
}

// cellScale keeps the rounding of a subset's part within a weighted cell small.
const cellScale = 1000

// apply returns the routes for the calls of a base route that name a lane and match a rule. The lane is empty for all other calls.
func (f *refiner) apply(base *routev3.Route, places []weightedPlace, lane string, r rule) (all []*routev3.Route, err error) {
	route := proto.CloneOf(base)
	action, to := route.GetRoute(), places[0].destination
	var targets []*routev3.WeightedCluster_ClusterWeight
	for _, at := range places {
		here := []*routev3.WeightedCluster_ClusterWeight{{Name: pool{Choice: tiers.Choice{Lane: lane}}.cluster(at.destination)}}
		if lane == "" {
			here = f.targets(at.destination, r)
		}
		if len(places) > 1 {
			scale(here, cellScale*uint64(at.weight))
		}
		targets = append(targets, here...)
	}
	if lane != "" {
		r.Mirror = nil
		r.Match.Headers = append(slices.Clone(r.Match.Headers), v1alpha1.ValueMatch{Name: v1alpha1.HeaderLane, Exact: lane})
	}
	f.view.sendTo(action, targets, r.hashHeader)
	if r.Timeout != nil {
		f.view.limitDuration(action, r.Timeout.Duration)
	}
	// A write that is repeated or copied would be applied twice.
	if to.cell == "" || takesOnlyReads(base) {
		f.retry(action, r.Retries)
		f.mirror(action, to, r.Mirror)
	}
	if err = injectFault(route, r.Fault); err == nil && r.edit != nil {
		err = r.edit(route)
	}
	for _, match := range f.view.narrow(base.GetMatch(), r.Match) {
		all = append(all, proto.CloneOf(route))
		if all[len(all)-1].Match = match; r.Importance != 0 {
			f.importances[all[len(all)-1]] = r.Importance
		}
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
		all = append(all, weightedCluster(pool{Choice: part.Choice}.cluster(to), part.Weight))
	}
	return all
}

// noMethod is the path of the route that names clusters in advance. No service has it.
const noMethod = "/pentad.None/None"

// nameInAdvance adds a route that takes no calls, but names every cluster of the policy and of shifts. grpc-go uses new routes before its
// balancer knows their clusters, and fails the calls in between. With this route, changes of weights, drops and instances name nothing new
// (rule 23). It also names the clusters in more.
func (f *refiner) nameInAdvance(host *routev3.VirtualHost, more []string) error {
	names := f.possibleClusters()
	for _, b := range f.steeredBackends() {
		if portName(b.service.Name, b.port) != portName(f.service.Name, f.port) {
			names = append(names, b.possibleClusters()...)
		}
	}
	if len(more) > 0 {
		names = slices.Compact(slices.Sorted(slices.Values(append(names, more...))))
	}
	if len(names) == 0 || len(host.GetRoutes()) == 1 && refuses(host.GetRoutes()[0]) {
		return nil
	}
	var all []*routev3.WeightedCluster_ClusterWeight
	for _, name := range names {
		all = append(all, weightedCluster(name, 1))
	}
	action := &routev3.RouteAction{}
	f.view.sendTo(action, all, "")
	abort, err := refusal()
	host.Routes = slices.Insert(host.Routes, 0, &routev3.Route{
		Match:  &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Path{Path: noMethod}},
		Action: &routev3.Route_Route{Route: action}, TypedPerFilterConfig: map[string]*anypb.Any{filterFault: abort},
	})
	return err
}

// possibleClusters returns the clusters among which policy and shift may divide the calls to the port. It returns nil if they divide nothing.
func (f *refiner) possibleClusters() (names []string) {
	pools := f.view.policyPools(f.service)
	if len(pools) == 0 && !f.view.follows(f.service) {
		return nil
	}
	for _, at := range f.view.places(f.service, f.port) {
		for _, p := range append([]pool{{}}, pools...) {
			names = append(names, p.cluster(at.destination))
		}
	}
	for _, importance := range f.view.droppable(f.service) {
		names = append(names, shedName(portName(f.service.Name, f.port), importance))
	}
	return names
}

func weightedCluster(name string, weight uint32) *routev3.WeightedCluster_ClusterWeight {
	return &routev3.WeightedCluster_ClusterWeight{Name: name, Weight: wrapperspb.UInt32(weight)}
}

// targetsOf returns the clusters of an action. An only cluster has no weight.
func targetsOf(action *routev3.RouteAction) []*routev3.WeightedCluster_ClusterWeight {
	if name := action.GetCluster(); name != "" {
		return []*routev3.WeightedCluster_ClusterWeight{{Name: name}}
	}
	return action.GetWeightedClusters().GetClusters()
}

// scale changes the weights of targets in proportion, so that their sum is about total. Each keeps at least 1.
func scale(targets []*routev3.WeightedCluster_ClusterWeight, total uint64) {
	weight := func(t *routev3.WeightedCluster_ClusterWeight) uint64 { return uint64(max(1, t.GetWeight().GetValue())) }
	var sum uint64
	for _, t := range targets {
		sum += weight(t)
	}
	for _, t := range targets {
		t.Weight = wrapperspb.UInt32(uint32(max(1, total*weight(t)/sum)))
	}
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
