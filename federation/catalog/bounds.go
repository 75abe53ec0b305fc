package catalog

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Bounds say which of a cluster's services and endpoints are used, and by which callers: spec.allow and spec.network of its Cluster
// object, in a form that is quick to ask. They are immutable. The zero value allows everything.
type Bounds struct {
	cluster string
	// allow is nil for a cluster that may publish everything. Namespaces and ranges are what it says.
	allow      *v1alpha1.ClusterAllow
	namespaces map[string]bool
	ranges     []netip.Prefix
	// network is the name of the cluster's network, which may be empty.
	network string
	// gateways are where callers in other networks reach the cluster.
	gateways   []netip.AddrPort
	gatewayTLS GatewayTLS
	// since is when the cluster was declared, in milliseconds since 1970.
	since int64
}

// special are addresses that mean another machine, or none, at each caller. Only a range within one of these blocks allows them.
var special = []netip.Prefix{
	netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("169.254.0.0/16"),
	netip.MustParsePrefix("::1/128"), netip.MustParsePrefix("fe80::/10"),
}

// NewBounds reads them from a cluster's object. It fails on an address or a range that can't be read.
func NewBounds(cluster *v1alpha1.Cluster) (*Bounds, error) {
	spec := &cluster.Spec
	b := &Bounds{cluster: cluster.Name, allow: spec.Allow, network: spec.Network, since: cluster.CreationTimestamp.UnixMilli()}
	if spec.GatewayTLS != nil {
		b.gatewayTLS = GatewayTLS(*spec.GatewayTLS)
	}
	for i, g := range spec.Gateways {
		address, err := netip.ParseAddr(g.Address)
		if err != nil {
			return nil, fmt.Errorf("spec.gateways[%d].address: %w", i, err)
		}
		b.gateways = append(b.gateways, netip.AddrPortFrom(address, uint16(g.Port)))
	}
	if spec.Allow == nil {
		return b, nil
	}
	b.namespaces = map[string]bool{}
	for _, namespace := range spec.Allow.Namespaces {
		b.namespaces[namespace] = true
	}
	for i, text := range spec.Allow.Addresses {
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("spec.allow.addresses[%d]: %w", i, err)
		}
		b.ranges = append(b.ranges, prefix)
	}
	return b, nil
}

// Unused says why callers don't use an endpoint that the cluster publishes for a service. Empty: they may use it.
func (b *Bounds) Unused(service string, address netip.Addr) string {
	switch {
	case !b.exports(service):
		return b.NotExported(service)
	case !b.admits(address):
		return fmt.Sprintf("cluster %s may not publish %s: spec.allow.addresses lacks it", b.cluster, address)
	}
	return ""
}

// NotExported says why the cluster may not export a service. Empty: it may.
func (b *Bounds) NotExported(service string) string {
	if b.exports(service) {
		return ""
	}
	return fmt.Sprintf("cluster %s may not export it: spec.allow.namespaces lacks %q", b.cluster, namespaceOf(service))
}

// Created is when an export of the cluster began, of which the cluster says this time, in milliseconds since 1970. It counts from the
// declaration of the cluster at the earliest, so that a new cluster can't decide about services that others have exported for long.
// Clusters without spec.allow may say any time.
func (b *Bounds) Created(said int64) int64 {
	if b.allow == nil {
		return said
	}
	return max(said, b.since)
}

// namespaceOf is the part of a service's name after the last dot; empty without one.
func namespaceOf(service string) string {
	if at := strings.LastIndexByte(service, '.'); at >= 0 {
		return service[at+1:]
	}
	return ""
}

// exports says whether the cluster may export a service.
func (b *Bounds) exports(service string) bool {
	return b.allow == nil || b.namespaces[v1alpha1.AllNamespaces] || b.namespaces[namespaceOf(service)]
}

// admits says whether the cluster may publish an endpoint at an address.
func (b *Bounds) admits(address netip.Addr) bool {
	if b.allow == nil {
		return true
	}
	within := netip.Prefix{}
	for _, block := range special {
		if block.Contains(address) {
			within = block
		}
	}
	return slices.ContainsFunc(b.ranges, func(r netip.Prefix) bool {
		return r.Contains(address) && (!within.IsValid() || within.Contains(r.Addr()) && r.Bits() >= within.Bits())
	})
}

// equal says whether two Bounds give the same answers.
func (b *Bounds) equal(o *Bounds) bool {
	if b.cluster != o.cluster || b.network != o.network || !slices.Equal(b.gateways, o.gateways) || b.gatewayTLS != o.gatewayTLS || b.since != o.since {
		return false
	}
	if b.allow == nil || o.allow == nil {
		return b.allow == o.allow
	}
	return slices.Equal(b.allow.Namespaces, o.allow.Namespaces) && slices.Equal(b.allow.Addresses, o.allow.Addresses)
}
