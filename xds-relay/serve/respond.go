package serve

import (
	"slices"
	"strconv"
	"time"
)

// respond returns the responses that are due, in order, and when to call it again if nothing else happens (zero means never). All
// of them show the table at one position. An error ends the stream.
func (s *core) respond(now time.Time) (out []*response, again time.Time, err error) {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	for s.drain(); s.verdictDue(); s.drain() {
		s.table.mu.RUnlock()
		s.judge(now)
		s.table.mu.RLock()
	}
	s.learn()
	for _, sub := range s.order {
		askedAgain := sub.answer && sub.shown
		for r := s.next(sub, now); r != nil; r = s.next(sub, now) {
			out = append(out, r)
			if askedAgain {
				s.units += r.size() / unitBytes
			}
		}
		if sub.kind.url == EndpointType {
			s.inbox.stalled = len(sub.flight) >= maxFlight
		}
	}
	again, err = s.deadline(now)
	return out, again, err
}

// drain takes the changes out of the inbox.
func (s *core) drain() {
	for _, m := range s.inbox.marks {
		if sub := s.types[m.url]; sub != nil {
			sub.schedule(m.first, m.since)
			for name := range m.others {
				sub.schedule(name, m.since)
			}
		}
	}
	clear(s.inbox.marks)
	s.inbox.marks, s.inbox.awake = s.inbox.marks[:0], false
}

// schedule makes a changed name due, if the stream still requests it.
func (sub *subscription) schedule(name string, since time.Time) {
	switch {
	case !sub.wildcard && !sub.set.has(name):
		return
	case sub.kind.whole:
		sub.touch(name)
	case !sub.due[name]:
		sub.due[name] = false
	}
	if sub.since.IsZero() {
		sub.since = since
	}
}

// next returns the next response of a type, or nil if there is none or it must wait.
func (s *core) next(sub *subscription, now time.Time) *response {
	sub.waited, sub.waiting, sub.lingers = sub.waiting, time.Time{}, time.Time{}
	s.reconsider(sub, now)
	switch busy := len(sub.flight); {
	case s.awaitsSupplement(sub, now):
		return nil
	case !sub.full && !sub.initial && len(sub.due) == 0:
		return nil
	case s.catchingUp(sub, now):
		return nil
	case s.cfg.faults.thirdInFlight:
	case busy >= maxFlight, busy > 0 && !sub.answer && !sub.kind.urgent && !s.newEpoch(sub):
		// Changes that arrive while the client is busy become one response.
		sub.waiting = sub.waited
		return nil
	}
	if sub.kind.whole {
		return s.whole(sub, now)
	}
	return s.part(sub, now)
}

// newEpoch reports whether owners of shards have changed since the last response, which has no answer yet. The change may be a
// freeze, which must not wait (rule 5).
func (s *core) newEpoch(sub *subscription) bool {
	if !sub.kind.owned {
		return false
	}
	since, _ := s.weighed(sub)
	return since > sinceOf(sub.flight[len(sub.flight)-1].version)
}

// part returns a response with as many due names as fit.
func (s *core) part(sub *subscription, now time.Time) *response {
	var list []*resource
	size := 0
	for _, name := range inOrder(sub.due) {
		res := s.content(sub, name)
		switch {
		case res == nil: // an endpoint that was scheduled after its cluster, was not requested, and does not exist
			delete(sub.due, name)
			continue
		case s.removesEarly(sub, res, now):
			sub.hold(name)
			if !sub.due[name] {
				delete(sub.due, name)
				continue
			}
			// The client needs the endpoints before it can use the cluster, so it gets the previous ones.
			if last := s.table.shelf(sub.kind.url).last(name); last != nil {
				res = s.table.sampleFor(s.inbox, last)
			}
		case s.early(sub, now, res), s.awaitsClusters(sub, res, now), s.overtakes(sub, name):
			continue
		case s.cfg.faults.silentOnMissing && res.missing:
			delete(sub.due, name)
			continue
		}
		if len(list) > 0 && size+res.size > s.cfg.SplitBytes {
			break
		}
		list, size = append(list, res), size+res.size
		delete(sub.due, name)
	}
	if len(list) == 0 && (!sub.initial || len(sub.due) > 0) {
		return nil
	}
	if sub.initial = false; len(sub.due) == 0 {
		sub.answer = false
	}
	if s.incremental && sub.kind.url == ClusterType {
		s.warm(sub, list)
	}
	return s.emit(sub, list, now)
}

// overtakes reports whether these are the endpoints of a changed cluster that waits for the answer to the previous clusters. gRPC for
// Java would connect to new localities with the cluster's old TLS settings, and keep these for ever (rule 4). Only gRPC requests
// clusters by name in this form of the protocol, and it answers without waiting for endpoints, unlike Envoy.
func (s *core) overtakes(sub *subscription, name string) bool {
	clusters := s.types[ClusterType]
	if sub.kind.url != EndpointType || s.incremental || clusters == nil || clusters.wildcard || len(clusters.flight) == 0 {
		return false
	}
	_, changed := clusters.changed[name]
	return changed && !s.cfg.faults.overtake
}

