// Package remote chooses among the equal servers of a registry, and sends HTTP requests to them.
package remote

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/agents/source"
)

// avoidFor is how long a server is tried last after it has failed.
const avoidFor = 30 * time.Second

// Servers decides in which order a client tries its servers. Any goroutine may use it.
type Servers struct {
	addresses []string

	mu      sync.Mutex
	failed  map[string]time.Time
	watched string
}

// NewServers returns the servers of a registry. It needs at least one address.
func NewServers(addresses []string) *Servers {
	return &Servers{addresses: addresses, failed: map[string]time.Time{}}
}

// Try calls request with one server after another, while its error wraps source.ErrLost. It prefers the servers that are not being watched,
// so that the answer is a second opinion (rule 12).
func (s *Servers) Try(ctx context.Context, request func(address string) error) error {
	var err error
	for _, address := range s.order() {
		if err = request(address); !errors.Is(err, source.ErrLost) || ctx.Err() != nil {
			break
		}
		s.fail(address)
	}
	return err
}

// Watch runs watch with one server. It tries the next server only if watch has not called started, because a watch that has delivered
// content must return to its caller. After any error, the next call begins with another server.
func (s *Servers) Watch(ctx context.Context, watch func(address string, started func()) error) error {
	var err error
	for _, address := range s.order() {
		started := false
		s.setWatched(address)
		err = watch(address, func() { started = true })
		s.setWatched("")
		if ctx.Err() != nil {
			return ctx.Err()
		}
		s.fail(address)
		if started || !errors.Is(err, source.ErrLost) {
			break
		}
	}
	return err
}

// order returns the working servers, then the watched one, and then those that failed recently, with the latest failure last.
func (s *Servers) order() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	limit := time.Now().Add(-avoidFor)
	rank := func(address string) time.Time {
		switch failed := s.failed[address]; {
		case address == s.watched:
			return limit
		case failed.After(limit):
			return failed
		}
		return time.Time{}
	}
	return slices.SortedStableFunc(slices.Values(s.addresses), func(a, b string) int { return rank(a).Compare(rank(b)) })
}

func (s *Servers) fail(address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed[address] = time.Now()
}

func (s *Servers) setWatched(address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watched = address
}
