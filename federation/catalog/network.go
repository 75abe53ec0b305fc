package catalog

import "slices"

// network is that of the holder's own cluster. Nil: the holder has none, or it is not declared, so every cluster counts as reachable.
func (c *Catalog) network() *string {
	if own := c.intent.clusters[c.own].message; own != nil {
		return &own.Spec.Network
	}
	return nil
}

// touchNetwork marks all services if the holder's network is another one than before: each may have other endpoints.
func (c *Catalog) touchNetwork(before *string, touched changes) {
	now := c.network()
	if before == nil && now == nil || before != nil && now != nil && *before == *now {
		return
	}
	for service := range c.services {
		touched.addEndpoints(service)
	}
}

// SeenFrom is the service as callers in a network see it: clusters of other networks have at most Remote endpoints. It is s itself if there
// are no such clusters. A catalog whose holder is in a cluster shows services so already.
func (s *Service) SeenFrom(network string) *Service {
	if !slices.ContainsFunc(s.Clusters, func(c ClusterEndpoints) bool { return c.Network != network }) {
		return s
	}
	seen := *s
	seen.Clusters = seenFrom(slices.Clone(s.Clusters), network)
	if s.Units != nil {
		units := *s.Units
		units.Cells = make([]*Cell, len(s.Units.Cells))
		for i, cell := range s.Units.Cells {
			of := *cell
			of.Clusters = seenFrom(slices.Clone(cell.Clusters), network)
			units.Cells[i] = &of
		}
		seen.Units = &units
	}
	return &seen
}

// seenFrom takes the endpoints of clusters in other networks out of their Slices. It changes the list.
func seenFrom(clusters []ClusterEndpoints, network string) []ClusterEndpoints {
	for i := range clusters {
		if c := &clusters[i]; c.Network != network {
			if len(c.Gateways) > 0 {
				c.Remote = c.Slices
			}
			c.OtherNetwork, c.Slices = true, nil
		}
	}
	return clusters
}
