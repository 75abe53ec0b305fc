package render

import (
	"cmp"
	"slices"
	"strconv"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/federation/tiers"
)

// wholeLoad is the sum of the weights of a priority's localities, apart from rounding. Each locality has a weight of at least 1,
// because gRPC drops localities without weight.
const wholeLoad = 1_000_000

// assignment renders the endpoints that serve a port. If there are none, it renders an empty assignment.
func assignment(name string, all []*tiers.Tier, to destination, v View) (Resource, error) {
	whole := v.newAssignment(name, all, to)
	if v.Class == ClassGRPC && v.tlsMark == "" && len(gatewayTLSIn(all)) > 0 {
		whole.Endpoints = divide(whole.GetEndpoints(), all).plain
	}
	return v.encodeEndpoints(whole)
}

func (v View) newAssignment(name string, all []*tiers.Tier, to destination) *endpointv3.ClusterLoadAssignment {
	arranged, state := v.from().Arrange(all)
	assignment := &endpointv3.ClusterLoadAssignment{ClusterName: name}
	if v.Class == ClassMOSN {
		assignment.Endpoints = nearestTier(arranged, state)
		return assignment
	}
	priority := 0
	for _, shares := range arranged {
		var standby []*endpointv3.LocalityLbEndpoints
		for _, share := range shares {
			if v.broken.has(breakGaps) {
				priority = share.Number
			}
			serving, idle := v.withCanaries(v.localities(share, uint32(priority), state, to), share.Clusters)
			assignment.Endpoints, standby = append(assignment.Endpoints, serving...), append(standby, idle...)
		}
		priority++
		if len(standby) > 0 {
			for _, l := range standby {
				l.Priority = uint32(priority)
			}
			assignment.Endpoints = append(assignment.Endpoints, standby...)
			priority++
		}
	}
	v.reportNoEndpoint(assignment)
	if v.broken.has(breakWeights) {
		for _, l := range assignment.GetEndpoints() {
			l.LoadBalancingWeight = nil
		}
	}
	return assignment
}

// localities returns the endpoints of a tier's share that have the given state. There is one locality for each cluster, side of a
// cutover, and weight of endpoints. A cluster in another network is one locality, with its gateways and the weight of all its endpoints.
func (v View) localities(share tiers.Share, priority uint32, state modelpb.EndpointState, to destination) []*endpointv3.LocalityLbEndpoints {
	whole := share.Usable(state)
	var out []*endpointv3.LocalityLbEndpoints
	for _, m := range share.Clusters {
		byGroup := map[group]*endpointv3.LocalityLbEndpoints{}
		capacity := map[group]float64{}
		for _, e := range m.Endpoints {
			if e.State != state {
				continue
			}
			own := m.Capacity(e)
			if len(m.Gateways) > 0 {
				e.Weight, e.Side, e.Details = 1, catalog.Outside, nil // the gateways apply them
			}
			g := group{e.Weight, e.Side, tiers.CanaryOf(e)}
			l := byGroup[g]
			if l == nil {
				l = &endpointv3.LocalityLbEndpoints{
					Locality:    &corev3.Locality{Region: m.Region, Zone: m.Center, SubZone: subZone(m, e) + v.tlsMark},
					Priority:    priority,
					LbEndpoints: v.gateways(m, to),
				}
				byGroup[g] = l
				out = append(out, l)
			}
			if len(m.Gateways) == 0 {
				l.LbEndpoints = append(l.LbEndpoints, lbEndpoint(e))
			}
			capacity[g] += own
		}
		for g, l := range byGroup {
			// The conversions keep the compiler from fusing the operations. Otherwise other processors would round differently.
			part := float64(share.Load*wholeLoad) * float64(capacity[g]/whole)
			l.LoadBalancingWeight = wrapperspb.UInt32(max(1, uint32(part+0.5)))
		}
	}
	slices.SortStableFunc(out, func(a, b *endpointv3.LocalityLbEndpoints) int {
		return cmp.Compare(a.GetLocality().GetSubZone(), b.GetLocality().GetSubZone())
	})
	return out
}

// group identifies the endpoints of a cluster that get equal parts of the calls. gRPC ignores weights within a locality, so each group is a
// locality.
type group struct {
	weight uint32
	side   catalog.Side
	canary string
}

// subZone names the group of an endpoint, such as hz-a-vm/in:legacy/w3. The name doesn't depend on health or on the percent of a cutover,
// because gRPC opens a new connection if an endpoint moves to another locality. It does the same after each update if a name occurs in two
// priorities, so the lost part of a cluster has its own name.
func subZone(m *tiers.Cluster, e catalog.Endpoint) string {
	name := m.Name
	if m.LostPart {
		name += "/lost"
	}
	if registry := m.Registry(e); registry != "" {
		name += registryMark + registry
	}
	if app := tiers.CanaryOf(e); app != "" {
		name += canaryMark + app
	}
	if e.Weight != 1 {
		name += "/w" + strconv.FormatUint(uint64(e.Weight), 10)
	}
	return name
}

func lbEndpoint(e catalog.Endpoint) *endpointv3.LbEndpoint {
	out := &endpointv3.LbEndpoint{HostIdentifier: &endpointv3.LbEndpoint_Endpoint{Endpoint: &endpointv3.Endpoint{
		Address: &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
			Address:       e.Address.String(),
			PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: uint32(e.Port)},
		}}},
	}}}
	if e.Weight != 1 {
		out.LoadBalancingWeight = wrapperspb.UInt32(e.Weight)
	}
	return out
}
