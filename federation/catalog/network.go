package catalog

import (
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
)

// GatewayTLS is spec.gatewayTLS of a Cluster. The zero value means that its gateways have no TLS.
type GatewayTLS v1alpha1.ClusterGatewayTLS

// Offered reports whether the gateways accept mutual TLS.
func (t GatewayTLS) Offered() bool { return t.Mode != "" }

// Used reports whether callers connect to the gateways with mutual TLS.
func (t GatewayTLS) Used() bool { return t.Offered() && t.Mode != v1alpha1.GatewayTLSAccept }

// Required reports whether the gateways refuse calls without a certificate.
func (t GatewayTLS) Required() bool { return t.Used() && t.Mode != v1alpha1.GatewayTLSPrefer }

// GatewayTLS returns the settings of each cluster that has some, by its name.
func (c *Catalog) GatewayTLS() map[string]GatewayTLS {
	all := map[string]GatewayTLS{}
	for name, declared := range c.intent.clusters {
		if d := declared.message; d != nil && d.bounds.gatewayTLS.Offered() {
			all[name] = d.bounds.gatewayTLS
		}
	}
	return all
}

// HasGateways reports whether a cluster has spec.gateways.
func (c *Catalog) HasGateways(cluster string) bool {
	declared := c.intent.clusters[cluster].message
	return declared != nil && len(declared.bounds.gateways) > 0
}

// OnlyCluster returns the cluster of a center, or an empty string unless the center has exactly one.
func (c *Catalog) OnlyCluster(center string) (only string) {
	for name := range c.intent.clusters {
		if in, _ := c.Center(name); in != center {
			continue
		}
		if only != "" {
			return ""
		}
		only = name
	}
	return only
}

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
