package upstreams

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/outbound"
	"pentad.dev/pentad/process/peering"
)

// CheckFiles reads the certificates of all upstreams, as a relay does at its start.
func (all Servers) CheckFiles() error {
	for i, s := range all {
		if _, err := s.TLS.load(nil); err != nil {
			return fmt.Errorf("upstreams[%d].%w", i, err)
		}
	}
	return nil
}

// load reads the files. own is the relay's identity, or nil if the result is for no connection.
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
		if own != nil {
			config.GetClientCertificate = own.Client().GetClientCertificate
		}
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
func (s Server) connection(own *identity.Source, n *outbound.Network) (*grpc.ClientConn, error) {
	allowed, err := outbound.ParseAllowList(s.Allow)
	if err != nil {
		return nil, err
	}
	return peering.Dial(s.Address, nil,
		func(ctx context.Context, _ string) (net.Conn, error) { return n.Dial(ctx, s.Address, allowed) },
		grpc.WithTransportCredentials(reloading{credentials.NewTLS(nil), s.TLS, own}),
		grpc.WithAuthority(s.TLS.ServerName),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: retryFirst, Multiplier: 2, Jitter: 0.3, MaxDelay: retryMost}, MinConnectTimeout: 20 * time.Second,
		}),
		// By default, gRPC servers close connections that ping more often. The probes of TCP find a dead machine sooner.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 5 * time.Minute, Timeout: 20 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(s.Limits.Bytes+peering.MaxMessage)))
}
