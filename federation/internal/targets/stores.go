package targets

import (
	"slices"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/catalog"
)

// RecoveryTime is how long instances may need to pass their health checks after their store has opened. It allows for two probes at
// Kubernetes' default period of 10 s.
const RecoveryTime = 20 * time.Second

// storeFailure is the last time at which a store of a unit was closed, dead or unknown, or opened at another primary.
type storeFailure struct {
	store string
	at    time.Time
	// moved says that the store was first seen open at another primary then.
	moved bool
}

// blame records whether a cell's failing health checks say anything about its instances. Many health checks query the database, and
// then fail in all cells of a unit while its store takes no writes.
type blame struct {
	// unexplained is since when the checks have failed although the store works, or zero.
	unexplained time.Time
	// onInstances is set once that has lasted for RecoveryTime. A later failure of the store doesn't clear it, but a new primary does.
	onInstances bool
}

// noteStores fills c.failures and c.primaries. failing names the stores that have an outage.
func (c *Cells) noteStores(before Cells, declared v1alpha1.Lookup, failing []string) {
	c.failures = map[string]storeFailure{}
	c.primaries = map[string]string{}

	for u := range declared.Unitizations() {
		for _, unit := range u.Spec.Units {
			if last := before.failures[unit.Name]; unit.HasStore(last.store) && c.at.Sub(last.at) < RecoveryTime {
				c.failures[unit.Name] = last
			}

			for _, name := range unit.AllStores() {
				if store, ok := declared.Store(name); ok {
					c.noteStore(unit.Name, store, before.primaries[name], slices.Contains(failing, name))
				}
			}
		}
	}
}

// noteStore records the primary of one store of a unit, and its failure if it has one. was is its previous primary.
func (c *Cells) noteStore(unit string, store *v1alpha1.Store, was string, failing bool) {
	open := store.Status.State == v1alpha1.StoreOpen
	c.primaries[store.Name] = was
	if open {
		c.primaries[store.Name] = store.Status.Primary
	}

	// A move is seen only once, so the failure of another store must not hide it.
	if noted := c.failures[unit]; noted.moved && noted.at.Equal(c.at) && noted.store != store.Name {
		return
	}

	moved := was != "" && was != c.primaries[store.Name]
	if !open || moved || failing {
		c.failures[unit] = storeFailure{store: store.Name, at: c.at, moved: moved}
	}
}

// assignBlame updates the blame of a service's cells, whose instances must have been counted.
func (c *Cells) assignBlame(s *catalog.Service) {
	// An instance that stays ready shows that the checks of its unit pass without the store.
	passing := map[string]bool{}
	for _, of := range s.Units.Cells {
		if c.cells[Target{of.Name, s.Name}].ready > 0 {
			passing[of.Unit] = true
		}
	}

	for _, of := range s.Units.Cells {
		target := Target{of.Name, s.Name}
		state := c.cells[target]
		failure := c.failures[of.Unit]
		storeFails := failure.at.Equal(c.at)

		switch {
		case !state.unhealthy():
			state.blame = blame{}
		case storeFails && failure.moved: // the cell may only have been cut off from the old primary
			state.blame = blame{}
		case storeFails && !passing[of.Unit]:
			state.blame.unexplained = time.Time{}
		case state.blame.unexplained.IsZero():
			state.blame.unexplained = c.at
		case c.at.Sub(state.blame.unexplained) >= RecoveryTime:
			state.blame.onInstances = true
		}

		c.cells[target] = state
	}
}

// unhealthy reports whether current reports list instances, and all of them fail their health checks.
func (n instances) unhealthy() bool { return n.ready == 0 && n.listed > n.silent }

// AwaitedStore returns the store whose failure may be the only reason why a target has no ready instance. It returns an empty string if
// the target is ready, or if its instances are missing, silent, or have failed while the present primary worked.
func (c Cells) AwaitedStore(t Target) string {
	state := c.cells[t]
	if !state.unhealthy() || state.blame.onInstances {
		return ""
	}

	return c.failures[state.of.Unit].store
}

// storeRemedy is the Remedy of a target that awaits its store.
func (c Cells) storeRemedy(t Target) string {
	failure := c.failures[c.cells[t].of.Unit]
	if failure.at.Equal(c.at) && !failure.moved {
		return "the health checks may only fail because store " + failure.store +
			" is closed or down: see `pentad store show " + failure.store + "`"
	}

	return "store " + failure.store + " has just opened, and the health checks may need " + RecoveryTime.String() + " to pass: try again then"
}
