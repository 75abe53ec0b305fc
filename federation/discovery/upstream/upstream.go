// Package upstream holds a process's copies of feeds. It subscribes to the intent and to every cluster's feeds at the
// federation servers. A relay's own agent also publishes to it directly. All copies are saved on disk as the last known
// good state. So a process that starts while no server answers continues with the state from before.
package upstream

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/discovery/rivals"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/feed/feedpb"
	"pentad.dev/pentad/federation/model"
)

// connections is the number of servers that a process connects to. It reads from the nearest one. It also reads from
// the second one while the first is behind, because the first may itself be cut off.
const connections = 2

// patience is how long a process reads only from a server that is behind another one. It is short, because switchovers
// wait for relays.
const patience = 500 * time.Millisecond

// confirmTimeout is how long a process without a last known good state waits until the writers confirm a server's
// copies.
const confirmTimeout = 10 * time.Second

// Config configures an Upstream.
type Config struct {
	// Dir is the folder with the last known good state.
	Dir string
	// FS is the disk that contains Dir. Nil means the operating system's.
	FS feed.FS
	// Servers holds the federation servers, nearest first.
	Servers []feed.Peer
	// Cluster is the process's own cluster. Its feeds are kept even if its Cluster object is deleted.
	Cluster string
	// Authorize returns an error if the caller may not publish a feed to this process, and read it back.
	Authorize func(ctx context.Context, id feed.ID) error
	// Dialer opens the connections to the servers. Nil means TCP.
	Dialer  feed.Dialer
	Log     *slog.Logger
	Metrics prometheus.Registerer
}

// Upstream holds a process's copies of feeds. It implements discovery.Feeds.
type Upstream struct {
	set       *feed.Set
	service   *feed.Service
	follower  *feed.Follower
	withdrawn *withdrawn
	rivals    *rivals.Referee
	strays    strays
	opened    time.Time
	ready     atomic.Bool
}

// New loads the last known good state from disk.
func New(cfg Config) (*Upstream, error) {
	set, err := feed.OpenSet(cfg.Dir, feed.Options{Log: cfg.Log, FS: cfg.FS})
	if err != nil {
		return nil, err
	}
	u := &Upstream{set: set, withdrawn: newWithdrawn(set, cfg.Cluster, cfg.Log), opened: time.Now(), rivals: rivals.New(set, cfg.Log),
		strays: strays{set: set, own: cfg.Cluster, every: strayInterval, log: cfg.Log}}
	publish := func(ctx context.Context, id feed.ID) error {
		if err := cfg.Authorize(ctx, id); err != nil {
			return err
		}
		return u.rivals.Refusal(ctx, id)
	}
	u.service, err = feed.NewService(feed.ServiceConfig{
		Set: set, Authorize: publish, AuthorizeRead: cfg.Authorize, Validator: validate, Log: cfg.Log, Metrics: cfg.Metrics,
	})
	if err != nil {
		return nil, err
	}
	u.follower, err = feed.NewFollower(feed.FollowerConfig{
		Set: set, Peers: cfg.Servers, Connections: connections, Patience: patience, Want: u.want, Validator: validate,
		Dialer: cfg.Dialer, Log: cfg.Log, Metrics: cfg.Metrics,
	})
	if err != nil {
		return nil, err
	}
	if intent, ok := set.Get(feed.IntentID); ok && !intent.Position().IsZero() {
		u.ready.Store(true)
	}
	return u, nil
}

// want selects the feeds that a catalog needs. Only servers need the agents' reports.
func (u *Upstream) want(id feed.ID) (feed.Filter, bool) {
	if id == feed.IntentID {
		return feed.Filter{}, true
	}
	cluster, source, ok := model.SplitFeedID(id)
	return feed.Filter{}, ok && source != model.ReportsSource && !u.withdrawn.is(cluster)
}

func validate(id feed.ID, r *feed.Record) error {
	if id == feed.IntentID || r.Value == nil {
		return nil
	}
	return model.Check(r.Kind, r.Key, r.Value)
}

// Register adds the service to which the agent publishes.
func (u *Upstream) Register(s grpc.ServiceRegistrar) { feedpb.RegisterFeedsServer(s, u.service) }

// Set returns the copies.
func (u *Upstream) Set() *feed.Set { return u.set }

// Status returns the state of the connections to the servers.
func (u *Upstream) Status() []feed.PeerStatus { return u.follower.Status() }

// Ready returns discovery.ErrNotReady until the copies are complete enough to use, and nil from then on. They are
// complete if there was a last known good state on disk, or if everything that a connected server announced has arrived
// and its writers have confirmed it. A writer may be gone, so after a while Ready no longer requires the confirmation.
// With fewer copies, existing endpoints would be withdrawn.
func (u *Upstream) Ready() error {
	if !u.ready.Load() && !u.Current() {
		return discovery.ErrNotReady
	}
	u.ready.Store(true)
	return nil
}

// Current reports whether everything that a connected server announced has arrived, as Ready requires it without a last
// known good state. It is false for a moment while a change is on its way.
func (u *Upstream) Current() bool {
	patient := time.Since(u.opened) < confirmTimeout
	return slices.ContainsFunc(u.follower.Status(), func(peer feed.PeerStatus) bool { return peer.Connected && u.holds(peer, patient) })
}

// holds reports whether everything that a server announced has arrived. If confirmed is true, the writers must also
// have confirmed it.
func (u *Upstream) holds(peer feed.PeerStatus, confirmed bool) bool {
	intent := false
	for _, announced := range peer.Feeds {
		if _, wanted := u.want(announced.ID); !wanted {
			continue
		}
		held, ok := u.set.Get(announced.ID)
		if !ok || held.Position().Before(announced.Position) || confirmed && held.Stale() {
			return false
		}
		intent = intent || announced.ID == feed.IntentID && !held.Position().IsZero()
	}
	return intent
}

// Run follows the feeds and saves the copies until ctx is done.
func (u *Upstream) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return u.set.Run(ctx) })
	group.Go(func() error { return u.follower.Run(ctx) })
	group.Go(func() error { return u.withdrawn.run(ctx) })
	group.Go(func() error { return u.rivals.Run(ctx, u.service) })
	group.Go(func() error { return u.strays.run(ctx) })
	return group.Wait()
}
