package serve

import (
	"slices"
	"time"
)

// interest is a set of names of one type that streams request. Streams that request the same names share it. So the names, their
// entries in the index and the hash of their contents exist only once.
type interest struct {
	url   string
	key   uint64   // hash of the names, independent of their order
	names []string // sorted
	// sum is the sum of the weights of the present answers to the names, which becomes the version.
	sum uint64
	// since is the highest since of these answers.
	since   uint64
	members map[*inbox]struct{}
	// cost is about the memory that the set took when it was created, in bytes.
	cost int
}

// has reports whether the set contains the name. Nil is the empty set.
func (s *interest) has(name string) bool {
	if s == nil {
		return false
	}
	_, ok := slices.BinarySearch(s.names, name)
	return ok
}

// same reports whether names are the names of the set, in any order. It must not sort them, because clients repeat all names with
// every acknowledgement.
func (s *interest) same(names []string) bool {
	if s == nil {
		return len(names) == 0
	}
	return len(names) == len(s.names) && hashNames(names) == s.key
}

// exchange replaces a stream's set of names for one type, and adds or removes its wildcard. Names are sorted and unique. Without
// names, it returns nil. created says that no stream had requested the same names before.
func (t *table) exchange(ib *inbox, url string, old *interest, names []string, wildcard bool) (set *interest, created bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	sh := t.shelf(url)
	if wildcard {
		sh.wild[ib] = struct{}{}
	} else {
		delete(sh.wild, ib)
	}
	if old != nil && slices.Equal(old.names, names) {
		return old, false
	}
	set, created = t.enter(sh, ib, names)
	if old != nil {
		sh.leave(ib, old)
	}
	if url == EndpointType {
		t.reseat(ib, set)
	}
	return set, created
}

func (t *table) enter(sh *shelf, ib *inbox, names []string) (set *interest, created bool) {
	if len(names) == 0 {
		return nil, false
	}
	key := hashNames(names)
	for _, set := range sh.sets[key] {
		if slices.Equal(set.names, names) {
			set.members[ib] = struct{}{}
			return set, false
		}
	}
	set = &interest{url: sh.kind.url, key: key, names: names, members: map[*inbox]struct{}{ib: {}}}
	for _, name := range names {
		e := sh.entries[name]
		if e == nil {
			e = t.requested(sh, name)
			sh.entries[name] = e
		}
		if e.sets == nil {
			e.sets = make(map[*interest]struct{}, 1)
		}
		e.sets[set] = struct{}{}
		set.sum += e.res.weight
		set.since = max(set.since, e.res.since)
		if set.cost += nameCost + len(name); !e.live {
			set.cost += absentCost + e.res.size
		}
	}
	sh.sets[key] = append(sh.sets[key], set)
	return set, true
}

// replace updates a set's hash and since after the answer to one of its names has changed.
func (t *table) replace(set *interest, old, now *resource) {
	set.sum += now.weight - old.weight
	switch {
	case now.since >= set.since:
		set.since = now.since
	case old.since == set.since && !t.broken.sinceSticks:
		t.sunk[set] = struct{}{}
	}
}

// raiseSince recomputes the highest since of the sets that may have lost theirs. This is rare, since epochs only grow, and happens once
// for each set in a batch.
func (t *table) raiseSince() {
	for set := range t.sunk {
		sh := t.shelves[set.url]
		set.since = 0
		for _, name := range set.names {
			set.since = max(set.since, sh.entries[name].res.since)
		}
	}
	clear(t.sunk)
}

// leave removes a stream from a set. Names that don't exist are forgotten when no stream requests them any more.
func (sh *shelf) leave(ib *inbox, set *interest) {
	delete(set.members, ib)
	if len(set.members) > 0 {
		return
	}
	for _, name := range set.names {
		e := sh.entries[name]
		delete(e.sets, set)
		if len(e.sets) == 0 {
			e.sets = nil
			if !e.live {
				delete(sh.entries, name)
				sh.unfollow(e.follows, name)
			}
		}
	}
	rest := slices.DeleteFunc(sh.sets[set.key], func(other *interest) bool { return other == set })
	if len(rest) == 0 {
		delete(sh.sets, set.key)
		return
	}
	sh.sets[set.key] = rest
}

// hashNames adds the hashes of the names, so the order does not matter.
func hashNames(names []string) uint64 {
	var sum uint64
	for _, name := range names {
		sum += weigh(name, 0, false)
	}
	return sum
}

// inbox collects the names that have changed for one stream since it last drained the inbox. Commits write it under the table's
// write lock, and the stream drains it under the read lock, so it needs no lock of its own. It contains each name only once,
// however often that changes, so a slow stream needs no more memory than its subscription.
type inbox struct {
	receiver
	// demand is nil unless the stream gets only the services that it uses.
	demand *demand
	// signal wakes the stream without blocking.
	signal func()
	marks  []mark
	// awake says that the stream was woken and will drain the inbox.
	awake bool
	// stalled says that no endpoints can be sent before the client answers. Their changes don't wake the stream, since the answer does.
	stalled bool
}

// mark contains the changes in one type. Mostly one name has changed, which needs no map.
type mark struct {
	url, first string
	others     map[string]struct{}
	// since is the time of the oldest change.
	since time.Time
}

func newInbox() *inbox {
	return &inbox{signal: func() {}}
}

// mark records a change, unless the stream has an exception for the name or doesn't use it. If the stream must be woken, it is
// appended to woken.
func (ib *inbox) mark(url, name string, now time.Time, woken []*inbox) []*inbox {
	if len(ib.exceptions) > 0 && ib.exceptions[resourceID{url, name}] != nil || ib.demand.hides(url, name) {
		return woken
	}
	if !ib.awake && (!ib.stalled || url != EndpointType) {
		ib.awake = true
		woken = append(woken, ib)
	}
	i := slices.IndexFunc(ib.marks, func(m mark) bool { return m.url == url })
	if i < 0 {
		ib.marks = append(ib.marks, mark{url: url, first: name, since: now})
	} else if m := &ib.marks[i]; name != m.first {
		if m.others == nil {
			m.others = make(map[string]struct{})
		}
		m.others[name] = struct{}{}
	}
	return woken
}
