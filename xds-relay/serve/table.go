package serve

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"time"

	"pentad.dev/pentad/federation/feed"
)

// table contains the resources that streams see, one commit of the feed at a time, and the index of their subscriptions. A commit
// is applied under the write lock, together with its marks in the inboxes. A stream drains its inbox and builds its responses under
// one read lock. So all its responses show the state at one position.
type table struct {
	mu       sync.RWMutex
	at       feed.Position
	shelves  map[string]*shelf
	onDemand func(typeURL, name string) ([]byte, bool)
	follows  func(listener string) (string, bool)
	derive   func(listener string, routes []byte) ([]byte, bool)
	absent   func(typeURL, name string) ([]byte, bool)
	since    func(typeURL string, body []byte) uint64
	clusters func(typeURL string, body []byte) []string
	bareOf   func(kind string, value []byte) (Bare, bool)
	demand   *Demand
	// forms contains the resources that depend on a policy, and trials the policies with a trial (policy.go).
	forms    map[resourceID]*forms
	policies map[policyID]*policy
	trials   map[*policy]struct{}
	// divisions contains the assignments that are divided among streams, by name (samples.go).
	divisions map[string]*division
	// epochs says that resources have a since.
	epochs bool
	// sunk contains the sets that lost the resource with their highest since. It is empty between batches.
	sunk map[*interest]struct{}
	// broken is a set of rules that a test breaks on purpose.
	broken faults
}

// shelf is the part of the table for one type.
type shelf struct {
	kind    kind
	entries map[string]*entry
	live    int
	// sum is the sum of the weights of all live resources, which becomes the version of a wildcard.
	sum uint64
	// changed is the position of the last change of the type.
	changed feed.Position
	sets    map[uint64][]*interest
	wild    map[*inbox]struct{}
	// byService contains the live names of each service, for on-demand discovery (demand.go).
	byService map[string][]string
	// followers contains the requested listeners that depend on routes, by the name of the routes (derived.go).
	followers map[string]map[string]struct{}

	picture struct {
		sync.Mutex
		list  []*resource
		since uint64
	}
}

// entry is a name that exists or that a stream requests.
type entry struct {
	res *resource
	// last is the last content of a removed name, for clients that still need it.
	last *resource
	live bool
	// first is the position at which the name appeared.
	first feed.Position
	sets  map[*interest]struct{}
	// follows is the name of the routes from which a listener is derived, or empty.
	follows string
}

func newTable(v View, broken faults) *table {
	t := &table{
		shelves: make(map[string]*shelf), onDemand: v.OnDemand, absent: v.Absent, since: v.Since, epochs: v.Since != nil,
		follows: v.Follows, derive: v.Derive, demand: v.Demand, divisions: map[string]*division{},
		clusters: v.Clusters, sunk: make(map[*interest]struct{}), broken: broken,
		bareOf: v.Bare, forms: map[resourceID]*forms{}, policies: map[policyID]*policy{}, trials: map[*policy]struct{}{},
	}
	if t.since == nil {
		t.since = func(string, []byte) uint64 { return 0 }
	}
	return t
}

func (t *table) shelf(url string) *shelf {
	sh := t.shelves[url]
	if sh == nil {
		sh = &shelf{
			kind:    kindOf(url),
			entries: make(map[string]*entry),
			sets:    make(map[uint64][]*interest),
			wild:    make(map[*inbox]struct{}),
		}
		t.shelves[url] = sh
	}
	return sh
}

// apply applies one batch of the feed, and returns the inboxes to wake after the lock is released.
func (t *table) apply(b feed.Batch, now time.Time) []*inbox {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.at = b.To
	others := t.applyPolicies(b, now)
	var woken []*inbox
	if b.Reset {
		woken = t.sweep(b, now, woken)
	}
	for _, r := range others {
		woken = t.put(r, now, woken)
	}
	t.raiseSince()
	return woken
}

// sweep removes the names that a reset does not contain.
func (t *table) sweep(b feed.Batch, now time.Time, woken []*inbox) []*inbox {
	type id struct{ kind, key string }
	named := make(map[id]struct{}, len(b.Records))
	for _, r := range b.Records {
		named[id{r.Kind, r.Key}] = struct{}{}
	}
	for url, sh := range t.shelves {
		for name, e := range sh.entries {
			if _, ok := named[id{url, name}]; !ok && e.live {
				woken = t.put(&feed.Record{Kind: url, Key: name, At: b.To}, now, woken)
			}
		}
	}
	return woken
}

