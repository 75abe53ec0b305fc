package render

import (
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"pentad.dev/pentad/federation/tiers"
)

// In the name of a locality, canaryMark precedes the application of a canary, and registryMark the Registry of a cutover.
const canaryMark, registryMark = "/canary:", "/in:"

// TrackOf reads the sub_zone of a locality.
func TrackOf(subZone string) (cluster string, canary bool) {
	cluster, _, _ = strings.Cut(subZone, "/")
	return cluster, strings.Contains(subZone, canaryMark)
}

// withCanaries moves a part of the weight of each cluster's localities to its canaries. It changes the list. Localities that are left
// without calls are returned as standby, for the next priority.
//
// Calls through a network gateway stay on the stable track: their callers report them, and can't tell which track has answered.
func (v View) withCanaries(all []*endpointv3.LocalityLbEndpoints, clusters []*tiers.Cluster) (serving, standby []*endpointv3.LocalityLbEndpoints) {
	for _, m := range clusters {
		if len(m.Canaries) == 0 || len(m.Gateways) > 0 || v.Class == ClassNetworkGateway {
			continue
		}
		var percent, whole uint32
		for _, c := range m.Canaries {
			percent += uint32(c.Percent)
		}
		for _, l := range all {
			name := l.GetLocality().GetSubZone()
			if cluster, _ := TrackOf(name); cluster != m.Name || strings.Contains(name, registryMark) { // a cutover keeps its percent
				continue
			}
			whole += l.GetLoadBalancingWeight().GetValue()
			if percent >= 100 {
				standby = append(standby, l)
			} else {
				l.LoadBalancingWeight = partOf(l.GetLoadBalancingWeight().GetValue(), 100-percent, 100)
			}
		}
		if whole == 0 {
			continue
		}
		for _, c := range m.Canaries {
			l := &endpointv3.LocalityLbEndpoints{
				Locality: &corev3.Locality{Region: m.Region, Zone: m.Center, SubZone: subZone(m, c.Endpoints[0]) + v.tlsMark},
				Priority: all[0].GetPriority(), LoadBalancingWeight: partOf(whole, uint32(c.Percent), max(100, percent)),
			}
			for _, e := range c.Endpoints {
				l.LbEndpoints = append(l.LbEndpoints, lbEndpoint(e))
			}
			all = append(all, l)
		}
	}
	return slices.DeleteFunc(all, func(l *endpointv3.LocalityLbEndpoints) bool { return slices.Contains(standby, l) }), standby
}

// partOf returns a fraction of a weight, rounded, and at least 1.
func partOf(weight, numerator, denominator uint32) *wrapperspb.UInt32Value {
	return wrapperspb.UInt32(max(1, (weight*numerator+denominator/2)/denominator))
}
