// Package upstreamtest runs go-control-plane's xDS server as the upstream of a relay in tests.
package upstreamtest

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/cache/types"
	"github.com/envoyproxy/go-control-plane/pkg/cache/v3"
	"github.com/envoyproxy/go-control-plane/pkg/server/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"

	"pentad.dev/pentad/federation/identity"
)

// Server has a snapshot for each node id, which it keeps while it is stopped.
type Server struct {
	// Streams counts the open streams, and Nacks the refused responses.
	Streams, Nacks atomic.Int64

	t         testing.TB
	files     identity.Files
	snapshots cache.SnapshotCache
}

// New returns a server with these certificates, which requires one from its clients.
func New(t testing.TB, files identity.Files) *Server {
	return &Server{t: t, files: files, snapshots: cache.NewSnapshotCache(false, cache.IDHash{}, nil)}
}

// Set replaces the resources of a node.
func (s *Server) Set(node string, resources ...proto.Message) {
	s.t.Helper()
	byType := make(map[string][]types.Resource)
	for _, r := range resources {
		url := Pack(r).GetTypeUrl()
		byType[url] = append(byType[url], r)
	}
	snapshot, err := cache.NewSnapshot(rand.Text(), byType)
	if err == nil {
		err = s.snapshots.SetSnapshot(context.Background(), node, snapshot)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// Serve serves until stop is called, or the test ends.
func (s *Server) Serve(listener net.Listener) (stop func()) {
	s.t.Helper()
	contents, err := s.files.Read()
	if err != nil {
		s.t.Fatal(err)
	}
	cert, authorities, err := contents.TLS()
	if err != nil {
		s.t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{cert}, ClientCAs: authorities, ClientAuth: tls.RequireAndVerifyClientCert}
	rpc := grpc.NewServer(grpc.Creds(credentials.NewTLS(config)), grpc.WaitForHandlers(true),
		grpc.StreamInterceptor(func(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			s.Streams.Add(1)
			defer s.Streams.Add(-1)
			return handle(service, stream)
		}))
	count := func(nack bool) error {
		if nack {
			s.Nacks.Add(1)
		}
		return nil
	}
	discovery.RegisterAggregatedDiscoveryServiceServer(rpc, server.NewServer(context.Background(), s.snapshots, server.CallbackFuncs{
		StreamRequestFunc:      func(_ int64, r *discovery.DiscoveryRequest) error { return count(r.GetErrorDetail() != nil) },
		StreamDeltaRequestFunc: func(_ int64, r *discovery.DeltaDiscoveryRequest) error { return count(r.GetErrorDetail() != nil) },
	}))
	var serving sync.WaitGroup
	serving.Go(func() { _ = rpc.Serve(listener) })
	stop = func() {
		rpc.Stop()
		serving.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}
