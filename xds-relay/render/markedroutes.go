package render

import (
	"errors"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	descriptorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	ratev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/internal/foundation/mark"
)

const outsideChain = "pentad: this service is in the chain of no load test: list it in spec.calls of its caller's policy, and start a new test\n"

// hasTestMark matches the calls that have a credential. Gateways and guards check its value.
func (v View) hasTestMark() *routev3.HeaderMatcher {
	return v.headerMatcher(v1alpha1.ValueMatch{Name: mark.Header, Prefix: mark.Prefix})
}

// routeMarked adds the routes for the calls of load tests. In the chain, a twin precedes each route that names a cluster. The routes of real
// calls stay as they are.
func (f *refiner) routeMarked(host *routev3.VirtualHost) (err error) {
	if f.service.Marked == catalog.MarkedIgnored {
		return nil
	}
	if f.service.Marked == catalog.MarkedRefused {
		first, err := f.refuseMarked(anyPath())
		host.Routes = slices.Insert(host.Routes, 0, first)
		return err
	}
	var out []*routev3.Route
	callees := f.callees()
	for _, r := range host.GetRoutes() {
		if r.GetRoute() != nil {
			twin, failed := f.twinRoute(r, callees)
			out, err = append(out, twin), errors.Join(err, failed)
		}
		out = append(out, r)
	}
	host.Routes = out
	return err
}

// callees returns the service itself and its backends in the Gateway API, by the names of their ports.
func (f *refiner) callees() map[string]*catalog.Service {
	all := map[string]*catalog.Service{}
	for _, b := range f.pools.backends {
		for _, p := range b.service.Ports {
			all[portName(b.service.Name, p)] = b.service
		}
	}
	all[portName(f.service.Name, f.port)] = f.service
	return all
}

// twinRoute returns the route for the marked calls among the calls of r. It drops all of them while a shift drops any real call to a callee.
func (f *refiner) twinRoute(r *routev3.Route, callees map[string]*catalog.Service) (*routev3.Route, error) {
	twin := proto.CloneOf(r)
	twin.Match.Headers = slices.Insert(twin.Match.Headers, 0, f.view.hasTestMark()) // a real call fails this first comparison
	action := twin.GetRoute()
	action.RequestMirrorPolicies = nil
	targets, only := targetsOf(action), ""
	for _, t := range targets {
		port := portIn(t.GetName())
		switch callee := callees[port]; {
		case callee == nil: // the cluster nowhere
		case callee.Marked != catalog.MarkedApart:
			return f.refuseMarked(r.GetMatch())
		case f.view.dropsCalls(callee) && !refuses(r):
			only = twinName(shedName(port, v1alpha1.LeastImportant))
		default:
			t.Name = twinName(t.GetName())
		}
	}
	if only == "" && action.GetCluster() != "" {
		only = targets[0].GetName()
	}
	if only != "" {
		action.ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: only}
	}
	return twin, nil
}

func (v View) dropsCalls(s *catalog.Service) bool {
	return slices.ContainsFunc(v.droppable(s), func(importance int32) bool { return s.Shift.Drops[importance] > 0 })
}

// refuseMarked returns a route that answers the marked calls of a match with 403 or PERMISSION_DENIED. Load reports don't count them.
func (f *refiner) refuseMarked(match *routev3.RouteMatch) (*routev3.Route, error) {
	r := &routev3.Route{Match: also(match, f.view.hasTestMark())}
	if f.view.Class.isEnvoy() {
		r.Action = respond(403, outsideChain)
		r.ResponseHeadersToAdd = append(r.ResponseHeadersToAdd, addHeader("x-pentad-reason", "BAD_MARK", overwrite).GetAppend())
		return r, nil
	}
	r.Action = &routev3.Route_Route{Route: &routev3.RouteAction{ClusterSpecifier: &routev3.RouteAction_Cluster{Cluster: portName(f.service.Name, f.port)}}}
	return r, injectFault(r, &v1alpha1.Fault{Percent: 100, Status: 403})
}

// limitMarkedApart gives marked calls a second bucket of the same size, so that they take no tokens from real calls.
func (v View) limitMarkedApart(limit *ratev3.LocalRateLimit) {
	const key, value = "calls", "marked"
	marked := &routev3.RateLimit_Action_HeaderValueMatch{DescriptorKey: key, DescriptorValue: value, Headers: []*routev3.HeaderMatcher{v.hasTestMark()}}
	limit.RateLimits = []*routev3.RateLimit{{Actions: []*routev3.RateLimit_Action{
		{ActionSpecifier: &routev3.RateLimit_Action_HeaderValueMatch_{HeaderValueMatch: marked}},
	}}}
	limit.Descriptors = []*descriptorv3.LocalRateLimitDescriptor{
		{Entries: []*descriptorv3.RateLimitDescriptor_Entry{{Key: key, Value: value}}, TokenBucket: limit.GetTokenBucket()},
	}
	limit.AlwaysConsumeDefaultTokenBucket = wrapperspb.Bool(false)
}
