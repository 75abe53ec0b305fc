package tiers

import (
	"slices"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// Nearest returns the tier for callers that know no order of preference: the first one with a ready endpoint. If nothing is ready, it is
// the first one with endpoints. The result is nil if no tier has any.
func Nearest(tiers []*Tier) (nearest *Tier) {
	for _, tier := range tiers {
		if tier.Ready() {
			return tier
		}
		if nearest == nil && slices.ContainsFunc(tier.Clusters, func(c *Cluster) bool { return len(c.Endpoints) > 0 }) {
			nearest = tier
		}
	}
	return nearest
}

// Ready reports whether the tier has a ready endpoint.
func (t *Tier) Ready() bool {
	return slices.ContainsFunc(t.Clusters, func(c *Cluster) bool {
		return slices.ContainsFunc(c.Endpoints, func(e catalog.Endpoint) bool { return e.State == modelpb.EndpointState_ENDPOINT_STATE_READY })
	})
}
