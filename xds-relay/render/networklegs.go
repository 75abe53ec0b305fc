package render

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	aggregatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/aggregate/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/tiers"
)

// gRPC has one setting of TLS for all endpoints of a cluster (gRFC A29). But a service without access rules may have instances without TLS,
// and gateways with it. Each pool then has two legs: a cluster without TLS, and one with it. Routes name an aggregate of both (gRFC A37).
// All three have their own names, because the C core crashes if a cluster becomes an aggregate, and skips a leg that a route names too.
const plainLegMark, tlsLegMark, aggregateMark = "~plain", "~tls", "~both"

// hasLegs reports whether a service needs legs. They exist from the mode Accept on, so that clients have them before and after their use.
func (v View) hasLegs(s *catalog.Service) bool {
	return v.Class == ClassGRPC && !s.Policy.MutualTLS() && len(gatewayIdentities(s, catalog.GatewayTLS.Offered)) > 0
}

func (p pool) legName(mark string, to destination) string {
	p.leg = mark
	return p.cluster(to)
}

// legClusters renders a pool's legs and their aggregate. The plain leg has the endpoints of the pool's usual cluster.
func (v View) legClusters(s *catalog.Service, p pool, to destination, state poolState, b *builder) {
	plain, secure := p.legName(plainLegMark, to), p.legName(tlsLegMark, to)
	c, err := v.newCluster(plain, s, to.port, to.cell, state)
	b.fail(err)
	c.EdsClusterConfig.ServiceName = p.cluster(to)
	b.add(encode(TypeCluster, plain, c, Name{TypeEndpoint, p.cluster(to)}))
	c.Name, c.EdsClusterConfig.ServiceName = secure, ""
	c.TransportSocket, err = tlsSocket(&tlsv3.UpstreamTlsContext{CommonTlsContext: v.grpcTLS(gatewayIdentities(s, catalog.GatewayTLS.Offered))})
	b.fail(err)
	b.add(encode(TypeCluster, secure, c, Name{TypeEndpoint, secure}))
	order := []string{plain, secure}
	if state.tlsFirst {
		slices.Reverse(order)
	}
	b.add(aggregate(p.cluster(to)+aggregateMark, c.GetLoadBalancingPolicy(), order...))
}

// aggregate renders a cluster that uses the first leg to which a client can connect. Libraries before gRFC A75 take balancing from it.
func aggregate(name string, balancing *clusterv3.LoadBalancingPolicy, legs ...string) (Resource, error) {
	config, err := pack(&aggregatev3.ClusterConfig{Clusters: legs})
	if err != nil {
		return Resource{}, err
	}
	return encode(TypeCluster, name, &clusterv3.Cluster{Name: name, LoadBalancingPolicy: balancing, ClusterDiscoveryType: &clusterv3.Cluster_ClusterType{
		ClusterType: &clusterv3.Cluster_CustomClusterType{Name: "envoy.clusters.aggregate", TypedConfig: config},
	}})
}

// useLegs sends the calls of routes to the aggregates while gateways are called with TLS. It returns the clusters that another mode needs.
func (f *refiner) useLegs(host *routev3.VirtualHost) (possible []string) {
	if !f.view.hasLegs(f.service) {
		return nil
	}
	for _, name := range slices.Concat(f.possibleClusters(), clustersIn(routeConfiguration("", host.GetRoutes()...))) {
		if _, isPool := f.pools.states[name]; isPool {
			possible = append(possible, name, name+aggregateMark)
		}
	}
	if len(gatewayIdentities(f.service, catalog.GatewayTLS.Used)) == 0 {
		return possible
	}
	redirect := func(name *string) {
		if _, isPool := f.pools.states[*name]; isPool {
			*name += aggregateMark
		}
	}
	for _, r := range host.GetRoutes() {
		if one, ok := r.GetRoute().GetClusterSpecifier().(*routev3.RouteAction_Cluster); ok {
			redirect(&one.Cluster)
		}
		for _, c := range r.GetRoute().GetWeightedClusters().GetClusters() {
			redirect(&c.Name)
		}
	}
	return possible
}

// legAssignment renders the endpoints of a pool's leg with TLS, and reports whether this leg comes first.
func (v View) legAssignment(p pool, all []*tiers.Tier, to destination, b *builder) (first bool) {
	secure := v.newAssignment(p.legName(tlsLegMark, to), all, to)
	parts := divide(secure.GetEndpoints(), all)
	secure.Endpoints = parts.secure
	b.add(v.encodeEndpoints(secure))
	return parts.tlsFirst
}

type legs struct {
	plain, secure []*endpointv3.LocalityLbEndpoints
	// tlsFirst says that most of the load belongs to gateways with TLS.
	tlsFirst bool
}

// divide distributes the localities of these tiers. A client may get endpoints before routes. So while gateways take both kinds of
// connections, the leg that it is about to leave keeps them.
func divide(localities []*endpointv3.LocalityLbEndpoints, all []*tiers.Tier) legs {
	byCluster := gatewayTLSIn(all)
	tlsOf := func(l *endpointv3.LocalityLbEndpoints) catalog.GatewayTLS {
		cluster, _ := TrackOf(l.GetLocality().GetSubZone())
		return byCluster[cluster]
	}
	load := map[bool]uint32{}
	for _, l := range localities {
		if l.GetPriority() == 0 {
			load[tlsOf(l).Used()] += l.GetLoadBalancingWeight().GetValue()
		}
	}
	out := legs{tlsFirst: load[true] > load[false]}
	for _, l := range localities {
		tls := tlsOf(l)
		if !tls.Used() || out.tlsFirst && !tls.Required() {
			out.plain = append(out.plain, l)
		}
		if tls.Used() || tls.Offered() && !out.tlsFirst {
			marked := proto.CloneOf(l)
			marked.Locality.SubZone += markFor([]string{tls.Identity})
			out.secure = append(out.secure, marked)
		}
	}
	renumber(out.plain)
	renumber(out.secure)
	return out
}

// gatewayTLSIn returns the settings of the clusters whose gateways accept TLS, by name.
func gatewayTLSIn(all []*tiers.Tier) map[string]catalog.GatewayTLS {
	byCluster := map[string]catalog.GatewayTLS{}
	for _, tier := range all {
		for _, c := range tier.Clusters {
			if c.GatewayTLS.Offered() {
				byCluster[c.Name] = c.GatewayTLS
			}
		}
	}
	return byCluster
}

// renumber closes the gaps in ascending priorities, which gRPC rejects.
func renumber(localities []*endpointv3.LocalityLbEndpoints) {
	var before, now uint32
	for i, l := range localities {
		if i > 0 && l.GetPriority() != before {
			now++
		}
		before, l.Priority = l.GetPriority(), now
	}
}
