package serve

import (
	"slices"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
)

// sotw is the session of a client that repeats all names in each request, and gets complete sets of listeners and clusters.
type sotw struct{ core }

func newSotw(cfg Config, t *table) *sotw { return &sotw{newCore(cfg, t)} }

func (s *sotw) request(req *discovery.DiscoveryRequest, now time.Time) (*Nack, error) {
	sub, first, err := s.subscription(req.GetTypeUrl())
	if err != nil {
		return nil, err
	}
	again := sub.nonce != "" && sub.nonce == req.GetResponseNonce()
	names := req.GetResourceNames()
	nack := s.answered(sub, answer{req.GetResponseNonce(), req.GetVersionInfo(), req.GetErrorDetail()}, len(names), now)
	names = s.meant(req.GetTypeUrl(), names, len(names) == 0)
	if err := s.tooMany(sub, len(names)); err != nil {
		return nack, err
	}
	star := sub.kind.wildcard && slices.Contains(names, "*")
	if len(names) > 0 {
		sub.named = true
	}
	wildcard := sub.kind.wildcard && (star || len(names) == 0 && (!sub.named || s.cfg.faults.emptyIsWildcard))
	if first || wildcard != sub.wildcard || !sub.set.same(names) {
		if err := s.subscribe(sub, names, star, wildcard, first); err != nil {
			return nack, err
		}
	} else if again {
		s.repeat(sub)
	}
	if first {
		s.greet(sub, req.GetVersionInfo(), now)
	}
	return nack, nil
}

// repeat answers a request that changes nothing and answers no response. A gRPC client sends one if it stopped requesting a name and
// requested it again before it could send the first request. It has dropped the resource, and would wait for it until its calls fail
// (rule 6). What is in responses without an answer reaches the client after this request, so it isn't sent again. Envoy repeats
// requests for other reasons, and gets the endpoints that it needs after their clusters.
func (s *sotw) repeat(sub *subscription) {
	if sub.set == nil || s.gated() {
		return
	}
	for _, name := range sub.set.names {
		if slices.ContainsFunc(sub.flight, func(f flight) bool { return f.has(name) }) {
			continue
		}
		sub.answer = true
		if sub.kind.whole {
			sub.full = true
		} else {
			sub.due[name] = true
		}
	}
}

// greet decides on the answer to the first request for a type. It gets everything, unless it is a wildcard that shows the present
// version (rule 6). A client that requests names may have been connected to another relay and return with other content under an
// old version, so it always gets an answer. But it does not get older routes than it shows while this relay may still catch up
// (rule 7).
func (s *sotw) greet(sub *subscription, version string, now time.Time) {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	same := version != "" && version == s.version(sub) && !s.mosn
	if same && sub.kind.whole && sub.wildcard && sub.set == nil || same && s.cfg.faults.suppressOnNewStream {
		sub.answer, sub.full, sub.changed, sub.shown = false, false, nil, true
		clear(sub.due)
		sub.acked, sub.settled = version, s.table.at
		if sub.kind.url == ClusterType && sub.wildcard {
			sub.sent = s.all(sub, s.table.shelf(sub.kind.url))
			sub.accepted = sub.sent
		}
		return
	}
	s.await(sub, version, sinceOf(version), now)
}
