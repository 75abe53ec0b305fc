//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"sigs.k8s.io/yaml"

	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/xds-relay/bootstrap"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// request is a call through Envoy, with what must come back.
type request struct {
	host, path string
	headers    map[string]string
	status     int
	// answer is a part of the body. Backends answer with their address and the protocol of the request.
	answer string
}

// Each golden file of package render is what a relay sends to an Envoy.
func TestEnvoyRoutesCallsByWhatRelaysRender(t *testing.T) {
	shard := func(value string) map[string]string { return map[string]string{"x-pentad-shard": value} }
	for file, calls := range map[string]struct {
		http []request
		grpc map[string]codes.Code // by shard
	}{
		"envoy-ports.yaml": {http: []request{
			{host: "orders.shop", status: 200, answer: "127.1.0.1 HTTP/1.1"}, // port 80
			{host: "orders.shop:80", status: 200, answer: "127.1.0.1 HTTP/1.1"},
			{host: "orders.shop:9000", status: 200, answer: "127.1.0.1 HTTP/2.0"},
			{host: "orders.shop.svc.clusterset.local:9000", status: 200, answer: "127.1.0.1 HTTP/2.0"},
			{host: "orders.shop:9001", status: 503, answer: "no cluster exports"},
			{host: "nosuch", status: 503, answer: "no cluster exports"},
		}},
		"envoy-timeouts.yaml": {http: []request{
			{host: "orders", status: 200, answer: "127.1.0.1 HTTP/2.0"},
			{host: "orders", path: "/hang", status: 504},
		}, grpc: map[string]codes.Code{"": codes.DeadlineExceeded}},
		"envoy-scattered.yaml": {http: []request{
			{host: "orders", path: "/create", headers: shard("87"), status: 200},
			{host: "orders", path: "/create", headers: shard("86"), status: 409},
			{host: "orders", path: "/shop.Catalog/List", headers: shard("86"), status: 200},
			{host: "orders", path: "/shop.Orders/get?a=/b", headers: shard("86"), status: 200},
			{host: "orders", path: "/shop.Orders/getAndDelete", headers: shard("86"), status: 409},
			{host: "orders", path: "/orders/7?a=/b", headers: shard("86"), status: 200},
			{host: "orders", path: "/orders/7/cancel", headers: shard("86"), status: 409},
			{host: "orders", path: "/orders/?7", headers: shard("86"), status: 409},
			{host: "orders", path: "/live/7", headers: shard("86"), status: 409}, // no WebSocket
			{host: "orders", path: "/orders/7", headers: shard("100"), status: 400},
		}, grpc: map[string]codes.Code{"86": codes.FailedPrecondition}},
		"envoy-units.yaml": {http: []request{
			{host: "orders", path: "/create", headers: shard("25"), status: 200, answer: "127.1.0.1"},
			{host: "orders", path: "/create", headers: shard("99"), status: 200, answer: "127.3.0.1"},
			{host: "orders", path: "/create", headers: shard("24"), status: 409, answer: "FROZEN"},
			{host: "orders", path: "/shop.Catalog/List", headers: shard("24"), status: 200, answer: "127.1.0.1"}, // a read
			{host: "orders", path: "/orders/7?full", headers: shard("24"), status: 200, answer: "127.1.0.1"},
			{host: "orders", path: "/orders/7/cancel", headers: shard("24"), status: 409, answer: "FROZEN"},
			{host: "orders", path: "/create", headers: shard("100"), status: 400, answer: "BAD_SHARD"},
			{host: "orders", path: "/create", status: 400, answer: "BAD_SHARD"},
			{host: "orders", path: "/create", headers: map[string]string{"x-pentad-cell": "rz03.sz-a"}, status: 200, answer: "127.5.0.1"},
		}, grpc: map[string]codes.Code{"24": codes.FailedPrecondition, "100": codes.FailedPrecondition}},
	} {
		for protocol := range protocols {
			t.Run(strings.TrimSuffix(file, ".yaml")+", "+protocol, func(t *testing.T) {
				t.Parallel()
				relay := serveGolden(t, file)
				free := freeAddresses(t, 2)
				config, _, err := bootstrap.Envoy(bootstrap.EnvoyConfig{
					Config: bootstrap.Config{Node: "test", Region: "hangzhou", Center: "hz-a", Relays: []string{relay}, SingleRelay: true},
					Listen: free[0], Admin: free[1],
				})
				if err != nil {
					t.Fatal(err)
				}
				e := startEnvoy(t, "Envoy", free[0], free[1], protocol, config)
				for _, call := range calls.http {
					until(t, fmt.Sprintf("request %v", call), func() error { return call.check(e.egress) })
				}
				for shard, want := range calls.grpc {
					if got := grpcCode(t, e.egress, "orders", shard); got != want {
						t.Errorf("gRPC with shard %q: got %s, want %s", shard, got, want)
					}
				}
				if rejected := e.rejected(); len(rejected) > 0 {
					t.Errorf("Envoy rejected %v", rejected)
				}
			})
		}
	}
}

func (r request) check(egress string) error {
	request, err := http.NewRequest(http.MethodGet, "http://"+egress+r.path, nil)
	if err != nil {
		return err
	}
	request.Host = r.host
	for name, value := range r.headers {
		request.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && (response.StatusCode != r.status || !strings.Contains(string(body), r.answer)) {
		err = fmt.Errorf("got %s: %s", response.Status, body)
	}
	return err
}

// grpcCode calls a service through Envoy.
func grpcCode(t *testing.T, egress, service, shard string) codes.Code {
	t.Helper()
	conn, err := grpc.NewClient(egress, grpc.WithAuthority(service), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), "x-pentad-shard", shard), patience)
	defer cancel()
	_, err = healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{})
	return status.Code(err)
}

