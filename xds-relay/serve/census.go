package serve

import (
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

// DataPlane names a client. It may have several streams: gRPC clients have one for each target.
type DataPlane struct{ Identity, Node string }

// Census describes the clients that use clusters of this relay.
type Census struct {
	// DataPlanes has the name of each client's view.
	DataPlanes map[DataPlane]string
	// Behind counts the clients that still lack a change from before the given time, or haven't answered it.
	Behind int
}

// Flush passes all commits to the streams, and returns the time afterwards.
func (s *Server) Flush() time.Time {
	s.views.mu.Lock()
	all := append(slices.Collect(maps.Values(s.views.chosen)), s.views.usual)
	s.views.mu.Unlock()
	for _, v := range all {
		v.pump()
	}
	return time.Now()
}

// Census looks at every stream. flushed is a result of Flush.
func (s *Server) Census(flushed time.Time) Census {
	s.mu.Lock()
	streams := slices.Collect(maps.Keys(s.streams))
	s.mu.Unlock()
	all, behind := map[DataPlane]string{}, map[DataPlane]bool{}
	for _, st := range streams {
		st.mu.Lock()
		if st.core != nil {
			if uses, lacks := st.core.census(flushed); uses {
				client := DataPlane{st.identity, st.node}
				if all[client] = st.view; lacks {
					behind[client] = true
				}
			}
		}
		st.mu.Unlock()
	}
	return Census{all, len(behind)}
}

// Caller describes a stream that uses clusters.
type Caller struct {
	DataPlane
	View string
	// Certified is the result of Config.Certified. Behind is as in Census. Refuses says that a Refusal of the stream holds.
	Certified, Behind, Refuses bool
	// Since is when the stream began. Expires is when the certificate of its connection ends, or zero without TLS.
	Since, Expires time.Time

	stream *stream
}

// expires returns the earliest expiry among the certificates with which the client connected.
func (st *stream) expires() (first time.Time) {
	if p, ok := peer.FromContext(st.grpc.Context()); ok {
		info, _ := p.AuthInfo.(credentials.TLSInfo)
		for _, cert := range info.State.PeerCertificates {
			if first.IsZero() || cert.NotAfter.Before(first) {
				first = cert.NotAfter
			}
		}
	}
	return first
}

// Disconnect closes the caller's connection, if it was made with Credentials.
func (c Caller) Disconnect() { c.stream.server.door.turnAway(c.stream.grpc.Context()) }

// Callers is like Census, with an entry for each stream.
func (s *Server) Callers(flushed time.Time) (all []Caller) {
	for _, st := range s.sorted() {
		st.mu.Lock()
		if st.core != nil {
			if uses, lacks := st.core.census(flushed); uses {
				refuses := len(st.core.refusals(st.node)) > 0
				all = append(all, Caller{DataPlane{st.identity, st.node}, st.view, st.certified, lacks, refuses, st.since, st.expires(), st})
			}
		}
		st.mu.Unlock()
	}
	return all
}

// census reports whether the client requests clusters, and whether it lacks a change from before a time.
func (s *core) census(before time.Time) (uses, lacks bool) {
	if sub := s.types[ClusterType]; sub == nil || sub.set == nil && !sub.wildcard {
		return false, false
	}
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	lacks = slices.ContainsFunc(s.inbox.marks, func(m mark) bool { return !m.since.After(before) })
	for _, sub := range s.order {
		unsent := (sub.full || len(sub.due) > 0) && !sub.since.IsZero() && !sub.since.After(before)
		lacks = lacks || unsent || len(sub.flight) > 0 && !sub.flight[0].at.After(before)
	}
	return true, lacks
}
