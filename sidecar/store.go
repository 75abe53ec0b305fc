package sidecar

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

const (
	// maxPrograms limits the kinds of programs whose resources are stored, and maxProgram the length of a kind's name in bytes.
	maxPrograms, maxProgram = 16, 64
	// maxStored limits the stored resources of all programs together, in bytes.
	maxStored = 128 << 20
	// keepUnused is how long a resource stays that no stream requests, and checkUnused how often the store looks for such resources.
	keepUnused, checkUnused = 7 * 24 * time.Hour, time.Hour
)

// store keeps what the workload's data planes have accepted, on disk and in memory. It has one feed for each kind of program, because
// relays choose the resources by it.
type store struct {
	log   *slog.Logger
	feeds *feed.Set
	// complaints limits the log lines about what can't be stored.
	complaints *rate.Limiter

	mu       sync.Mutex
	programs map[string]*program
	size     int
}

// program contains the resources of one kind of program.
type program struct {
	feed   *feed.Log
	server *serve.Server
	// streams are the open streams to relays.
	streams map[*record]struct{}
	// unused says since when no stream requests a resource.
	unused map[resource]time.Time
}

type resource struct{ typeURL, name string }

// openStore opens the store in the data folder.
func openStore(dataDir string, log *slog.Logger) (*store, error) {
	feeds, err := feed.OpenSet(filepath.Join(dataDir, "resources"), feed.Options{Log: log})
	if err != nil {
		return nil, err
	}
	s := &store{log: log, feeds: feeds, complaints: rate.NewLimiter(rate.Every(time.Minute), 5), programs: make(map[string]*program)}
	for _, id := range feeds.IDs() {
		p, err := s.open(string(id))
		if err != nil {
			return nil, err
		}
		for r := range p.feed.All() {
			s.size += len(r.Value)
		}
	}
	return s, nil
}

// open opens the feed of a kind of program, and makes the store its writer.
func (s *store) open(name string) (*program, error) {
	log := s.feeds.Log(feed.ID(name))
	var whole []feed.Change
	for r := range log.All() {
		whole = append(whole, feed.Change{Kind: r.Kind, Key: r.Key, Value: r.Value})
	}
	if _, err := log.Begin(feed.NextIncarnation(time.Now().UnixMilli(), 0, log.Highest().Incarnation, rand.Uint64()), whole); err != nil {
		return nil, err
	}
	view := serve.View{Class: name, Resources: log, Since: render.Since, Clusters: render.Clusters}
	refusing := render.View{Class: render.ClassGRPC, Region: "none", Center: "none"} // the place doesn't matter for absent names
	for _, class := range []render.Class{render.ClassEnvoy, render.ClassGateway, render.ClassNetworkGateway} {
		if name == class.String() {
			refusing.Class = class
			view.Listeners = func(n serve.Node) ([]string, error) { return class.Listeners(n.Metadata) }
		}
	}
	view.Absent = func(typeURL, name string) ([]byte, bool) {
		r, ok := render.Absent(typeURL, name, refusing)
		return r.Body, ok
	}
	// Without an answer for its access rules, an Envoy never finishes its start.
	view.OnDemand = func(typeURL, name string) ([]byte, bool) {
		if typeURL != render.TypeFilter {
			return nil, false
		}
		r, ok := render.OnDemand(typeURL, name, refusing)
		return r.Body, ok
	}
	server, err := serve.New(serve.Config{Name: "the sidecar's disk", View: view, Log: s.log})
	if err != nil {
		return nil, err
	}
	p := &program{feed: log, server: server, streams: make(map[*record]struct{}), unused: make(map[resource]time.Time)}
	s.programs[name] = p
	return p, nil
}

// server returns a server for the resources of a kind of program, or nil if there are none. It needs no Run: each new stream begins with
// the present resources, and these don't change while no relay answers.
func (s *store) server(name string) *serve.Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.programs[name]; p != nil && p.feed.Len() > 0 {
		return p.server
	}
	return nil
}

