// Package lookup prepares the catalog for callers without a data plane, which get addresses over DNS or HTTP and choose among them
// themselves. It does no I/O.
package lookup

import (
	"math"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// meanWeight is the Share of an endpoint that has the mean weight of its cluster.
const meanWeight = 100

// Endpoint is an endpoint that callers may use.
type Endpoint struct {
	catalog.Endpoint
	Cluster *tiers.Cluster
	// Share is the endpoint's weight among the endpoints of its tier, from 1 to 65535. Unlike Weight, it can be compared between clusters.
	Share uint16
}

// Rank returns the endpoints that callers may use for a port, by tier. Callers use a tier only if all earlier ones fail. No tier is empty.
//
// The endpoints are the ready ones. If no tier has one, they are the unhealthy ones, as for data planes: when every health check fails, the
// checks are more often wrong than the endpoints. Draining endpoints and endpoints in lanes are never among them.
//
// A cutover changes the shares within a tier. The endpoints to which it gives no calls follow as a tier of their own.
func Rank(s *catalog.Service, from tiers.From, port string) (ranked [][]Endpoint) {
	all := from.Tiers(s, port)
	_, state := from.Arrange(all)
	for _, tier := range all {
		for _, part := range tier.CutOver(state) {
			if usable := inState(part, state); len(usable) > 0 {
				ranked = append(ranked, usable)
			}
		}
	}
	return ranked
}

func inState(tier *tiers.Tier, state modelpb.EndpointState) (endpoints []Endpoint) {
	for _, c := range tier.Clusters {
		for _, e := range c.Endpoints {
			if e.State == state {
				share := min(max(math.Round(meanWeight*c.Capacity(e)), 1), math.MaxUint16)
				endpoints = append(endpoints, Endpoint{Endpoint: e, Cluster: c, Share: uint16(share)})
			}
		}
	}
	return endpoints
}
