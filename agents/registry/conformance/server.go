// Package conformance is the test suite that every adapter passes with a real server.
package conformance

import (
	"crypto/tls"
	"testing"

	"pentad.dev/pentad/agents/registry"
	"pentad.dev/pentad/crds/v1alpha1"
)

// Server is a real registry on loopback, which a test has started. Its methods use the registry as other programs do, never through the adapter.
// They return when the registry shows the result, and fail the test otherwise.
type Server interface {
	// Spec returns the type, the addresses and the settings of the type.
	Spec() v1alpha1.RegistrySpec
	// Credentials returns those with which the adapter reads and writes.
	Credentials() registry.Credentials
	// Name turns a short name, such as orders, into a native name of this layout.
	Name(short string) string

	// Register adds or changes instances, and keeps them alive. It ignores their ID: host and port identify an instance.
	Register(t testing.TB, service string, instances ...registry.Instance)
	// Deregister removes instances.
	Deregister(t testing.TB, service string, instances ...registry.Instance)
	// Instances returns what a caller of the service finds, including the entries that Pentad has written.
	Instances(t testing.TB, service string) []registry.Instance

	// Restart kills the server, and starts it at the same address. If empty is true, it has lost all instances, and nothing registers them
	// again. Otherwise it has them again soon.
	Restart(t testing.TB, empty bool)
	// Revoke takes the right to read from Credentials, and returns a function that gives it back.
	Revoke(t testing.TB) (restore func())
}

// Lacks says what a layout or its server can't do. The suite leaves these parts out.
type Lacks struct {
	// Weights, Draining, Unhealthy, Metadata and Origins: an entry has no room for them.
	Weights, Draining, Unhealthy, Metadata, Origins bool
	// Credentials: the server has no logins. The suite doesn't call Revoke.
	Credentials bool
	// HostNames, PortZero and LargeMetadata: the server refuses or repairs such entries. Large metadata is one value of 100 KB.
	HostNames, PortZero, LargeMetadata bool
	// Twins: a service holds only one entry for each address. The first sink has it, and a second one takes over when it is gone.
	Twins bool
}

// Limited is a Server that lacks something.
type Limited interface {
	Lacks() Lacks
}

// Paced is a Server that needs another pace than DefaultPace.
type Paced interface {
	Pace() registry.Pace
}

// DefaultPace is the pace of adapters, readers and writers in the suite.
const DefaultPace registry.Pace = 10

// Secured is a Server whose Spec asks for TLS.
type Secured interface {
	// TLS returns the configuration with which the adapter trusts the server.
	TLS() *tls.Config
}

// Expirer is a Server that keeps something for a client to resume with, such as a session or a history of changes.
type Expirer interface {
	// Expire returns when the server has dropped it. The adapter is cut off during the call.
	Expire(t testing.TB)
}

// Corrupter is a Server that takes entries in an unknown encoding.
type Corrupter interface {
	// RegisterUndecodable adds one entry to a service that the adapter can't decode.
	RegisterUndecodable(t testing.TB, service string)
}

// LacksOf returns what a server lacks.
func LacksOf(server Server) Lacks {
	if limited, ok := server.(Limited); ok {
		return limited.Lacks()
	}
	return Lacks{}
}

// PaceOf returns the pace for a server.
func PaceOf(server Server) registry.Pace {
	if paced, ok := server.(Paced); ok {
		return paced.Pace()
	}
	return DefaultPace
}
