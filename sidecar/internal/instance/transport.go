package instance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/process/outbound"
)

const (
	// idleAtMost is how long an idle connection over HTTP/1.1 is kept. A write fails if the program closes the connection at the same
	// moment, and Gunicorn closes its connections after 2 s.
	idleAtMost  = time.Second
	maxIdle     = 1024
	dialTimeout = time.Second
	bufferSize  = 32 << 10
)

// errUnseen means that no connection could be opened, so nothing has seen the request.
var errUnseen = errors.New("can't connect")

// allowed has the loopback addresses. A holder's address comes from the servers, so link-local and metadata addresses stay forbidden.
var allowed = outbound.AllowList{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// transport sends gRPC calls over HTTP/2, and everything else over HTTP/1.1, which every server knows.
type transport struct{ plain, grpc *http.Transport }

func newTransport() *transport {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)

	return &transport{
		plain: &http.Transport{DialContext: dial, DisableCompression: true, IdleConnTimeout: idleAtMost, MaxIdleConnsPerHost: maxIdle},
		grpc:  &http.Transport{DialContext: dial, DisableCompression: true, Protocols: &protocols},
	}
}

func dial(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	conn, err := outbound.System().Dial(ctx, address, allowed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnseen, err)
	}
	return conn, nil
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.ProtoMajor == 2 && isGRPC(r.Header) {
		return t.grpc.RoundTrip(r)
	}
	return t.plain.RoundTrip(r)
}

// sendOnce keeps net/http from repeating a request when its connection breaks. It does that for safe methods without a body, but the
// program may have seen the request, and even a GET may write. An empty body with the encoding identity changes nothing on the wire.
func sendOnce(r *http.Request) {
	safe := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions || r.Method == http.MethodTrace
	if safe && r.Body == nil {
		r.Body, r.TransferEncoding = io.NopCloser(strings.NewReader("")), []string{"identity"}
	}
}

func (t *transport) closeIdle() {
	t.plain.CloseIdleConnections()
	t.grpc.CloseIdleConnections()
}

// isGRPC is false for gRPC-Web, which needs no HTTP/2.
func isGRPC(h http.Header) bool {
	rest, ok := strings.CutPrefix(h.Get("Content-Type"), "application/grpc")
	return ok && !strings.HasPrefix(rest, "-web")
}

// buffers implements httputil.BufferPool.
type buffers struct{ pool sync.Pool }

func (b *buffers) Get() []byte {
	if buffer, ok := b.pool.Get().(*[bufferSize]byte); ok {
		return buffer[:]
	}
	return make([]byte, bufferSize)
}

func (b *buffers) Put(buffer []byte) { b.pool.Put((*[bufferSize]byte)(buffer)) }
