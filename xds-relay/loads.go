package relay

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/load"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/xds-relay/lrs"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

const (
	// connectWithin is how long data planes need to find a relay that has started.
	connectWithin = 2 * time.Second
	// behindPercent is the share of data planes that may lack a revision that counts as in force. One that hangs must not stop a ramp.
	behindPercent = 10
	// earlyEvery is how often the servers get the totals of a load test's services, so that its checks see failures at once.
	earlyEvery = 250 * time.Millisecond
)

// loads takes the load reports of data planes, and publishes their sums to the servers.
type loads struct {
	server    *lrs.Server
	writer    *load.Writer
	publisher *feed.Publisher
	pipeline  *pipeline
	xds       *serve.Server
	log       *slog.Logger

	// Only write uses the fields below.
	status load.Status
	// serving is the time of the first status.
	serving time.Time
	// awaited is a rendered revision that data planes may still lack. The streams had its changes at flushed.
	awaited uint64
	flushed time.Time
}

func (c *Config) loadInterval() time.Duration {
	if c.LoadInterval == nil {
		return lrs.DefaultInterval
	}
	return c.LoadInterval.Duration
}

func (r *Relay) openLoads(metrics process.Metrics) error {
	set, err := feed.OpenSet("", feed.Options{Log: r.log})
	if err != nil {
		return err
	}
	l := &loads{pipeline: r.pipeline, xds: r.xds, log: r.log, status: load.Status{Center: r.config.Center}}
	l.writer = load.NewWriter(set.Log(load.FeedID(r.identity.ID().Name, rand.Uint32())), r.config.loadInterval())
	if l.server, err = lrs.New(lrs.Config{
		Interval: r.config.loadInterval(), Resolve: l.resolve, Track: l.track, Add: l.writer.Add, Metrics: metrics,
		Urgent: func() bool { return len(l.tested()) > 0 },
		Identity: func(ctx context.Context) (string, error) {
			caller, err := identity.Caller(ctx)
			return caller.String(), err
		},
	}); err != nil {
		return err
	}
	servers := r.servers(process.Spread)
	for i := range servers {
		servers[i].Service = load.Service
	}
	l.publisher, err = feed.NewPublisher(feed.PublisherConfig{
		Set: set, One: servers, Heartbeat: load.Heartbeat, Dialer: r.cut.Dialer(), Log: r.log.With("feed", "load"),
		OnAhead: func(feed.ID, feed.Position) {}, // the next Write begins a new incarnation
	})
	r.loads = l
	return err
}

// resolve implements lrs.Resolver. It accepts only names in the catalog, so a data plane can't fill the relay's memory.
func (l *loads) resolve(cluster, center string) (service string, to load.Target, ok bool) {
	if !l.pipeline.reports.Load() {
		return "", to, false
	}
	l.pipeline.catalog.Read(func(c *catalog.Catalog) {
		var called render.Called
		if called, ok = render.CalledBy(cluster, c); !ok {
			return
		}
		service, to = called.Service.Name, load.Target{Center: strings.Clone(center), Unit: called.Unit, Marked: called.Marked}
		if center == "" {
			to.Importance = called.Importance
		} else {
			_, ok = c.Region(center)
		}
	})
	return service, to, ok
}

// track implements lrs.Config.Track. It accepts only the declared clusters of the center.
func (l *loads) track(center, subZone string) (track load.Track) {
	if !l.pipeline.tracks.Load() {
		return track
	}
	cluster, canary := render.TrackOf(subZone)
	l.pipeline.catalog.Read(func(c *catalog.Catalog) {
		if in, ok := c.Center(cluster); ok && in == center {
			track = load.Track{Cluster: strings.Clone(cluster), Canary: canary}
		}
	})
	return track
}

// run publishes the relay's load feed until ctx ends. It begins when the relay serves, and the estate's level allows it.
func (l *loads) run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for {
		if l.pipeline.reports.Load() && l.pipeline.catalog.Ready() == nil {
			if l.serving.IsZero() {
				l.serving = time.Now()
				group.Go(func() error { return l.publisher.Run(ctx) })
			}
			l.write()
		}
		next := l.writer.Next()
		if l.serving.IsZero() { // data planes must not report for long to a relay that the servers don't know
			next = min(next, time.Second)
		}
		if !l.wait(ctx, time.Now().Add(next)) {
			return group.Wait()
		}
	}
}

// tested returns the services of the load test that prepares or runs.
func (l *loads) tested() []string { return l.pipeline.latest.Load().GetLoadTest().GetServices() }

// wait waits until a time, and meanwhile writes the totals of tested services. It returns false if ctx has ended.
func (l *loads) wait(ctx context.Context, until time.Time) bool {
	for !l.serving.IsZero() && len(l.tested()) > 0 && time.Until(until) > earlyEvery && backoff.Sleep(ctx, earlyEvery) {
		l.logFailure(l.writer.WriteEarly(l.status, l.tested()))
	}
	return backoff.Sleep(ctx, time.Until(until))
}

func (l *loads) write() {
	if l.awaited == l.status.Revision {
		l.awaited = l.pipeline.rendered()
		l.flushed = l.xds.Flush()
	}
	census := l.xds.Census(l.flushed)
	if 100*census.Behind <= behindPercent*len(census.DataPlanes) {
		l.status.Revision = l.awaited
	}
	l.count(census.DataPlanes, l.server.Reporters())
	l.status.Starting = time.Since(l.serving) < connectWithin
	l.logFailure(l.writer.Write(l.status))
}

func (l *loads) logFailure(err error) {
	if err != nil {
		l.log.Error("can't write the load feed, so the servers keep older figures", "error", err)
	}
}

// count writes into the status which data planes should report, and which do. It changes reporting.
func (l *loads) count(served map[serve.DataPlane]string, reporting map[[2]string]bool) {
	unmatched := &load.Unmatched{}
	l.status.DataPlanes, l.status.Reporting, l.status.Unmatched = 0, len(reporting), unmatched
	name := func(key [2]string) string { return key[1] + " (" + key[0] + ")" }
	for plane, view := range served {
		if strings.HasPrefix(view, render.ClassNetworkGateway.String()) { // its callers report its calls
			continue
		}
		l.status.DataPlanes++
		key := [2]string{plane.Identity, plane.Node}
		if !reporting[key] {
			unmatched.Served = append(unmatched.Served, name(key))
		}
		delete(reporting, key)
	}
	for key := range reporting {
		unmatched.Reporting = append(unmatched.Reporting, name(key))
	}
}
