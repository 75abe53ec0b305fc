package server

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/load"
)

// maxReplicas limits the load feeds of one relay identity. Each process has a feed, which stays for some seconds after its end.
const maxReplicas = 256

// loads holds the load feeds of all relays. They have a set and a gRPC service of their own. So they never reach a disk, a
// relay or an agent.
type loads struct {
	*load.Reader
	members  *membership
	set      *feed.Set
	service  *feed.Service
	follower *feed.Follower
}

func newLoads(members *membership) (_ *loads, err error) {
	l, log := &loads{members: members}, members.log.With("feed", "load")
	if l.set, err = feed.OpenSet("", feed.Options{Log: log, MaxStaged: 64 << 20}); err != nil {
		return nil, err
	}
	l.Reader = load.NewReader(l.set)
	if l.service, err = feed.NewService(feed.ServiceConfig{
		Set: l.set, Authorize: l.mayPublish, AuthorizeRead: mayReadLoad, Heartbeat: load.Heartbeat, Log: log,
	}); err != nil {
		return nil, err
	}
	l.follower, err = feed.NewFollower(feed.FollowerConfig{Set: l.set, Heartbeat: load.Heartbeat, Dialer: members.env.Dial, Log: log})
	return l, err
}

func (l *loads) register(s grpc.ServiceRegistrar) { l.service.RegisterAs(load.Service, s) }

// mayPublish allows a relay to write the load feeds that have its own name.
func (l *loads) mayPublish(ctx context.Context, id feed.ID) error {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return err
	}
	if relay, ok := load.RelayOf(id); !ok || caller.Role != identity.RoleRelay || caller.Name != relay {
		return fmt.Errorf("%s may not publish the load feed %s: only the relay that the feed names may", caller, id)
	}
	if _, held := l.set.Get(id); held {
		return nil
	}
	replicas := 0
	for _, other := range l.set.IDs() {
		if strings.HasPrefix(string(other), caller.Name+"/") {
			replicas++
		}
	}
	if replicas >= maxReplicas {
		return fmt.Errorf("%s has %d load feeds, which is the limit: give further relays another name", caller, replicas)
	}
	return nil
}

// mayReadLoad allows only servers to read load feeds.
func mayReadLoad(ctx context.Context, id feed.ID) error {
	caller, err := identity.Caller(ctx)
	if err == nil && caller.Role != identity.RoleServer {
		return fmt.Errorf("%s may not read the load feed %s: only servers may", caller, id)
	}
	return err
}

// run sums the feeds until ctx ends. It copies those of other servers once the estate's level allows it.
func (l *loads) run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	started := false
	for {
		changed := l.members.machine.MembersChanged()
		if l.members.machine.Level() >= load.Level {
			peers := l.members.feedPeers(l.members.known())
			for i := range peers {
				peers[i].Service = load.Service
			}
			l.follower.SetPeers(peers)
			if !started {
				started = true
				group.Go(func() error { return l.follower.Run(ctx) })
				group.Go(func() error { return l.Run(ctx) })
			}
		}
		select {
		case <-ctx.Done():
			return group.Wait()
		case <-changed:
		}
	}
}

// Load returns the load that data planes report for each service.
func (s *Core) Load() *load.Reader { return s.loads.Reader }
