// Package intent follows the records of the intent that an agent needs: the estate's level, the declared centers, clusters and
// unitizations, revoked identities, the stores with their orders, running shifts, Registries, Entries, and its cluster's Assignments.
// All parts of the agent share one Follower.
package intent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/entry"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/hook"
	"pentad.dev/pentad/federation/model"
)

// connections is the number of servers that the intent is read from. It is two because the nearest server may be cut off from the
// others.
const connections = 2

// patience is how long a server may stay behind another one before the agent also reads from that one. It is short because
// switchovers wait until agents have received their orders.
const patience = 500 * time.Millisecond

// Config is what a Follower needs.
type Config struct {
	// Cluster is the agent's cluster. If it is set, the servers don't announce the feeds of other clusters.
	Cluster string
	// Servers are the federation's servers. The preferred ones come first.
	Servers []feed.Peer
	// Dial opens connections; nil: TCP.
	Dial feed.Dialer
	// Heartbeat is as in feed.FollowerConfig; 0: its default.
	Heartbeat time.Duration
	Log       *slog.Logger
	// Metrics may be nil.
	Metrics prometheus.Registerer
}

// Validate returns an error that lists every wrong field.
func (c Config) Validate() error {
	var errs []error
	if len(c.Servers) == 0 {
		errs = append(errs, errors.New("servers: must name at least one federation server"))
	}
	if c.Log == nil {
		errs = append(errs, errors.New("log: must not be nil"))
	}
	return errors.Join(errs...)
}

// Follower keeps a copy of the records in memory. It is never on disk, because a record is in force only while a server has it.
type Follower struct {
	set      *feed.Set
	follower *feed.Follower
}

// New returns an error if the configuration is wrong.
func New(cfg Config) (*Follower, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	set, err := feed.OpenSet("", feed.Options{Log: cfg.Log})
	if err != nil {
		return nil, err
	}
	wanted := feed.NewFilter([]string{
		v1alpha1.KindCenter, v1alpha1.KindCluster, v1alpha1.KindUnitization, v1alpha1.KindStore, model.KindStoreOrder, model.KindLevel, model.KindIdentity,
		model.KindShift, v1alpha1.KindRegistry, application.KindAssignment, entry.KindOrder, hook.KindOrder,
	}, nil)
	var groups []string
	if cfg.Cluster != "" {
		groups = []string{string(feed.IntentID), cfg.Cluster}
	}
	follower, err := feed.NewFollower(feed.FollowerConfig{
		Set: set, Peers: cfg.Servers, Connections: min(connections, len(cfg.Servers)), Patience: patience, Groups: groups,
		Want:      func(id feed.ID) (feed.Filter, bool) { return wanted, id == feed.IntentID },
		Validator: validate, Heartbeat: cfg.Heartbeat, Dialer: cfg.Dial, Log: cfg.Log, Metrics: cfg.Metrics,
	})
	return &Follower{set: set, follower: follower}, err
}

func validate(_ feed.ID, r *feed.Record) (err error) {
	switch r.Kind {
	case v1alpha1.KindStore:
		_, err = DecodeStore(r)
	case model.KindStoreOrder:
		_, err = model.DecodeStoreOrder(r.Key, r.Value)
	case model.KindShift:
		_, err = model.DecodeShift(r.Key, r.Value)
	case model.KindLevel:
		_, err = model.DecodeLevel(r.Key, r.Value)
	case model.KindIdentity:
		_, err = model.DecodeIdentity(r.Key, r.Value)
	}
	return err
}

// DecodeStore decodes the record of a declared Store.
func DecodeStore(r *feed.Record) (*v1alpha1.Store, error) {
	s := &v1alpha1.Store{}
	if err := json.Unmarshal(r.Value, s); err != nil {
		return nil, fmt.Errorf("%s %q: %w", r.Kind, r.Key, err)
	}
	return s, nil
}

// DecodeCluster decodes the record of a declared Cluster.
func DecodeCluster(r *feed.Record) (*v1alpha1.Cluster, error) {
	c := &v1alpha1.Cluster{}
	if err := json.Unmarshal(r.Value, c); err != nil {
		return nil, fmt.Errorf("%s %q: %w", r.Kind, r.Key, err)
	}
	return c, nil
}

// Run follows the servers until ctx ends.
func (f *Follower) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return f.set.Run(ctx) })
	group.Go(func() error { return f.follower.Run(ctx) })
	return group.Wait()
}

// Read calls take first with the whole set of records, and then with each change, until ctx ends. Any number of callers may read at
// the same time.
func (f *Follower) Read(ctx context.Context, take func(feed.Batch)) {
	watch := f.set.Watch()
	defer watch.Close()
	var cursor *feed.Cursor
	for {
		select {
		case <-ctx.Done():
			return
		case <-watch.C():
		}
		watch.Changed()
		if l, ok := f.set.Get(feed.IntentID); ok && cursor == nil {
			cursor = l.Cursor(feed.Position{})
			defer cursor.Close()
		}
		for cursor != nil {
			batch, ok := cursor.Next()
			if !ok {
				break
			}
			take(batch)
		}
	}
}

// Status returns the state of the connections to the servers.
func (f *Follower) Status() []feed.PeerStatus { return f.follower.Status() }
