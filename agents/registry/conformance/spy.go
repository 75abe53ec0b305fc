package conformance

import (
	"context"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/agents/internal/mismatch"
	"pentad.dev/pentad/agents/registry"
)

// spy records how a reader uses its clients.
type spy struct {
	mu sync.Mutex
	// connections has the time of the first whole answer of each watch.
	connections []time.Time
	// observer belongs to the last of these watches.
	observer registry.Observer
	// reads counts the calls of Read that have returned, by service.
	reads map[string]int
	// open counts the clients that are not closed.
	open int
}

func (s *spy) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// connectedSince returns the time of the first connection after a moment, or zero.
func (s *spy) connectedSince(moment time.Time) (at time.Time) {
	s.locked(func() {
		if i := slices.IndexFunc(s.connections, moment.Before); i >= 0 {
			at = s.connections[i]
		}
	})
	return at
}

func (s *spy) readsOf(service string) (n int) {
	s.locked(func() { n = s.reads[service] })
	return n
}

func (s *spy) clients() (n int) {
	s.locked(func() { n = s.open })
	return n
}

func (s *spy) lastObserver() (o registry.Observer) {
	s.locked(func() { o = s.observer })
	return o
}

func (s *spy) wrap(client registry.Client) registry.Client {
	s.locked(func() { s.open++ })
	return spiedClient{client, s}
}

type spiedClient struct {
	registry.Client
	spy *spy
}

func (c spiedClient) Watch(ctx context.Context, out registry.Observer) error {
	return c.Client.Watch(ctx, &spiedObserver{Observer: out, spy: c.spy})
}

func (c spiedClient) Read(ctx context.Context, service string) ([]registry.Instance, error) {
	defer c.spy.locked(func() { c.spy.reads[service]++ })
	return c.Client.Read(ctx, service)
}

func (c spiedClient) Survey(ctx context.Context) (string, error) {
	if surveyor, ok := c.Client.(mismatch.Surveyor); ok {
		return surveyor.Survey(ctx)
	}
	return "", nil
}

func (c spiedClient) Close() {
	c.Client.Close()
	c.spy.locked(func() { c.spy.open-- })
}

type spiedObserver struct {
	registry.Observer
	spy       *spy
	connected bool
}

func (o *spiedObserver) Whole(services map[string][]registry.Instance, complete bool) {
	if !o.connected {
		o.connected = true
		o.spy.locked(func() { o.spy.connections, o.spy.observer = append(o.spy.connections, time.Now()), o.Observer })
	}
	o.Observer.Whole(services, complete)
}
