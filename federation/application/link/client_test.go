package link

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"pentad.dev/pentad/federation/application/link/linkpb"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/process/peering"
)

// slowConn receives 20 KB a second. The rest waits in the buffer of the connection.
type slowConn struct{ net.Conn }

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 1400)])
	time.Sleep(time.Duration(n) * time.Second / 20_000) // simulates the link's rate
	return n, err
}

// releases sends its content. Without content, it never answers.
type releases struct {
	linkpb.UnimplementedLinkServer
	content []byte
}

func (r releases) Content(ctx context.Context, _ *linkpb.ContentRequest) (*linkpb.Data, error) {
	if r.content == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return &linkpb.Data{Data: r.content}, nil
}

func TestFetchLeavesAHungServerAndWaitsForASlowOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // for the last reads

		want := make([]byte, 800_000) // takes 40 s
		listeners := map[string]*bufconn.Listener{}
		for name, content := range map[string][]byte{"hung": nil, "slow": want} {
			listener := bufconn.Listen(512 << 10)
			listeners[name] = listener
			server := grpc.NewServer(peering.ServerOptions()...)
			linkpb.RegisterLinkServer(server, releases{content: content})
			go func() { _ = server.Serve(listener) }()
			defer server.Stop()
		}

		servers := []feed.Peer{{Name: "hung", Address: "hung"}, {Name: "slow", Address: "slow"}}
		client, err := NewClient(servers, func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := listeners[address].DialContext(ctx)
			return slowConn{conn}, err
		})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()

		ctx, cancel := context.WithTimeout(t.Context(), 55*time.Second)
		defer cancel()
		if got, err := client.Fetch(ctx, "shop", "digest"); err != nil || len(got) != len(want) {
			t.Errorf("got %d bytes and error %v, want %d bytes", len(got), err, len(want))
		}
	})
}
