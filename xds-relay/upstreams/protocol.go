package upstreams

import (
	"context"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
)

// unknownVersion is the version that a new stream shows, so that the upstream sends everything again. An empty one would not do: it equals
// the version of a type that a snapshot of go-control-plane lacks, which then gets no answer.
const unknownVersion = "unknown"

// request is a request of either protocol.
type request struct {
	node    *corev3.Node
	typeURL string
	// names and before are the sorted names of this request and of the previous one. A first request without names is a wildcard.
	names, before []string
	// cached lists the stored resources in the first request, so that a delta server reports those that it has removed.
	cached []string
	// version is the last accepted one. nonce identifies the last response, and replies says that this request is its ACK or NACK.
	version, nonce string
	replies        bool
	refusal        *rpcstatus.Status
}

// wire is an ADS stream of either protocol.
type wire interface {
	send(request) error
	receive(prefix string) (answer, error)
}

func openWire(ctx context.Context, conn *grpc.ClientConn, protocol string) (wire, error) {
	client := discovery.NewAggregatedDiscoveryServiceClient(conn)
	if protocol == Delta {
		stream, err := client.DeltaAggregatedResources(ctx)
		return deltaWire{stream}, err
	}
	stream, err := client.StreamAggregatedResources(ctx)
	return sotwWire{stream}, err
}

type sotwWire struct {
	stream grpc.BidiStreamingClient[discovery.DiscoveryRequest, discovery.DiscoveryResponse]
}

func (w sotwWire) send(r request) error {
	return w.stream.Send(&discovery.DiscoveryRequest{
		Node: r.node, TypeUrl: r.typeURL, ResourceNames: r.names, VersionInfo: r.version, ResponseNonce: r.nonce, ErrorDetail: r.refusal,
	})
}

func (w sotwWire) receive(prefix string) (answer, error) {
	response, err := w.stream.Recv()
	return readSotW(response, prefix), err
}

type deltaWire struct {
	stream grpc.BidiStreamingClient[discovery.DeltaDiscoveryRequest, discovery.DeltaDiscoveryResponse]
}

func (w deltaWire) send(r request) error {
	out := &discovery.DeltaDiscoveryRequest{
		Node: r.node, TypeUrl: r.typeURL, ResourceNamesSubscribe: without(r.names, r.before),
		InitialResourceVersions: make(map[string]string, len(r.cached)), ErrorDetail: r.refusal,
	}
	for _, name := range r.cached {
		out.InitialResourceVersions[name] = unknownVersion
	}
	if r.replies {
		out.ResponseNonce = r.nonce
	}
	return w.stream.Send(out)
}

func (w deltaWire) receive(prefix string) (answer, error) {
	response, err := w.stream.Recv()
	return readDelta(response, prefix), err
}

// without returns the names that the sorted list others lacks.
func without(names, others []string) (rest []string) {
	for _, name := range names {
		if _, found := slices.BinarySearch(others, name); !found {
			rest = append(rest, name)
		}
	}
	return rest
}
