package vm

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
)

// slots limits how many checks run at once, and divides that number among the services: a service may start another check only
// while it has fewer running than the number that could still be started. So there is room for the other services, even if all
// instances of one service hang.
type slots struct {
	log *slog.Logger

	mu      sync.Mutex
	free    int
	running map[string]int
	waiting map[string][]*turn
	// queue has the services with waiting checks. The service that started a check longest ago comes first.
	queue []string
	// short is when the process last had no resource left for a check, such as a file descriptor.
	short time.Time
}

// turn is a waiting check. The lock of slots guards its fields, except start.
type turn struct {
	start          chan struct{}
	begun, givenUp bool
}

func newSlots(most int, log *slog.Logger) *slots {
	return &slots{log: log, free: most, running: map[string]int{}, waiting: map[string][]*turn{}}
}

// take waits until a check of the service may run. Call give when the check has ended. False: ctx ended first.
func (s *slots) take(ctx context.Context, service string) bool {
	t := &turn{start: make(chan struct{})}
	s.mu.Lock()
	if len(s.waiting[service]) == 0 {
		s.queue = append(s.queue, service)
	}
	s.waiting[service] = append(s.waiting[service], t)
	s.next()
	s.mu.Unlock()
	select {
	case <-t.start:
		return true
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t.givenUp = true
	if t.begun {
		s.giveLocked(service)
	}
	return false
}

// give frees the slot of a check that has ended.
func (s *slots) give(service string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.giveLocked(service)
}

func (s *slots) giveLocked(service string) {
	s.free++
	if s.running[service]--; s.running[service] == 0 {
		delete(s.running, service)
	}
	s.next()
}

// next starts the checks that may run now. The caller holds the lock.
func (s *slots) next() {
	for at := 0; at < len(s.queue) && s.free > 0; {
		service := s.queue[at]
		if s.running[service] >= s.free {
			at++
			continue
		}
		all := s.waiting[service]
		t := all[0]
		all[0] = nil
		s.queue = slices.Delete(s.queue, at, at+1)
		if all = all[1:]; len(all) > 0 {
			s.waiting[service] = all
			s.queue = append(s.queue, service)
		} else {
			delete(s.waiting, service)
		}
		if !t.givenUp {
			t.begun = true
			s.free--
			s.running[service]++
			close(t.start)
		}
		at = 0
	}
}

// shortFor is how long checks save resources after a shortage, and the shortest time between two log lines about shortages.
const shortFor = time.Minute

// noteShortage records that a check could not run because this process had no resources left.
func (s *slots) noteShortage(err error) {
	s.mu.Lock()
	news := time.Since(s.short) > shortFor
	s.short = time.Now()
	s.mu.Unlock()
	if news {
		s.log.Warn("health checks are late because this process has no resources left for them; the instances may be fine; "+
			"raise the process's limit of open files (ulimit -n, or LimitNOFILE in its systemd unit)", "error", err)
	}
}

// scarce reports whether there was a shortage recently. Checks then keep no connections open.
func (s *slots) scarce() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.short) <= shortFor
}

// isShortage reports whether a check failed because of a shortage in this process or on its machine, and not because of the
// instance.
func isShortage(err error) bool {
	for _, lack := range []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM, syscall.EADDRNOTAVAIL} {
		if errors.Is(err, lack) {
			return true
		}
	}
	return false
}

// affordable returns how many checks may run at once without using up the process's limit of open files.
func affordable(most int) int {
	limit, _, err := system.OpenFilesLimit()
	if err != nil {
		return most
	}
	return int(max(2, min(uint64(most), limit/4)))
}
