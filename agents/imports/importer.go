package imports

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/discovery/upstream"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/tiers"
)

// Config is what an Importer needs.
type Config struct {
	// Cluster is the agent's, and From where it is.
	Cluster string
	From    tiers.From
	// Connection is that to the cluster's API server.
	Connection *kubernetes.Connection
	// Sinks are the forms in which services can be written.
	Sinks []Sink
	// Intent has the Cluster, whose spec says what is imported.
	Intent source.Intent
	// Servers are the federation's servers, the preferred ones first.
	Servers []feed.Peer
	// Own are the feeds that the agent writes, and OwnReady returns nil once they have all that the cluster exports.
	Own      *feed.Set
	OwnReady func() error
	// Active reports whether this replica may write.
	Active func() bool
	// Dial opens connections; nil: TCP.
	Dial feed.Dialer
	Log  *slog.Logger
}

// Importer writes the estate's services through each sink that the Cluster switches on, and deletes the objects of the others.
type Importer struct {
	cfg     Config
	targets []*target
	// news gets a value when a choice changes, or the catalog becomes complete.
	news chan struct{}
	// reader has the estate's services; nil: nothing is imported.
	reader atomic.Pointer[discovery.Reader]
}

// target connects the writer of one sink to the catalog.
type target struct {
	importer *Importer
	writer   *Writer
	// chosen is what the Cluster says; nil: unknown.
	chosen atomic.Pointer[choice]
}

// choice is what a Cluster says about imports.
type choice struct {
	// imports is nil if there are none.
	imports    *v1alpha1.ClusterImports
	namespaces labels.Selector
}

func (c *choice) on() bool { return c != nil && c.imports != nil }

// New returns an Importer. Call Run once.
func New(cfg Config) *Importer {
	i := &Importer{cfg: cfg, news: make(chan struct{}, 1)}
	for _, sink := range cfg.Sinks {
		t := &target{importer: i}
		t.writer = NewWriter(cfg.Connection, sink, t, cfg.Active, cfg.Log)
		i.targets = append(i.targets, t)
	}
	return i
}

// Run imports until ctx is done.
func (i *Importer) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, t := range i.targets {
		group.Go(func() error { return t.writer.Run(ctx) })
	}
	group.Go(func() error { i.cfg.Intent.Read(ctx, i.heed); return nil })
	group.Go(func() error { return i.follow(ctx) })
	return group.Wait()
}

// follow reads the catalog while any sink is switched on.
func (i *Importer) follow(ctx context.Context) error {
	end := func() {}
	defer func() { end() }()
	for importing := false; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-i.news:
		}
		if wanted := slices.ContainsFunc(i.targets, func(t *target) bool { return t.chosen.Load().on() }); wanted != importing {
			end()
			end = func() {}
			if importing = wanted; importing {
				stop, err := i.discover(ctx)
				if err != nil {
					return err
				}
				end = stop
			}
		}
		for _, t := range i.targets {
			t.writer.compareAll(metav1.NamespaceAll)
		}
	}
}

func (i *Importer) notify() {
	select {
	case i.news <- struct{}{}:
	default:
	}
}

// heed takes a step of the intent. While the Cluster isn't declared, the last choices hold.
func (i *Importer) heed(b feed.Batch) {
	for _, r := range b.Records {
		if r.Kind != v1alpha1.KindCluster || r.Key != i.cfg.Cluster || r.Value == nil {
			continue
		}
		cluster, err := intent.DecodeCluster(r)
		if err == nil {
			for _, t := range i.targets {
				err = errors.Join(err, t.choose(&cluster.Spec))
			}
		}
		if err != nil {
			i.cfg.Log.Error("the Cluster's settings for imports can't be read: the last ones hold", "error", err)
		}
	}
}

func (t *target) choose(spec *v1alpha1.ClusterSpec) (err error) {
	chosen := &choice{imports: t.writer.sink.Configure(spec), namespaces: labels.Everything()}
	if chosen.on() && chosen.imports.NamespaceSelector != nil {
		if chosen.namespaces, err = metav1.LabelSelectorAsSelector(chosen.imports.NamespaceSelector); err != nil {
			return err
		}
	}
	if before := t.chosen.Swap(chosen); before == nil || !reflect.DeepEqual(before.imports, chosen.imports) {
		t.importer.notify()
	}
	return nil
}

