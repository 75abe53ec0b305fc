package render

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// The files gamma*.go render the routes of the Gateway API for services (GAMMA). They take the place of a policy's routes and split, for the
// callers in the relay's own cluster. The catalog gives no routes to a service with units, and no such backends.

// maxGammaBytes limits the routes of a port. The rest of a record is left for what httpRoutes adds.
const maxGammaBytes = feed.MaxValue / 2

// withGamma returns a service without its Routes, unless they apply to the view.
func (v View) withGamma(s *catalog.Service) *catalog.Service {
	if s.Routes == nil || len(s.Routes.Rules) > 0 && v.Cluster != "" && (v.Class == ClassGRPC || v.Class == ClassEnvoy) {
		return s
	}
	plain := *s
	plain.Routes = nil
	return &plain
}

// gammaVersion returns bytes that change with the routes of a service, but not with the endpoints of their backends.
func gammaVersion(s *catalog.Service) (version []byte, _ error) {
	if s.Routes == nil {
		return nil, nil
	}
	for _, r := range s.Routes.Applied {
		value, err := model.Encode(r)
		if err != nil {
			return nil, err
		}
		version = append(version, value...)
	}
	return version, nil
}

// refineHTTP refines the routes for HTTP and gRPC calls: by the routes of the Gateway API if the port has any, or else by the policy.
func (f *refiner) refineHTTP(routes []*routev3.Route) ([]*routev3.Route, error) {
	if f.service.Routes == nil {
		return f.refine(routes, f.view.rulesOf(f.service))
	}
	if rules, routed := f.service.Routes.Rules[f.port.GetName()]; routed {
		out, err := f.gammaRoutes(routes[0], rules, true)
		if errors.Is(err, errTooManyRoutes) {
			f.reduced = fmt.Sprintf("lanes get no calls, because port %s would have too many routes: use fewer lanes, or fewer matches in the Gateway API", f.port.GetName())
			out, err = f.gammaRoutes(routes[0], rules, false)
		}
		if !errors.Is(err, errTooManyRoutes) {
			return out, err
		}
		f.reduced = fmt.Sprintf("the routes of the Gateway API are ignored, because those of port %s would be too large: use fewer matches or backends", f.port.GetName())
	}
	return f.refine(routes, f.view.rulesOf(f.service))
}

// gammaRoutes returns the routes for the rules of a port. base is its route without them.
func (f *refiner) gammaRoutes(base *routev3.Route, rules []catalog.Rule, withLanes bool) (out []*routev3.Route, _ error) {
	size := 0
	for _, r := range rules {
		var lanes []string
		if withLanes {
			lanes = f.lanesOf(r)
		}
		for _, lane := range append(lanes, "") {
			routes, err := f.gammaRule(base, r, lane)
			if err != nil {
				return nil, err
			}
			for _, route := range routes {
				size += proto.Size(route)
			}
			if out = append(out, routes...); len(out) > maxRefined || size > maxGammaBytes {
				return nil, errTooManyRoutes
			}
		}
		if catalog.RouteMatch(r.Match).All() {
			return out, nil
		}
	}
	last := &routev3.Route{Match: anyPath()}
	return append(out, last), f.fail(last, 404, "no rule in the routes of this service matches the request")
}

// gammaRule returns the routes for the calls that match a rule and name a lane. The lane is empty for all other calls.
func (f *refiner) gammaRule(base *routev3.Route, r catalog.Rule, lane string) ([]*routev3.Route, error) {
	match := catalog.RouteMatch(r.Match)
	if lane != "" {
		match.Headers = append(match.Headers, v1alpha1.ValueMatch{Name: v1alpha1.HeaderLane, Exact: lane})
	}
	own := rule{Route: v1alpha1.Route{Match: match}, edit: func(route *routev3.Route) error { return f.act(route, r, lane) }}
	if f.service.Policy != nil {
		own.Retries = f.service.Policy.Retries
	}
	routes, err := f.apply(base, []weightedPlace{{destination: destination{f.service.Name, f.port, ""}}}, "", own)
	if change := cmp.Or(r.GetRedirect().GetPath(), r.GetRewrite().GetPath()); change != nil && f.view.Class == ClassEnvoy {
		for _, route := range routes {
			changePath(route, change)
		}
	}
	return routes, err
}

// lanesOf returns the lanes in which a backend of a rule has instances, sorted.
func (f *refiner) lanesOf(r catalog.Rule) []string {
	lanes := map[string]bool{}
	for _, b := range r.GetBackends() {
		if to := f.backend(b.GetService(), b.GetPort()); to != nil && b.GetWeight() > 0 {
			for _, lane := range to.pools.lanes {
				lanes[lane] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(lanes))
}
