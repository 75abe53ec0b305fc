package load

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/beat"
)

// forgetAfter is how long a server refuses copies of a removed feed. By then the other servers have removed theirs.
const forgetAfter = 5 * time.Minute

// Reader sums the load feeds of all relays, and removes the feeds of relays that are gone. Any goroutine may call its methods.
type Reader struct {
	set *feed.Set

	mu   sync.RWMutex
	sums *sums
	// warm is true once Run has had time to get the feeds from the other servers.
	warm bool

	// Only Run uses these fields.
	open    map[feed.ID]*openFeed
	removed map[feed.ID]time.Time
}

type openFeed struct {
	log    *feed.Log
	cursor *feed.Cursor
	opened time.Time
}

// NewReader returns a Reader of a set that contains only load feeds.
func NewReader(set *feed.Set) *Reader {
	return &Reader{set: set, sums: newSums(), open: map[feed.ID]*openFeed{}, removed: map[feed.ID]time.Time{}}
}

// Service returns the load of a service. Its cost grows with the number of relays, but not with the number of services.
func (r *Reader) Service(name string) Load {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.sums.load(name, r.unknown())
	l.Silence = r.sums.longestSilence(name, r.silence)
	return l
}

// All returns the load of each service that has had calls, and why load is unknown. why is empty if load is known.
func (r *Reader) All() (all map[string]Load, why string) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	all, why = map[string]Load{}, r.unknown()
	for name := range r.sums.services {
		all[name] = r.sums.load(name, why)
	}
	return all, why
}

// InForce reports whether every live relay has rendered the intent up to a revision, and has given it to its data planes. It
// returns false if there is no live relay. Reports that arrive afterwards still contain earlier calls, for up to two intervals.
func (r *Reader) InForce(revision uint64) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.warm && r.sums.inForce(revision)
}

func (r *Reader) unknown() string {
	if !r.warm && len(r.sums.relays) > 0 {
		return "the server has just begun to read load reports"
	}
	return r.sums.unknown(r.silence)
}

// silence returns for how long a relay has not been heard.
func (r *Reader) silence(id feed.ID) (silence time.Duration) {
	if log, ok := r.set.Get(id); ok {
		silence, _ = log.Age()
	}
	return silence
}

// Run reads the feeds until ctx ends.
func (r *Reader) Run(ctx context.Context) error {
	watch := r.set.Watch()
	defer watch.Close()
	ticker := beat.Every(Heartbeat)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			for _, id := range slices.Collect(maps.Keys(r.open)) {
				r.close(id)
			}
			return nil
		case <-watch.C():
			for _, id := range watch.Changed() {
				r.read(id)
			}
		case <-ticker.C:
			r.removeGone()
			r.mu.Lock()
			r.warm = true
			r.mu.Unlock()
		}
	}
}

// read adds the changes of a feed.
func (r *Reader) read(id feed.ID) {
	log, ok := r.set.Get(id)
	if f := r.open[id]; f != nil && f.log != log {
		r.close(id)
	}
	if !ok {
		return
	}
	f := r.open[id]
	if f == nil {
		f = &openFeed{log: log, cursor: log.Cursor(feed.Position{}), opened: time.Now()}
		r.open[id] = f
	}
	if batch, ok := f.cursor.Next(); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.sums.apply(id, batch)
	}
}

func (r *Reader) close(id feed.ID) {
	r.open[id].cursor.Close()
	delete(r.open, id)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sums.remove(id)
}

// removeGone removes the feeds of relays that have been silent for long.
func (r *Reader) removeGone() {
	for _, id := range r.set.IDs() {
		r.read(id) // a watch doesn't report a feed that was announced but never sent
		f := r.open[id]
		if f == nil {
			continue
		}
		silence, heard := f.log.Age()
		if !heard {
			silence = time.Since(f.opened)
		}
		if silence > goneAfter {
			r.close(id)
			_ = r.set.Remove(id) // only a disk can fail
			r.removed[id] = time.Now()
		}
	}
	for id, at := range r.removed {
		if time.Since(at) > forgetAfter {
			r.set.Forget(id)
			delete(r.removed, id)
		}
	}
}
