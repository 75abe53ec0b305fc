package upstreams

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/peering"
)

// restricted contains the addresses that lead to the relay's own machine, or to the metadata service of its cloud.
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

// allowList contains the restricted addresses that the relay may dial.
type allowList []netip.Prefix

func parseAllowList(ranges []string) (list allowList, _ error) {
	if len(ranges) > maxItems {
		return nil, fmt.Errorf("allow: has %d ranges, but may have at most %d", len(ranges), maxItems)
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

func (l allowList) check(ip netip.Addr) error {
	ip = ip.Unmap().WithZone("")
	contains := func(p netip.Prefix) bool { return p.Contains(ip) }
	if slices.ContainsFunc(restricted, contains) && !slices.ContainsFunc(l, contains) {
		return fmt.Errorf("%s is a loopback, link-local or metadata address: if the server is really there, add %s/%d to allow", ip, ip, ip.BitLen())
	}
	return nil
}

// network resolves names and opens connections.
type network struct {
	lookup  func(ctx context.Context, network, host string) ([]netip.Addr, error)
	connect func(ctx context.Context, network, address string) (net.Conn, error)
}

func systemNetwork() *network {
	probes := net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3}
	return &network{net.DefaultResolver.LookupNetIP, (&net.Dialer{Timeout: 5 * time.Second, KeepAliveConfig: probes}).DialContext}
}

// dial connects to the first allowed address of a host that answers. It dials the address that it has checked, so a second answer of
// DNS can't lead elsewhere.
func (n *network) dial(ctx context.Context, address string, allowed allowList) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := n.lookup(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, ip := range ips {
		if err = allowed.check(ip); err == nil {
			var conn net.Conn
			if conn, err = n.connect(ctx, "tcp", net.JoinHostPort(ip.Unmap().String(), port)); err == nil {
				return conn, nil
			}
		}
		errs = append(errs, err)
	}
	return nil, fmt.Errorf("%s: %w", host, errors.Join(errs...))
}

// load reads the files. own is the relay's identity.
func (t TLS) load(own *identity.Source) (*tls.Config, error) {
	text, err := os.ReadFile(t.CA)
	if err != nil {
		return nil, fmt.Errorf("tls.ca: %w", err)
	}
	authorities, err := identity.ParseCertificates(text)
	if err != nil {
		return nil, fmt.Errorf("tls.ca: %s: %w", t.CA, err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	for _, authority := range authorities {
		config.RootCAs.AddCert(authority)
	}
	if t.Cert == "" {
		config.GetClientCertificate = own.Client().GetClientCertificate
		return config, nil
	}
	pair, err := tls.LoadX509KeyPair(t.Cert, t.Key)
	if err != nil {
		return nil, fmt.Errorf("tls.cert: %s with key %s: %w", t.Cert, t.Key, err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}

// reloading reads the files for each handshake, so that renewed ones need no restart.
type reloading struct {
	credentials.TransportCredentials
	files TLS
	own   *identity.Source
}

// ClientHandshake implements credentials.TransportCredentials.
func (r reloading) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	config, err := r.files.load(r.own)
	if err != nil {
		return nil, nil, err
	}
	return credentials.NewTLS(config).ClientHandshake(ctx, authority, raw)
}

// Clone implements credentials.TransportCredentials.
func (r reloading) Clone() credentials.TransportCredentials { return r }

// The pause between two tries to reach a server grows from retryFirst to retryMost.
const retryFirst, retryMost = 100 * time.Millisecond, 3 * time.Second

// connection returns a connection to the server, which gRPC opens when it is first used.
func (s Server) connection(own *identity.Source, n *network) (*grpc.ClientConn, error) {
	allowed, err := parseAllowList(s.Allow)
	if err != nil {
		return nil, err
	}
	return peering.Dial(s.Address, nil,
		func(ctx context.Context, _ string) (net.Conn, error) { return n.dial(ctx, s.Address, allowed) },
		grpc.WithTransportCredentials(reloading{credentials.NewTLS(nil), s.TLS, own}),
		grpc.WithAuthority(s.TLS.ServerName),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: retryFirst, Multiplier: 2, Jitter: 0.3, MaxDelay: retryMost}, MinConnectTimeout: 20 * time.Second,
		}),
		// By default, gRPC servers close connections that ping more often. The probes of TCP find a dead machine sooner.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 5 * time.Minute, Timeout: 20 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(s.Limits.Bytes+peering.MaxMessage)))
}
