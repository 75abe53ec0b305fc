package sim

import (
	"context"
	"math/rand/v2"
	"slices"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"pentad.dev/pentad/federation/discovery/upstream"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/permit/permitpb"
)

func relayOf(center string) string { return "relay." + center }

// relayPeer returns a center's relay, as its agent dials it.
func (e *estate) relayPeer(center string) feed.Peer {
	id := e.issue(e.authority, identity.RoleAgent, clusterOf(center))
	return feed.Peer{Name: relayOf(center), Address: relayOf(center) + ":1", TLS: id.Client(identity.RoleRelay)}
}

// newRelay adds a relay, with only its copies of feeds.
func (e *estate) newRelay(center string) *program {
	id := e.issue(e.authority, identity.RoleRelay, clusterOf(center)+"/one")
	host := relayOf(center)
	disk := newDisk()
	// A program starts under a lock that its end waits for, so its disk must be fast.
	disk.slow = 0
	relay := e.addProgram(host, regions[center], func(p *endpoint, _ string) (func(context.Context) error, error) {
		log := e.log.With("relay", host)
		held, err := upstream.New(upstream.Config{
			Dir: "feeds", FS: disk.feeds(), Servers: e.peers(center, id), Dialer: p.dial, Log: log,
			Authorize: func(context.Context, feed.ID) error { return nil },
		})
		if err != nil {
			return nil, err
		}
		listener := p.listen(host + ":1")
		server := grpc.NewServer(append(feed.ServerOptions(), grpc.Creds(credentials.NewTLS(id.Server(identity.RoleAgent, identity.RoleWorkload))))...)
		held.Register(server)
		hop, service, err := e.newRelayed(center, id, p)
		if err != nil {
			return nil, err
		}
		permitpb.RegisterPermitsServer(server, service)
		return func(ctx context.Context) error {
			group, ctx := errgroup.WithContext(ctx)
			group.Go(func() error { return held.Run(ctx) })
			if e.units || e.keepers != nil {
				group.Go(func() error { return hop.tell(ctx) })
				group.Go(func() error { return hop.client.Run(ctx) })
			}
			group.Go(func() error { e.oracle.feeds.follow(ctx, host, held.Set()); return nil })
			group.Go(func() error {
				stop := context.AfterFunc(ctx, server.Stop)
				defer stop()
				_ = server.Serve(listener)
				return nil
			})
			return group.Wait()
		}, nil
	})
	relay.disk, relay.rnd = disk, rand.New(rand.NewPCG(e.seed, 300+uint64(slices.Index(centers, center))))
	return relay
}
