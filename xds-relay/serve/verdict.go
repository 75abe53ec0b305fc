package serve

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A NACK doesn't say which resource was wrong, or why (rule 10). So each policy that was new in a refused response is a suspect, and the
// stream gets its resources again at once, bare. When the client has answered everything, one of three things follows:
//
//   - It has refused the bare forms too. Then something else is wrong, and it gets the policies back.
//   - There was one suspect. The client has rejected this policy.
//   - There were several. It gets one half back, and after its answer the other. Each half that it refuses is treated in the same way.

// search is the state of a stream that looks for the policies which its client rejects.
type search struct {
	// suspects contains the policies in the responses that were refused since the last step.
	suspects map[*policy]*Rejection
	// outdated says that one of these responses had content that was replaced since then. That proves nothing about the present one.
	outdated bool
	// bareRefused says that the client has also refused a suspect's bare form.
	bareRefused bool
	// waiting contains the groups of earlier suspects that the stream gets back, one group in each step.
	waiting [][]*policy
}

// suspect takes the policies in a refused response away from the stream.
func (s *core) suspect(sub *subscription, refused []*resource, now time.Time) {
	t := s.table
	if !s.mayBePolicy(sub, refused) {
		return
	}
	s.units += 1 + len(refused)/unitNames
	t.mu.Lock()
	defer t.mu.Unlock()
	if s.search == nil {
		s.search = &search{suspects: map[*policy]*Rejection{}}
	}
	found, bare := false, false
	for _, res := range refused {
		f := t.forms[resourceID{sub.kind.url, res.name}]
		switch {
		case f == nil, res.missing:
			if s.replaced(sub, res) {
				found, s.search.outdated = true, true
			}
		case alike(res, f.bare):
			bare = bare || s.search.suspects[f.policy] != nil
		case alike(res, s.cleared[f.resourceID]), sub.hasAccepted(res):
		default:
			found = true
			s.search.outdated = s.search.outdated || !alike(res, f.full)
			s.withhold(f, sub.nack, now)
		}
	}
	if !found {
		s.search.bareRefused = s.search.bareRefused || bare
		return
	}
	// The client may have dropped the other resources of the response too.
	for _, res := range refused {
		if _, due := sub.due[res.name]; !due && !sub.kind.whole && (sub.wildcard || sub.set.has(res.name)) {
			sub.due[res.name] = false
		}
	}
}

// mayBePolicy reports whether a policy may be the reason why a response was refused. It may be one that was removed since then.
func (s *core) mayBePolicy(sub *subscription, refused []*resource) bool {
	t := s.table
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.bareOf != nil && sub.kind.url != EndpointType && slices.ContainsFunc(refused, func(res *resource) bool {
		return t.forms[resourceID{sub.kind.url, res.name}] != nil || s.replaced(sub, res)
	})
}

// replaced reports whether a resource has had content, and now has another or none.
func (s *core) replaced(sub *subscription, res *resource) bool {
	return !res.missing && !alike(res, s.content(sub, res.name))
}

// hasAccepted reports whether a resource was in the last whole set that the client accepted.
func (sub *subscription) hasAccepted(res *resource) bool {
	i, ok := slices.BinarySearchFunc(sub.accepted, res, byName)
	return ok && alike(sub.accepted[i], res)
}

// withhold makes the policy of a resource a suspect, unless the stream goes without it already.
func (s *core) withhold(f *forms, nack *Nack, now time.Time) {
	ib, p := s.inbox, f.policy
	if _, without := p.without[ib]; without || p.rejected() {
		s.search.outdated = s.search.outdated || s.search.suspects[p] == nil
		return
	}
	s.search.suspects[p] = &Rejection{Type: f.url, Name: f.name, Node: ib.node, Identity: ib.identity, Reason: nack.Message, At: now}
	p.without[ib] = nil
	s.table.update(ib, p, now)
	s.table.refusedInTrial(ib, p, now)
}

// verdictDue reports whether a search or a trial waits for the client's answers, and all of them have arrived. Endpoints don't count: they
// have one form, and may change all the time. The caller holds a lock of the table, and has drained the inbox.
func (s *core) verdictDue() bool {
	if s.search == nil && len(s.tried()) == 0 {
		return false
	}
	return !slices.ContainsFunc(s.order, func(sub *subscription) bool {
		return sub.kind.url != EndpointType && (len(sub.flight) > 0 || sub.full || len(sub.due) > 0)
	})
}

// tried returns the policies that the stream gets as a canary.
func (s *core) tried() (all []*policy) {
	for p := range s.inbox.policies {
		if _, without := p.without[s.inbox]; !without {
			all = append(all, p)
		}
	}
	return all
}

// judge draws the conclusions from the client's answers, until there is something new to send.
func (s *core) judge(now time.Time) {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	for s.drain(); s.verdictDue(); s.drain() {
		for _, p := range s.tried() {
			s.table.endTrial(p, now)
		}
		if s.search != nil {
			s.step(now)
		}
	}
}

// step concludes about the present suspects, and gives the stream the next group back.
func (s *core) step(now time.Time) {
	last := s.search
	suspects := slices.SortedFunc(maps.Keys(last.suspects), func(a, b *policy) int { return cmp.Compare(a.service, b.service) })
	waiting := last.waiting
	switch {
	case len(suspects) == 0:
	case last.bareRefused:
		s.clear(suspects)
		waiting = append(waiting, suspects)
	case len(suspects) == 1 && !last.outdated:
		s.reject(suspects[0], last.suspects[suspects[0]], now)
	default:
		waiting = append(waiting, suspects[:len(suspects)/2], suspects[len(suspects)/2:])
	}
	if len(waiting) == 0 {
		s.search = nil
		return
	}
	s.search = &search{suspects: map[*policy]*Rejection{}, waiting: waiting[1:]}
	for _, p := range waiting[0] {
		delete(p.without, s.inbox)
		s.table.update(s.inbox, p, now)
	}
}

// clear records that policies are not the reason why the client refuses their present resources.
func (s *core) clear(policies []*policy) {
	if s.cleared == nil {
		s.cleared = map[resourceID]*resource{}
	}
	maps.DeleteFunc(s.cleared, func(id resourceID, _ *resource) bool { return s.table.forms[id] == nil })
	for _, p := range policies {
		for f := range p.resources {
			s.cleared[f.resourceID] = f.full
		}
	}
}

// reject records that the client refuses a policy, and accepts its resources without it.
func (s *core) reject(p *policy, r *Rejection, now time.Time) {
	if len(p.resources) == 0 { // the policy has changed meanwhile
		return
	}
	p.without[s.inbox] = r
	if p.rejected() || slices.ContainsFunc(p.first, func(first *Rejection) bool { return first.Identity == r.Identity }) {
		return
	}
	if p.first = append(p.first, r); p.rejected() {
		s.table.endTrial(p, now)
	}
}