// content returns the answer for a name, or nil if there is none. Incremental streams also get an answer for names that this relay
// does not know.
func (s *core) content(sub *subscription, name string) *resource {
	res := s.table.contentFor(s.inbox, resourceID{sub.kind.url, name})
	if res == nil && s.incremental {
		return newMissing(name, nil, s.table.shelf(sub.kind.url).changed)
	}
	return res
}

func inOrder(names map[string]bool) []string {
	out := make([]string, 0, len(names))
	for name := range names {
		out = append(out, name)
	}
	slices.Sort(out)
	return out
}

// whole returns a response with everything that the stream requests.
func (s *core) whole(sub *subscription, now time.Time) *response {
	sh := s.table.shelf(sub.kind.url)
	if !sub.wildcard && sub.set == nil {
		sub.full, sub.changed, sub.answer, sub.tooLarge = false, nil, false, false
		return nil
	}
	list := s.withoutWithheld(sub.kind.url, s.all(sub, sh))
	if s.early(sub, now, list...) {
		return nil
	}
	list, unchanged := s.keep(sub, sh, list, now)
	if unchanged {
		sub.full, sub.changed, sub.tooLarge = false, nil, false
		return nil
	}
	size := 0
	for _, res := range list {
		size += res.size
	}
	first, changed := !sub.shown, sub.changed
	sub.full, sub.changed, sub.answer = false, nil, false
	if sub.tooLarge = size > s.cfg.MaxBytes && !sub.wildcard; sub.tooLarge {
		// It can't be split, and a client that refuses it would request it again for ever.
		s.oversized = append(s.oversized, &oversized{kind: sub.kind, size: size})
		return nil
	}
	if sub.kind.url == ClusterType {
		sub.sent = list
	}
	r := s.emit(sub, list, now)
	if sub.kind.url == ClusterType {
		for _, res := range sub.kept {
			delete(changed, res.name) // only its removal has changed
		}
		s.follow(list, changed, first)
	}
	return r
}

// all returns all resources of a whole kind that a stream requests. The list may be shared by all wildcard streams, so it must not
// be modified.
func (s *core) all(sub *subscription, sh *shelf) []*resource {
	list := s.entries(sub, sh)
	if len(s.inbox.exceptions) == 0 && s.inbox.demand == nil && sub.kind.url != EndpointType {
		return list
	}
	list = slices.Clone(list)
	for i, res := range list {
		list[i] = s.content(sub, res.name)
	}
	return list
}

// entries is like all, without the stream's exceptions and samples.
func (s *core) entries(sub *subscription, sh *shelf) []*resource {
	var list []*resource
	if sub.wildcard {
		list = s.underWildcard(sh)
	}
	if sub.set == nil {
		return list
	}
	list = slices.Clone(list)
	for _, name := range sub.set.names {
		e := sh.entries[name]
		if sub.wildcard && e.live || s.cfg.faults.silentOnMissing && e.res.missing {
			continue
		}
		list = append(list, e.res)
	}
	if sub.wildcard {
		slices.SortFunc(list, byName)
	}
	return list
}

// emit creates the response and records it as in flight.
func (s *core) emit(sub *subscription, list []*resource, now time.Time) *response {
	s.nonce++
	r := &response{
		kind: sub.kind, version: s.version(sub), nonce: strconv.FormatUint(s.nonce, 10),
		controlPlane: s.cfg.Name, resources: list,
	}
	f := flight{nonce: r.nonce, version: r.version, resources: list, at: now, cost: flightCost(list)}
	if !sub.full && len(sub.due) == 0 {
		f.covers = s.table.at
		r.since, sub.since = sub.since, time.Time{}
	}
	sub.flight = append(sub.flight, f)
	sub.shown, sub.sentAt = true, now
	return r
}

// follow schedules the endpoints of clusters that have changed on this stream after these, even if the endpoints have not changed:
// a client waits for the endpoints of a changed cluster, and may not request them again (rule 4). Clients that request names get
// the endpoints that they request. Wildcard clients get all, since they are about to request those of new clusters.
func (s *core) follow(clusters []*resource, changed map[string]struct{}, first bool) {
	sub := s.types[EndpointType]
	if sub == nil || sub.set == nil || s.cfg.faults.noFollow {
		return
	}
	for _, c := range clusters {
		if _, ok := changed[c.name]; !ok && !first {
			continue
		}
		if name := s.assignment(c); sub.set.has(name) || s.gated() {
			sub.due[name] = true
		}
	}
}
