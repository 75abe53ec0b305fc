// Package mirror keeps one copy of the whole catalog for all parts of an agent. The copy exists only while a part watches it. It is saved
// on disk, so it also answers after a restart without any server. See DESIGN.md.
package mirror

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/discovery/upstream"
	"pentad.dev/pentad/federation/feed"
)

const (
	// checkInterval is how often a Mirror checks whether it hears a server.
	checkInterval = 250 * time.Millisecond
	// defaultLinger is the default of Config.Linger.
	defaultLinger = 30 * time.Second
)

// State says how far a part can rely on the copy.
type State string

const (
	// NotReady means that there is no copy yet. The disk had none, and no server has sent everything.
	NotReady State = "NotReady"
	// LastKnownGood means that the copy may be old, because no server is heard, or its changes are still arriving. It is good for answers,
	// but a service that it lacks may exist.
	LastKnownGood State = "LastKnownGood"
	// Fresh means that a server is heard now, and that the copy has caught up with that server.
	Fresh State = "Fresh"
)

// Config is what a Mirror needs.
type Config struct {
	// Cluster is the cluster in which the process runs. The catalog has the endpoints that this cluster's network reaches.
	Cluster string
	// Dir is the folder of the last known good state. Empty: the copy is only in memory.
	Dir string
	// Servers are the federation's servers, the preferred ones first.
	Servers []feed.Peer
	// Own are the feeds that the process writes itself. It may be nil. Until one of them has begun, its last copy from a server counts.
	Own *feed.Set
	// Intent is called with the whole copy of the intent, just before the state leaves NotReady. It may be nil.
	Intent func(feed.Batch)
	// Linger is how long the copy stays after the last Watch was closed, so that a part can restart cheaply. 0 means 30 seconds.
	Linger time.Duration
	// Dial opens connections; nil: TCP.
	Dial feed.Dialer
	Log  *slog.Logger
}

// Mirror is the copy of the catalog. Any goroutine may call its methods.
type Mirror struct {
	cfg Config
	// demand gets a value when a Watch is opened.
	demand chan struct{}

	// The Reader holds its own lock when it calls apply. So no method calls the Reader while it holds mu.
	mu      sync.RWMutex
	watches map[*Watch]struct{}
	state   State
	// services is nil while the state is NotReady.
	services catalog.Snapshot
	// upstream and reader are nil while the Mirror is idle.
	upstream *upstream.Upstream
	reader   *discovery.Reader
}

// New returns an idle Mirror. Call Run once.
func New(cfg Config) *Mirror {
	if cfg.Linger == 0 {
		cfg.Linger = defaultLinger
	}
	return &Mirror{cfg: cfg, demand: make(chan struct{}, 1), watches: map[*Watch]struct{}{}, state: NotReady}
}

// Run keeps the copy up to date while a Watch is open, until ctx ends. Without a Watch it opens no connection and no file.
func (m *Mirror) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		if m.watched() {
			if err := m.follow(ctx); err != nil {
				return fmt.Errorf("the copy of the catalog: %w", err)
			}
			continue
		}
		select {
		case <-ctx.Done():
		case <-m.demand:
		}
	}
	return nil
}

func (m *Mirror) watched() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return len(m.watches) > 0
}

// follow reads the catalog until ctx ends, or no Watch has been open for Linger.
func (m *Mirror) follow(ctx context.Context) error {
	up, err := m.open()
	if err != nil {
		return err
	}
	reader := discovery.New(discovery.Config{Feeds: up, Own: m.cfg.Own, Cluster: m.cfg.Cluster, Log: m.cfg.Log})
	m.use(up, reader)
	defer m.use(nil, nil)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return up.Run(ctx) })
	group.Go(func() error {
		return reader.Run(ctx, func(u discovery.Update) error {
			if u.First && m.cfg.Intent != nil {
				records, _ := up.Set().Log(feed.IntentID).Picture()
				m.cfg.Intent(feed.Batch{Reset: true, Records: records})
			}
			m.apply(u)
			return nil
		})
	})
	group.Go(func() error { defer cancel(); m.supervise(ctx, up, reader); return nil })
	return group.Wait()
}

