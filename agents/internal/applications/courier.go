package applications

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/federation/application"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process/backoff"
)

const (
	// serversWithin is how long a starting agent waits for the intent before it uses the stored orders.
	serversWithin = 3 * time.Second
	// retryEvery is how often a failed call of the Shelf is repeated.
	retryEvery = time.Second
)

// Applier carries out orders. Set doesn't block; a nil order means that its record is gone.
type Applier interface {
	Set(key string, order *application.Order)
	Run(ctx context.Context) error
}

// Config is what a Courier needs. Its functions are called from several goroutines.
type Config struct {
	Cluster string
	// Shelf is nil if the agent doesn't deploy.
	Shelf Shelf
	// Fetch gets the encoded content of a release from a server.
	Fetch func(ctx context.Context, application, digest string) ([]byte, error)
	// Query runs a round of queries. It returns no results if the agent has no Prometheus.
	Query func(context.Context, []*modelpb.ShiftQuery) []*modelpb.QueryResult
	// Write writes a record to the feed of reports. Nil deletes it.
	Write func(key string, value []byte) error
	Log   *slog.Logger
}

// Courier connects an Applier to the servers. Give its methods Content and Report to the Applier.
type Courier struct {
	*contents
	*reports
	cfg     Config
	wanted  atomic.Pointer[intent]
	changed chan struct{}
}

// New returns a Courier that has no orders yet.
func New(cfg Config) *Courier {
	c := &Courier{cfg: cfg, contents: newContents(cfg), reports: newReports(cfg), changed: make(chan struct{}, 1)}
	c.wanted.Store(&intent{})
	return c
}

// Apply applies a batch of the intent. Only one goroutine may call it.
func (c *Courier) Apply(b feed.Batch) {
	c.wanted.Store(c.wanted.Load().after(b, c.cfg.Cluster, c.cfg.Log))
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Run runs the Applier and gives it its orders, until ctx ends.
func (c *Courier) Run(ctx context.Context, applier Applier) error {
	b := &book{shelf: c.cfg.Shelf}
	if b.shelf != nil && !c.load(ctx, b) {
		return nil
	}
	defer c.querying.Wait()
	defer c.downloads.stop()
	group, ctx := errgroup.WithContext(ctx)
	var given [pages]*orders
	deliver := func() {
		wanted := c.wanted.Load()
		c.setWaiting(wanted, b.update(ctx, wanted))
		next := b.inForce()
		c.contents.needed.Store(&next)
		for i := range next {
			if next[i] != given[i] {
				c.give(ctx, applier, given[i].get(), next[i].get())
			}
		}
		given = next
	}
	if !c.wait(ctx, serversWithin) {
		return group.Wait()
	}
	deliver() // first, or the Applier would report its objects as having no order
	group.Go(func() error { return applier.Run(ctx) })
	if b.shelf != nil {
		group.Go(func() error { c.contents.run(ctx); return nil })
	}
	for c.wait(ctx, retryEvery) {
		deliver()
	}
	return group.Wait()
}

// give tells the Applier how the orders of a page have changed.
func (c *Courier) give(ctx context.Context, applier Applier, given, next orders) {
	for key := range given {
		if next[key] == nil {
			c.setQueries(ctx, key, nil)
			applier.Set(key, nil)
		}
	}

	var changed []string
	for key, order := range next {
		c.setQueries(ctx, key, order)
		if !sameWork(order, given[key]) {
			changed = append(changed, key)
		}
	}
	slices.Sort(changed) // an application takes its objects over before the removal of an earlier one with its name
	for _, key := range changed {
		applier.Set(key, next[key])
	}
}

// wait waits a limited time for a change of the intent. It returns false if ctx has ended.
func (c *Courier) wait(ctx context.Context, limit time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-c.changed:
	case <-time.After(limit):
	}
	return ctx.Err() == nil
}

// load reads the Shelf, and tries again until that works. It returns false if ctx has ended.
func (c *Courier) load(ctx context.Context, b *book) bool {
	for {
		values, err := b.shelf.Load(ctx)
		if err == nil {
			b.restore(values, c.cfg.Log)
			c.contents.restore(values)
			return true
		}
		wanted, waiting := c.wanted.Load(), map[string]error{}
		for _, p := range wanted.pages {
			for key := range p.get() {
				waiting[key] = fmt.Errorf("the agent can't read the orders that it has stored in its cluster: %w", err)
			}
		}
		c.setWaiting(wanted, waiting)
		if !backoff.Sleep(ctx, retryEvery) {
			return false
		}
	}
}
