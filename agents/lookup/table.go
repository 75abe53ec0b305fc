package lookup

import (
	"strings"
	"sync"

	"pentad.dev/pentad/agents/mirror"
	"pentad.dev/pentad/federation/catalog"
)

// Table holds an answer of type T for each service. It computes the answer when the first caller asks for it, and again after the service
// has changed. So services that no caller asks for cost almost nothing. Any goroutine may call its methods.
//
// A Table leaves out services that are bound to units, because their callers need routes that know the shards.
type Table[T any] struct {
	compute func(*catalog.Service) T

	mu      sync.RWMutex
	state   mirror.State
	answers map[string]func() T
	// below counts the services whose names end in a dot and this name.
	below map[string]int
}

// NewTable returns a Table in the state NotReady.
func NewTable[T any](compute func(*catalog.Service) T) *Table[T] {
	return &Table[T]{compute: compute, state: mirror.NotReady, answers: map[string]func() T{}, below: map[string]int{}}
}

// Apply takes an Update of a Watch.
func (t *Table[T]) Apply(u mirror.Update) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.state = u.State; u.Whole {
		clear(t.answers)
		clear(t.below)
	}
	for name, s := range u.Services {
		if t.answers[name] != nil {
			delete(t.answers, name)
			t.count(name, -1)
		}
		if s != nil && s.Units == nil {
			t.answers[name] = sync.OnceValue(func() T { return t.compute(s) })
			t.count(name, 1)
		}
	}
}

func (t *Table[T]) count(name string, change int) {
	for _, parent, ok := strings.Cut(name, "."); ok; _, parent, ok = strings.Cut(parent, ".") {
		if t.below[parent] += change; t.below[parent] == 0 {
			delete(t.below, parent)
		}
	}
}

// Get returns the answer for a service, or false if the Table lacks the service.
func (t *Table[T]) Get(name string) (answer T, ok bool) {
	t.mu.RLock()
	get := t.answers[name]
	t.mu.RUnlock()
	if get == nil {
		return answer, false
	}
	return get(), true
}

// HasBelow reports whether the name of any service ends in a dot and this name. That is so for a namespace with services.
func (t *Table[T]) HasBelow(name string) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.below[name] > 0
}

// State returns the state of the last Update.
func (t *Table[T]) State() mirror.State {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.state
}
