package intent

import (
	"context"
	"fmt"
	"math"
	"sort"
	"time"
)

// maxBatch is the largest number of events that one call of Next returns.
const maxBatch = 64

// maxHistoryBytes limits the JSON of the replaced and deleted objects that the history of one kind keeps in memory.
const maxHistoryBytes = 16 << 20

// history holds the latest changes of one kind. Each kind has its own limit, so that frequent changes of one kind
// don't end the watches of another.
type history struct {
	keep int
	// bytes is the size of the previous objects of all events.
	bytes int
	// base holds the objects before the first event, and compacted is its revision. The trees of a history contain only its kind. Otherwise a
	// kind that seldom changes would keep old versions of all other objects in memory.
	base      tree[*Object]
	compacted uint64
	events    []Event
	// first is the number of events[0], counted since the process started. So the position of a cursor stays valid
	// when old events are dropped.
	first uint64
	// wake is closed at the next event.
	wake chan struct{}
}

func newHistory(keep int, revision uint64) *history {
	return &history{keep: keep, compacted: revision, wake: make(chan struct{})}
}

func (h *history) add(e Event) {
	before, _ := h.at(math.MaxUint64)
	if k := key(e.Kind, e.Name); e.Deleted() {
		e.after = before.without(k)
	} else {
		e.after, _, _ = before.with(k, e.Object)
	}
	h.events, h.bytes = append(h.events, e), h.bytes+e.Prev.size()
	if h.bytes > maxHistoryBytes {
		n := 0
		for left := h.bytes; left > maxHistoryBytes*3/4; n++ {
			left -= h.events[n].Prev.size()
		}
		h.drop(n)
	}
	if len(h.events) > h.keep+h.keep/4 { // in batches, because dropping copies the rest
		h.drop(len(h.events) - h.keep)
	}
	h.notify()
}

func (h *history) notify() {
	close(h.wake)
	h.wake = make(chan struct{})
}

// drop forgets the n oldest events. It copies the slice, because readers may still hold the old one.
func (h *history) drop(n int) {
	if n <= 0 {
		return
	}
	for _, e := range h.events[:n] {
		h.bytes -= e.Prev.size()
	}
	last := h.events[n-1]
	h.compacted, h.base = last.Revision, last.after
	h.events = append(make([]Event, 0, len(h.events)), h.events[n:]...)
	h.first += uint64(n)
}

// reset forgets all events, and starts again from the objects of its kind.
func (h *history) reset(kind string, all objects, revision uint64) {
	h.first += uint64(len(h.events))
	h.events, h.base, h.compacted, h.bytes = nil, tree[*Object]{}, revision, 0
	all.scan(kind, "", func(o *Object) bool {
		h.base, _, _ = h.base.with(key(kind, o.Name), o)
		return true
	})
	h.notify()
}

// after returns the number of events up to a revision.
func (h *history) after(revision uint64) int {
	return sort.Search(len(h.events), func(i int) bool { return h.events[i].Revision > revision })
}

func (h *history) at(revision uint64) (tree[*Object], bool) {
	if revision < h.compacted {
		return tree[*Object]{}, false
	}
	if n := h.after(revision); n > 0 {
		return h.events[n-1].after, true
	}
	return h.base, true
}

func (f *FSM) history(kind string) (*history, error) {
	h, ok := f.histories[kind]
	if !ok {
		return nil, fmt.Errorf("kind %q: must be one of %q", kind, f.kinds())
	}
	return h, nil
}

// Compacted returns the newest revision of a kind whose changes are forgotten. A watch or an exact list below it
// fails with ErrCompacted. Compacted returns 0 for an unknown kind.
func (f *FSM) Compacted(kind string) uint64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if h, ok := f.histories[kind]; ok {
		return h.compacted
	}
	return 0
}

// Compact forgets the history of all kinds up to a revision, on this replica only.
func (f *FSM) Compact(revision uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.compact(min(revision, f.state.revision))
}

func (f *FSM) compact(revision uint64) {
	for _, h := range f.histories {
		h.drop(h.after(revision))
		h.compacted = max(h.compacted, revision)
	}
}

// Cursor reads the changes of one kind in order, each exactly once. It never delays the FSM: a reader that is too
// slow gets ErrCompacted. Only one goroutine may use a cursor. It needn't be closed.
type Cursor struct {
	f       *FSM
	h       *history
	next    uint64 // the number of the next event
	after   uint64
	restore uint64
}

// Watch returns a cursor on the changes of a kind after a revision. If this replica hasn't reached that revision yet,
// the cursor waits for it.
func (f *FSM) Watch(kind string, revision uint64) (*Cursor, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	h, err := f.history(kind)
	if err != nil {
		return nil, err
	}
	if revision < h.compacted {
		return nil, ErrCompacted
	}
	return &Cursor{f: f, h: h, next: h.first + uint64(h.after(revision)), after: revision, restore: f.restores}, nil
}

// Next waits for changes. It returns them with the revision up to which the reader has now seen every change of the
// kind. If tick fires first, Next returns that revision without changes; a nil tick never fires. An ErrCompacted is
// permanent. Next also returns when ctx is done, with its error.
func (c *Cursor) Next(ctx context.Context, tick <-chan time.Time) ([]Event, uint64, error) {
	for {
		events, revision, wake, err := c.take()
		if err != nil || len(events) > 0 {
			return events, revision, err
		}
		select {
		case <-wake:
		case <-tick:
			// Changes may have arrived together with the tick. They must be returned, or the revision would include
			// them wrongly.
			return c.tick()
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		}
	}
}

func (c *Cursor) tick() ([]Event, uint64, error) {
	events, revision, _, err := c.take()
	return events, revision, err
}

func (c *Cursor) take() ([]Event, uint64, <-chan struct{}, error) {
	c.f.mu.RLock()
	defer c.f.mu.RUnlock()
	if c.next < c.h.first || c.restore != c.f.restores {
		return nil, 0, nil, ErrCompacted
	}
	events := c.h.events[c.next-c.h.first:]
	for len(events) > 0 && events[0].Revision <= c.after { // the watch began ahead of this replica
		events = events[1:]
		c.next++
	}
	revision := max(c.f.state.revision, c.after)
	if len(events) > maxBatch {
		events = events[:maxBatch:maxBatch]
		revision = events[maxBatch-1].Revision
	}
	c.next += uint64(len(events))
	return events, revision, c.h.wake, nil
}
