package registry

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
)

// Connection is what an adapter needs to reach a registry. If any of it changes, the agent opens a new client.
type Connection struct {
	// Spec has its defaults, and is valid.
	Spec *v1alpha1.RegistrySpec
	// Self is this agent's step of an Origin.
	Self        string
	Credentials Credentials
	// TLS is nil unless the spec asks for TLS. Its ServerName is empty: the adapter uses the host of each address.
	TLS *tls.Config
	// Dial opens a TCP connection to host:port. An adapter connects in no other way, because Dial refuses addresses that must not get the
	// credentials. This includes the addresses that a registry names in a redirect, or in a list of its servers.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	Pace Pace
	Log  *slog.Logger
}

// Credentials are what a client logs in with. All fields may be empty. They never appear in errors or logs.
type Credentials struct {
	Username, Password string
	// Token is Consul's ACL token.
	Token string
}

// Pace shortens the periods and graces of adapters, readers and writers, so that tests needn't wait for minutes. At 10 they are a tenth as long.
// 0 is the same as 1. It doesn't shorten the time limits of single requests.
type Pace int

// Of returns a period at this pace.
func (p Pace) Of(period time.Duration) time.Duration { return period / time.Duration(max(p, 1)) }