// put applies one record. A record with the same bytes as before, as after a new incarnation, changes nothing.
func (t *table) put(r *feed.Record, now time.Time, woken []*inbox) []*inbox {
	sh := t.shelf(r.Kind)
	e := sh.entries[r.Key]
	switch {
	case e == nil && r.Value == nil, e != nil && !e.live && r.Value == nil:
		return woken
	case e == nil:
		e = &entry{}
		sh.entries[r.Key] = e
	case e.live && r.Value != nil && e.res.hash == r.Hash && bytes.Equal(e.res.body(), r.Value):
		return woken
	}
	old := e.res
	if e.live {
		sh.sum -= old.weight
		sh.live--
	} else {
		e.first = r.At
	}
	if e.live != (r.Value != nil) {
		t.group(sh, r.Key, !e.live)
	}
	e.live = r.Value != nil
	if e.live {
		e.res, e.last = t.resource(sh, r.Key, r.Value, r.Hash, r.At), nil
		sh.sum += e.res.weight
		sh.live++
	} else {
		e.res, e.last = t.without(sh, r.Key, r.At), old
	}
	sh.changed = r.At
	sh.picture.list = nil
	for set := range e.sets {
		t.replace(set, old, e.res)
		for ib := range set.members {
			woken = ib.mark(sh.kind.url, r.Key, now, woken)
		}
	}
	for ib := range sh.wild {
		woken = ib.mark(sh.kind.url, r.Key, now, woken)
	}
	if !e.live && len(e.sets) == 0 {
		delete(sh.entries, r.Key)
	}
	switch r.Kind {
	case RouteType:
		woken = t.deriveAgain(r, now, woken)
	case EndpointType:
		t.divide(r.Key, e)
	}
	return woken
}

// resource creates a resource of the table from its content.
func (t *table) resource(sh *shelf, name string, body []byte, hash uint64, at feed.Position) *resource {
	res := newResource(name, body, hash, at)
	res.since = t.since(sh.kind.url, body)
	if sh.kind.gated && t.clusters != nil {
		// Only wildcard streams need the names, and most relays have none.
		res.clusters = sync.OnceValue(func() []string { return t.clusters(sh.kind.url, body) })
	}
	if sh.kind.gated && t.demand != nil {
		res.targets = sync.OnceValue(func() []string { return t.demand.Clusters(sh.kind.url, body) })
	}
	return res
}

// needs returns the position at which the last of the clusters that a resource names appeared, with its endpoints (rule 5). The
// caller holds the read lock.
func (t *table) needs(res *resource) (at feed.Position) {
	if res.clusters == nil {
		return at
	}
	for _, name := range res.clusters() {
		for _, url := range []string{ClusterType, EndpointType} {
			sh := t.shelves[url]
			if sh == nil || !sh.has(name) {
				continue
			}
			if first := sh.entries[name].first; at.Before(first) {
				at = first
			}
		}
	}
	return at
}

// without returns the answer for a name that is not in the feed.
func (t *table) without(sh *shelf, name string, at feed.Position) *resource {
	if t.onDemand != nil {
		if body, ok := t.onDemand(sh.kind.url, name); ok {
			return t.resource(sh, name, body, hashOf(body), at)
		}
	}
	if t.absent != nil {
		if body, ok := t.absent(sh.kind.url, name); ok {
			res := newMissing(name, body, at)
			res.since = t.since(sh.kind.url, body)
			return res
		}
	}
	return newMissing(name, nil, at)
}

// get returns the answer for a name, or nil if the name is neither in the feed nor requested by any stream. The caller holds the
// read lock.
func (t *table) get(url, name string) *resource {
	if sh := t.shelves[url]; sh != nil {
		if e := sh.entries[name]; e != nil {
			return e.res
		}
	}
	return nil
}

// last returns the last content of a removed name, or nil. The caller holds the read lock.
func (sh *shelf) last(name string) *resource {
	if e := sh.entries[name]; e != nil {
		return e.last
	}
	return nil
}

// has reports whether the name is in the feed. The caller holds the read lock.
func (sh *shelf) has(name string) bool {
	e := sh.entries[name]
	return e != nil && e.live
}

// all returns the live resources sorted by name. All wildcard streams share the list. The caller holds the read lock.
func (sh *shelf) all() []*resource {
	sh.picture.Lock()
	defer sh.picture.Unlock()
	if sh.picture.list == nil {
		list := make([]*resource, 0, sh.live)
		sh.picture.since = 0
		for _, e := range sh.entries {
			if e.live {
				list = append(list, e.res)
				sh.picture.since = max(sh.picture.since, e.res.since)
			}
		}
		slices.SortFunc(list, byName)
		sh.picture.list = list
	}
	return sh.picture.list
}

// highest returns the highest since of the live resources. The caller holds the read lock.
func (sh *shelf) highest() uint64 {
	sh.all()
	sh.picture.Lock()
	defer sh.picture.Unlock()
	return sh.picture.since
}

func byName(a, b *resource) int { return cmp.Compare(a.name, b.name) }
