package gatewayapi

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"

	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model"
)

// patience is how long the first publication of the cluster's services waits for its routes.
const patience = 10 * time.Second

// Config is what a Source needs. All fields are required.
type Config struct {
	Cluster string
	// Services reads the cluster's services. The routes go into the same feed.
	Services   source.Source
	Connection *kubernetes.Connection

	// Intent, Own and Others tell which services the estate has, for the status of routes. Own returns the agent's feeds.
	Intent source.Intent
	Own    func() *feed.Set
	Others Exports
	// Active reports whether this replica may write into the cluster.
	Active func() bool
	Log    *slog.Logger
}

// Exports has the Service records of other clusters, as an exports.Follower does.
type Exports interface {
	Feeds() *feed.Set
	Complete() bool
}

// Source is the source of a cluster's services, with its routes added.
type Source struct{ cfg Config }

var _ source.Source = (*Source)(nil)

// New returns a Source. It doesn't call the API server.
func New(cfg Config) *Source { return &Source{cfg: cfg} }

// Status returns the part of the agent's status page that is about the services.
func (s *Source) Status() any {
	if detailed, ok := s.cfg.Services.(interface{ Status() any }); ok {
		return detailed.Status()
	}
	return nil
}

// Run reads services and routes, and writes the status of routes, until ctx ends or the source of services returns.
func (s *Source) Run(ctx context.Context, out source.Sink) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	toPublish, toReport := make(chan struct{}, 1), make(chan struct{}, 1)
	changed := func() { poke(toPublish); poke(toReport) }
	merged := &sink{Sink: out, ctx: ctx, log: s.cfg.Log}
	for _, k := range []kind{httpRoute, grpcRoute} {
		i := newInformer(k, s.cfg.Connection, changed)
		merged.informers = append(merged.informers, i)
		group.Go(func() error { i.RunWithContext(ctx); return nil })
		group.Go(func() error {
			select {
			case <-ctx.Done():
			case <-i.HasSyncedChecker().Done():
				changed() // an empty list has no event
			}
			return nil
		})
	}
	group.Go(func() error { defer cancel(); return s.cfg.Services.Run(ctx, merged) })
	group.Go(func() error {
		(&statusWriter{cfg: s.cfg, informers: merged.informers, published: merged.answered}).run(ctx, toReport)
		return nil
	})
	group.Go(func() error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-toPublish:
			}
			if err := merged.publish(); err != nil {
				return err
			}
		}
	})
	return group.Wait()
}

// poke puts a value into a channel that has room for one, unless it has one already.
func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// sink adds the routes to what the source of services delivers, during one Run.
type sink struct {
	source.Sink
	ctx       context.Context
	informers []*informer
	log       *slog.Logger

	mu sync.Mutex // orders the calls of Sink
	// held has the records of routes in the feed. It is nil before the first Replace.
	held map[string][]byte
}

// Replace implements source.Sink. If routes can't be read, the services are published with the routes that the feed had before.
func (s *sink) Replace(whole []feed.Change) error {
	_ = wait.PollUntilContextTimeout(s.ctx, 5*time.Millisecond, patience, true, func(context.Context) (bool, error) {
		return !slices.ContainsFunc(s.informers, func(i *informer) bool { return !i.HasSynced() && !i.failed.Load() }), nil
	})
	if s.ctx.Err() != nil {
		return s.ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.held
	if before == nil && slices.ContainsFunc(s.informers, func(i *informer) bool { return !i.HasSynced() }) {
		before = s.last()
	}
	routes := s.records(before)
	whole = slices.Clip(whole)
	for key, value := range routes {
		whole = append(whole, feed.Change{Kind: model.KindRoute, Key: key, Value: value})
	}
	if err := s.Sink.Replace(whole); err != nil {
		return err
	}
	s.held = routes
	return nil
}

// last returns the routes that the feed had before this Run.
func (s *sink) last() map[string][]byte {
	records, err := s.Sink.Last(s.ctx)
	if err != nil {
		s.log.Warn("the routes of the Gateway API can't be read, and no copy of the last ones is known", "error", err)
	}
	routes := map[string][]byte{}
	for _, r := range records {
		if r.Kind == model.KindRoute && r.Value != nil && model.Check(r.Kind, r.Key, r.Value) == nil {
			routes[r.Key] = r.Value
		}
	}
	return routes
}

// records returns the records of all routes. Those of a kind that hasn't been read yet come from before.
func (s *sink) records(before map[string][]byte) map[string][]byte {
	all := map[string][]byte{}
	for _, i := range s.informers {
		if !i.HasSynced() {
			for key, value := range before {
				if strings.HasPrefix(key, i.kind.name+"/") {
					all[key] = value
				}
			}
			continue
		}
		for _, r := range i.routes() {
			if r.value != nil {
				all[r.key()] = r.value
			}
		}
	}
	return all
}

// publish delivers the routes that have changed.
func (s *sink) publish() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil {
		return nil
	}
	now := s.records(s.held)
	var changes []feed.Change
	for key := range s.held {
		if now[key] == nil {
			changes = append(changes, feed.Change{Kind: model.KindRoute, Key: key})
		}
	}
	for key, value := range now {
		if !bytes.Equal(value, s.held[key]) {
			changes = append(changes, feed.Change{Kind: model.KindRoute, Key: key, Value: value})
		}
	}
	if s.held = now; len(changes) == 0 {
		return nil
	}
	return s.Sink.Apply(changes)
}

// answered reports whether the feed has the cluster's content.
func (s *sink) answered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held != nil
}

// Apply implements source.Sink.
func (s *sink) Apply(changes []feed.Change) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Sink.Apply(changes)
}

// Problem implements source.Sink.
func (s *sink) Problem(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Sink.Problem(err)
}
