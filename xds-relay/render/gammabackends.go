package render

import (
	"errors"
	"maps"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/tiers"
)

// backendService is a service to which routes of the Gateway API send calls, with the name that its clusters have.
type backendService struct {
	service *catalog.Service
	pools   pools
}

// renderBackends adds the backends of a service's routes to its pools. Routes name the backends' own clusters, with one exception, for which
// it renders endpoints and clusters.
func (r *rendering) renderBackends(v View) error {
	if r.service.Routes == nil {
		return nil
	}
	r.pools.backends = map[string]backendService{}
	for _, name := range slices.Sorted(maps.Keys(r.service.Routes.Backends)) {
		s := r.service.Routes.Backends[name]
		if s == nil || s.Units != nil {
			continue
		}
		s = s.OverTCP()
		// A network gateway sends the call of a gRPC client to the service that the client has dialed, which is the parent.
		nearOnly := v.Class == ClassGRPC && name != r.service.Name && slices.ContainsFunc(s.Clusters, behindGateways)
		if nearOnly {
			near := *s
			near.Name, near.Clusters = r.service.Name+">"+name, slices.DeleteFunc(slices.Clone(s.Clusters), behindGateways)
			if !v.hasTwins(r.service) { // the parent renders the endpoints of twins
				near.Marked = r.service.Marked
			}
			s = &near
		}
		v := v.withSamples(s.Policy)
		all, poolAssignments, err := renderPools(s, v)
		if err != nil {
			return err
		}
		r.pools.backends[name] = backendService{s, all}
		if nearOnly {
			usual, usualErr := assignments(s, v)
			own, ownErr := clusters(s, all, v)
			if err := errors.Join(usualErr, ownErr); err != nil {
				return err
			}
			r.poolAssignments = slices.Concat(r.poolAssignments, usual, poolAssignments, own)
		}
	}
	return nil
}

func behindGateways(c catalog.ClusterEndpoints) bool { return c.OtherNetwork && len(c.Gateways) > 0 }

// backend returns the refiner of a port that a rule names, or nil if calls can't be sent there.
func (f *refiner) backend(service string, number uint32) *refiner {
	port, err := catalog.BackendPort(f.service.Routes.Backends[service], number)
	if err != nil {
		return nil
	}
	b := f.pools.backends[service]
	return &refiner{view: f.view, service: b.service, port: port, pools: b.pools}
}

// asBackend returns the clusters of a port for the calls that name a lane, or none. Only the centers come from its policy or shift.
func (f *refiner) asBackend(lane string) []*routev3.WeightedCluster_ClusterWeight {
	to := destination{f.service.Name, f.port, ""}
	if own := (pool{Choice: tiers.Choice{Lane: lane}}); lane != "" && f.reach(own, to) != tiers.ReachNone {
		return []*routev3.WeightedCluster_ClusterWeight{{Name: own.cluster(to)}}
	}
	return f.targets(to, rule{weights: f.view.ruleOf(f.service, v1alpha1.Route{}).weights})
}

// steeredBackends returns the refiners of the ports that the rules of this port name, if a shift steers their service.
func (f *refiner) steeredBackends() (all []*refiner) {
	if f.service.Routes == nil {
		return nil
	}
	for _, r := range f.service.Routes.Rules[f.port.GetName()] {
		for _, b := range r.GetBackends() {
			to := f.backend(b.GetService(), b.GetPort())
			if to != nil && to.service.Shift != nil && !slices.ContainsFunc(all, func(o *refiner) bool { return o.service == to.service && o.port == to.port }) {
				all = append(all, to)
			}
		}
	}
	return all
}

// maxWeights keeps the sum of the weights of a route below 2^31.
const maxWeights = 2_000_000_000

// gammaTargets divides the calls of a rule among clusters. The part of an invalid backend goes to the cluster nowhere. hashHeader is the first
// one that a backend's policy has.
func (f *refiner) gammaTargets(r catalog.Rule, lane string) (all []*routev3.WeightedCluster_ClusterWeight, hashHeader string, err error) {
	var sum uint32
	for _, b := range r.GetBackends() {
		sum += b.GetWeight()
	}
	factor := min(model.WholeShare, maxWeights/max(1, sum)) // keeps the rounding of a center's part small
	var invalid uint32
	for _, b := range r.GetBackends() {
		to := f.backend(b.GetService(), b.GetPort())
		if to == nil || b.GetWeight() == 0 {
			invalid += b.GetWeight()
			continue
		}
		if hashHeader == "" && to.service.Policy != nil {
			hashHeader = to.service.Policy.HashHeader
		}
		targets := to.asBackend(lane)
		scale(targets, uint64(factor*b.GetWeight()))
		for _, t := range targets {
			if f.view.Class == ClassEnvoy {
				t.RequestHeadersToAdd, t.RequestHeadersToRemove = addedHeaders(b.GetRequestHeaders()), b.GetRequestHeaders().GetRemove()
				t.ResponseHeadersToAdd, t.ResponseHeadersToRemove = addedHeaders(b.GetResponseHeaders()), b.GetResponseHeaders().GetRemove()
			}
		}
		all = append(all, targets...)
	}
	if invalid == 0 || len(all) == 0 {
		return all, hashHeader, nil
	}
	failing := &routev3.WeightedCluster_ClusterWeight{Name: nowhere, Weight: wrapperspb.UInt32(factor * invalid)}
	if f.view.Class == ClassGRPC { // otherwise calls that wait for a ready endpoint would wait for ever
		failing.TypedPerFilterConfig = map[string]*anypb.Any{}
		failing.TypedPerFilterConfig[filterFault], err = unavailable()
	}
	return append(all, failing), hashHeader, err
}
