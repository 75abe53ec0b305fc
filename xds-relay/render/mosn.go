package render

import (
	"cmp"
	"math"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// A MOSN is the egress proxy of applications on its machine. It gets endpoints, clusters and routes with the same names as gRPC clients.
// Its listeners are in its bootstrap. It never rejects a resource, but ignores the fields that it doesn't know. So the files mosn*.go use
// only what version 1.6 converts.

// mosnMaxWeight is the highest weight of an endpoint in MOSN.
const mosnMaxWeight = 128

// nearestTier returns the endpoints of the most preferred tier as one locality. MOSN ignores priorities, and each locality replaces the
// endpoints of the one before.
func nearestTier(arranged [][]tiers.Share, state modelpb.EndpointState) []*endpointv3.LocalityLbEndpoints {
	if len(arranged) == 0 {
		return nil
	}
	divided := arranged[0][0].HasCutover()
	var all []*endpointv3.LbEndpoint
	var capacities []float64
	var sides []catalog.Side
	for _, m := range arranged[0][0].Clusters {
		for _, e := range m.Endpoints {
			if e.State != state {
				continue
			}
			one := lbEndpoint(e)
			if e.Address.Is6() { // MOSN appends a colon and the port
				one.GetEndpoint().GetAddress().GetSocketAddress().Address = "[" + e.Address.String() + "]"
			}
			all, capacities = append(all, one), append(capacities, m.Capacity(e))
			if divided {
				sides = append(sides, e.Side)
			}
		}
	}
	if slices.ContainsFunc(sides, func(s catalog.Side) bool { return s != sides[0] }) {
		return []*endpointv3.LocalityLbEndpoints{{LbEndpoints: weighSides(all, sides, capacities)}}
	}
	largest := slices.Max(capacities)
	for i, one := range all {
		one.LoadBalancingWeight = wrapperspb.UInt32(max(1, uint32(math.Round(mosnMaxWeight*capacities[i]/largest))))
	}
	return []*endpointv3.LocalityLbEndpoints{{LbEndpoints: all}}
}

// weighSides sets the weights of endpoints on several sides of a cutover. It rounds up the sum of each side, not each weight, and omits
// endpoints whose weight is then 0. With a weight of at least 1 each, a hundred new instances beside one old instance would get 44 % of
// the calls, however low the percent is.
func weighSides(all []*endpointv3.LbEndpoint, sides []catalog.Side, capacities []float64) (weighed []*endpointv3.LbEndpoint) {
	largest, owed := slices.Max(capacities), map[catalog.Side]float64{}
	for i, one := range all {
		owed[sides[i]] += mosnMaxWeight * capacities[i] / largest
		if weight := min(mosnMaxWeight, math.Ceil(owed[sides[i]]-1e-6)); weight > 0 {
			owed[sides[i]] -= weight
			one.LoadBalancingWeight = wrapperspb.UInt32(uint32(weight))
			weighed = append(weighed, one)
		}
	}
	return weighed
}

// balancing returns how data planes choose among the endpoints of a service. In MOSN, only LEAST_REQUEST uses weights. But it prefers
// endpoints that refuse connections, because they have no requests. So only services with different weights or a cutover get it.
func (v View) balancing(s *catalog.Service) clusterv3.Cluster_LbPolicy {
	if v.Class == ClassMOSN && (len(s.Cutovers) > 0 || weighted(s.Clusters) ||
		slices.ContainsFunc(unitCells(s), func(c *catalog.Cell) bool { return weighted(c.Clusters) })) {
		return clusterv3.Cluster_LEAST_REQUEST
	}
	return clusterv3.Cluster_ROUND_ROBIN
}

// weighted reports whether endpoints differ in weight within one of the clusters.
func weighted(clusters []catalog.ClusterEndpoints) bool {
	for _, c := range clusters {
		var first uint32
		for _, slice := range c.Slices {
			for e := range slice.Whole() {
				if first = cmp.Or(first, e.Weight); e.Weight != first {
					return true
				}
			}
		}
	}
	return false
}
