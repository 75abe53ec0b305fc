package serve

import (
	"maps"
	"slices"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// delta is the session of a client that adds and removes single names, and gets only changes.
type delta struct{ core }

func newDelta(cfg Config, t *table) *delta {
	s := &delta{newCore(cfg, t)}
	s.incremental = true
	return s
}

func (s *delta) request(req *discovery.DeltaDiscoveryRequest, now time.Time) (*Nack, error) {
	sub, first, err := s.subscription(req.GetTypeUrl())
	if err != nil {
		return nil, err
	}
	added, dropped := req.GetResourceNamesSubscribe(), req.GetResourceNamesUnsubscribe()
	asked := len(added) + len(dropped) + len(req.GetInitialResourceVersions())
	nack := s.answered(sub, answer{nonce: req.GetResponseNonce(), refusal: req.GetErrorDetail()}, asked, now)
	added = s.meant(req.GetTypeUrl(), added, first && len(added) == 0)
	if err := s.tooMany(sub, len(added)); err != nil {
		return nack, err
	}
	if first || len(added)+len(dropped) > 0 {
		s.noteNames(sub.kind.url, added, req.GetInitialResourceVersions())
		if err := s.change(sub, added, dropped, first); err != nil {
			return nack, err
		}
	}
	if first {
		s.resume(sub, req.GetInitialResourceVersions(), now)
	}
	return nack, nil
}

// change adds names to the subscription and removes others. Every added name gets an answer, also if the stream requests it
// already. So does every removed name while the wildcard stays, because the client doesn't know whether to keep it.
func (s *delta) change(sub *subscription, added, dropped []string, first bool) error {
	star := func(names []string) bool { return sub.kind.wildcard && slices.Contains(names, "*") }
	wildcard := sub.kind.wildcard && (star(added) || first && len(added) == 0 || sub.wildcard && !star(dropped))
	var before []string
	if sub.set != nil {
		before = sub.set.names
	}
	gone := sorted(dropped, star(dropped))
	names := slices.DeleteFunc(slices.Clone(before), func(name string) bool {
		_, drop := slices.BinarySearch(gone, name)
		return drop
	})
	names = append(names, added...)
	if err := s.tooMany(sub, len(names)); err != nil {
		return err
	}
	began, ended := wildcard && !sub.wildcard, sub.wildcard && !wildcard
	if err := s.subscribe(sub, names, star(names), wildcard, first); err != nil {
		return err
	}
	if ended {
		sub.initial = false
		maps.DeleteFunc(sub.due, func(name string, _ bool) bool { return !sub.set.has(name) })
		maps.DeleteFunc(sub.held, func(name string, _ struct{}) bool { return !sub.set.has(name) })
	}
	for _, name := range sorted(added, star(added)) {
		sub.answer, sub.due[name] = true, true
	}
	if wildcard {
		for _, name := range gone {
			if _, had := slices.BinarySearch(before, name); had && !sub.set.has(name) {
				sub.answer, sub.due[name] = true, true
			}
		}
	}
	if began {
		s.table.mu.RLock()
		defer s.table.mu.RUnlock()
		sub.initial = true
		for _, res := range s.underWildcard(s.table.shelf(sub.kind.url)) {
			sub.due[res.name] = true
		}
	}
	return nil
}

// resume leaves out the resources that the client has from an earlier stream, and sends the names that have been removed since.
// Endpoints of clusters that were sent on this stream are always sent: the client waits for them before it uses the clusters (rule
// 4).
func (s *delta) resume(sub *subscription, versions map[string]string, now time.Time) {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	var warming map[string]struct{}
	if clusters := s.types[ClusterType]; sub.kind.url == EndpointType && clusters != nil {
		warming, clusters.changed = clusters.changed, nil
	}
	var since uint64
	for name, version := range versions {
		since = max(since, sinceOf(version))
		_, asked := sub.due[name]
		_, warms := warming[name]
		switch res := s.content(sub, name); {
		case asked && !warms && !res.missing && res.version() == version:
			delete(sub.due, name)
		case !asked && sub.wildcard && res.missing:
			sub.due[name] = false
		}
	}
	if len(sub.due) == 0 && !sub.initial { // the client has everything
		sub.answer, sub.settled = false, s.table.at
	}
	s.await(sub, "", since, now)
}

// warm schedules the endpoints of clusters after them, even if they have not changed (rule 4). A client that has not requested any
// endpoints yet gets them with its first request.
func (s *core) warm(sub *subscription, clusters []*resource) {
	endpoints := s.types[EndpointType]
	for _, c := range clusters {
		switch name := s.assignment(c); {
		case c.missing || s.cfg.faults.noFollow:
		case endpoints == nil:
			if sub.changed == nil {
				sub.changed = map[string]struct{}{}
			}
			sub.changed[name] = struct{}{}
		case endpoints.set.has(name):
			endpoints.due[name] = true
		}
	}
}

// removesCluster does the same as removesEarly for incremental streams, which remove clusters by name: a cluster and its endpoints
// stay while the client's routes may name it. An answer for a name that never existed removes nothing.
func (s *core) removesCluster(sub *subscription, res *resource, now time.Time) bool {
	switch e := s.table.shelf(sub.kind.url).entries[res.name]; {
	case e != nil && e.last == nil:
		return false
	case sub.kind.url == ClusterType, sub.kind.url == EndpointType && !s.table.shelf(ClusterType).has(res.name):
		return s.named(sub, res.at, now)
	}
	return false
}

// version returns the version of a single resource.
func (r *resource) version() string { return versionOf(r.since, r.hash) }

// Field numbers of envoy.service.discovery.v3.DeltaDiscoveryResponse, as far as they differ, and of its Resource.
const (
	fieldRemoved         = 6
	fieldDeltaPlane      = 7
	fieldResourceVersion = 1
	fieldResourceBody    = 2
	fieldResourceName    = 3
)

// delta encodes the response as a DeltaDiscoveryResponse in wire format, with the same bytes as a deterministic proto.Marshal. A
// name that does not exist is listed as removed. So the client no longer waits for it, which substitute content would not achieve
// (rule 8).
func (r *response) delta() mem.BufferSlice {
	out := make(mem.BufferSlice, 1, 3*len(r.resources)+2)
	head, tail := r.edges()
	for _, res := range r.resources {
		if res.missing {
			tail = protowire.AppendString(protowire.AppendTag(tail, fieldRemoved, protowire.BytesType), res.name)
		} else {
			out = append(out, res.deltaFrame()...)
		}
	}
	out[0] = mem.SliceBuffer(head)
	return append(out, mem.SliceBuffer(r.appendControlPlane(tail, fieldDeltaPlane)))
}

// deltaFrame returns the resource as a field of a DeltaDiscoveryResponse. It is encoded when the first stream needs it.
func (r *resource) deltaFrame() mem.BufferSlice {
	if frame := r.wrapped.Load(); frame != nil {
		return *frame
	}
	body := r.body()
	inner := appendString(nil, fieldResourceVersion, r.version())
	inner = protowire.AppendVarint(protowire.AppendTag(inner, fieldResourceBody, protowire.BytesType), uint64(len(body)))
	name := appendString(nil, fieldResourceName, r.name)
	head := protowire.AppendVarint(protowire.AppendTag(nil, fieldResources, protowire.BytesType), uint64(len(inner)+len(body)+len(name)))
	frame := mem.BufferSlice{mem.SliceBuffer(append(head, inner...)), mem.SliceBuffer(body), mem.SliceBuffer(name)}
	r.wrapped.Store(&frame)
	return frame
}
