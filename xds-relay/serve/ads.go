package serve

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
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
	connection
	id     uint64
	since  time.Time
	server *Server
	grpc   grpc.ServerStream
	sender *sender
	budget *budget
	// claims counts the reasons to flush that no finished flush has covered.
	claims atomic.Int64
	// onlySecrets keeps a stream out of the status, which has its data plane's other stream.
	onlySecrets atomic.Bool
	// ended receives the status of the stream.
	ended chan error

	// mu guards the fields below. They are empty until the first request, and core is nil again after the last.
	mu   sync.Mutex
	node string
	view string
	// certified is the result of Config.Certified.
	certified bool
	core      *core
	timer     *time.Timer
}

// connection identifies the connection of a stream. All callers at a Unix socket count as one.
type connection struct{ identity, address string }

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
	return s.run(grpcStream, func(st *stream) error { return receive(st, recv, open) })
}

// run admits a stream, and returns when handle has returned or the server ends the stream.
func (s *Server) run(grpcStream grpc.ServerStream, handle func(*stream) error) error {
	if !s.complete() {
		// No answer may be incomplete. Other relays may be ready, so the client must leave this one.
		s.door.turnAway(grpcStream.Context())
		return status.Error(codes.Unavailable, "this relay has no complete set of resources yet")
	}
	st := &stream{since: time.Now(), server: s, grpc: grpcStream, ended: make(chan error, 1)}
	if p, ok := peer.FromContext(grpcStream.Context()); ok {
		st.connection = connection{identityOf(p.AuthInfo), p.Addr.String()}
	}
	st.budget = s.budgets.of(st.identity)
	if err := s.admit(st); err != nil {
		return s.noteLimit(st, err)
	}
	go func() {
		err := handle(st)
		if errors.Is(err, io.EOF) {
			err = nil
		}
		s.dismiss(st)
		st.end(s.noteLimit(st, err))
	}()
	// Only the return of this handler interrupts a call that sends or receives. So it makes no such call itself.
	return <-st.ended
}

// end ends the stream. The first status counts.
func (st *stream) end(err error) {
	select {
	case st.ended <- err:
	default:
	}
}

// receive processes requests until the stream ends.
func receive[Q request, S session[Q]](st *stream, recv func() (Q, error), open func(Config, *table) S) error {
	if err := st.pause(0); err != nil { // a new stream is no way around the budget
		return err
	}
	req, err := recv()
	if err != nil {
		return err
	}
	own, err := begin(st, req.GetNode(), open)
	if err != nil {
		return err
	}
	for ; err == nil; req, err = recv() {
		units, err := take(st, own, req)
		if err != nil {
			return err
		}
		if units == 0 { // only an answer, after which mostly nothing is due
			if st.claim() {
				st.flush()
			}
			continue
		}
		// The sender answers, so that requests which arrive together get their responses in the best order.
		st.wake()
		if err := st.pause(units); err != nil {
			return err
		}
	}
	return err
}

// pause takes units from the identity's budget, and waits while that is used up. Responses are still sent.
func (st *stream) pause(units int) error {
	if pause := st.budget.pause(units, time.Now()); pause > 0 {
		select {
		case <-time.After(pause):
		case <-st.grpc.Context().Done():
			return st.grpc.Context().Err()
		}
	}
	return nil
}

// begin opens the session for the node of a stream's first request.
func begin[S interface{ shared() *core }](st *stream, first *corev3.Node, open func(Config, *table) S) (own S, err error) {
	s, node := st.server, nodeOf(first)
	v, err := s.viewOf(node)
	if err != nil {
		return own, err
	}
	own = open(s.cfg, v.table)
	core := own.shared()
	core.base = v
	if err := core.begin(v.View, node); err != nil {
		return own, err
	}
	core.inbox.receiver = receiver{number: st.id, node: first.GetId(), identity: st.identity}
	core.inbox.signal, core.budget = st.wake, st.budget
	if err := s.addSupplement(core, v); err != nil {
		return own, err
	}
	core.beginDemand(node)
	st.mu.Lock()
	defer st.mu.Unlock()
	st.node, st.view, st.core = first.GetId(), v.Class, core
	st.certified = s.cfg.Certified != nil && s.cfg.Certified(node)
	return own, nil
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

// take passes a request to the state machine, and returns its cost in units of the budget.
func take[Q request](st *stream, own session[Q], req Q) (units int, _ error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	switch node := req.GetNode().GetId(); {
	case len(node) > maxText:
		return 0, status.Errorf(codes.InvalidArgument, "node.id has %d bytes, but may have at most %d: %.64q...", len(node), maxText, node)
	case node != "" && node != st.node:
		return 0, status.Errorf(codes.InvalidArgument, "node.id is %q: the stream's first request pinned it to %q", node, st.node)
	}
	nack, err := own.request(req, time.Now())
	if nack != nil {
		st.server.refused(st, nack)
	}
	units, st.core.units = st.core.units, 0
	if units > 0 && err == nil {
		err = st.core.checkBacklog(proto.Size(req))
	}
	return units, err
}
