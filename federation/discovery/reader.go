package discovery

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/process/beat"
)

const (
	// DefaultSilentAfter is the default of Config.SilentAfter.
	DefaultSilentAfter = 5 * time.Second
	// checkInterval is how often a Reader checks which clusters are silent, and whether the feeds are ready.
	checkInterval = 250 * time.Millisecond
	// cutOffAfter is the silence of the servers after which a load test counts as stopped. Heartbeats and permits come each second.
	cutOffAfter = 3 * time.Second
)

// ErrNotReady means that a catalog can't be used yet, because existing services would be missing in it.
var ErrNotReady = errors.New("there is no last known good state on disk, " +
	"and not all announced feeds have arrived from a federation server")

// Feeds provides the copies that a Reader reads. upstream.Upstream implements it.
type Feeds interface {
	Set() *feed.Set
	// Ready returns nil once the copies are complete enough to use, and must not block.
	Ready() error
}

// Config configures a Reader.
type Config struct {
	// Feeds provides the feeds to read. Required.
	Feeds Feeds
	// Own holds feeds that the process writes itself, which replace the copies once they have begun. It may be nil.
	Own *feed.Set
	// Cluster is the cluster in which the process runs. Its endpoints are at most demoted, and never withdrawn. It may
	// be empty.
	Cluster string
	// SilentAfter is the time after the last sign of life of a cluster's writers at which the cluster becomes silent. 0
	// means DefaultSilentAfter.
	SilentAfter time.Duration
	// Level is called with the estate's level when the intent contains it, even before the catalog can be used. It may
	// be nil.
	Level func(level uint32)
	// SinceQuorum returns the time since the servers last proved that they have a quorum. Without one they can't stop a load test, so the
	// catalog takes it as stopped. It may be nil.
	SinceQuorum func() time.Duration
	// Log is required.
	Log *slog.Logger
}

// Reader keeps a catalog up to date. Only Run changes the catalog. All other methods may be called at any time.
type Reader struct {
	cfg   Config
	ready atomic.Bool
	// syncs carries the requests of Sync. Run closes each channel when it has read all feeds.
	syncs chan chan struct{}

	mu      sync.RWMutex // guards the following fields
	catalog *catalog.Catalog
	cursors map[feed.ID]*feed.Cursor
	// own holds the feeds whose cursor reads the process's own log, and no longer the copy.
	own     map[feed.ID]bool
	silent  map[string]bool
	started time.Time
	// revision is the revision of the intent in the catalog.
	revision uint64
}

// Update is one step of the catalog.
type Update struct {
	// Catalog is valid until the function that received the Update returns. The Services in it stay valid.
	Catalog *catalog.Catalog
	// First is true for the first update, in which the whole catalog is new.
	First bool
	// Changed holds the names of the services that changed, sorted. It is empty in the first update.
	Changed []string
	// Revision is the revision of the intent that the catalog reflects.
	Revision uint64
}

// New returns a Reader with an empty catalog.
func New(cfg Config) *Reader {
	if cfg.SilentAfter == 0 {
		cfg.SilentAfter = DefaultSilentAfter
	}
	r := &Reader{
		cfg: cfg, syncs: make(chan chan struct{}), catalog: catalog.New(), cursors: map[feed.ID]*feed.Cursor{}, own: map[feed.ID]bool{},
		silent: map[string]bool{},
	}
	if cfg.Cluster != "" {
		r.catalog.Keep(cfg.Cluster)
	}
	return r
}

// Run follows the feeds until ctx is done. Once they are ready, it calls update after each step that changed a service
// or the load test, or read a revision of the intent. The other methods of the Reader wait during this call, so update must not call
// them. If update returns an error, Run ends and returns it.
func (r *Reader) Run(ctx context.Context, update func(Update) error) error {
	r.mu.Lock()
	r.started = time.Now()
	r.mu.Unlock()
	watch := r.cfg.Feeds.Set().Watch()
	defer watch.Close()
	own := watch
	if r.cfg.Own != nil {
		own = r.cfg.Own.Watch()
		defer own.Close()
	}
	defer r.close()
	ticker := beat.Every(checkInterval)
	defer ticker.Stop()
	for {
		var feeds []feed.ID
		var synced chan struct{}
		select {
		case <-ctx.Done():
			return nil
		case <-watch.C():
			feeds = watch.Changed()
		case <-own.C():
			feeds = own.Changed()
		case synced = <-r.syncs:
			feeds = r.feeds()
		case <-ticker.C:
		}
		if err := r.step(feeds, update); err != nil {
			return err
		}
		if synced != nil {
			close(synced)
		}
	}
}

