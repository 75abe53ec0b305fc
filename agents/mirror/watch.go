package mirror

import (
	"context"
	"maps"

	"pentad.dev/pentad/federation/catalog"
	"pentad.dev/pentad/federation/discovery"
)

// Update says what has changed since the last Update of a Watch.
type Update struct {
	// Whole is true for the first Update. Services then has every service.
	Whole bool
	// Services holds the present form of each service that changed, by name. It is nil for a service that is gone. The map belongs to the
	// receiver; the services are shared and immutable. The map is empty if only the state changed.
	Services map[string]*catalog.Service
	// State is the state at the moment when Services was read: LastKnownGood or Fresh.
	State State
}

// Watch is one part's place in the changes of the catalog. It stores only the names of changed services. So a slow part delays no other,
// and skips the forms that a service had in between.
type Watch struct {
	mirror *Mirror
	wake   chan struct{}

	// The Mirror's lock guards the following fields.
	whole   bool
	changed map[string]struct{}
	state   State // as of the last Update
}

// Watch returns a new Watch, and makes the Mirror follow the servers if it doesn't yet. The caller must close the Watch.
func (m *Mirror) Watch() *Watch {
	w := &Watch{mirror: m, wake: make(chan struct{}, 1), whole: true}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watches[w] = struct{}{}
	signal(w.wake)
	signal(m.demand)
	return w
}

// Follow calls take first with the whole catalog, once there is one, and then with each change. It returns when ctx ends.
func (m *Mirror) Follow(ctx context.Context, take func(Update)) {
	w := m.Watch()
	defer w.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.C():
		}
		if u, ok := w.Next(); ok {
			take(u)
		}
	}
}

// C returns a channel that receives when Next may have an Update.
func (w *Watch) C() <-chan struct{} { return w.wake }

// Next returns what has changed. It returns false if nothing has, or the state is NotReady. It never blocks.
func (w *Watch) Next() (Update, bool) {
	m := w.mirror
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state == NotReady || !w.whole && len(w.changed) == 0 && w.state == m.state {
		return Update{}, false
	}
	u := Update{Whole: w.whole, State: m.state}
	if w.whole {
		u.Services = maps.Clone(m.services)
	} else {
		u.Services = make(map[string]*catalog.Service, len(w.changed))
		for name := range w.changed {
			u.Services[name] = m.services[name]
		}
	}
	w.whole, w.changed, w.state = false, map[string]struct{}{}, m.state
	return u, true
}

// note records a step of the catalog. The caller holds the Mirror's lock.
func (w *Watch) note(u discovery.Update) {
	if w.whole = w.whole || u.First; !w.whole {
		for _, name := range u.Changed {
			w.changed[name] = struct{}{}
		}
	}
	if u.First || len(u.Changed) > 0 {
		signal(w.wake)
	}
}

// Close ends the Watch. The Mirror becomes idle some time after its last Watch is closed.
func (w *Watch) Close() {
	w.mirror.mu.Lock()
	defer w.mirror.mu.Unlock()
	delete(w.mirror.watches, w)
}
