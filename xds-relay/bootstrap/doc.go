// Package bootstrap writes the configuration with which a data plane finds its relays.
//
// For gRPC that is the xDS bootstrap JSON (gRFC A27, A36, A65): pass it in GRPC_XDS_BOOTSTRAP (a file's name) or
// GRPC_XDS_BOOTSTRAP_CONFIG (the JSON itself).
//
// All relays of the center are in one server_uri. gRPC's channel connects to the first one that answers, and if that one dies, to
// the next, without any action of the client. With several xds_servers, the others would be fallbacks as in gRFC A71. gRPC uses
// these only while something is missing from its cache. So a client whose cache is complete would get no updates while its relay is
// down. Until the channel has reconnected, a data plane keeps its last configuration.
//
// The URI has one of two forms:
//
//   - dns:///relays.example:9000, a host name with an address for each relay. Every gRPC implementation supports it.
//   - ipv4:10.0.0.1:9000,10.0.0.2:9000, or ipv6:, the addresses themselves, as gRPC's naming document defines them. The C core
//     (Python, C++, Ruby) and grpc-js support it. grpc-go doesn't: a Go program must call ipv4.Register, from the package in the
//     subfolder, before it creates its first xds channel.
//
// With TLS, a client checks the host name, which all relays then share. With a list of addresses, grpc-go with ipv4.Register checks
// each relay's certificate against its own address. The C core checks each against the whole list, which no certificate
// matches. So clients with the C core need a host name. grpc-js has no TLS for xDS, and gRPC Java ignores the certificate files.
//
// Beside a sidecar, the file names its Unix socket, or its loopback port for libraries without Unix sockets. This is for clients that have
// no TLS credentials for xDS: the sidecar has the certificate, and goes on to the next relay.
//
// gRPC fixes the keepalive of its channel to a relay at 5 min + 20 s. If a relay's machine disappears without closing the
// connection, clients notice it late, unless the kernel's TCP_USER_TIMEOUT is shorter. If only the relay dies, or is shut down,
// they notice it at once.
//
// The file sets ignore_resource_deletion (gRFC A53). Pentad never stops traffic by deleting resources, so the calls of a client
// must continue if a relay doesn't know a Listener that the client has.
package bootstrap
