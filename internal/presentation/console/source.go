package console

import (
	"context"
	"errors"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/internal/control/overview"
	"pentad.dev/pentad/process/backoff"
)

const (
	// idleAfter is how long a read goes on after its last use. Its value stays, for the time when no server answers.
	idleAfter = 15 * time.Second
	// maxEntries limits the values that are kept.
	maxEntries = 256
)

// pace has the intervals of a console. Tests change them.
type pace struct {
	// poll is the longest time between two reads of a measurement, and tick the shortest time between two renders or two attempts to read.
	poll, tick time.Duration
	// status limits the wait for a server's status, and page the wait of a page for all its first values.
	status, page time.Duration
	// old is the age from which data is shown as old.
	old time.Duration
}

// after returns the time between two reads of a measurement. A quick one is read up to four times as often, so that its changes show sooner,
// as long as that keeps the server busy for at most 1% of the time.
func (p pace) after(took time.Duration) time.Duration { return min(max(100*took, p.poll/4), p.poll) }

var errNoAnswer = errors.New("no server has answered yet")

// source shares the reads of one user among all pages. Each read runs in the background, so a server that hangs blocks no page.
type source struct {
	api     *client.Client
	pace    pace
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	entries map[string]*entry
	servers servers
}

// entry is one shared read. source.mu guards its fields.
type entry struct {
	result
	used time.Time
	// first is nil while the read is idle. It is closed once the read has a result.
	first chan struct{}
	// again asks for the next read now.
	again chan struct{}
}

// result is the last answer to a read.
type result struct {
	value any
	// err is the error of the last attempt. value may still have an earlier answer.
	err error
	// at is when value was last known to be current, and changed is when the result was set.
	at, changed time.Time
	// watched says that a watch keeps value current for as long as the chosen server answers.
	watched bool
}

// reader reads from one server, and publishes one result or many.
type reader func(ctx context.Context, c *client.Client, publish func(result))

func newSource(api *client.Client) *source {
	s := &source{api: api, entries: map[string]*entry{}}
	s.pace = pace{poll: 2 * time.Second, tick: 200 * time.Millisecond, status: 2 * time.Second, page: 3 * time.Second, old: 5 * time.Second}
	s.ctx, s.stop = context.WithCancel(context.Background())
	s.servers.term, s.servers.endTerm = context.WithCancel(s.ctx)
	s.servers.contact = contact{statuses: make([]*overview.Status, api.Servers()), lost: true, err: errNoAnswer}
	return s
}

func (s *source) close() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.running.Wait()
}

// use returns the entry of a key with its result. If the read was idle, use starts it, and waits for it until the deadline.
func (s *source) use(key string, every time.Duration, deadline time.Time, r reader) (*entry, result) {
	s.mu.Lock()
	e := s.entries[key]
	if e == nil {
		s.makeRoom()
		e = &entry{result: result{err: errNoAnswer}, again: make(chan struct{}, 1)}
		s.entries[key] = e
	}
	e.used = time.Now()
	if e.first == nil && s.ctx.Err() == nil {
		first := make(chan struct{})
		e.first = first
		s.running.Go(func() { s.keepReading(e, every, r, sync.OnceFunc(func() { close(first) })) })
	}
	first := e.first
	s.mu.Unlock()

	s.await(first, deadline)
	s.mu.Lock()
	defer s.mu.Unlock()
	return e, e.result
}

func (s *source) await(done <-chan struct{}, deadline time.Time) {
	select {
	case <-done:
	case <-s.ctx.Done():
	case <-time.After(time.Until(deadline)):
	}
}

// makeRoom drops the entry that was unused for the longest time, if there are too many.
func (s *source) makeRoom() {
	if len(s.entries) < maxEntries {
		return
	}
	oldest := ""
	for key, e := range s.entries {
		if oldest == "" || e.used.Before(s.entries[oldest].used) {
			oldest = key
		}
	}
	delete(s.entries, oldest)
}

// keepReading repeats a read until it is idle. It begins anew when another server is chosen.
func (s *source) keepReading(e *entry, every time.Duration, r reader, answered func()) {
	for {
		s.mu.Lock()
		if time.Since(e.used) > idleAfter || s.ctx.Err() != nil {
			e.first = nil
			s.mu.Unlock()
			return
		}
		term, api := s.servers.term, s.api.Only(s.servers.chosen)
		s.mu.Unlock()

		began, pause := time.Now(), every
		r(term, api, func(next result) {
			s.mu.Lock()
			defer s.mu.Unlock()
			if term.Err() != nil {
				return
			}
			if every == s.pace.poll && !next.watched {
				pause = s.pace.after(time.Since(began))
			}
			if next.err != nil {
				pause = s.pace.poll
				if !isRefusal(next.err) {
					next.value, next.at = e.value, e.at
				}
			}
			next.changed = time.Now()
			e.result = next
			answered()
		})
		s.mu.Lock()
		e.watched = false
		s.mu.Unlock()

		backoff.Sleep(term, s.pace.tick)
		select {
		case <-term.Done():
		case <-e.again:
		case <-time.After(pause - time.Since(began)):
		}
	}
}

// isRefusal reports whether a server has answered that the request is wrong or not allowed. Such an answer replaces an earlier value.
func isRefusal(err error) bool {
	return apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || apierrors.IsBadRequest(err) ||
		apierrors.IsInvalid(err)
}

// changedSince reports whether one of the entries has a result from after t.
func (s *source) changedSince(entries []*entry, t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range entries {
		if e.changed.After(t) {
			return true
		}
	}
	return false
}
