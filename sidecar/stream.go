package sidecar

import (
	"context"
	"errors"
	"io"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/xds-relay/serve"
)

// streams forwards the xDS streams of data planes to relays.
type streams struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	relays *relays
	store  *store
	// withSecrets says that the same listener serves SDS. trustDomain is the estate's.
	withSecrets bool
	trustDomain string
}

// variant contains what differs between the two variants of the protocol, for requests Q and answers A.
type variant[Q, A any] struct {
	open func(discovery.AggregatedDiscoveryServiceClient, context.Context, ...grpc.CallOption) (grpc.BidiStreamingClient[Q, A], error)
	// begin returns the name of the client's program, and whether the client has resources already, according to its first request.
	begin func(*Q) (program string, has bool)
	node  func(*Q) *corev3.Node
	// withoutTLS changes an answer for a client without a certificate.
	withoutTLS func(answer *A, trustDomain string)
	request    func(*record, *Q) *answer
	answer     func(*record, *A)
	// fromDisk serves a stream from the store.
	fromDisk func(*serve.Server, grpc.BidiStreamingServer[Q, A]) error
}

// StreamAggregatedResources forwards a stream of the state-of-the-world variant.
func (s *streams) StreamAggregatedResources(client grpc.BidiStreamingServer[discovery.DiscoveryRequest, discovery.DiscoveryResponse]) error {
	return handle(s, client, variant[discovery.DiscoveryRequest, discovery.DiscoveryResponse]{
		open: discovery.AggregatedDiscoveryServiceClient.StreamAggregatedResources,
		begin: func(q *discovery.DiscoveryRequest) (string, bool) {
			return serve.Agent(q.GetNode()), q.GetVersionInfo() != ""
		},
		node: (*discovery.DiscoveryRequest).GetNode, withoutTLS: withoutTLS,
		request: (*record).request, answer: (*record).answer, fromDisk: (*serve.Server).StreamAggregatedResources,
	})
}

// DeltaAggregatedResources forwards a stream of the incremental variant.
func (s *streams) DeltaAggregatedResources(client grpc.BidiStreamingServer[discovery.DeltaDiscoveryRequest, discovery.DeltaDiscoveryResponse]) error {
	return handle(s, client, variant[discovery.DeltaDiscoveryRequest, discovery.DeltaDiscoveryResponse]{
		open: discovery.AggregatedDiscoveryServiceClient.DeltaAggregatedResources,
		begin: func(q *discovery.DeltaDiscoveryRequest) (string, bool) {
			return serve.Agent(q.GetNode()), len(q.GetInitialResourceVersions()) > 0
		},
		node: (*discovery.DeltaDiscoveryRequest).GetNode, withoutTLS: withoutTLSDelta,
		request: (*record).requestDelta, answer: (*record).answerDelta, fromDisk: (*serve.Server).DeltaAggregatedResources,
	})
}

// handle connects a stream to a relay that answers. While there is none, a client without resources gets those in the store. The streams
// of all others wait: these clients go on with what they have, and get changes as soon as a relay answers.
func handle[Q, A any](s *streams, client grpc.BidiStreamingServer[Q, A], v variant[Q, A]) error {
	first, err := client.Recv()
	if err != nil {
		return ended(err)
	}
	program, has := v.begin(first)
	if !s.markCertificate(v.node(first)) {
		client = changedStream[Q, A]{client, func(answer *A) { v.withoutTLS(answer, s.trustDomain) }}
	}
	for {
		conn, back := s.relays.find(client.Context())
		if conn != nil {
			return forward(s.store.follow(program), conn, client, first, v)
		}
		if stored := s.store.server(program); back != nil && !has && stored != nil {
			return v.fromDisk(stored, &diskStream[Q, A]{client, first, back})
		}
		select {
		case <-client.Context().Done():
			return status.FromContextError(client.Context().Err()).Err()
		case <-back:
		}
	}
}

// forward passes all messages on until one side ends the stream. If the relay ends it, the client opens a new one.
func forward[Q, A any](f *following, conn *grpc.ClientConn, client grpc.BidiStreamingServer[Q, A], first *Q, v variant[Q, A]) error {
	defer f.end()
	ctx, cancel := context.WithCancel(client.Context())
	defer cancel()
	relay, err := v.open(discovery.NewAggregatedDiscoveryServiceClient(conn), ctx)
	if err != nil {
		return err
	}
	go func() { // until the handler returns, which ends client
		request, err := first, error(nil)
		for ; err == nil; request, err = client.Recv() {
			f.see(func(r *record) *answer { return v.request(r, request) })
			if relay.Send(request) != nil {
				return // Recv returns the reason
			}
		}
		_ = relay.CloseSend()
	}()
	for {
		next, err := relay.Recv()
		if err != nil {
			return ended(err)
		}
		f.see(func(r *record) *answer {
			v.answer(r, next)
			return nil
		})
		if err := client.Send(next); err != nil {
			return err
		}
	}
}

// ended returns what a handler returns at the end of a stream.
func ended(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// diskStream is a stream that is served from the store until a relay answers. Then it ends, and the client opens a new one.
type diskStream[Q, A any] struct {
	grpc.BidiStreamingServer[Q, A]
	first *Q
	back  <-chan struct{}
}

// Recv returns the first request again, and then those that follow.
func (s *diskStream[Q, A]) Recv() (*Q, error) {
	if first := s.first; first != nil {
		s.first = nil
		return first, nil
	}
	type received struct {
		request *Q
		err     error
	}
	next := make(chan received, 1)
	go func() { // until the stream ends
		request, err := s.BidiStreamingServer.Recv()
		next <- received{request, err}
	}()
	select {
	case r := <-next:
		return r.request, r.err
	case <-s.back:
		return nil, status.Error(codes.Unavailable, "a relay answers again: open a new stream")
	}
}