var endpointAddress = regexp.MustCompile(`address: 10\.(\S+)\n(\s+)port_value: \d+`)

// serveGolden serves the resources of a golden file with the relay's own server, and returns its address. Each endpoint is replaced by a
// backend on loopback: 10.1.0.1 by 127.1.0.1.
func serveGolden(t *testing.T, file string) string {
	t.Helper()
	backends := newBackends(t)
	return serveGoldenAt(t, file, func(host string) string { return backends.listen(t, host) })
}

// serveGoldenAt is like serveGolden, with a function that returns the address of each backend.
func serveGoldenAt(t *testing.T, file string, backend func(host string) string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "xds-relay", "render", "testdata", "out", file))
	if err != nil {
		t.Fatal(err)
	}
	text = endpointAddress.ReplaceAllFunc(text, func(found []byte) []byte {
		parts := endpointAddress.FindSubmatch(found)
		host, port, _ := net.SplitHostPort(backend("127." + string(parts[1])))
		return fmt.Appendf(nil, "address: %s\n%sport_value: %s", host, parts[2], port)
	})
	var golden struct {
		Resources []map[string]any `json:"resources"`
	}
	if err := yaml.Unmarshal(text, &golden); err != nil {
		t.Fatal(err)
	}
	var whole []feed.Change
	for _, resource := range golden.Resources {
		if kind := resource["@type"]; kind == render.TypeListener {
			continue // Envoy lists its own
		}
		text, err := yaml.Marshal(resource)
		if err == nil {
			text, err = yaml.YAMLToJSON(text)
		}
		decoded := &anypb.Any{}
		if err := errors.Join(err, protojson.Unmarshal(text, decoded)); err != nil {
			t.Fatal(err)
		}
		body, err := proto.Marshal(decoded)
		if err != nil {
			t.Fatal(err)
		}
		name, ok := resource["name"].(string)
		if !ok {
			name, _ = resource["cluster_name"].(string)
		}
		whole = append(whole, feed.Change{Kind: decoded.GetTypeUrl(), Key: name, Value: body})
	}
	log := feed.NewLog("resources", feed.Filter{}, feed.Options{})
	if _, err := log.Begin(1, whole); err != nil {
		t.Fatal(err)
	}
	return serveResources(t, render.ClassEnvoy, log)
}

func serveResources(t testing.TB, class render.Class, log *feed.Log, more ...func(*grpc.Server)) string {
	t.Helper()
	view := render.View{Class: class, Region: "hangzhou", Center: "hz-a"}
	body := func(r render.Resource, ok bool) ([]byte, bool) { return r.Body, ok }
	var demand *serve.Demand
	if _, ok := log.Get(render.TypeRoute, "directory/0"); ok { // only a Renderer writes it
		demand = &serve.Demand{
			Service: render.UsedService, Clusters: render.Targets, Marker: render.MarkerPrefix, CallsKind: render.KindCalls,
			Start: func(n serve.Node, listeners []string) *serve.Start {
				return (*serve.Start)(render.StartOf(n.Metadata, n.Release, listeners))
			},
		}
	}
	server, err := serve.New(serve.Config{View: serve.View{
		Resources: log, Demand: demand,
		Listeners: func(n serve.Node) ([]string, error) {
			if n.Agent == serve.MOSN || class == render.ClassGRPC {
				return nil, nil
			}
			return class.Listeners(n.Metadata)
		},
		OnDemand: func(kind, name string) ([]byte, bool) { return body(render.OnDemand(kind, name, view)) },
		Absent:   func(kind, name string) ([]byte, bool) { return body(render.Absent(kind, name, view)) },
	}, Drain: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	transport := grpc.NewServer(serve.ServerOptions()...)
	server.Register(transport)
	for _, register := range more {
		register(transport)
	}
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{}, 2)
	go func() { _ = transport.Serve(listener); stopped <- struct{}{} }()
	go func() { _ = server.Run(ctx); stopped <- struct{}{} }()
	t.Cleanup(func() {
		cancel()
		<-stopped
		transport.Stop()
		<-stopped
	})
	return listener.Addr().String()
}

// backends are HTTP servers that accept HTTP/1.1 and HTTP/2 on the same port. They answer with their address and the request's protocol.
type backends struct {
	server    *http.Server
	addresses []string
}

func newBackends(t *testing.T) *backends {
	b := &backends{server: &http.Server{Handler: http.HandlerFunc(answer), Protocols: &http.Protocols{}}}
	b.server.Protocols.SetHTTP1(true)
	b.server.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(func() { _ = b.server.Close() })
	return b
}

func answer(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/hang" || r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
		<-r.Context().Done()
		return
	}
	local, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	host, _, _ := net.SplitHostPort(local.String())
	fmt.Fprintf(w, "%s %s", host, r.Proto)
}

// listen returns the address of a backend.
func (b *backends) listen(t *testing.T, host string) string {
	t.Helper()
	if i := slices.IndexFunc(b.addresses, func(a string) bool { return strings.HasPrefix(a, host+":") }); i >= 0 {
		return b.addresses[i]
	}
	listener, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = b.server.Serve(listener) }()
	b.addresses = append(b.addresses, listener.Addr().String())
	return listener.Addr().String()
}
