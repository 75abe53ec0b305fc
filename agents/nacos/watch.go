package nacos

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"

	"pentad.dev/pentad/agents/registry"
)

const (
	// pageEvery is the pause after a list of the services, for each of its pages. Nacos 2 doesn't push new services.
	pageEvery = time.Second
	// resyncEvery is the time between two reads of each service. They find the changes that the server didn't push.
	resyncEvery = time.Minute
)

// Watch subscribes to the services at one server.
func (c *client) Watch(ctx context.Context, out registry.Observer) error {
	return c.servers.Watch(ctx, func(address string, started func()) error {
		w := &watch{client: c, out: out, subscriptions: map[string]*subscription{}, first: map[string][]registry.Instance{}}
		s, err := c.connect(ctx, address, w.pushed)
		if err != nil {
			return err
		}
		defer s.close()
		var audits sync.WaitGroup
		defer audits.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if len(c.conn.Spec.Addresses) > 1 {
			audits.Go(func() {
				if err := registry.Guard(func() error { w.audit(ctx, s); return nil }); err != nil {
					s.cancel(err)
				}
			})
		}
		return w.run(ctx, s, started)
	})
}

// watch is the state of one call of Watch.
type watch struct {
	*client

	// lock guards the following fields. The session's goroutine delivers pushes, and other goroutines deliver responses.
	lock          sync.Mutex
	out           registry.Observer
	subscriptions map[string]*subscription
	// first collects the content until every service has answered (rule 9). Otherwise it is nil.
	first map[string][]registry.Instance
}

type subscription struct {
	pushes int
	// filled is true while the service has instances.
	filled bool
	// resyncAt is the time of the next read.
	resyncAt time.Time
}

func (w *watch) run(ctx context.Context, s *session, started func()) error {
	for everComplete := false; ; {
		names, complete, err := w.list(ctx, s)
		if err != nil {
			return err
		}
		if complete && !everComplete {
			everComplete = true
			w.collectAgain()
		}
		if err := w.sync(ctx, s, names, complete); err != nil {
			return err
		}
		w.deliverFirst(names, complete)
		started()
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-w.open.Done():
			return errors.New("the client is closed")
		case <-s.ctx.Done():
			return context.Cause(s.ctx)
		case <-time.After(wait.Jitter(w.conn.Pace.Of(pageEvery*time.Duration(1+len(names)/pageSize)), 0.1)):
		}
	}
}

// collectAgain prepares another whole content. After an incomplete one, the reader still has the services that went before this watch began.
func (w *watch) collectAgain() {
	w.lock.Lock()
	defer w.lock.Unlock()
	w.first = map[string][]registry.Instance{}
	for _, sub := range w.subscriptions {
		sub.resyncAt = time.Time{}
	}
}

func (w *watch) deliverFirst(names map[string]bool, complete bool) {
	w.lock.Lock()
	defer w.lock.Unlock()
	if w.first != nil {
		for name := range names {
			if !w.wanted(name) {
				w.first[name] = nil // the reader shows these names after a typo in import.services
			}
		}
		w.out.Whole(w.first, complete)
		w.first = nil
	}
}

// sync subscribes to new services, reads the services that are due, and ends the subscriptions of the services that are gone.
func (w *watch) sync(ctx context.Context, s *session, names map[string]bool, complete bool) error {
	read, gone := w.plan(names, complete)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for _, name := range read {
		group.Go(registry.Guarded(func() error { return w.subscribe(ctx, s, name) }))
	}
	for _, name := range gone {
		group.Go(registry.Guarded(func() error {
			if _, err := w.naming(ctx, s, "SubscribeServiceRequest", subscribeRequest(name, false)); !hasCode(err, codeInvalid) {
				return err
			}
			return nil
		}))
	}
	return group.Wait()
}

// plan compares the subscriptions with a list of services. The list alone removes nothing: a missing service is read, and is dropped only
// when it has no instances (rule 10).
func (w *watch) plan(names map[string]bool, complete bool) (read, gone []string) {
	w.lock.Lock()
	defer w.lock.Unlock()
	for name := range names {
		if w.subscriptions[name] == nil && w.wanted(name) {
			w.subscriptions[name] = &subscription{}
		}
	}
	now := time.Now()
	for _, name := range slices.Sorted(maps.Keys(w.subscriptions)) {
		switch sub, missing := w.subscriptions[name], complete && !names[name]; {
		case missing && !sub.filled:
			delete(w.subscriptions, name)
			gone = append(gone, name)
		case missing, now.After(sub.resyncAt):
			// The jitter spreads the reads, so that they don't delay the next list for long.
			sub.resyncAt = now.Add(wait.Jitter(w.conn.Pace.Of(resyncEvery)/2, 1))
			read = append(read, name)
		}
	}
	return read, gone
}

func (w *watch) wanted(name string) bool {
	imported := w.conn.Spec.Import
	return imported == nil || len(imported.Services) == 0 || registry.Match(imported.Services, name)
}

func subscribeRequest(name string, subscribe bool) object {
	return object{"serviceName": name, "clusters": "", "subscribe": subscribe}
}

// subscribe subscribes to a service, which is harmless if the session has the subscription already, and reports the response.
func (w *watch) subscribe(ctx context.Context, s *session, name string) error {
	w.lock.Lock()
	sub := w.subscriptions[name]
	pushes := sub.pushes
	w.lock.Unlock()

	instances, err := w.instancesOf(w.naming(ctx, s, "SubscribeServiceRequest", subscribeRequest(name, true)))
	if err != nil {
		return err
	}
	w.lock.Lock()
	defer w.lock.Unlock()
	// A push that arrived meanwhile may be newer than the response. If it is older, another push follows.
	if sub.pushes == pushes {
		w.deliver(name, sub, instances)
	}
	return nil
}

func (w *watch) pushed(m *message) error {
	instances, err := m.instances(w.faults)
	if err != nil {
		return err
	}
	name := m.ServiceInfo.Name
	w.lock.Lock()
	defer w.lock.Unlock()
	if sub := w.subscriptions[name]; sub != nil {
		sub.pushes++
		w.deliver(name, sub, instances)
	}
	return nil
}

// deliver reports the instances of a service. The caller holds the lock.
func (w *watch) deliver(name string, sub *subscription, instances []registry.Instance) {
	instances = w.oneProtocol(instances)
	filled := len(instances) > 0
	switch {
	case w.first == nil && (filled || sub.filled):
		w.out.Service(name, instances)
	case filled:
		w.first[name] = instances
	default:
		delete(w.first, name)
	}
	sub.filled = filled
}
