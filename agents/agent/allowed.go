package agent

import (
	"slices"
	"sync"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/feed"
)

// allowance is what the cluster may publish, as its Cluster object says, and what the agent publishes beyond that.
type allowance struct {
	mu sync.Mutex
	// bounds are nil while the cluster is not declared.
	bounds *catalog.Bounds
	// refused is what servers and relays leave out.
	refused []string
}

// heedAllowance takes the record of the agent's own Cluster; without a value it is not declared.
func (a *Agent) heedAllowance(r *feed.Record) {
	var bounds *catalog.Bounds
	if r.Value != nil {
		cluster, err := intent.DecodeCluster(r)
		if err == nil {
			bounds, err = catalog.NewBounds(cluster)
		}
		if err != nil {
			a.cfg.Log.Error("what this cluster may publish cannot be read", "cluster", a.cfg.Cluster, "error", err)
			return
		}
	}
	a.allowed.mu.Lock()
	defer a.allowed.mu.Unlock()
	a.allowed.bounds = bounds
}

// checkAllowed says in the log when servers and relays begin to leave out other endpoints than before. They decide themselves: this is
// for people who look here first.
func (a *Agent) checkAllowed() {
	a.allowed.mu.Lock()
	defer a.allowed.mu.Unlock()
	var refused []string
	if a.allowed.bounds != nil {
		refused = a.allowed.bounds.Refused(a.published).Messages()
	}
	if slices.Equal(refused, a.allowed.refused) {
		return
	}
	if a.allowed.refused = refused; len(refused) == 0 {
		a.cfg.Log.Info("servers and relays use all that this cluster publishes", "cluster", a.cfg.Cluster)
		return
	}
	a.cfg.Log.Warn("servers and relays leave out what this cluster may not publish", "cluster", a.cfg.Cluster, "refused", refused,
		"remedy", "add it to spec.allow of the Cluster, or export it no longer")
}

// published yields the records of all sources.
func (a *Agent) published(yield func(*feed.Record) bool) {
	for _, r := range a.allSources() {
		for record := range r.writer.log.All() {
			if !yield(record) {
				return
			}
		}
	}
}

// refused is what checkAllowed found last.
func (a *Agent) refused() []string {
	a.allowed.mu.Lock()
	defer a.allowed.mu.Unlock()
	return a.allowed.refused
}
