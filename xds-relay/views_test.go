package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	xds "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"pentad.dev/pentad/federation/discovery"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/xds-relay/render"
	"pentad.dev/pentad/xds-relay/serve"
)

// startServe starts an xDS server on loopback for the duration of a test, and connects to it.
func startServe(t testing.TB, config serve.Config) (context.Context, *serve.Server, *grpc.ClientConn) {
	t.Helper()
	server, err := serve.New(config)
	if err != nil {
		t.Fatal(err)
	}
	address := loopback.Address(t)
	g := grpc.NewServer(serve.ServerOptions()...)
	server.Register(g)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	ended := make(chan struct{})
	go func() { defer close(ended); _ = server.Run(ctx) }()
	listener := loopback.Listen(t, address)
	go func() { _ = g.Serve(listener) }()
	t.Cleanup(func() { cancel(); <-ended; g.Stop() })
	return ctx, server, dial(t, address)
}

func dial(t testing.TB, address string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func TestDataPlanesOfAnotherCenterPreferTheirOwnEndpoints(t *testing.T) {
	h := newHeld(t)
	h.orders(t, "hz-a-vm", 1)
	far := h.orders(t, "sh-a-vm", 2)
	p := runWith(t, discovery.Config{Feeds: h, SilentAfter: time.Hour})
	ctx, _, conn := startServe(t, serve.Config{View: p.served(p.renditions[0]), Choose: p.choose})
	first := func(center string) string {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		stream, err := xds.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := stream.Send(&xds.DiscoveryRequest{
			Node: &corev3.Node{Locality: &corev3.Locality{Zone: center}}, TypeUrl: render.TypeEndpoint, ResourceNames: []string{"orders:grpc"},
		}); err != nil && !errors.Is(err, io.EOF) { // EOF: the relay has refused the stream, and Recv says why
			t.Fatal(err)
		}
		answer, err := stream.Recv()
		if err != nil {
			return err.Error()
		}
		return portsOf(t, answer.GetResources()...)
	}
	eventually(t, "1/2", func() string { return first("hz-a") })
	eventually(t, "1/2", func() string { return first("undeclared") })
	eventually(t, "2/1", func() string { return first("sh-a") })

	far.Resign()
	h.orders(t, "sh-a-vm", 3)
	eventually(t, "1/3", func() string { return first("hz-a") })
	eventually(t, "3/1", func() string { return first("sh-a") })
}

func TestARelayRendersALimitedNumberOfViewsForOtherCenters(t *testing.T) {
	h := newHeld(t)
	for i := range maxForeign + 1 {
		center := feed.Change{Kind: "Center", Key: fmt.Sprint("c", i), Value: []byte(`{"spec":{"region":"far"}}`)}
		if _, err := intentLog(t, h).Commit(center); err != nil {
			t.Fatal(err)
		}
	}
	p, _ := run(t, h)
	eventually(t, "<nil>", func() string { return fmt.Sprint(p.catalog.Ready()) })
	for i := range maxForeign + 1 {
		want := fmt.Sprint("envoy in c", i)
		if i == maxForeign {
			want = "envoy"
		}
		view, err := p.choose(serve.Node{Agent: "envoy", Center: fmt.Sprint("c", i)})
		if err != nil || view.Class != want {
			t.Fatalf("got %+v, %v, want the view %q", view, err, want)
		}
	}
}

func TestRoutesOfTheClusterAreNotForDataPlanesOfAnotherCenter(t *testing.T) {
	h := newHeld(t)
	p, _ := run(t, h)
	eventually(t, "<nil>", func() string { return fmt.Sprint(p.catalog.Ready()) })
	for _, n := range []serve.Node{{Center: "sh-a"}, {Agent: "envoy", Center: "sh-a"}, {Agent: "envoy", Center: "hz-a"}} {
		if _, err := p.choose(n); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	for _, r := range p.renditions {
		got = append(got, fmt.Sprintf("%s in %s: %q", r.view.Class, r.view.Center, r.view.Cluster))
	}
	if want := `[grpc in hz-a: "hz-a" grpc in sh-a: "" envoy in sh-a: "" envoy in hz-a: "hz-a"]`; fmt.Sprint(got) != want {
		t.Errorf("the views and their clusters are %s, want %s", got, want)
	}
}
