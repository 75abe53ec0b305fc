// Package tiers decides which endpoints of a service serve which callers: in which order its clusters are preferred, as
// seen from the callers' location, and how much of the traffic each of them gets. The package is pure, and doesn't know
// xDS. Relays render its results, and DNS and the API use them for their answers.
package tiers

import (
	"cmp"
	"net/netip"
	"slices"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// From is the location of callers, on which the failover order depends.
type From struct {
	Region, Center string
	// Network is the callers' network, for those who ask for callers elsewhere: Service.SeenFrom takes it. Nothing here looks at it.
	Network string
	// Gateways is for callers that can reach clusters in other networks through their gateways.
	Gateways bool
	// OneFamily is for callers that may reach one IP family only, and take all endpoints alike. Of a cluster whose pods have two addresses
	// each, they get those of the service's preferred family, so each pod counts once.
	OneFamily bool
	// Broken breaks rules on purpose. Only tests set it.
	Broken Breakage
}

// defaultFailover returns the order without a policy: own center, own region, all others.
func defaultFailover() []v1alpha1.FailoverTier {
	return []v1alpha1.FailoverTier{
		{Scope: v1alpha1.ScopeCenter}, {Scope: v1alpha1.ScopeRegion}, {Scope: v1alpha1.ScopeAny},
	}
}

// holds reports whether a tier contains a center, as seen from f.
func (f From) holds(tier v1alpha1.FailoverTier, center, region string) bool {
	switch tier.Scope {
	case v1alpha1.ScopeCenter:
		return center == f.Center
	case v1alpha1.ScopeRegion:
		return region == f.Region
	case v1alpha1.ScopeAny:
		return true
	}
	return slices.Contains(tier.Regions, region) || slices.Contains(tier.Centers, center)
}

// Tier holds the clusters of a service with the same preference: they are in one tier of the failover order, and all
// are live, drained or silent.
type Tier struct {
	// Silent is true if the clusters are silent, or if the registries of these endpoints are lost.
	Silent bool
	// Drained is true if the clusters are in drained centers. They are used before silent ones, because they are known
	// to be alive.
	Drained bool
	// Number is the place in the failover order, from 0.
	Number   int
	Clusters []*Cluster

	cutovers []catalog.Cutover
	// whole is set if the tier is the result of a cutover. It is the tier before the cutover.
	whole *Tier
}

// Cluster is a cluster with the endpoints that serve one port. It contains each address once.
type Cluster struct {
	Name, Center, Region string
	Endpoints            []catalog.Endpoint
	// Canaries are not among the Endpoints. So callers without weights stay on the stable track.
	Canaries []Canary
	// Gateways are set for a cluster in another network. Callers connect to them instead of the endpoints, which still decide about the
	// cluster's health and weight.
	Gateways   []netip.AddrPort
	GatewayTLS catalog.GatewayTLS
	// LostPart is true if these are the lost endpoints of a cluster that also has live ones. The cluster is then in two tiers.
	LostPart bool
	// all counts the endpoints that aren't draining, ready those of them that are ready, and unhealthy the rest. Each
	// endpoint counts as its weight divided by the mean weight in its cluster. So endpoints of different clusters can
	// be compared, although their weights can't.
	all, ready, unhealthy float64
	weights               float64
	cutovers              []catalog.Cutover
	// factors scale the capacities of each side, so that the side gets its share of the calls. Nil means 1.
	factors []float64
}

// sorted is like Chosen, for the endpoints that wanted accepts.
func (f From) sorted(s *catalog.Service, port string, failover []v1alpha1.FailoverTier, wanted func(catalog.Endpoint) bool) []*Tier {
	type placed struct {
		tier   int
		silent bool
		// part is true if only the lost endpoints are placed here (silent), or only the live ones.
		part bool
		*catalog.ClusterEndpoints
	}
	var clusters []placed
	for i := range s.Clusters {
		c := &s.Clusters[i]
		tier := slices.IndexFunc(failover, func(t v1alpha1.FailoverTier) bool { return f.holds(t, c.Center, c.Region) })
		switch someLost, allLost := c.Lost(); {
		case tier < 0, c.Silent && f.Broken.has(BreakSilentWithdrawn):
		case c.Silent || allLost:
			clusters = append(clusters, placed{tier, !f.Broken.has(BreakSilentAlike), false, c})
		case someLost:
			clusters = append(clusters, placed{tier, false, true, c}, placed{tier, true, true, c})
		default:
			clusters = append(clusters, placed{tier, false, false, c})
		}
	}
	slices.SortFunc(clusters, func(a, b placed) int {
		return cmp.Or(compareBool(a.silent, b.silent), compareBool(a.Drained, b.Drained), cmp.Compare(a.tier, b.tier), cmp.Compare(a.Cluster, b.Cluster))
	})
	var out []*Tier
	taken, ready := map[netip.AddrPort]bool{}, readySomewhere(s, port)
	for _, c := range clusters {
		if f.Broken.has(BreakDuplicates) {
			clear(taken)
		}
		here := func(e catalog.Endpoint) bool { return (!c.part || e.Lost == c.silent) && wanted(e) }
		m := newCluster(c.ClusterEndpoints, port, here, f.families(s), taken, ready, f.Broken)
		if f.Crosses(s, c.ClusterEndpoints, port) {
			m = f.behindGateways(s, c.ClusterEndpoints, port, here, taken)
			if c.part && !c.silent && m.ready == 0 { // the gateways go to the lost part, which may have ready endpoints
				for _, g := range m.Gateways {
					delete(taken, g)
				}
				continue
			}
		}
		m.LostPart, m.cutovers = c.part && c.silent, s.Cutovers
		if len(m.Endpoints) == 0 {
			continue
		}
		if last := len(out) - 1; last < 0 || out[last].Silent != c.silent || out[last].Drained != c.Drained || out[last].Number != c.tier {
			out = append(out, &Tier{Silent: c.silent, Drained: c.Drained, Number: c.tier, cutovers: s.Cutovers})
		}
		g := out[len(out)-1]
		g.Clusters = append(g.Clusters, m)
	}
	return out
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// families are those of the service, the preferred one first; none: all endpoints count.
func (f From) families(s *catalog.Service) []modelpb.IPFamily {
	if !f.OneFamily {
		return nil
	}
	return s.Details.GetIpFamilies()
}

// preferred leaves out the endpoints of the other family, if there are any of the preferred one.
func preferred(endpoints []catalog.Endpoint, families []modelpb.IPFamily) []catalog.Endpoint {
	other := func(e catalog.Endpoint) bool {
		return e.Address.Is4() != (families[0] == modelpb.IPFamily_IP_FAMILY_IPV4)
	}
	if len(families) == 0 || !slices.ContainsFunc(endpoints, func(e catalog.Endpoint) bool { return !other(e) }) {
		return endpoints
	}
	return slices.DeleteFunc(endpoints, other)
}

func newCluster(c *catalog.ClusterEndpoints, port string, wanted func(catalog.Endpoint) bool, families []modelpb.IPFamily,
	taken, ready map[netip.AddrPort]bool, broken Breakage) *Cluster {
	m := &Cluster{Name: c.Cluster, Center: c.Center, Region: c.Region}
	for e := range c.Endpoints(port) {
		if e.State == modelpb.EndpointState_ENDPOINT_STATE_DRAINING && broken.has(BreakDraining) {
			e.State = modelpb.EndpointState_ENDPOINT_STATE_READY
		}
		if wanted(e) && !taken[netip.AddrPortFrom(e.Address, e.Port)] {
			m.Endpoints = append(m.Endpoints, e)
		}
	}
	m.Endpoints = preferred(m.Endpoints, families)
	slices.SortFunc(m.Endpoints, func(a, b catalog.Endpoint) int {
		return cmp.Or(a.Address.Compare(b.Address), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Weight, b.Weight))
	})
	// If two sources of a cluster contain the same address, the state with less traffic counts.
	unique := m.Endpoints[:0]
	for _, e := range m.Endpoints {
		if last := len(unique) - 1; last >= 0 && unique[last].Address == e.Address && unique[last].Port == e.Port {
			unique[last].State = lessTraffic(unique[last].State, e.State)
			if CanaryOf(e) != "" { // a pod may also register itself, without its labels
				unique[last].Details = e.Details
			}
			continue
		}
		unique = append(unique, e)
	}
	m.Endpoints = unique
	for i, e := range m.Endpoints {
		if ready[netip.AddrPortFrom(e.Address, e.Port)] {
			m.Endpoints[i].State = modelpb.EndpointState_ENDPOINT_STATE_READY
		}
		taken[netip.AddrPortFrom(e.Address, e.Port)] = true
	}
	m.setCanariesApart(c, port)
	for _, e := range m.Endpoints {
		if e.State != modelpb.EndpointState_ENDPOINT_STATE_DRAINING {
			m.all++
			m.weights += float64(e.Weight)
		}
	}
	m.measure()
	return m
}

// measure sums the capacities of the ready and the unhealthy endpoints.
func (m *Cluster) measure() {
	m.ready, m.unhealthy = 0, 0
	for _, e := range m.Endpoints {
		switch e.State {
		case modelpb.EndpointState_ENDPOINT_STATE_READY:
			m.ready += m.Capacity(e)
		case modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY:
			m.unhealthy += m.Capacity(e)
		}
	}
}

// Capacity returns an endpoint's weight divided by the mean weight of its cluster's endpoints. In a cluster from Arrange, it also reflects
// the share that a cutover gives to the endpoint's side.
func (m *Cluster) Capacity(e catalog.Endpoint) float64 {
	if m.factors == nil {
		return m.ownCapacity(e)
	}
	return float64(m.ownCapacity(e) * m.factors[e.Side]) // the conversion keeps the compiler from fusing, so all processors round alike
}

func (m *Cluster) ownCapacity(e catalog.Endpoint) float64 {
	return float64(e.Weight) * m.all / m.weights
}

func lessTraffic(a, b modelpb.EndpointState) modelpb.EndpointState {
	for _, s := range []modelpb.EndpointState{
		modelpb.EndpointState_ENDPOINT_STATE_DRAINING, modelpb.EndpointState_ENDPOINT_STATE_UNHEALTHY,
	} {
		if a == s || b == s {
			return s
		}
	}
	return a
}

func (t *Tier) sum(of func(*Cluster) float64) float64 {
	var sum float64
	for _, m := range t.Clusters {
		sum += of(m)
	}
	return sum
}
