package dns

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"pentad.dev/pentad/agents/lookup"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/tiers"
)

// records are the data of one service's names. They don't depend on the zone, and are immutable.
type records struct {
	// names has the service's own name as "", and all names below it, relative to it and in lower case.
	names map[string]*node
}

// node is the data of one name. It is empty for a name that exists only because there are names below it.
type node struct {
	v4, v6 []net.IP
	// targets are the SRV records, by priority.
	targets [][]target
}

// target is an SRV record.
type target struct {
	// name is HOST.CLUSTER.SERVICE. Its addresses are in host.
	name         string
	host         *node
	port, weight uint16
}

// newRecords computes the records of a service for callers at one place.
func newRecords(s *catalog.Service, from tiers.From, broken breakage) *records {
	r := &records{names: map[string]*node{}}
	own := r.node("")
	for _, port := range s.Ports {
		// The name of an endpoint resolves in every state, because callers may still have an SRV record with it.
		for _, tier := range from.Tiers(s, port.GetName()) {
			for _, c := range tier.Clusters {
				for _, e := range c.Endpoints {
					r.node(hostName(e, c.Name)).add(e.Address)
				}
			}
		}
		ranked := lookup.Rank(s, from, port.GetName())
		transport := strings.ToLower(strings.TrimPrefix(port.GetTransport().String(), "TRANSPORT_"))
		named := r.node("_" + port.GetName() + "._" + transport)
		for _, tier := range ranked {
			named.targets = append(named.targets, r.targets(s.Name, tier))
		}
		if own.targets != nil || len(ranked) == 0 {
			continue
		}
		// The service's own name stands for its first port with endpoints. Addresses have no priority, so only the nearest tier is listed.
		own.targets = named.targets
		nearest := ranked[0]
		if broken.allTiers.Active() {
			nearest = slices.Concat(ranked...)
		}
		for _, e := range nearest {
			own.add(e.Address)
		}
	}
	for _, n := range r.names {
		n.v4, n.v6 = unique(n.v4), unique(n.v6)
	}
	return r
}

// node returns the node of a name. It creates the node and its parents if necessary.
func (r *records) node(name string) *node {
	n := r.names[name]
	if n == nil {
		n = &node{}
		r.names[name] = n
		if _, parent, ok := strings.Cut(name, "."); ok {
			r.node(parent)
		}
	}
	return n
}

// targets returns the SRV records of a tier. A host with two addresses gets one record.
func (r *records) targets(service string, tier []lookup.Endpoint) (targets []target) {
	seen := map[target]bool{}
	for _, e := range tier {
		name := hostName(e.Endpoint, e.Cluster.Name)
		t := target{name: name + "." + service, host: r.node(name), port: e.Port}
		if !seen[t] {
			seen[t] = true
			t.weight = e.Share
			targets = append(targets, t)
		}
	}
	return targets
}

func (n *node) add(address netip.Addr) {
	if address.Is4() {
		n.v4 = append(n.v4, address.AsSlice())
	} else {
		n.v6 = append(n.v6, address.AsSlice())
	}
}

func unique(addresses []net.IP) []net.IP {
	slices.SortFunc(addresses, slices.Compare)
	return slices.CompactFunc(addresses, slices.Equal)
}

// hostName returns HOST.CLUSTER, as in the DNS specification of KEP-1645. HOST is the endpoint's hostname, or else its address with dashes.
// The catalog accepts only DNS labels as hostnames.
func hostName(e catalog.Endpoint, cluster string) string {
	host := e.Details.GetHostname()
	if host == "" {
		host = strings.ReplaceAll(strings.ReplaceAll(e.Address.StringExpanded(), ".", "-"), ":", "-")
	}
	return host + "." + cluster
}
