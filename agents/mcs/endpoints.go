package mcs

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"net/netip"
	"slices"
	"strings"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"pentad.dev/pentad/agents/imports"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/model/modelpb"
)

// maxEndpoints bounds the endpoints of a slice. Kubernetes takes 1000, but each change of an endpoint writes its whole slice.
const maxEndpoints = 200

// place is an endpoint with the ports that it serves.
type place struct {
	catalog.Endpoint
	// ports are the numbers, by the place of the port in the service.
	ports map[int]uint16
}

// endpointSlices returns those of an import, by name. Each has one source cluster. live is Import.live.
func endpointSlices(v imports.View, at cache.ObjectName, derived string, s *catalog.Service, names map[string]string) (all []*discoveryv1.EndpointSlice, live bool) {
	clusters := map[string]map[netip.Addr][]*place{}
	livePorts := map[int]bool{}
	for i, port := range s.Ports {
		for _, c := range v.Chosen(s, port) {
			if clusters[c.Name] == nil {
				clusters[c.Name] = map[netip.Addr][]*place{}
			}
			silent := slices.ContainsFunc(s.Clusters, func(in catalog.ClusterEndpoints) bool { return in.Cluster == c.Name && in.Silent })
			for _, e := range c.Endpoints {
				if !silent && !e.Lost && e.State == modelpb.EndpointState_ENDPOINT_STATE_READY {
					livePorts[i] = true
				}
				put(clusters[c.Name], i, e)
			}
		}
	}
	for cluster, addresses := range clusters {
		for signature, places := range alike(addresses, s.Ports) {
			slices.SortFunc(places, func(a, b *place) int { return cmp.Or(a.Address.Compare(b.Address), cmp.Compare(a.State, b.State)) })
			for part, some := range parts(places, "", 0) {
				slice := &discoveryv1.EndpointSlice{
					ObjectMeta: metav1.ObjectMeta{
						Namespace: at.Namespace, Name: fmt.Sprintf("%s-%s-%s", derived, cluster, digest(signature, part)),
						Labels: map[string]string{
							mcsv1beta1.LabelServiceName: at.Name, mcsv1beta1.LabelSourceCluster: cluster,
							discoveryv1.LabelServiceName: derived, discoveryv1.LabelManagedBy: kubernetes.Manager,
						},
					},
					AddressType: discoveryv1.AddressTypeIPv4, Ports: ports(some[0], s.Ports, names),
				}
				if some[0].Address.Is6() {
					slice.AddressType = discoveryv1.AddressTypeIPv6
				}
				for _, p := range some {
					e := endpoint(p, cluster == v.Cluster)
					e.Hints = hints(e, s.Details.GetTrafficDistribution())
					slice.Endpoints = append(slice.Endpoints, e)
				}
				all = append(all, slice)
			}
		}
	}
	slices.SortFunc(all, func(a, b *discoveryv1.EndpointSlice) int { return cmp.Compare(a.Name, b.Name) })
	return all, len(livePorts) == len(s.Ports)
}

// put adds an endpoint of a port. An endpoint of a slice has one state, and one number for each port.
func put(addresses map[netip.Addr][]*place, port int, e catalog.Endpoint) {
	for _, p := range addresses[e.Address] {
		if _, taken := p.ports[port]; !taken && p.State == e.State {
			p.ports[port] = e.Port
			return
		}
	}
	addresses[e.Address] = append(addresses[e.Address], &place{Endpoint: e, ports: map[int]uint16{port: e.Port}})
}

// alike groups endpoints that may be in one slice: of one family, with the same ports.
func alike(addresses map[netip.Addr][]*place, ports []*modelpb.Port) map[string][]*place {
	groups := map[string][]*place{}
	for address, places := range addresses {
		for _, p := range places {
			signature := fmt.Sprint(address.BitLen())
			for _, i := range slices.Sorted(maps.Keys(p.ports)) {
				signature += fmt.Sprintf(" %s=%d", ports[i].GetName(), p.ports[i])
			}
			groups[signature] = append(groups[signature], p)
		}
	}
	return groups
}

// parts divides endpoints into parts of at most maxEndpoints, by a hash of their addresses, so that a new endpoint changes one part only.
func parts(places []*place, name string, bit int) map[string][]*place {
	if len(places) <= maxEndpoints || bit == 64 {
		return map[string][]*place{name: places}
	}
	var halves [2][]*place
	for _, p := range places {
		hash := fnv.New64a()
		_, _ = hash.Write(p.Address.AsSlice())
		half := hash.Sum64() >> bit & 1
		halves[half] = append(halves[half], p)
	}
	all := parts(halves[0], name+"0", bit+1)
	maps.Copy(all, parts(halves[1], name+"1", bit+1))
	return all
}

func ports(p *place, of []*modelpb.Port, names map[string]string) (all []discoveryv1.EndpointPort) {
	for _, i := range slices.Sorted(maps.Keys(p.ports)) {
		name, protocol, number := names[of[i].GetName()], transport(of[i]), int32(p.ports[i])
		all = append(all, discoveryv1.EndpointPort{Name: &name, Protocol: &protocol, Port: &number, AppProtocol: appProtocol(of[i])})
	}
	return all
}

// endpoint names the node only in its own cluster. Another cluster may have a node of the same name.
func endpoint(p *place, own bool) discoveryv1.Endpoint {
	ready := p.State == modelpb.EndpointState_ENDPOINT_STATE_READY
	draining := p.State == modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	serving := ready || draining
	e := discoveryv1.Endpoint{
		Addresses:  []string{p.Address.String()},
		Conditions: discoveryv1.EndpointConditions{Ready: &ready, Serving: &serving, Terminating: &draining},
		Hostname:   text(p.Details.GetHostname()), Zone: text(p.Details.GetZone()),
	}
	if own {
		e.NodeName = text(p.Details.GetNode())
	}
	return e
}

// hints returns what kube-proxy needs to follow a trafficDistribution. Kubernetes writes hints only for Services with a selector.
func hints(e discoveryv1.Endpoint, distribution string) *discoveryv1.EndpointHints {
	var h discoveryv1.EndpointHints
	if e.Zone != nil && slices.Contains([]string{"PreferClose", "PreferSameZone", "PreferSameNode"}, distribution) {
		h.ForZones = []discoveryv1.ForZone{{Name: *e.Zone}}
	}
	if e.NodeName != nil && distribution == "PreferSameNode" {
		h.ForNodes = []discoveryv1.ForNode{{Name: *e.NodeName}}
	}
	if h.ForZones == nil && h.ForNodes == nil {
		return nil
	}
	return &h
}

// text returns a copy without the memory around it; nil: it is empty.
func text(s string) *string {
	if s == "" {
		return nil
	}
	s = strings.Clone(s)
	return &s
}
