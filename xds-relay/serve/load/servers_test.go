//go:build linux

package load

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/types"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	controlplane "github.com/envoyproxy/go-control-plane/pkg/server/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/identity/ca"
	"pentad.dev/pentad/xds-relay/serve"
)

// serverConfig describes a server. All have the gRPC options of a relay.
type serverConfig struct {
	// Program is relay, bare, loop, or a cache of go-control-plane: snapshot or linear.
	Program string
	// Bytes is about the size of the endpoints of a service.
	Bytes int
	// Delta tells the bare server which variant its clients use.
	Delta       bool
	Certificate *identity.Contents
}

// services is how many services a relay has. The other servers have only the endpoints of the first.
const services = 10

func serviceName(i int) string { return fmt.Sprint("service-", i) }

// versions are two contents of the first service. Pushes alternate between them.
type versions [2]*endpointv3.ClusterLoadAssignment

func (c serverConfig) start() (address string, push func()) {
	options := append(feed.ServerOptions(), serve.ServerOptions()...)
	if c.Program == "bare" || c.Program == "loop" {
		options = append(options, grpc.ForceServerCodecV2(wireCodec{}))
	}
	server := grpc.NewServer(append(options, grpc.Creds(credentialsOf(c.Certificate)))...)
	set := map[string]func(*grpc.Server, versions) func(int){
		"relay": relay, "bare": c.bare, "loop": c.bare, "snapshot": snapshot, "linear": linear,
	}[c.Program](server, versions{assignment(c.Bytes, 9000), assignment(c.Bytes, 9001)})
	serial := 0
	set(serial)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	go func() { check(server.Serve(listener)) }()
	return listener.Addr().String(), func() { serial++; set(serial) }
}

func assignment(bytes int, port uint32) *endpointv3.ClusterLoadAssignment {
	locality := &endpointv3.LocalityLbEndpoints{}
	for i := 0; bytes > 0; i++ {
		e := &endpointv3.LbEndpoint{HostIdentifier: &endpointv3.LbEndpoint_Endpoint{Endpoint: &endpointv3.Endpoint{
			Address: &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: &corev3.SocketAddress{
				Address: fmt.Sprintf("127.1.%d.%d", i>>8, i&255), PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: port},
			}}},
		}}}
		locality.LbEndpoints = append(locality.LbEndpoints, e)
		bytes -= 2 + proto.Size(e)
	}
	return &endpointv3.ClusterLoadAssignment{ClusterName: serviceName(0), Endpoints: []*endpointv3.LocalityLbEndpoints{locality}}
}

func relay(server *grpc.Server, v versions) func(int) {
	var all []feed.Change
	for _, url := range allTypes {
		for i := range services {
			body := must(proto.Marshal(&anypb.Any{TypeUrl: url, Value: make([]byte, 500)}))
			all = append(all, feed.Change{Kind: url, Key: serviceName(i), Value: body})
		}
	}
	log := feed.NewLog("resources", feed.Filter{}, feed.Options{})
	must(log.Begin(1, all))
	xds := must(serve.New(serve.Config{Name: "relay", View: serve.View{Resources: log}}))
	xds.Register(server)
	go func() { check(xds.Run(context.Background())) }()
	return func(serial int) {
		body := must(proto.Marshal(must(anypb.New(v[serial%2]))))
		must(log.Commit(feed.Change{Kind: serve.EndpointType, Key: serviceName(0), Value: body}))
	}
}

// snapshot has one snapshot for all clients, which is the cheapest way to use this cache.
func snapshot(server *grpc.Server, v versions) func(int) {
	c := cache.NewSnapshotCache(true, cache.IDHash{}, nil)
	discovery.RegisterAggregatedDiscoveryServiceServer(server, controlplane.NewServer(context.Background(), c, nil))
	return func(serial int) {
		next := must(cache.NewSnapshot(fmt.Sprint(serial), map[string][]types.Resource{serve.EndpointType: {v[serial%2]}}))
		check(c.SetSnapshot(context.Background(), nodeID, next))
	}
}

func linear(server *grpc.Server, v versions) func(int) {
	c := cache.NewLinearCache(serve.EndpointType)
	discovery.RegisterAggregatedDiscoveryServiceServer(server, controlplane.NewServer(context.Background(), c, nil))
	return func(serial int) { check(c.UpdateResource(serviceName(0), v[serial%2])) }
}

// bare is the floor. It sends one encoded response, as a relay would, to all streams, and drops their requests without decoding
// them. Each stream has a goroutine for each direction, so that a slow client delays no other. The program "loop" does without this
// protection: one loop sends to all streams of a connection.
func (c serverConfig) bare(server *grpc.Server, v versions) func(int) {
	var current atomic.Value // []byte
	var mu sync.Mutex
	streams := map[string][]func(){} // by connection
	handle := func(_ any, stream grpc.ServerStream) (err error) {
		send := func() { _ = stream.SendMsg(current.Load()) }
		notify := send
		if c.Program == "bare" {
			wake := make(chan struct{}, 1)
			notify = func() { wake <- struct{}{} }
			go func() {
				for range wake {
					send()
				}
			}()
		}
		from, _ := peer.FromContext(stream.Context())
		mu.Lock()
		streams[from.Addr.String()] = append(streams[from.Addr.String()], notify)
		mu.Unlock()
		for notify(); err == nil; {
			err = stream.RecvMsg(nil)
		}
		return err
	}
	service := grpc.ServiceDesc{ServiceName: discovery.AggregatedDiscoveryService_ServiceDesc.ServiceName}
	for _, method := range discovery.AggregatedDiscoveryService_ServiceDesc.Streams {
		method.Handler = handle
		service.Streams = append(service.Streams, method)
	}
	server.RegisterService(&service, nil)
	return func(serial int) {
		body, plane := must(anypb.New(v[serial%2])), &corev3.ControlPlane{Identifier: "relay"}
		version, nonce := fmt.Sprintf("0.%016x", serial), fmt.Sprint(serial)
		var m proto.Message = &discovery.DiscoveryResponse{
			VersionInfo: version, TypeUrl: serve.EndpointType, Nonce: nonce, ControlPlane: plane, Resources: []*anypb.Any{body},
		}
		if c.Delta {
			m = &discovery.DeltaDiscoveryResponse{
				SystemVersionInfo: version, TypeUrl: serve.EndpointType, Nonce: nonce, ControlPlane: plane,
				Resources: []*discovery.Resource{{Name: serviceName(0), Version: version, Resource: body}},
			}
		}
		current.Store(must(proto.Marshal(m)))
		mu.Lock()
		defer mu.Unlock()
		var sending sync.WaitGroup
		for _, connection := range streams {
			sending.Go(func() {
				for _, notify := range connection {
					notify()
				}
			})
		}
		sending.Wait()
	}
}

// newIssuer returns a function that makes certificates of one authority.
func newIssuer() func(name string) *identity.Contents {
	authority := must(ca.Create("pentad.test", time.Hour))
	return func(name string) *identity.Contents {
		id := identity.ID{TrustDomain: "pentad.test", Role: identity.RoleWorkload, Name: name}
		return new(must(authority.Make(ca.Request{ID: id, Hosts: []string{"127.0.0.1"}, Validity: time.Hour})))
	}
}

// credentialsOf returns mutual TLS for either side, or plain text without a certificate.
func credentialsOf(c *identity.Contents) credentials.TransportCredentials {
	if c == nil {
		return insecure.NewCredentials()
	}
	cert, pool, err := c.TLS()
	check(err)
	return credentials.NewTLS(&tls.Config{
		Certificates: []tls.Certificate{cert}, RootCAs: pool, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert,
	})
}
