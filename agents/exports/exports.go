// Package exports follows which services the other clusters of the estate export, and how: the Service records of their feeds, without
// endpoints. An agent needs them to say where its cluster's exports conflict with others.
package exports

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
)

// connections is how many servers the feeds are read from: the nearest, and one more, since the nearest may be cut off itself.
const connections = 2

// Config is what a Follower needs.
type Config struct {
	// Cluster is the agent's own. Its feeds are not followed.
	Cluster string
	// Servers are the federation's servers, the preferred ones first.
	Servers []feed.Peer
	// Intent tells which clusters are declared. The others export nothing.
	Intent source.Intent
	// Dial opens connections; nil: TCP.
	Dial feed.Dialer
	// Heartbeat is as in feed.FollowerConfig; 0: its default.
	Heartbeat time.Duration
	Log       *slog.Logger
}

// Validate names every wrong field.
func (c Config) Validate() error {
	var errs []error
	if c.Cluster == "" {
		errs = append(errs, errors.New("cluster: must not be empty"))
	}
	if len(c.Servers) == 0 {
		errs = append(errs, errors.New("servers: must name at least one federation server"))
	}
	if c.Intent == nil || c.Log == nil {
		errs = append(errs, errors.New("intent, log: must not be nil"))
	}
	return errors.Join(errs...)
}

// follows reports whether a feed has the services of another cluster.
func (c Config) follows(id feed.ID) bool {
	cluster, source, ok := model.SplitFeedID(id)
	return ok && cluster != c.Cluster && source != model.ReportsSource
}

// Export is a service as one cluster exports it.
type Export struct {
	Cluster string
	Service *modelpb.Service
}

// Follower keeps copies of the records, in memory. All methods may be called from any goroutine.
type Follower struct {
	cfg      Config
	set      *feed.Set
	follower *feed.Follower

	mu       sync.Mutex
	declared *model.Declared
	// bounds say what clusters may export, by cluster.
	bounds map[string]*catalog.Bounds
}

// New fails on a wrong configuration.
func New(cfg Config) (*Follower, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	set, err := feed.OpenSet("", feed.Options{Log: cfg.Log})
	if err != nil {
		return nil, err
	}
	wanted := feed.NewFilter([]string{model.KindService}, nil)
	follower, err := feed.NewFollower(feed.FollowerConfig{
		Set: set, Peers: cfg.Servers, Connections: min(connections, len(cfg.Servers)),
		Want:      func(id feed.ID) (feed.Filter, bool) { return wanted, cfg.follows(id) },
		Validator: func(_ feed.ID, r *feed.Record) error { return model.Check(r.Kind, r.Key, r.Value) },
		Heartbeat: cfg.Heartbeat, Dialer: cfg.Dial, Log: cfg.Log,
	})
	return &Follower{cfg: cfg, set: set, follower: follower, declared: model.NewDeclared(nil), bounds: map[string]*catalog.Bounds{}}, err
}

// Run follows until ctx is done.
func (f *Follower) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return f.set.Run(ctx) })
	group.Go(func() error { return f.follower.Run(ctx) })
	return group.Wait()
}

// Feeds returns the copies of the feeds. Callers must not change them.
func (f *Follower) Feeds() *feed.Set { return f.set }

// Complete reports whether the copies have all that one of the servers has announced.
func (f *Follower) Complete() bool {
	missing := func(announced feed.PeerFeed) bool {
		held, ok := f.set.Get(announced.ID)
		return f.cfg.follows(announced.ID) && (!ok || held.Position().Before(announced.Position))
	}
	return slices.ContainsFunc(f.follower.Status(), func(p feed.PeerStatus) bool {
		return p.Connected && len(p.Feeds) > 0 && !slices.ContainsFunc(p.Feeds, missing)
	})
}

// Of returns the exports of a service by other clusters, sorted by cluster. Those that a cluster may not have are left out.
func (f *Follower) Of(service string) (all []Export) {
	for _, id := range f.set.IDs() {
		cluster, _, _ := model.SplitFeedID(id)
		log, ok := f.set.Get(id)
		if !ok || !f.declares(cluster) {
			continue
		}
		if r, ok := log.Get(model.KindService, service); ok && r.Value != nil {
			if message, err := model.DecodeService(r.Key, r.Value); err == nil {
				if bounds := f.boundsOf(cluster); bounds.NotExported(service) == "" {
					all = append(all, Export{cluster, Counted(message, bounds)})
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Export) int { return strings.Compare(a.Cluster, b.Cluster) })
	return all
}

// Counted returns an export of a cluster with the age that counts in the estate.
func Counted(s *modelpb.Service, bounds *catalog.Bounds) *modelpb.Service {
	created := bounds.Created(s.GetCreatedUnixMs())
	if created == s.GetCreatedUnixMs() {
		return s
	}
	s = proto.CloneOf(s)
	s.CreatedUnixMs = created
	return s
}

// boundsOf returns what a cluster may export.
func (f *Follower) boundsOf(cluster string) *catalog.Bounds {
	f.mu.Lock()
	defer f.mu.Unlock()
	return cmp.Or(f.bounds[cluster], &catalog.Bounds{})
}

// bound takes what clusters may export from a batch of the intent. The lock is held.
func (f *Follower) bound(b feed.Batch) {
	if b.Reset {
		clear(f.bounds)
	}
	for _, r := range b.Records {
		if r.Kind != model.KindCluster {
			continue
		}
		delete(f.bounds, r.Key)
		if r.Value == nil {
			continue
		}
		c, err := intent.DecodeCluster(r)
		if err == nil {
			f.bounds[r.Key], err = catalog.NewBounds(c)
		}
		if err != nil {
			f.cfg.Log.Error("what a cluster may export cannot be read", "cluster", r.Key, "error", err)
			delete(f.bounds, r.Key)
		}
	}
}

func (f *Follower) declares(cluster string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.declared.Knows(cluster)
}

// Read calls changed with the names of services whose exports may have changed, until ctx is done; nil: those of any may have. It calls
// changed from one goroutine at a time.
func (f *Follower) Read(ctx context.Context, changed func(services []string)) {
	var one sync.Mutex
	tell := func(services []string) {
		one.Lock()
		defer one.Unlock()
		changed(services)
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		f.cfg.Intent.Read(ctx, func(b feed.Batch) {
			if b.Reset || slices.ContainsFunc(b.Records, func(r *feed.Record) bool { return r.Kind == model.KindCluster }) {
				f.mu.Lock()
				f.declared.Apply(b)
				f.bound(b)
				f.mu.Unlock()
				tell(nil)
			}
		})
	})
	watch := f.set.Watch()
	defer watch.Close()
	cursors := map[feed.ID]*feed.Cursor{}
	defer func() {
		for _, c := range cursors {
			c.Close()
		}
	}()
	for {
		select {
		case <-ctx.Done():
			return
		case <-watch.C():
		}
		for _, id := range watch.Changed() {
			if log, ok := f.set.Get(id); ok && cursors[id] == nil {
				cursors[id] = log.Cursor(feed.Position{})
			}
			for c := cursors[id]; c != nil; {
				batch, ok := c.Next()
				if !ok {
					break
				}
				var names []string // nil after a reset, which doesn't name what is gone
				for _, r := range batch.Records {
					if !batch.Reset {
						names = append(names, r.Key)
					}
				}
				if batch.Reset || len(names) > 0 {
					tell(names)
				}
			}
		}
	}
}
