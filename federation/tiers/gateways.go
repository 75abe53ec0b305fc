package tiers

import (
	"net/netip"
	"slices"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// GatewaysCarry reports whether calls to a port can go through gateways. A gateway reads the service from each request, so the port must be
// declared as HTTP or gRPC.
func GatewaysCarry(p *modelpb.Port) bool {
	return p.GetTransport() == modelpb.Transport_TRANSPORT_TCP && model.HTTPVersion(p) != 0
}

// Crosses reports whether callers reach a port of a service in a cluster through the cluster's gateways. Access rules need gateways
// that know their callers.
func (f From) Crosses(s *catalog.Service, c *catalog.ClusterEndpoints, port string) bool {
	return f.Gateways && c.OtherNetwork && len(c.Gateways) > 0 && (!s.Policy.MutualTLS() || c.GatewayTLS.Used()) &&
		slices.ContainsFunc(s.Ports, func(p *modelpb.Port) bool { return p.GetName() == port && GatewaysCarry(p) })
}

// behindGateways is like newCluster, for a cluster in another network. Networks may use the same addresses for different machines, so only
// its gateways are compared with the addresses of other clusters.
func (f From) behindGateways(s *catalog.Service, c *catalog.ClusterEndpoints, port string, wanted func(catalog.Endpoint) bool,
	taken map[netip.AddrPort]bool) *Cluster {
	gateways := slices.DeleteFunc(slices.Clone(c.Gateways), func(g netip.AddrPort) bool { return taken[g] })
	if len(gateways) == 0 {
		return &Cluster{}
	}
	for _, g := range gateways {
		taken[g] = true
	}
	inside := *c
	inside.Slices = c.Remote
	m := newCluster(&inside, port, wanted, f.families(s), map[netip.AddrPort]bool{}, nil, f.Broken)
	m.Gateways, m.GatewayTLS = gateways, c.GatewayTLS
	return m
}
