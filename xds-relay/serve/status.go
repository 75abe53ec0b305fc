package serve

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// StreamStatus is the state of one stream as operators see it.
type StreamStatus struct {
	// Node is the client's own name for itself. Identity comes from its certificate.
	Node     string    `json:"node"`
	Identity string    `json:"identity,omitempty"`
	Address  string    `json:"address"`
	Since    time.Time `json:"since"`
	// View is the class of resources that the client gets.
	View string `json:"view,omitempty"`
	// Behind says that a resource was sent before the client had acknowledged the resources that it names.
	Behind bool         `json:"behind,omitempty"`
	Types  []TypeStatus `json:"types"`
}

// TypeStatus is a stream's state of one resource type.
type TypeStatus struct {
	Type string `json:"type"`
	// Names is the number of resources that the stream requests by name.
	Names    int  `json:"names"`
	Wildcard bool `json:"wildcard,omitempty"`
	// Acked is the last version that the client accepted. It does not show which one the client uses (rule 1).
	Acked   string    `json:"acked"`
	AckedAt time.Time `json:"ackedAt,omitzero"`
	// Unanswered is the number of responses in flight. Oldest is the time of the oldest one.
	Unanswered int       `json:"unanswered"`
	Oldest     time.Time `json:"oldest,omitzero"`
	// Nacks counts the refusals. Nack is the last one. Refused says that the client has accepted nothing since then.
	Refused bool   `json:"refused,omitempty"`
	Nacks   uint64 `json:"nacks"`
	Nack    *Nack  `json:"nack,omitempty"`
	// Awaits is the since that the client got elsewhere, while this relay's answer waits for it. Otherwise it is 0. Missed
	// describes a wait of this stream that ended without success.
	Awaits uint64 `json:"awaits,string,omitempty"`
	Missed *Miss  `json:"missed,omitempty"`
}

// shownNames is the highest number of names in a Nack.
const shownNames = 10

// Nack is a client's refusal of a response. It says neither which resource was invalid nor which ones the client uses now.
type Nack struct {
	// Names contains the first ten names in the response. Total is the number of all.
	Names []string `json:"names"`
	Total int      `json:"total"`

	Type    string     `json:"type"`
	Version string     `json:"version"`
	Code    codes.Code `json:"code"`
	Message string     `json:"message"`
	At      time.Time  `json:"at"`
}

// sorted returns all streams, with the oldest first.
func (s *Server) sorted() []*stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.SortedFunc(maps.Keys(s.streams), func(a, b *stream) int { return cmp.Compare(a.id, b.id) })
	return slices.DeleteFunc(all, func(st *stream) bool { return st.onlySecrets.Load() })
}

// Streams returns the state of every stream, with the oldest first.
func (s *Server) Streams() []StreamStatus {
	streams := s.sorted()
	out := make([]StreamStatus, len(streams))
	for i, st := range streams {
		out[i] = st.status()
	}
	return out
}

func (st *stream) status() StreamStatus {
	st.mu.Lock()
	defer st.mu.Unlock()
	out := StreamStatus{Node: st.node, Identity: st.identity, Address: st.address, Since: st.since, Types: []TypeStatus{}}
	if st.core == nil { // the client has not sent any request yet
		return out
	}
	out.View, out.Behind = st.view, st.core.behind
	for _, sub := range st.core.order {
		t := TypeStatus{
			Type: sub.kind.url, Wildcard: sub.wildcard, Acked: sub.acked, AckedAt: sub.ackedAt,
			Unanswered: len(sub.flight), Refused: sub.refused, Nacks: sub.nacks, Nack: sub.nack, Missed: sub.miss,
		}
		if sub.waits() {
			t.Awaits = sub.wait.since
		}
		if sub.set != nil {
			t.Names = len(sub.set.names)
		}
		if len(sub.flight) > 0 {
			t.Oldest = sub.flight[0].at
		}
		out.Types = append(out.Types, t)
	}
	return out
}

// refused records a NACK.
func (s *Server) refused(st *stream, n *Nack) {
	s.metrics.nacks.WithLabelValues(kindOf(n.Type).label).Inc()
	s.complain("a client refused resources", st, "type", n.Type, "version", n.Version, "code", n.Code, "error", n.Message)
}

// tooLarge records that a stream did not get a response because of its size.
func (s *Server) tooLarge(st *stream, o *oversized) {
	s.metrics.oversized.WithLabelValues(o.kind.label).Inc()
	s.complain("a response is too large and was not sent", st, "type", o.kind.url, "bytes", o.size, "limit", s.cfg.MaxBytes)
}

// tookBack records that a client got an older state than it had.
func (s *Server) tookBack(st *stream, m *Miss) {
	s.metrics.missed.WithLabelValues(kindOf(m.Type).label).Inc()
	s.complain("a client had newer resources than this relay, and got older ones", st, "type", m.Type, "shown", m.Shown, "had", m.Had,
		"waited", s.cfg.CatchUp)
}

// noteLimit records the status of a stream if it says that a limit was exceeded, and returns it.
func (s *Server) noteLimit(st *stream, err error) error {
	if status.Code(err) == codes.ResourceExhausted {
		s.metrics.limited.Inc()
		s.complain("a stream exceeded a limit and was closed", st, "error", status.Convert(err).Message())
	}
	return err
}

// complain logs an event that a client caused, within limits.
func (s *Server) complain(message string, st *stream, args ...any) {
	if !s.complaints.Allow() {
		s.suppressed.Add(1)
		return
	}
	args = append(args, "node", st.node, "identity", st.identity)
	if n := s.suppressed.Swap(0); n > 0 {
		args = append(args, slog.Uint64("suppressed", n))
	}
	s.cfg.Log.Warn(message, args...)
}
