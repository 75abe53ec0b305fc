package imports

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/tools/cache"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/kubernetes"
	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/agents/source"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/tiers"
)

// completeEvery is how often an Importer checks whether the catalog has become complete.
const completeEvery = 100 * time.Millisecond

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
	// Catalog is the agent's copy of the catalog.
	Catalog *mirror.Mirror
	// OwnReady returns nil once the agent's feeds have all that the cluster exports.
	OwnReady func() error
	// Active reports whether this replica may write.
	Active func() bool
	Log    *slog.Logger
}

// Importer writes the estate's services through each sink that the Cluster switches on, and deletes the objects of the others.
type Importer struct {
	cfg     Config
	targets []*target
	// news gets a value when a choice changes, or the catalog becomes complete.
	news chan struct{}
	// complete says that the catalog is read, and has been complete since then.
	complete atomic.Bool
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
				end = i.discover(ctx)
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

// discover reads the estate's services until end is called.
func (i *Importer) discover(ctx context.Context) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { i.cfg.Catalog.Follow(ctx, i.update) })
	running.Go(func() { i.awaitComplete(ctx) })
	return func() {
		cancel()
		running.Wait()
		i.complete.Store(false)
	}
}

// awaitComplete waits until a server has sent the catalog, and the agent's own sources have answered. A copy from disk isn't enough,
// because the objects in the cluster may be newer.
func (i *Importer) awaitComplete(ctx context.Context) {
	tick := time.NewTicker(completeEvery)
	defer tick.Stop()
	for i.cfg.Catalog.State() != mirror.Fresh || i.cfg.OwnReady() != nil {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	i.complete.Store(true)
	i.notify()
}

// update takes a step of the catalog.
func (i *Importer) update(u mirror.Update) {
	if u.Whole {
		i.notify()
		return
	}
	for _, t := range i.targets {
		if !t.chosen.Load().on() {
			continue
		}
		for name := range u.Services {
			if at, ok := ObjectName(name); ok {
				t.writer.Changed(at)
			}
		}
	}
}

// Names implements Offers.
func (t *target) Names() (all []cache.ObjectName) {
	if !t.chosen.Load().on() {
		return nil
	}
	t.importer.cfg.Catalog.Read(func(c *catalog.Catalog) {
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
	chosen := t.chosen.Load()
	never := Offer{Withdrawn: func(string) bool { return true }}
	switch {
	case chosen == nil:
		return Offer{}, false
	case !chosen.on() || !chosen.namespaces.Matches(labels.Set(namespace.Labels)):
		return never, true
	case !t.importer.complete.Load():
		return Offer{}, false
	}
	cfg := &t.importer.cfg
	offer := Offer{
		View: View{Cluster: cfg.Cluster, From: cfg.From, Spread: chosen.imports.Spread, Owner: cfg.Connection.Owner()},
		Withdrawn: func(cluster string) (is bool) {
			cfg.Catalog.Read(func(c *catalog.Catalog) { is = c.Complete(cluster) })
			return is
		},
	}
	if !cfg.Catalog.Read(func(c *catalog.Catalog) { offer.Service, _ = c.Service(serviceName(at)) }) {
		return Offer{}, false
	}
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

// Collector counts the problems of Status. They leave the Cluster Ready, so nothing else shows them outside of the cluster.
func (i *Importer) Collector() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "pentad_agent_imports_refused", Help: "Imports that the agent can't write into its Kubernetes cluster.",
	}, func() float64 { return float64(len(i.Status().Problems)) })
}
