// Package ports finds what the clusters of an estate declare in conflict: ports of services, and pod ranges.
package ports

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
)

const (
	// comparesPorts is how often the ports of changed exports are compared.
	comparesPorts = time.Second
	// mostConflicts is how many conflicts of one cluster are listed.
	mostConflicts = 10
)

// Conflicts finds services whose ports are declared differently by several clusters, and pod ranges that overlap. It reads
// exports, not endpoints.
type Conflicts struct {
	feeds *feed.Set

	mu      sync.Mutex
	catalog *catalog.Catalog
	cursors map[feed.ID]*feed.Cursor
	// exports has the exports of each service, and names has the services of each feed.
	exports map[string][]exportedPorts
	names   map[feed.ID]map[string]struct{}
	// of has the conflicts of each service that has any.
	of map[string][]catalog.Conflict
}

// New registers the metric of the conflicts. Run finds them.
func New(feeds *feed.Set, metrics prometheus.Registerer) *Conflicts {
	p := &Conflicts{
		feeds: feeds, catalog: catalog.New(), cursors: map[feed.ID]*feed.Cursor{}, of: map[string][]catalog.Conflict{},
		exports: map[string][]exportedPorts{}, names: map[feed.ID]map[string]struct{}{},
	}
	metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "pentad_server_services_in_conflict", Help: "Services whose ports clusters declare differently.",
	}, func() float64 {
		p.mu.Lock()
		defer p.mu.Unlock()
		return float64(len(p.of))
	}))
	return p
}

// Run follows the feeds until ctx ends.
func (p *Conflicts) Run(ctx context.Context) error {
	watch := p.feeds.Watch()
	defer watch.Close()
	look := time.NewTicker(comparesPorts)
	defer look.Stop()
	for {
		p.Read(watch.Changed())
		select {
		case <-ctx.Done():
			p.mu.Lock()
			defer p.mu.Unlock()
			for _, cursor := range p.cursors {
				cursor.Close()
			}
			return nil
		case <-look.C:
		}
	}
}

// Read applies the new batches of these feeds.
func (p *Conflicts) Read(ids []feed.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		cursor := p.cursors[id]
		if cursor == nil {
			log, ok := p.feeds.Get(id)
			if !ok {
				continue
			}
			cursor = log.Cursor(feed.Position{})
			p.cursors[id] = cursor
		}
		for batch, ok := cursor.Next(); ok; batch, ok = cursor.Next() {
			p.apply(id, batch)
		}
	}
}

// Overlaps lists, for each cluster, the pod ranges that others in its network use too.
func (p *Conflicts) Overlaps() map[string][]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.catalog.Overlaps()
}

// ByCluster lists, for each cluster, the ports that other clusters declare differently.
func (p *Conflicts) ByCluster() map[string][]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all, more := map[string][]string{}, map[string]int{}
	for _, service := range slices.Sorted(maps.Keys(p.of)) {
		for _, c := range p.of[service] {
			if len(all[c.Cluster]) == mostConflicts {
				more[c.Cluster]++
				continue
			}
			all[c.Cluster] = append(all[c.Cluster], "service "+service+": "+c.String())
		}
	}
	for cluster, n := range more {
		all[cluster] = append(all[cluster], fmt.Sprintf("%d more ports", n))
	}
	return all
}