// copies are those of an upstream. They are complete once the agent's own feeds are.
type copies struct {
	*upstream.Upstream
	own func() error
}

func (c copies) Ready() error { return errors.Join(c.own(), c.Upstream.Ready()) }

// discover reads the estate's services until end is called. The copies are in memory only: an agent that starts while no server answers
// leaves the cluster as it is.
func (i *Importer) discover(ctx context.Context) (end func(), err error) {
	up, err := upstream.New(upstream.Config{
		Servers: i.cfg.Servers, Cluster: i.cfg.Cluster, Dialer: i.cfg.Dial, Log: i.cfg.Log,
		Authorize: func(_ context.Context, id feed.ID) error {
			return fmt.Errorf("an agent takes no feeds, such as %s", id)
		},
	})
	if err != nil {
		return nil, err
	}
	reader := discovery.New(discovery.Config{
		Feeds: copies{up, i.cfg.OwnReady}, Own: i.cfg.Own, Cluster: i.cfg.Cluster, Log: i.cfg.Log,
	})
	i.reader.Store(reader)
	ctx, cancel := context.WithCancel(ctx)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return up.Run(ctx) })
	group.Go(func() error { return reader.Run(ctx, i.update) })
	return func() {
		cancel()
		if err := group.Wait(); err != nil {
			i.cfg.Log.Error("the estate's services were not read any more", "error", err)
		}
		i.reader.Store(nil)
	}, nil
}

// update takes a step of the catalog.
func (i *Importer) update(u discovery.Update) error {
	if u.First {
		i.notify() // the writers ask the reader, which is ready only after this call
		return nil
	}
	for _, t := range i.targets {
		if !t.chosen.Load().on() {
			continue
		}
		for _, name := range u.Changed {
			if at, ok := ObjectName(name); ok {
				t.writer.Changed(at)
			}
		}
	}
	return nil
}

// Names implements Offers.
func (t *target) Names() (all []cache.ObjectName) {
	chosen, reader := t.chosen.Load(), t.importer.reader.Load()
	if !chosen.on() || reader == nil {
		return nil
	}
	reader.Read(func(c *catalog.Catalog) {
		for _, name := range c.Names() {
			if at, ok := ObjectName(name); ok {
				all = append(all, at)
			}
		}
	})
	return all
}

// Offer implements Offers.
func (t *target) Offer(at cache.ObjectName, namespace *corev1.Namespace) (Offer, bool) {
	chosen, reader := t.chosen.Load(), t.importer.reader.Load()
	never := Offer{Withdrawn: func(string) bool { return true }}
	switch {
	case chosen == nil:
		return Offer{}, false
	case !chosen.on() || !chosen.namespaces.Matches(labels.Set(namespace.Labels)):
		return never, true
	case reader == nil || reader.Ready() != nil:
		return Offer{}, false
	}
	cfg := &t.importer.cfg
	offer := Offer{
		View: View{Cluster: cfg.Cluster, From: cfg.From, Spread: chosen.imports.Spread, Owner: cfg.Connection.Owner()},
		Withdrawn: func(cluster string) (is bool) {
			reader.Read(func(c *catalog.Catalog) { is = c.Complete(cluster) })
			return is
		},
	}
	reader.Read(func(c *catalog.Catalog) { offer.Service, _ = c.Service(serviceName(at)) })
	if offer.Service != nil {
		if _, ok := Importable(offer.Service); !ok {
			return never, true
		}
	}
	return offer, true
}

// Status describes the imports, for the agent's status page.
type Status struct {
	// Imports is how many services are imported.
	Imports int `json:"imports"`
	// Problems are why services aren't imported as they should be.
	Problems []string `json:"problems,omitempty"`
}

// Status may be called from any goroutine.
func (i *Importer) Status() (s Status) {
	imported := map[cache.ObjectName]bool{}
	for _, t := range i.targets {
		for _, at := range t.writer.sink.Existing() {
			imported[at] = true
		}
		s.Problems = append(s.Problems, t.writer.Problems()...)
	}
	s.Imports = len(imported)
	return s
}
