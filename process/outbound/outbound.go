// Package outbound connects to servers that are not Pentad's. It refuses loopback, link-local and metadata addresses, unless the
// process's own configuration allows them.
package outbound

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"
)

// maxRanges limits an AllowList.
const maxRanges = 64

// restricted contains the addresses that lead to the process's own machine, or to the metadata service of its cloud.
var restricted = []netip.Prefix{
	netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128"), // loopback
	netip.MustParsePrefix("0.0.0.0/8"), netip.MustParsePrefix("::/128"), // this machine
	netip.MustParsePrefix("169.254.0.0/16"), netip.MustParsePrefix("fe80::/10"), // link-local, with most metadata services
	netip.MustParsePrefix("100.100.100.200/32"),     // Alibaba Cloud
	netip.MustParsePrefix("168.63.129.16/32"),       // Azure
	netip.MustParsePrefix("fd00:ec2::/32"),          // AWS
	netip.MustParsePrefix("fd20:ce::254/128"),       // Google Cloud
	netip.MustParsePrefix("fd00:c1::a9fe:a9fe/128"), // Oracle Cloud
}

// AllowList contains the restricted addresses that a process may dial.
type AllowList []netip.Prefix

// ParseAllowList parses the field allow of a configuration. Each range must contain only restricted addresses.
func ParseAllowList(ranges []string) (list AllowList, _ error) {
	if len(ranges) > maxRanges {
		return nil, fmt.Errorf("allow: has %d ranges, but may have at most %d", len(ranges), maxRanges)
	}
	for i, text := range ranges {
		p, err := netip.ParsePrefix(text)
		if err != nil || !slices.ContainsFunc(restricted, func(r netip.Prefix) bool { return r.Contains(p.Addr()) && p.Bits() >= r.Bits() }) {
			return nil, fmt.Errorf("allow[%d]: %q must be a range of only loopback, link-local or metadata addresses, such as 127.0.0.1/32; "+
				"other addresses need no entry", i, text)
		}
		list = append(list, p)
	}
	return list, nil
}

// Check returns an error if an address is restricted and not in the list.
func (l AllowList) Check(ip netip.Addr) error {
	ip = ip.Unmap().WithZone("")
	contains := func(p netip.Prefix) bool { return p.Contains(ip) }
	if slices.ContainsFunc(restricted, contains) && !slices.ContainsFunc(l, contains) {
		return fmt.Errorf("%s is a loopback, link-local or metadata address: if the server is really there, add %s/%d to allow", ip, ip, ip.BitLen())
	}
	return nil
}

// Network resolves names and opens connections.
type Network struct {
	Lookup  func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Connect func(ctx context.Context, network, address string) (net.Conn, error)
}

// System returns the network of this machine.
func System() *Network {
	probes := net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}
	return &Network{net.DefaultResolver.LookupNetIP, (&net.Dialer{Timeout: 5 * time.Second, KeepAliveConfig: probes}).DialContext}
}

// Dial connects to the first allowed address of a host that answers. It dials the address that it has checked, so a second answer of
// DNS can't lead elsewhere.
func (n *Network) Dial(ctx context.Context, address string, allowed AllowList) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := n.Lookup(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, ip := range ips {
		if err = allowed.Check(ip); err == nil {
			var conn net.Conn
			if conn, err = n.Connect(ctx, "tcp", net.JoinHostPort(ip.Unmap().String(), port)); err == nil {
				return conn, nil
			}
		}
		errs = append(errs, err)
	}
	return nil, fmt.Errorf("%s: %w", host, errors.Join(errs...))
}
