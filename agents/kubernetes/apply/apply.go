// Package apply keeps the objects of Applications in a Kubernetes cluster as their orders say, and reports their health. DESIGN.md explains how.
package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"

	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/application/manifest"
	"pentad.dev/pentad/process/backoff"
)

const (
	// workers is the number of applications that make requests at once. One whose request hangs no longer counts.
	workers = 16
	// An application that waits for something without a watch looks again after a pause in this range.
	firstRetry, longestRetry = 500 * time.Millisecond, 15 * time.Second
	probeEvery, probeTimeout = 2 * time.Second, 10 * time.Second
	passTimeout              = 2 * time.Minute
)

// Config configures an Applier.
type Config struct {
	// REST has the agent's own credentials for its cluster.
	REST *rest.Config
	// Namespace is the agent's namespace. It holds the inventories.
	Namespace string
	// Content returns the content of a release. It is called concurrently, and again after an error.
	Content func(ctx context.Context, application, digest string) (manifest.Content, error)
	// Report receives each changed report, or nil for a deleted one. It must not block, call Set, or change the report's outcomes.
	Report func(key string, report *application.Report)
	// Log may be nil.
	Log *slog.Logger
}

// Validate returns an error if a required field is missing.
func (c Config) Validate() error {
	if c.REST == nil || c.Namespace == "" || c.Content == nil || c.Report == nil {
		return errors.New("apply: REST, Namespace, Content and Report must be set")
	}
	return nil
}

// Applier carries out the orders for one cluster. Only one may run for a cluster at a time.
type Applier struct {
	config  Config
	cluster *cluster
	watches *watches
	slots   chan struct{}
	added   signal
	pace    pace
	// recheckEvery is a field so that tests can shorten it.
	recheckEvery time.Duration

	mu        sync.Mutex
	apps      map[string]*app
	unstarted []*app
	outage    string // why the last probe failed
}

// app is the state of one application. Each has a goroutine.
type app struct {
	name string
	wake signal

	// Applier.mu guards these.
	orders  map[string]application.Order
	reports map[string]application.Report

	// These belong to the goroutine.
	releases  map[string]*release // by variant
	histories map[string]*history // by object ID
	interests map[interest]bool
	lookups   lookups
	deleted   string // the uid of the last deleted inventory, which the watch may still have
}

// signal wakes a goroutine. It has a capacity of one.
type signal chan struct{}

func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// New returns an Applier. It doesn't call the API server.
func New(config Config) (*Applier, error) {
	if err := config.Validate(); err != nil {
		return nil, err
	}
	config.Log = cmp.Or(config.Log, slog.New(slog.DiscardHandler))
	c, err := newCluster(config.REST, config.Namespace)
	if err != nil {
		return nil, fmt.Errorf("apply: %w", err)
	}
	return &Applier{
		config: config, cluster: c, slots: make(chan struct{}, workers), added: make(signal, 1), apps: map[string]*app{},
		recheckEvery: recheckEvery,
	}, nil
}

// Set replaces the order with the key APPLICATION or APPLICATION/UID. Nil means that the record is gone, which changes nothing in the cluster.
// Set doesn't block, and may be called before Run.
func (a *Applier) Set(key string, order *application.Order) {
	name, _, _ := strings.Cut(key, "/")
	a.mu.Lock()
	defer a.mu.Unlock()
	app := a.app(name)
	if order == nil {
		delete(app.orders, key)
	} else {
		app.orders[key] = *order
	}
	app.wake.send()
}

// app finds or adds an application. The caller holds mu.
func (a *Applier) app(name string) *app {
	if a.apps[name] == nil {
		a.apps[name] = &app{name: name, wake: make(signal, 1), orders: map[string]application.Order{}, histories: map[string]*history{}}
		a.unstarted = append(a.unstarted, a.apps[name])
		a.added.send()
	}
	return a.apps[name]
}

// Run works until ctx ends, and then returns nil. Call it once.
func (a *Applier) Run(ctx context.Context) error {
	var group sync.WaitGroup
	defer group.Wait()
	a.watches = &watches{ctx: ctx, group: &group, cluster: a.cluster, all: map[scope]*watch{}}
	a.watches.start(a.inventories(), func(name string) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.app(strings.TrimPrefix(name, inventoryPrefix))
	})
	group.Go(func() { a.probe(ctx) })
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.added:
		}
		a.mu.Lock()
		for _, app := range a.unstarted {
			group.Go(func() { a.tend(ctx, app) })
		}
		a.unstarted = nil
		a.mu.Unlock()
	}
}

// tend runs a pass after each change, until the application has neither an order nor an inventory.
func (a *Applier) tend(ctx context.Context, app *app) {
	defer a.watches.keep(app, nil)
	retry := backoff.Backoff{First: firstRetry, Longest: longestRetry}
	for {
		select {
		case a.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		reports, again := a.pass(ctx, app)
		if ctx.Err() != nil || a.finish(app, reports, again) {
			return
		}
		var later <-chan time.Time
		if again {
			later = time.After(retry.Next())
		}
		select {
		case <-app.wake:
			retry.Reset()
		case <-later:
		case <-ctx.Done():
			return
		}
	}
}

// finish publishes the reports of a pass. It reports whether nothing is left of the application.
func (a *Applier) finish(app *app, reports map[string]application.Report, again bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.publish(app, reports)
	if again || len(reports)+len(app.orders) > 0 {
		return false
	}
	delete(a.apps, app.name)
	return true
}

// publish passes on the reports that have changed, and keeps the map. The caller holds mu.
func (a *Applier) publish(app *app, reports map[string]application.Report) {
	for key := range app.reports {
		if _, ok := reports[key]; !ok {
			a.config.Report(key, nil)
		}
	}
	for key, report := range reports {
		report.Unknown = cmp.Or(a.outage, report.Unknown)
		reports[key] = report
		if !reflect.DeepEqual(report, app.reports[key]) {
			a.config.Report(key, &report)
		}
	}
	app.reports = reports
}

// probe marks all reports unknown while the API server doesn't answer. A frozen server leaves watches open, so they can't tell.
func (a *Applier) probe(ctx context.Context) {
	for backoff.Sleep(ctx, probeEvery) {
		outage, began := "", time.Now()
		if err := a.cluster.ping(ctx); err != nil {
			outage = short("the agent can't read from the cluster's API server: " + err.Error())
		} else {
			a.pace.observe(time.Since(began))
		}
		a.mu.Lock()
		if ctx.Err() == nil && (outage == "") != (a.outage == "") {
			a.outage = outage
			for _, app := range a.apps {
				a.publish(app, maps.Clone(app.reports)) // after an outage, they stay unknown until the next pass
				app.wake.send()
			}
		}
		a.mu.Unlock()
	}
}
