package registry

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
)

// Connect dials host:port, and completes the TLS handshake if the spec asks for TLS. It is for libraries that take a ready connection.
func (c Connection) Connect(ctx context.Context, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	socket, err := c.Dial(ctx, address)
	if err != nil || c.TLS == nil {
		return socket, err
	}
	config := c.TLS.Clone()
	config.ServerName = host
	secured := tls.Client(socket, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
	}
	return secured, nil
}
