//go:build linux

package load

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	eds "github.com/envoyproxy/go-control-plane/envoy/service/endpoint/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/xds-relay/serve"
)

const nodeID = "load"

type protocol struct {
	Name, Method string
	Delta        bool
}

var (
	aggregated = []protocol{
		{"sotw", discovery.AggregatedDiscoveryService_StreamAggregatedResources_FullMethodName, false},
		{"delta", discovery.AggregatedDiscoveryService_DeltaAggregatedResources_FullMethodName, true},
	}
	separate = []protocol{
		{"eds-sotw", eds.EndpointDiscoveryService_StreamEndpoints_FullMethodName, false},
		{"eds-delta", eds.EndpointDiscoveryService_DeltaEndpoints_FullMethodName, true},
	}
	allTypes      = []string{serve.ListenerType, serve.RouteType, serve.ClusterType, serve.EndpointType}
	onlyEndpoints = []string{serve.EndpointType}
)

// header is the part of a response that its answer needs.
type header struct{ version, url, nonce string }

// wireCodec sends encoded messages, and decodes only headers. Clients that decode resources would hide the differences between servers.
type wireCodec struct{}

func (wireCodec) Name() string { return "proto" }

func (wireCodec) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(v.([]byte))}, nil
}

func (wireCodec) Unmarshal(data mem.BufferSlice, v any) error {
	h, ok := v.(*header)
	if !ok {
		return nil
	}
	r := data.Reader()
	defer r.Close()
	fields := [16]*string{1: &h.version, 4: &h.url, 5: &h.nonce} // in both variants
	for r.Remaining() > 0 {
		field, size := fields[must(binary.ReadUvarint(r))>>3], must(binary.ReadUvarint(r))
		if field == nil {
			must(r.Discard(int(size)))
			continue
		}
		text := make([]byte, size)
		must(io.ReadFull(r, text))
		*field = string(text)
	}
	return nil
}

func dial(address string, creds credentials.TransportCredentials, window int32) *grpc.ClientConn {
	return must(grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(creds), grpc.WithNoProxy(),
		grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(16<<20),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wireCodec{}), grpc.WaitForReady(true))))
}

// client is one stream.
type client struct {
	grpc.ClientStream
	delta bool
	node  *corev3.Node // nil after the first request
}

func (p protocol) open(conn *grpc.ClientConn) *client {
	stream := must(conn.NewStream(context.Background(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, p.Method))
	return &client{stream, p.Delta, &corev3.Node{Id: nodeID}}
}

// request is a request in both variants: one sends names, the other added and dropped.
type request struct {
	header
	names, added, dropped []string
	refusal               *rpcstatus.Status
}

func (c *client) send(r request) error {
	node := c.node
	c.node = nil
	if c.delta {
		return c.SendMsg(must(proto.Marshal(&discovery.DeltaDiscoveryRequest{
			Node: node, TypeUrl: r.url, ResponseNonce: r.nonce, ErrorDetail: r.refusal,
			ResourceNamesSubscribe: r.added, ResourceNamesUnsubscribe: r.dropped,
		})))
	}
	return c.SendMsg(must(proto.Marshal(&discovery.DiscoveryRequest{
		Node: node, TypeUrl: r.url, ResponseNonce: r.nonce, ErrorDetail: r.refusal, VersionInfo: r.version, ResourceNames: r.names,
	})))
}

// fleetConfig describes clients that request some types of some services, and acknowledge every response.
type fleetConfig struct {
	protocol
	streams, connections, services int
	types                          []string
	certificate                    *identity.Contents
}

// fleet is a server with its clients.
type fleet struct {
	*child
	streams  int
	expected sync.WaitGroup // counts responses
	close    func()
}

// connect connects all clients at once, and returns when each has all its types.
func (c fleetConfig) connect(b *testing.B, server *child) *fleet {
	f := &fleet{child: server, streams: c.streams}
	names := make([]string, c.services)
	for i := range names {
		names[i] = serviceName(i)
	}
	creds, conns := credentialsOf(c.certificate), make([]*grpc.ClientConn, c.connections)
	for i := range conns {
		conns[i] = dial(server.address, creds, 4<<20)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	f.expected.Add(c.streams * len(c.types))
	for i := range c.streams {
		running.Go(func() {
			if err := f.follow(c.open(conns[i%len(conns)]), c.types, names); ctx.Err() == nil {
				check(err)
			}
		})
	}
	f.close = sync.OnceFunc(func() {
		cancel()
		server.stop()
		for _, conn := range conns {
			check(conn.Close())
		}
		running.Wait()
	})
	b.Cleanup(f.close)
	f.expected.Wait()
	return f
}

func (f *fleet) follow(c *client, types, names []string) error {
	for _, url := range types {
		_ = c.send(request{header: header{url: url}, names: names, added: names}) // RecvMsg returns the reason
	}
	var h header
	for {
		if err := c.RecvMsg(&h); err != nil {
			return err
		}
		_ = c.send(request{header: h, names: names})
		f.expected.Done()
	}
}

// push changes a service, and returns the time until every client has acknowledged that.
func (f *fleet) push() time.Duration {
	f.expected.Add(f.streams)
	start := time.Now()
	f.do(commandPush)
	f.expected.Wait()
	return time.Since(start)
}