// open loads the last known good state. If the folder can't be used, the copy is only in memory.
func (m *Mirror) open() (*upstream.Upstream, error) {
	cfg := upstream.Config{
		Dir: m.cfg.Dir, Servers: m.cfg.Servers, Cluster: m.cfg.Cluster, Dialer: m.cfg.Dial, Log: m.cfg.Log,
		Authorize: func(_ context.Context, id feed.ID) error {
			return fmt.Errorf("this process accepts no feeds, such as %s", id)
		},
	}
	up, err := upstream.New(cfg)
	if err == nil || cfg.Dir == "" {
		return up, err
	}
	m.cfg.Log.Error("can't use the folder of the catalog's copy: after a restart there is no catalog until a server answers", "dir", cfg.Dir, "error", err)
	cfg.Dir = ""
	return upstream.New(cfg)
}

// use begins or ends a period in which the Mirror follows the servers.
func (m *Mirror) use(up *upstream.Upstream, reader *discovery.Reader) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.upstream, m.reader, m.services, m.state = up, reader, nil, NotReady
}

// supervise switches between Fresh and LastKnownGood. It returns when ctx ends, or no Watch has been open for Linger.
func (m *Mirror) supervise(ctx context.Context, up *upstream.Upstream, reader *discovery.Reader) {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for watched := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if m.watched() {
			watched = time.Now()
		} else if time.Since(watched) > m.cfg.Linger {
			return
		}
		switch {
		case !slices.ContainsFunc(up.Status(), func(p feed.PeerStatus) bool { return p.Connected }):
			m.change(Fresh, LastKnownGood)
		case m.State() != Fresh && up.Current() && reader.Sync(ctx) == nil:
			m.change(LastKnownGood, Fresh)
		}
	}
}

// change sets the state if it is from.
func (m *Mirror) change(from, to State) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state != from {
		return
	}
	m.state = to
	for w := range m.watches {
		signal(w.wake)
	}
}

// apply takes a step of the catalog, and notes it in each Watch.
func (m *Mirror) apply(u discovery.Update) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if u.First {
		m.services, m.state = u.Catalog.Snapshot(), LastKnownGood
	}
	for _, name := range u.Changed {
		if s, ok := u.Catalog.Service(name); ok {
			m.services[name] = s
		} else {
			delete(m.services, name)
		}
	}
	for w := range m.watches {
		w.note(u)
	}
}

// State returns the present state.
func (m *Mirror) State() State {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state
}

// Service returns a service, or false if the copy lacks it. The caller needs an open Watch, and must not change the service.
func (m *Mirror) Service(name string) (*catalog.Service, bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.services.Service(name)
}

// Read calls f with the catalog, which doesn't change until f returns. So f must be quick. If the state is NotReady, Read returns false
// without calling f. The caller needs an open Watch.
func (m *Mirror) Read(f func(*catalog.Catalog)) bool {
	m.mu.RLock()
	reader, state := m.reader, m.state
	m.mu.RUnlock()
	if state == NotReady {
		return false
	}
	reader.Read(f)
	return true
}

// Complete reports whether the copy has everything that a cluster exports, so that the cluster has withdrawn what the copy lacks. That
// requires the state Fresh, and a cluster that is heard, has expired, or isn't declared. A Watch doesn't report when the result changes,
// so a part that keeps something because of it asks again later.
func (m *Mirror) Complete(cluster string) (complete bool) {
	if m.State() == Fresh {
		m.Read(func(c *catalog.Catalog) { complete = c.Complete(cluster) })
	}
	return complete
}

// Status describes the copy, for the status page.
type Status struct {
	State    State `json:"state"`
	Services int   `json:"services"`
	// Silent are the clusters that the process doesn't hear.
	Silent []string `json:"silent,omitempty"`
	// Servers are the servers that the process hears.
	Servers []string `json:"servers,omitempty"`
}

// Status returns nil while the Mirror is idle.
func (m *Mirror) Status() *Status {
	m.mu.RLock()
	up, reader, s := m.upstream, m.reader, &Status{State: m.state, Services: len(m.services)}
	m.mu.RUnlock()
	if up == nil {
		return nil
	}
	s.Silent = reader.Silent()
	for _, p := range up.Status() {
		if p.Connected {
			s.Servers = append(s.Servers, p.Name)
		}
	}
	return s
}

// signal puts a value into a channel of capacity 1, unless it has one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
