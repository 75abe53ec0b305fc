package httpapi

import (
	"fmt"
	"sync"

	"pentad.dev/pentad/agents/instances"
	"pentad.dev/pentad/agents/mirror"
)

// waiters are the lookups that wait for a change of a service. A change wakes only the lookups of that service.
type waiters struct {
	mu        sync.Mutex
	byService map[string]map[chan struct{}]struct{}
	byCaller  map[instances.Caller]int
	all       int
}

// add returns a channel that receives after each change of a service, until remove is called.
func (w *waiters) add(caller instances.Caller, service string) (changed <-chan struct{}, remove func(), err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byCaller[caller] >= maxWaitersPerCaller || w.all >= maxWaiters {
		return nil, nil, fmt.Errorf("%d lookups of %s and %d in all are waiting, and the limits are %d and %d: ask without wait, or try again later",
			w.byCaller[caller], caller, w.all, maxWaitersPerCaller, maxWaiters)
	}
	c := make(chan struct{}, 1)
	if w.byService[service] == nil {
		w.byService[service] = map[chan struct{}]struct{}{}
	}
	w.byService[service][c] = struct{}{}
	w.byCaller[caller]++
	w.all++
	return c, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if delete(w.byService[service], c); len(w.byService[service]) == 0 {
			delete(w.byService, service)
		}
		if w.byCaller[caller]--; w.byCaller[caller] == 0 {
			delete(w.byCaller, caller)
		}
		w.all--
	}, nil
}

// wake wakes the lookups that an Update concerns.
func (w *waiters) wake(u mirror.Update) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if u.Whole {
		for service := range w.byService {
			w.wakeService(service)
		}
		return
	}
	for service := range u.Services {
		w.wakeService(service)
	}
}

func (w *waiters) wakeService(service string) {
	for c := range w.byService[service] {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

func (w *waiters) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all
}
