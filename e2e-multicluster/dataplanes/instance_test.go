//go:build linux && e2e

package dataplanes

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"

	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
)

// ports are those of the service, by name. Each speaks one protocol only.
var ports = []string{"http1", "http2", "grpc", "tcp"}

// instanceHeader has the name of the instance that answers a gRPC call.
const instanceHeader = "instance"

// instance is an instance of the service. It answers with its name.
type instance struct {
	name      string
	listeners map[string]net.Listener
	stops     []func()
}

func newInstance(t testing.TB, name string) *instance {
	t.Helper()
	in := &instance{name: name, listeners: map[string]net.Listener{}}
	for _, port := range ports {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		in.listeners[port] = listener
	}
	for _, port := range ports[:2] {
		server := &http.Server{Protocols: &http.Protocols{}, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, name)
		})}
		server.Protocols.SetHTTP1(port == "http1")
		server.Protocols.SetUnencryptedHTTP2(port == "http2")
		go func() { _ = server.Serve(in.listeners[port]) }()
		in.stops = append(in.stops, func() { _ = server.Close() })
	}
	rpc := grpc.NewServer()
	healthpb.RegisterHealthServer(rpc, health{name: name})
	go func() { _ = rpc.Serve(in.listeners["grpc"]) }()
	go in.serveTCP()
	in.stops = append(in.stops, rpc.Stop, func() { _ = in.listeners["tcp"].Close() })
	t.Cleanup(in.stop)
	return in
}

type health struct {
	healthpb.UnimplementedHealthServer
	name string
}

func (h health) Check(ctx context.Context, _ *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	err := grpc.SetHeader(ctx, metadata.Pairs(instanceHeader, h.name))
	return &healthpb.HealthCheckResponse{Status: healthpb.HealthCheckResponse_SERVING}, err
}

// serveTCP sends the name on each connection, and closes it.
func (in *instance) serveTCP() {
	for {
		conn, err := in.listeners["tcp"].Accept()
		if err != nil {
			return
		}
		_, _ = conn.Write([]byte(in.name))
		_ = conn.Close()
	}
}

// stop closes all connections at once, as the end of a process does.
func (in *instance) stop() {
	for _, stop := range in.stops {
		stop()
	}
}

func (in *instance) port(name string) int { return in.listeners[name].Addr().(*net.TCPAddr).Port }
