package serve

import (
	"time"

	"pentad.dev/pentad/federation/feed"
)

// The Listener of a gRPC server contains its own address, so it can't be in the feed. Whether it has TLS depends on a policy, which is in
// the feed, as routes. Such a listener is derived from both, as is the listener of a network gateway.
// Everything here needs the table's write lock.

// requested returns the entry for a name that is not in the feed, and that a stream now requests.
func (t *table) requested(sh *shelf, name string) *entry {
	if sh.kind.url == ListenerType && t.follows != nil {
		if routes, ok := t.follows(name); ok {
			if sh.followers == nil {
				sh.followers = map[string]map[string]struct{}{}
			}
			if sh.followers[routes] == nil {
				sh.followers[routes] = map[string]struct{}{}
			}
			sh.followers[routes][name] = struct{}{}
			return &entry{res: t.derived(sh, name, routes, feed.Position{}), follows: routes}
		}
	}
	return &entry{res: t.without(sh, name, feed.Position{})}
}

// derived returns the present content of a listener that follows routes.
func (t *table) derived(sh *shelf, name, routes string, at feed.Position) *resource {
	var basis []byte
	if all := t.shelves[RouteType]; all != nil && all.has(routes) {
		basis = all.entries[routes].res.body()
	}
	if body, ok := t.derive(name, basis); ok {
		return t.resource(sh, name, body, hashOf(body), at)
	}
	return newMissing(name, nil, at)
}

// deriveAgain updates the listeners that follow changed routes, and appends the inboxes to wake.
func (t *table) deriveAgain(routes *feed.Record, now time.Time, woken []*inbox) []*inbox {
	sh := t.shelves[ListenerType]
	if sh == nil {
		return woken
	}
	for name := range sh.followers[routes.Key] {
		e := sh.entries[name]
		old, res := e.res, t.derived(sh, name, routes.Key, routes.At)
		if alike(old, res) {
			continue
		}
		e.res, sh.changed = res, routes.At
		for set := range e.sets {
			t.replace(set, old, res)
			for ib := range set.members {
				woken = ib.mark(ListenerType, name, now, woken)
			}
		}
	}
	return woken
}

// unfollow forgets a listener that no stream requests any more.
func (sh *shelf) unfollow(routes, listener string) {
	if delete(sh.followers[routes], listener); len(sh.followers[routes]) == 0 {
		delete(sh.followers, routes)
	}
}
