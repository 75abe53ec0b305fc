package feed

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"pentad.dev/pentad/federation/feed/feedpb"
	"pentad.dev/pentad/process/peering"
)

// slowConn receives 20 KB a second. The rest waits in the buffer of the connection.
type slowConn struct{ net.Conn }

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 1400)])
	time.Sleep(time.Duration(n) * time.Second / 20_000) // simulates the link's rate
	return n, err
}

type slowListener struct{ net.Listener }

func (l slowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return slowConn{conn}, err
}

// serveSlowly serves a set behind a link that is slow in both directions.
func serveSlowly(t *testing.T, set *Set) Dialer {
	allow := func(context.Context, ID) error { return nil }
	service, err := NewService(ServiceConfig{Set: set, Authorize: allow, AuthorizeRead: allow})
	if err != nil {
		t.Fatal(err)
	}

	listener := bufconn.Listen(512 << 10)
	server := grpc.NewServer(append(ServerOptions(), grpc.Creds(peering.WithProgress(insecure.NewCredentials())))...)
	feedpb.RegisterFeedsServer(server, service)
	go func() { _ = server.Serve(slowListener{listener}) }()
	t.Cleanup(func() {
		server.Stop()
		time.Sleep(time.Minute) // for the last reads
	})

	return func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := listener.DialContext(ctx)
		return slowConn{conn}, err
	}
}

func TestTheLargestRecordCrossesSlowLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		agent, server, relay := memory(t), memory(t), memory(t)
		dialer, peers := serveSlowly(t, server), []Peer{{Name: "a", Address: "a"}}

		l := agent.Log("c/x")
		if _, err := l.Begin(1, []Change{change("a", strings.Repeat("x", MaxValue))}); err != nil {
			t.Fatal(err)
		}

		p, err := NewPublisher(PublisherConfig{Set: agent, One: peers, OnAhead: func(ID, Position) {}, Dialer: dialer})
		if err != nil {
			t.Fatal(err)
		}
		f, err := NewFollower(FollowerConfig{Set: relay, Peers: peers, Dialer: dialer})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = p.Run(t.Context()) }()
		go func() { _ = f.Run(t.Context()) }()

		time.Sleep(time.Minute) // the record crosses the slow link to the server
		if !equal(l, server) {
			t.Fatalf("the server lacks the record: %+v", p.Status())
		}

		time.Sleep(time.Minute) // the record crosses the slow link to the relay
		if !equal(l, relay) {
			t.Errorf("the relay lacks the record: %+v", f.Status())
		}
	})
}

func TestAPeerThatOnlyAnswersPingsIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := dial(Peer{Address: "a"}, serveSlowly(t, memory(t)))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(6*time.Second, cancel)

		stream, err := feedpb.NewFeedsClient(conn).Subscribe(ctx)
		for err == nil {
			_, err = stream.Recv()
		}
		if status.Code(err) != codes.DeadlineExceeded {
			t.Errorf("got %v, want the server to end the stream", err)
		}
	})
}
