package serve

import (
	"errors"
	"io"
	"sync"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// stream moves the messages of one stream between gRPC and the state machine.
type stream struct {
	id       uint64
	identity string
	address  string
	since    time.Time
	stopped  chan struct{}
	stop     func()

	// mu guards the fields below, which the stream's goroutine writes and Streams reads. They are empty until the first request.
	mu   sync.Mutex
	node string
	view string
	core *core
}

// StreamAggregatedResources serves the state-of-the-world variant of ADS.
func (s *Server) StreamAggregatedResources(
	grpcStream grpc.BidiStreamingServer[discovery.DiscoveryRequest, discovery.DiscoveryResponse],
) error {
	return serve(s, grpcStream, grpcStream.Recv, newSotw)
}

// DeltaAggregatedResources serves the incremental variant of ADS.
func (s *Server) DeltaAggregatedResources(
	grpcStream grpc.BidiStreamingServer[discovery.DeltaDiscoveryRequest, discovery.DeltaDiscoveryResponse],
) error {
	return serve(s, grpcStream, grpcStream.Recv, newDelta)
}

// errStopping ends the streams when the relay shuts down.
var errStopping = status.Error(codes.Unavailable, "this relay is shutting down")

// serve runs one stream. open creates the session for its variant of the protocol.
func serve[Q request, S session[Q]](s *Server, grpcStream grpc.ServerStream, recv func() (Q, error), open func(Config, *table) S) error {
	if !s.complete() {
		// No answer may be incomplete. Other relays may be ready, so the client must leave this one.
		s.door.turnAway(grpcStream.Context())
		return status.Error(codes.Unavailable, "this relay has no complete set of resources yet")
	}
	st := newStream(grpcStream)
	if !s.admit(st) {
		return errStopping
	}
	defer s.dismiss(st)
	requests, failed := receive(s, grpcStream, recv)
	// While the client's identity has used up its budget, no requests are read. Responses are still sent.
	incoming := requests
	var resume <-chan time.Time
	var own S
	var wake <-chan struct{} // nil until the first request, which determines the view
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		select {
		case next := <-incoming:
			req := next.message
			if wake == nil {
				v, err := s.viewOf(nodeOf(req.GetNode()))
				if err != nil {
					return err
				}
				own = open(s.cfg, v.table)
				if err := own.shared().begin(v.View, nodeOf(req.GetNode())); err != nil {
					return err
				}
				wake = own.shared().inbox.wake
				own.shared().budget = s.budgets.of(st.identity)
				st.begin(req.GetNode().GetId(), v.Class, own.shared())
			}
			pause, err := take(s, st, own, next, requests)
			if err != nil {
				return err
			}
			if pause > 0 {
				incoming, resume = nil, time.After(pause)
			}
		case <-resume:
			incoming = requests
			continue
		case <-wake:
		case <-timer.C:
		case <-st.stopped:
			return errStopping
		case err := <-failed:
			return err
		}
		if wake == nil {
			continue
		}
		again, err := s.send(st, grpcStream)
		if err != nil {
			return err
		}
		timer.Reset(untilOr(again, time.Hour))
	}
}

func newStream(s grpc.ServerStream) *stream {
	stopped := make(chan struct{})
	st := &stream{since: time.Now(), stopped: stopped, stop: sync.OnceFunc(func() { close(stopped) })}
	if p, ok := peer.FromContext(s.Context()); ok {
		st.address = p.Addr.String()
		st.identity = identityOf(p.AuthInfo)
	}
	return st
}

// begin stores the contents of the first request.
func (st *stream) begin(node, view string, core *core) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.node, st.view, st.core = node, view, core
	core.inbox.receiver = receiver{number: st.id, node: node, identity: st.identity}
}

// identityOf returns the peer's identity from its certificate, which the server's tls.Config has verified. The client's own
// statement in Node never counts as its identity.
func identityOf(info credentials.AuthInfo) string {
	t, ok := info.(credentials.TLSInfo)
	switch {
	case !ok || len(t.State.PeerCertificates) == 0:
		return ""
	case t.SPIFFEID != nil:
		return t.SPIFFEID.String()
	default:
		return t.State.PeerCertificates[0].Subject.String()
	}
}

// arrival is a request that was received.
type arrival[Q any] struct {
	message Q
	// taken is closed when the request was processed. It is nil for small requests.
	taken chan struct{}
}

// largeRequest is the size in bytes from which no other request is received before this one was processed. Otherwise requests would
// fill the memory while a stream waits for a client that doesn't read.
const largeRequest = 64 << 10

// receive reads requests in a goroutine, which ends with the stream.
func receive[Q request](s *Server, grpcStream grpc.ServerStream, recv func() (Q, error)) (<-chan arrival[Q], <-chan error) {
	requests, failed := make(chan arrival[Q], 8), make(chan error, 1)
	s.running.Add(1)
	go func() {
		defer s.running.Done()
		for {
			req, err := recv()
			if errors.Is(err, io.EOF) {
				err = nil
				failed <- err
				return
			}
			if err != nil {
				failed <- err
				return
			}
			next := arrival[Q]{message: req}
			if proto.Size(req) > largeRequest {
				next.taken = make(chan struct{})
			}
			select {
			case requests <- next:
			case <-grpcStream.Context().Done():
				return
			}
			if next.taken == nil {
				continue
			}
			select {
			case <-next.taken:
			case <-grpcStream.Context().Done():
				return
			}
		}
	}()
	return requests, failed
}

// take passes a request to the state machine, together with all that have arrived after it. So a client that subscribes to several
// types in a row gets them in the best order. It returns how long the stream must wait before it reads the next request.
func take[Q request](
	s *Server, st *stream, own session[Q], next arrival[Q], more <-chan arrival[Q],
) (pause time.Duration, _ error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for {
		req := next.message
		switch node := req.GetNode().GetId(); {
		case len(node) > maxText:
			return 0, status.Errorf(codes.InvalidArgument, "node.id has %d bytes, but may have at most %d: %.64q...", len(node), maxText, node)
		case node != "" && node != st.node:
			return 0, status.Errorf(codes.InvalidArgument, "node.id is %q: the stream's first request pinned it to %q",
				node, st.node)
		}
		nack, err := own.request(req, time.Now())
		if nack != nil {
			s.refused(st, nack)
		}
		if err != nil {
			return 0, err
		}
		if next.taken != nil {
			close(next.taken)
		}
		core := own.shared()
		pause, core.units = core.budget.pause(core.units, time.Now()), 0
		if pause > 0 {
			return pause, nil
		}
		select {
		case next = <-more:
		default:
			return 0, nil
		}
	}
}

// send sends everything that is due. While a slow client blocks it, changes collect in the inbox.
func (s *Server) send(st *stream, grpcStream grpc.ServerStream) (again time.Time, err error) {
	st.mu.Lock()
	out, again, err := st.core.respond(time.Now())
	oversized, missed := st.core.oversized, st.core.missed
	st.core.oversized, st.core.missed = nil, nil
	st.mu.Unlock()
	for _, o := range oversized {
		s.tooLarge(st, o)
	}
	for _, m := range missed {
		s.tookBack(st, m)
	}
	for _, r := range out {
		if err := grpcStream.SendMsg(r); err != nil {
			return again, err
		}
		s.metrics.pushed(r)
	}
	return again, err
}

func untilOr(t time.Time, otherwise time.Duration) time.Duration {
	if t.IsZero() {
		return otherwise
	}
	return max(time.Until(t), time.Millisecond)
}
