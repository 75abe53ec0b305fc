package upstreams

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/xds"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/bootstrap/ipv4"
	"pentad.dev/pentad/xds-relay/upstreams/upstreamtest"
)

func TestMain(m *testing.M) {
	ipv4.Register()
	m.Run()
}

func TestAGRPCClientCallsServicesOfTheUpstreamAndOfTheRelay(t *testing.T) {
	backends := grpc.NewServer()
	defer backends.Stop()
	healthpb.RegisterHealthServer(backends, health.NewServer())
	backend := func() string {
		listener := loopback.Listen(t, loopback.Address(t))
		go func() { _ = backends.Serve(listener) }()
		return listener.Addr().String()
	}
	first, second, own := backend(), backend(), backend()
	for protocol, prefix := range map[string]string{SotW: "old_", Delta: "old/"} {
		t.Run(protocol, func(t *testing.T) {
			r := newRig(t, protocol, SotW)
			r.config.Servers[0].Prefix = prefix
			r.setOwn(upstreamtest.Service("orders", "", own)...)
			r.upstream.Set("red", upstreamtest.Service(prefix+"orders", "", first)...)
			r.startUpstream()
			r.startRelay()
			files := r.issue(identity.RoleWorkload, "red/1")
			resolver := must(xds.NewXDSResolverWithConfigForTesting(must(bootstrap.GRPC(bootstrap.Config{
				Node: "client", Region: "hangzhou", Center: "hz-a", Relays: []string{r.address}, SingleRelay: true,
				Certificates: &bootstrap.Certificates{Certificate: files.Cert, Key: files.Key, CA: files.CA},
			}))))
			// No call may fail, not even the first, for which nothing is cached.
			caller := func(service string) (answeredBy func() string) {
				conn := must(grpc.NewClient("xds:///"+service, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithResolvers(resolver)))
				t.Cleanup(func() { _ = conn.Close() })
				return func() string {
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					var p peer.Peer
					if _, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Peer(&p)); err != nil {
						t.Fatal(err)
					}
					return p.Addr.String()
				}
			}
			theirs := caller(prefix + "orders")
			until(t, "the upstream's service", first, theirs)
			until(t, "the relay's service", own, caller("orders"))
			r.upstream.Set("red", upstreamtest.Service(prefix+"orders", "", second)...)
			until(t, "the changed service", second, theirs)
		})
	}
}