// Sync waits until Run has read everything that the feeds contained before the call. It fails only if ctx ends first.
func (r *Reader) Sync(ctx context.Context) error {
	synced := make(chan struct{})
	select {
	case r.syncs <- synced:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case <-synced:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// feeds are the ids of all feeds, sorted.
func (r *Reader) feeds() []feed.ID {
	ids := r.cfg.Feeds.Set().IDs()
	if r.cfg.Own == nil {
		return ids
	}
	ids = append(ids, r.cfg.Own.IDs()...)
	slices.Sort(ids)
	return slices.Compact(ids)
}

// begun returns the process's own log of a feed, if that log has begun. Until then the copy has the feed's last content.
func (r *Reader) begun(id feed.ID) (*feed.Log, bool) {
	if r.cfg.Own == nil {
		return nil, false
	}
	log, ok := r.cfg.Own.Get(id)
	return log, ok && !log.Position().IsZero()
}

func (r *Reader) log(id feed.ID) (*feed.Log, bool) {
	if log, ok := r.begun(id); ok {
		return log, true
	}
	return r.cfg.Feeds.Set().Get(id)
}

// close releases the cursors.
func (r *Reader) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, cursor := range r.cursors {
		cursor.Close()
	}
	clear(r.cursors)
	clear(r.own)
}

// step reads the feeds that changed. If none changed, it only checks which clusters are silent.
func (r *Reader) step(feeds []feed.ID, update func(Update) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	u := Update{Catalog: r.catalog, First: !r.ready.Load()}
	intent := false
	if len(feeds) > 0 {
		u.Changed, intent = r.read(feeds)
	} else {
		u.Changed = r.updateSilent()
	}
	intent = r.catalog.SetCutOff(r.cutOff()) || intent
	if u.First {
		if r.cfg.Feeds.Ready() != nil {
			return nil // the next step checks again
		}
		// The feeds may have become ready through a change after this step began.
		r.read(r.feeds())
		u.Changed = nil
	} else if len(u.Changed) == 0 && !intent {
		return nil
	}
	slices.Sort(u.Changed)
	u.Changed, u.Revision = slices.Compact(u.Changed), r.revision
	if err := update(u); err != nil {
		return err
	}
	r.ready.Store(true)
	return nil
}

// cutOff reports whether the intent may be outdated, as is a copy from the disk.
func (r *Reader) cutOff() bool {
	log, ok := r.log(feed.IntentID)
	if !ok {
		return true
	}
	age, heard := log.Age()
	return !heard || age > cutOffAfter || r.cfg.SinceQuorum != nil && r.cfg.SinceQuorum() > cutOffAfter
}

// read applies the new batches of feeds to the catalog. It returns the services that changed, possibly more than once,
// and whether the intent had a batch.
func (r *Reader) read(feeds []feed.ID) (changed []string, intent bool) {
	check := false // whether an expiry was decided, or the feed of a cluster appeared or came back
	for _, id := range feeds {
		cursor := r.cursors[id]
		if log, ok := r.begun(id); ok && !r.own[id] {
			if cursor != nil {
				cursor.Close()
			}
			cursor = log.Cursor(feed.Position{}) // its first batch replaces what the copy had
			r.cursors[id], r.own[id], check = cursor, true, true
		}
		if cursor == nil {
			log, ok := r.cfg.Feeds.Set().Get(id)
			if !ok {
				continue
			}
			cursor = log.Cursor(feed.Position{})
			r.cursors[id] = cursor
			check = true
		}
		for batch, ok := cursor.Next(); ok; batch, ok = cursor.Next() {
			changed = append(changed, r.catalog.Apply(id, batch)...)
			check = check || batch.Reset
			if id != feed.IntentID {
				continue
			}
			intent, r.revision = true, batch.To.Seq
			check = check || slices.ContainsFunc(batch.Records, func(r *feed.Record) bool { return r.Kind == model.KindLiveness })
			r.reportLevel(batch.Records)
		}
	}
	if check {
		// Check at once, so that a cluster that expired before its feed arrived is never shown.
		changed = append(changed, r.updateSilent()...)
	}
	return changed, intent
}

func (r *Reader) reportLevel(records []*feed.Record) {
	at := slices.IndexFunc(records, func(r *feed.Record) bool { return r.Kind == model.KindLevel })
	if r.cfg.Level == nil || at < 0 {
		return
	}
	level, err := model.DecodeLevel(records[at].Key, records[at].Value)
	if err != nil {
		r.cfg.Log.Error("cannot read the estate's level from the intent", "error", err)
		return
	}
	r.cfg.Level(level)
}

// updateSilent updates which clusters are silent. A cluster is silent if none of its writers gave a sign of life for
// SilentAfter. If there was none since the start, the time counts from the start of Run. But a cluster that has expired
// stays withdrawn until there is a sign of life, even after a restart.
func (r *Reader) updateSilent() (changed []string) {
	ages, heard := map[string]time.Duration{}, map[string]bool{}
	for _, id := range r.feeds() {
		cluster, _, ok := model.SplitFeedID(id)
		log, held := r.log(id)
		if !ok || !held {
			continue
		}
		age, known := log.Age()
		if heard[cluster] = heard[cluster] || known; !known {
			age = time.Since(r.started)
		}
		if youngest, seen := ages[cluster]; !seen || age < youngest {
			ages[cluster] = age
		}
	}
	for cluster, age := range ages {
		expired := r.catalog.Expired(cluster)
		silent := age > r.cfg.SilentAfter || !heard[cluster] && expired
		if silent == r.silent[cluster] {
			continue
		}
		if silent {
			r.silent[cluster] = true
			r.cfg.Log.Warn("cluster is silent: its endpoints are used only after all live ones, and withdrawn when it expires",
				"cluster", cluster, "age", age, "expired", expired)
		} else {
			delete(r.silent, cluster)
			r.cfg.Log.Info("cluster is live again", "cluster", cluster)
		}
		changed = append(changed, r.catalog.SetSilent(cluster, silent)...)
	}
	for cluster := range r.silent {
		if _, held := ages[cluster]; !held { // its feeds were removed
			delete(r.silent, cluster)
			changed = append(changed, r.catalog.SetSilent(cluster, false)...)
		}
	}
	return changed
}

// Ready returns nil after the first Update, and ErrNotReady before.
func (r *Reader) Ready() error {
	if !r.ready.Load() {
		return ErrNotReady
	}
	return nil
}

// Read calls f with the catalog, which doesn't change until f returns. Before Ready, services may be missing in it. The
// Services that f gets from it stay valid.
func (r *Reader) Read(f func(*catalog.Catalog)) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	f(r.catalog)
}

// Silent returns the names of the silent clusters, sorted.
func (r *Reader) Silent() []string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.Sorted(maps.Keys(r.silent))
}
