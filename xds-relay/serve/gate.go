package serve

import (
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/feed"
)

// A gate holds back a response that would name something the client does not have yet, or remove something that the client's
// resources still name.
//
// Listeners and routes wait until the clusters that they name are acknowledged, with their endpoints, but only on wildcard streams: a
// client that requests names chooses its own order. The removal of a cluster and of its assignment waits until routes and listeners
// are acknowledged, on every stream, since the same commit may remove the cluster and move the routes away.
//
// Positions decide. Routes may be sent when clusters and endpoints are acknowledged up to the commit in which the last one that the
// routes name appeared. So a freeze, which names nothing new, never waits. A removal from the commit at p may be sent when routes are
// acknowledged up to p. Clusters and endpoints never wait for each other's acknowledgements, because a client acknowledges a cluster
// only after it has the cluster's endpoints (rule 4).

// gated reports whether the client subscribes to all clusters with a wildcard.
func (s *core) gated() bool {
	sub := s.types[ClusterType]
	return sub != nil && sub.wildcard && !s.cfg.faults.noGate
}

// acknowledged returns the position up to which the client has acknowledged all changes of a type. A type of which it requests nothing
// never delays others. The caller holds the table's read lock.
func (s *core) acknowledged(url string) feed.Position {
	sub := s.types[url]
	if sub == nil || sub.idle() || sub.set == nil && !sub.wildcard {
		return s.table.at
	}
	return sub.settled
}

// holds reports whether sub must not send a change from the commit at p yet, because the client has not acknowledged one of types
// up to there.
func (s *core) holds(sub *subscription, p feed.Position, now time.Time, types ...string) bool {
	return slices.ContainsFunc(types, func(url string) bool { return s.acknowledged(url).Before(p) }) && s.waitsAtGate(sub, now)
}

// waitsAtGate reports whether sub may still wait at a closed gate, and records when the wait began. After GateLapse the gate opens, and
// stays open until the client has caught up.
func (s *core) waitsAtGate(sub *subscription, now time.Time) bool {
	if s.behind {
		return false
	}
	if sub.waiting.IsZero() {
		sub.waiting = now
		if !sub.waited.IsZero() {
			sub.waiting = sub.waited
		}
	}
	if now.Sub(sub.waiting) < s.cfg.GateLapse {
		return true
	}
	s.behind, sub.waiting = true, time.Time{}
	return false
}

// named reports whether the client's routes may still name a resource that was removed at p. For clients that request names, the
// acknowledgement of new routes is not enough: they acknowledge the new routes when they arrive, but use the old ones until they
// have the clusters of the new ones (gRFC A74). So a cluster stays for Linger after routes were sent, or until the client stops
// requesting it.
func (s *core) named(sub *subscription, p feed.Position, now time.Time) bool {
	if s.holds(sub, p, now, RouteType, GenericRouteType, ListenerType) {
		return true
	}
	if s.gated() {
		return false
	}
	var until time.Time
	for _, url := range []string{RouteType, ListenerType} {
		if routes := s.types[url]; routes != nil && until.Before(routes.sentAt) {
			until = routes.sentAt
		}
	}
	if until = until.Add(s.cfg.Linger); !now.Before(until) {
		return false
	}
	sub.lingers = until
	return true
}

// early reports whether resources must wait until the client has the clusters that they name.
func (s *core) early(sub *subscription, now time.Time, list ...*resource) bool {
	if !sub.kind.gated || !s.gated() {
		return false
	}
	var needs feed.Position
	for _, res := range list {
		if at := s.table.needs(res); needs.Before(at) {
			needs = at
		}
	}
	return s.holds(sub, needs, now, ClusterType, EndpointType)
}

// keep adds clusters that were removed but may still be named by the client's routes to list. unchanged says that the result is the
// same as in the last response.
func (s *core) keep(sub *subscription, sh *shelf, list []*resource, now time.Time) (with []*resource, unchanged bool) {
	if sub.kind.url != ClusterType || !sub.shown || s.cfg.faults.dropAtOnce {
		return list, false
	}
	with, kept := merge(list, sub.sent, sub.wildcard)
	if len(kept) == 0 || !s.named(sub, sh.changed, now) {
		sub.kept = nil
		return list, false
	}
	sub.kept = kept
	return with, !sub.answer && slices.Equal(with, sub.sent)
}

// merge returns list together with the resources in before that no longer exist, and also those alone. All lists are sorted. For a
// wildcard, a resource no longer exists if list does not contain it. For a set of names, list contains it as missing.
func merge(list, before []*resource, wildcard bool) (with, gone []*resource) {
	i := 0
	for _, old := range before {
		for i < len(list) && list[i].name < old.name {
			with, i = append(with, list[i]), i+1
		}
		listed := i < len(list) && list[i].name == old.name
		if old.missing || listed && !list[i].missing || !listed && !wildcard {
			continue
		}
		if listed {
			i++
		}
		with, gone = append(with, old), append(gone, old)
	}
	return append(with, list[i:]...), gone
}

// removesEarly reports whether an assignment must stay, because its cluster was removed but may still be named by the client's
// routes.
func (s *core) removesEarly(sub *subscription, res *resource, now time.Time) bool {
	clusters := s.types[ClusterType]
	if !res.missing || clusters == nil || s.cfg.faults.dropAtOnce {
		return false
	}
	if s.incremental {
		return s.removesCluster(sub, res, now)
	}
	if sub.kind.url != EndpointType {
		return false
	}
	i, has := slices.BinarySearchFunc(clusters.sent, res, byName)
	return has && !clusters.sent[i].missing && !s.table.shelf(ClusterType).has(res.name) &&
		s.named(sub, res.at, now)
}

func (sub *subscription) hold(name string) {
	if sub.held == nil {
		sub.held = make(map[string]struct{}, 1)
	}
	sub.held[name] = struct{}{}
}

// reconsider releases responses whose gate has opened.
func (s *core) reconsider(sub *subscription, now time.Time) {
	if len(sub.kept) > 0 && !sub.full && !s.named(sub, s.table.shelf(sub.kind.url).changed, now) {
		sub.full = true
	}
	for name := range sub.held {
		res := s.content(sub, name)
		if res == nil || !s.removesEarly(sub, res, now) {
			delete(sub.held, name)
			sub.due[name] = false
		}
	}
}

// deadline returns when the next gate lapses. It returns an error, which ends the stream, if a gate has lapsed and the client has
// not answered for CloseBehind.
func (s *core) deadline(now time.Time) (again time.Time, err error) {
	soonest := func(t time.Time) {
		if again.IsZero() || t.Before(again) {
			again = t
		}
	}
	settled := s.behind // otherwise there is nothing to find out
	for _, sub := range s.order {
		settled = settled && s.acknowledged(sub.kind.url) == s.table.at
		if !sub.waiting.IsZero() && !s.behind {
			soonest(sub.waiting.Add(s.cfg.GateLapse))
		}
		if !sub.lingers.IsZero() {
			soonest(sub.lingers)
		}
		if sub.waits() {
			soonest(sub.wait.until)
		}
	}
	if settled {
		s.behind = false
	}
	if !s.behind || !s.gated() {
		return again, nil
	}
	for _, sub := range s.order {
		if len(sub.flight) == 0 {
			continue
		}
		end := sub.flight[0].at.Add(s.cfg.CloseBehind)
		if !now.Before(end) {
			return time.Time{}, status.Errorf(codes.Unavailable, "the client has not answered version %s of %s for %v",
				sub.flight[0].version, sub.kind.url, s.cfg.CloseBehind)
		}
		soonest(end)
	}
	return again, nil
}
