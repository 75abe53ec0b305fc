package guard

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// This file ends each kind of stream when the context of Follow ends.

// serveFollowed runs the handler of an admitted request.
func (g *Guard) serveFollowed(next http.Handler, w http.ResponseWriter, r *http.Request, read bool) {
	socket := strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
	if !socket && !strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
		next.ServeHTTP(w, r)
		return
	}
	shards := r.Header.Values(HeaderShard)
	kind := streamKindOf(read, socket)
	if kind == writingStream && r.Method == http.MethodGet {
		kind = writingEvents
	}
	follow := func(ctx context.Context) (context.Context, func()) { return g.follow(ctx, shards, kind) }
	ctx, stop := follow(r.Context())
	defer stop()
	if socket {
		next.ServeHTTP(upgrading{w, follow}, r.WithContext(ctx))
		return
	}
	// The writes of a handler that ignores its context fail.
	set := make(chan struct{})
	unneeded := context.AfterFunc(ctx, func() {
		defer close(set)
		if hasMoved(ctx) {
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Second))
		}
	})
	defer func() {
		if !unneeded() {
			<-set // w must not be used after the handler
		}
	}()
	next.ServeHTTP(w, r.WithContext(ctx))
}

func hasMoved(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrMoved) }

// upgrading follows the connection of a WebSocket, which may outlive its handler.
type upgrading struct {
	http.ResponseWriter
	follow func(context.Context) (context.Context, func())
}

func (u upgrading) Unwrap() http.ResponseWriter { return u.ResponseWriter }
func (u upgrading) Flush()                      { _ = http.NewResponseController(u.ResponseWriter).Flush() }

func (u upgrading) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	ctx, stop := u.follow(context.Background())
	followed := &followedConn{conn, stop}
	context.AfterFunc(ctx, func() { _ = followed.Close() })
	return followed, buffers, nil
}

type followedConn struct {
	net.Conn
	stop func()
}

func (c *followedConn) Close() error {
	defer c.stop()
	return c.Conn.Close()
}

// followedStream is a gRPC stream that fails when its shard has moved.
type followedStream struct {
	grpc.ServerStream
	ctx  context.Context
	read bool
}

func (s followedStream) Context() context.Context { return s.ctx }

// moved returns the status of a stream whose shard has moved, or nil. Callers may repeat a call after UNAVAILABLE, so only reads get it.
func (s followedStream) moved() error {
	switch {
	case !hasMoved(s.ctx):
		return nil
	case s.read:
		return status.Error(codes.Unavailable, ErrMoved.Error())
	}
	return status.Error(codes.Aborted, ErrMoved.Error())
}

func (s followedStream) SendMsg(m any) error {
	if err := s.moved(); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// RecvMsg waits in another goroutine, because gRPC interrupts the wait only when the handler returns. After an error, m must not be used.
func (s followedStream) RecvMsg(m any) error {
	if err := s.moved(); err != nil {
		return err
	}
	received := make(chan error, 1)
	go func() { received <- s.ServerStream.RecvMsg(m) }()
	select {
	case err := <-received:
		return err
	case <-s.ctx.Done():
	}
	if err := s.moved(); err != nil {
		return err
	}
	return <-received
}
