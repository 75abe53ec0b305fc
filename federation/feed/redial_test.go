package feed

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"pentad.dev/pentad/process/peering"
)

// lateConn reads nothing before a time, like a connection to an overloaded server.
type lateConn struct {
	net.Conn
	from time.Time
}

func (c lateConn) Read(p []byte) (int, error) {
	time.Sleep(time.Until(c.from))
	return c.Conn.Read(p)
}

func TestTheSecondAttemptWaitsForAnOverloadedPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, listener := grpc.NewServer(), bufconn.Listen(1<<16)
		go func() { _ = server.Serve(listener) }()
		defer server.Stop()
		retry := newRedial()
		for _, connects := range []bool{false, true} {
			began := time.Now()
			conn, err := retry.dial(Peer{Address: "slow"}, func(ctx context.Context, _ string) (net.Conn, error) {
				c, err := listener.DialContext(ctx)
				return lateConn{c, time.Now().Add(3 * peering.ConnectTimeout)}, err
			})
			if err != nil {
				t.Fatal(err)
			}
			if err := awaitReady(t.Context(), conn); (err == nil) != connects {
				t.Errorf("got %v, want a connection: %v", err, connects)
			}
			_ = conn.Close()
			retry.wait(t.Context(), time.Since(began))
		}
	})
}
