// Package link has both ends of the connection on which an agent fetches releases from servers, and servers send requests to the API
// server of the agent's cluster. The agent opens it, so a cluster needs no open port, and no server has its credentials.
//
// An agent keeps a tunnel to every server in its configuration: a gRPC stream that carries HTTP/2, with the server as the client. A server
// without a tunnel to a cluster sends each request through another server, in one hop.
package link

import (
	"bytes"
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"pentad.dev/pentad/federation/application/link/linkpb"
)

// stream is either end of a gRPC stream.
type stream interface {
	Send(*linkpb.Data) error
	Recv() (*linkpb.Data, error)
}

// sender writes to a stream.
type sender struct{ stream }

func (s sender) Write(p []byte) (int, error) {
	return len(p), s.Send(&linkpb.Data{Data: bytes.Clone(p)})
}

// connOver returns a connection over a stream, and a context that ends with either. The caller must end the stream, which stops the goroutines.
func connOver(ctx context.Context, s stream) (net.Conn, context.Context) {
	ctx, end := context.WithCancel(ctx)
	outer, inner := net.Pipe()
	context.AfterFunc(ctx, func() { _ = inner.Close() })
	go func() {
		defer end()
		_, _ = io.Copy(sender{s}, inner)
	}()
	go func() {
		defer end()
		for {
			m, err := s.Recv()
			if err != nil {
				return
			}
			if _, err := inner.Write(m.GetData()); err != nil {
				return
			}
		}
	}()
	return outer, ctx
}

func plainHTTP2() *http.Protocols {
	p := &http.Protocols{}
	p.SetUnencryptedHTTP2(true) // the stream has mutual TLS
	return p
}

// discard takes the messages of net/http about connections that end.
func discard() *log.Logger { return log.New(io.Discard, "", 0) }

// clientOver returns a client for the requests that serveOver answers at the other end, and a context that ends with it.
func clientOver(ctx context.Context, s stream) (*http.ClientConn, context.Context, error) {
	conn, ctx := connOver(ctx, s)
	transport := &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		Protocols:   plainHTTP2(), DisableCompression: true, MaxResponseHeaderBytes: 64 << 10,
		ResponseHeaderTimeout: 70 * time.Second, // kube-apiserver gives up after a minute
		// A user who stops reading costs one such buffer, and delays nobody else.
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 512 << 10},
	}
	client, err := transport.NewClientConn(ctx, "http", "agent:80")
	return client, ctx, err
}

// serveOver answers the requests on a stream until it or ctx ends.
func serveOver(ctx context.Context, s stream, handler http.Handler) {
	conn, ctx := connOver(ctx, s)
	server := &http.Server{Handler: handler, Protocols: plainHTTP2(), ErrorLog: discard(), HTTP2: &http.HTTP2Config{MaxConcurrentStreams: 2 * maxRequests}}
	_ = server.Serve(&oneConn{Conn: conn, done: ctx.Done()})
}

// oneConn is a listener that accepts one connection.
type oneConn struct {
	net.Conn
	done     <-chan struct{}
	accepted bool
}

func (l *oneConn) Addr() net.Addr { return l.LocalAddr() }

func (l *oneConn) Accept() (net.Conn, error) {
	if !l.accepted {
		l.accepted = true
		return l.Conn, nil
	}
	<-l.done
	return nil, net.ErrClosed
}