// follow begins to store what a client accepts. The caller must call end.
func (s *store) follow(name string) *following {
	f := &following{store: s, record: newRecord()}
	s.mu.Lock()
	defer s.mu.Unlock()
	f.program = s.programs[name]
	if f.program == nil {
		var err error
		switch {
		case name == "" || len(name) > maxProgram:
			err = fmt.Errorf("node.user_agent_name: %.64q must have 1 to %d bytes", name, maxProgram)
		case len(s.programs) >= maxPrograms:
			err = fmt.Errorf("there are resources of %d other kinds of programs, which is the limit", maxPrograms)
		default:
			f.program, err = s.open(name)
		}
		if err != nil {
			s.complain(name, err)
			return f
		}
	}
	f.program.streams[f.record] = struct{}{}
	return f
}

func (s *store) complain(program string, err error) {
	if s.complaints.Allow() {
		s.log.Warn("can't store resources: if no relay answers, data planes that start don't get them", "program", program, "error", err)
	}
}

// following stores what the client of one stream accepts.
type following struct {
	store   *store
	program *program // nil if nothing is stored
	record  *record
}

// see passes a message of the stream to its record, and stores what the client has accepted with it.
func (f *following) see(message func(*record) *answer) {
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	if f.program == nil {
		return
	}
	if accepted := message(f.record); accepted != nil {
		f.store.accept(f.program, accepted)
	}
}

func (f *following) end() {
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	if f.program != nil {
		delete(f.program.streams, f.record)
	}
}

// accept stores the resources of an answer. The caller holds the lock.
func (s *store) accept(p *program, a *answer) {
	changes := a.changes
	if a.whole {
		named := make(map[string]struct{}, len(changes))
		for _, c := range changes {
			named[c.Key] = struct{}{}
		}
		for r := range p.feed.All() {
			if _, ok := named[r.Key]; !ok && r.Kind == a.typeURL {
				changes = append(changes, feed.Change{Kind: r.Kind, Key: r.Key})
			}
		}
	}
	if err := s.commit(p, changes); err != nil {
		s.complain(string(p.feed.ID()), err)
	}
}

func (s *store) commit(p *program, changes []feed.Change) error {
	size := s.size
	for _, c := range changes {
		size += len(c.Value)
		if old, ok := p.feed.Get(c.Kind, c.Key); ok {
			size -= len(old.Value)
		}
	}
	if size > maxStored && size > s.size {
		return fmt.Errorf("all resources together would have %d MiB, at most %d are allowed", size>>20, maxStored>>20)
	}
	_, err := p.feed.Commit(changes...)
	if err == nil {
		s.size = size
	}
	return err
}

// run saves the resources, and removes those that no stream requests any more, until ctx ends.
func (s *store) run(ctx context.Context) error {
	var saving sync.WaitGroup
	defer saving.Wait()
	saving.Go(func() {
		if err := s.feeds.Run(ctx); err != nil {
			s.log.Error("can't save the last resources", "error", err)
		}
	})
	ticker := time.NewTicker(checkUnused)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-ticker.C:
			s.removeUnused(now)
		}
	}
}

// removeUnused removes the resources that no stream has requested for keepUnused. Their endpoints may belong to others by now.
func (s *store) removeUnused(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, p := range s.programs {
		var removed []feed.Change
		unused := make(map[resource]time.Time)
		for r := range p.feed.All() {
			if p.uses(r.Kind, r.Key) {
				continue
			}
			one := resource{r.Kind, r.Key}
			since, before := p.unused[one]
			switch {
			case !before:
				unused[one] = now
			case now.Sub(since) < keepUnused:
				unused[one] = since
			default:
				removed = append(removed, feed.Change{Kind: r.Kind, Key: r.Key})
			}
		}
		p.unused = unused
		if err := s.commit(p, removed); err != nil {
			s.complain(name, err)
		}
	}
}

func (p *program) uses(typeURL, name string) bool {
	for record := range p.streams {
		if record.uses(typeURL, name) {
			return true
		}
	}
	return false
}

// count returns the number of stored resources of each kind of program.
func (s *store) count() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	stored := make(map[string]int, len(s.programs))
	for name, p := range s.programs {
		stored[name] = p.feed.Len()
	}
	return stored
}
