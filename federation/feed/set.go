package feed

import (
	"slices"
	"sync"
)

// Set holds the feeds of one process. Any goroutine may call its methods.
type Set struct {
	dir  string
	opts Options

	mu   sync.RWMutex
	logs map[ID]*Log
	// removed holds the positions up to which feeds were removed, unless they have come back above it.
	removed map[ID]Position
	// readers holds the removed logs whose cursors wait for the feed to come back.
	readers map[ID]*Log
	// volatile holds the feeds that aren't saved, because their owner rebuilds them.
	volatile map[ID]bool

	// saving is full while a snapshot is written. saved holds what is on disk of each feed. saving isn't a
	// sync.Mutex, because in simulated time (testing/synctest) the clock stands still while a goroutine waits for a
	// mutex, and the disk would never finish.
	saving chan struct{}
	saved  map[ID]*onDisk

	// watchersMu is separate from mu, because watchers is read while a log's lock is held.
	watchersMu sync.RWMutex
	watchers   map[string][]watcher // by group
}

// watcher is called for changes, while the log's lock is held. It must return at once, and must call neither the log
// nor the set.
type watcher interface{ observe(*Log, event) }

// OpenSet returns a set with the feeds whose snapshots are in dir. They are stale until their writers are heard. If
// dir is empty, the set exists only in memory. A snapshot that can't be read completely is renamed and logged as an
// error in o.Log, and its feed is missing.
func OpenSet(dir string, o Options) (*Set, error) {
	s := &Set{
		dir: dir, opts: o.withDefaults(), logs: map[ID]*Log{}, removed: map[ID]Position{}, readers: map[ID]*Log{}, volatile: map[ID]bool{},
		watchers: map[string][]watcher{}, saving: make(chan struct{}, 1), saved: map[ID]*onDisk{},
	}
	if dir != "" {
		if err := s.load(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Log returns the feed. It creates an empty one if necessary.
func (s *Set) Log(id ID) *Log { return s.LogFiltered(id, Filter{}) }

// LogFiltered returns the feed. If necessary, it creates an empty one that holds only what filter selects.
func (s *Set) LogFiltered(id ID, filter Filter) *Log {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.logs[id]
	if l == nil {
		l = NewLog(id, filter, s.opts)
		l.observer = s.observe
		if !s.opts.broken.has(removalForgotten) {
			l.beginAbove(s.removed[id])
		}
		if r := s.readers[id]; r != nil {
			l.adopt(r)
			delete(s.readers, id)
		}
		s.logs[id] = l
	}
	return l
}

// Add adds a log that another component made, such as the intent feed, which its owner rebuilds at each start. The
// log is served and watched, but not saved. It must not be in another set.
func (s *Set) Add(l *Log) {
	s.mu.Lock()
	s.logs[l.id], s.volatile[l.id] = l, true
	s.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.observer = s.observe
	l.notify(moved | homed)
}

// Get returns the feed if it is in the set.
func (s *Set) Get(id ID) (*Log, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	l, ok := s.logs[id]
	return l, ok
}

// IDs returns the names of the feeds, sorted.
func (s *Set) IDs() []ID {
	s.mu.RLock()
	defer s.mu.RUnlock()
	ids := make([]ID, 0, len(s.logs))
	for id := range s.logs {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

func (s *Set) observe(l *Log, e event) {
	s.watchersMu.RLock()
	defer s.watchersMu.RUnlock()
	for _, w := range s.watchers[allGroups] {
		w.observe(l, e)
	}
	for _, w := range s.watchers[l.id.group()] {
		w.observe(l, e)
	}
}

func (s *Set) addWatcher(w watcher)    { s.addGroupWatcher(allGroups, w) }
func (s *Set) removeWatcher(w watcher) { s.removeGroupWatcher(allGroups, w) }

func (s *Set) addGroupWatcher(group string, w watcher) {
	s.watchersMu.Lock()
	defer s.watchersMu.Unlock()
	s.watchers[group] = append(s.watchers[group], w)
}

func (s *Set) removeGroupWatcher(group string, w watcher) {
	s.watchersMu.Lock()
	defer s.watchersMu.Unlock()
	s.watchers[group] = slices.DeleteFunc(s.watchers[group], func(other watcher) bool { return other == w })
	if len(s.watchers[group]) == 0 {
		delete(s.watchers, group)
	}
}

// SetWatch reports which feeds of a set have changed.
type SetWatch struct {
	set    *Set
	events event
	wake   chan struct{}

	mu      sync.Mutex
	changed map[ID]struct{}
}

// Watch returns a watch of all feeds. It first reports all existing ones. The caller must close it.
func (s *Set) Watch() *SetWatch { return s.watch(moved) }

// WatchLiveness returns a watch that also reports each sign of life from a writer, and each beginning and end of a
// writer's stream.
func (s *Set) WatchLiveness() *SetWatch { return s.watch(moved | pulsed | homed) }

func (s *Set) watch(events event) *SetWatch {
	w := &SetWatch{set: s, events: events, wake: make(chan struct{}, 1), changed: map[ID]struct{}{}}
	s.addWatcher(w)
	for _, id := range s.IDs() {
		w.add(id)
	}
	return w
}

// C returns a channel that receives if a feed has changed since the last call of Changed.
func (w *SetWatch) C() <-chan struct{} { return w.wake }

// Changed returns the feeds that changed since the last call, sorted.
func (w *SetWatch) Changed() []ID {
	w.mu.Lock()
	defer w.mu.Unlock()
	ids := make([]ID, 0, len(w.changed))
	for id := range w.changed {
		ids = append(ids, id)
	}
	clear(w.changed)
	slices.Sort(ids)
	return ids
}

// Close ends the watch.
func (w *SetWatch) Close() { w.set.removeWatcher(w) }

func (w *SetWatch) observe(l *Log, e event) {
	if e&w.events != 0 {
		w.add(l.id)
	}
}

func (w *SetWatch) add(id ID) {
	w.mu.Lock()
	w.changed[id] = struct{}{}
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}
