//go:build linux && e2e

package dataplanes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
)

// pause is between two calls of a caller.
const pause = 30 * time.Millisecond

// caller calls the service through a data plane, over one protocol, one call after another.
type caller struct {
	name string
	call func(context.Context) (instance string, err error)

	mu      sync.Mutex
	count   int
	failed  []error
	slowest time.Duration
	recent  [12]string // the instances that answered last, newest first
}

// callers returns a caller for each protocol. The one for plain TCP uses an address of its own.
func callers(t testing.TB, name, egress, tcp string) []*caller {
	t.Helper()
	check := grpcCall(t, egress)
	return []*caller{
		{name: name + ", HTTP/1.1", call: httpCall(t, egress, service, false)},
		{name: name + ", HTTP/2", call: httpCall(t, egress, service+":9001", true)},
		{name: name + ", gRPC", call: func(ctx context.Context) (string, error) { return check(ctx, service, "0") }},
		{name: name + ", TCP", call: func(ctx context.Context) (string, error) {
			conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", tcp)
			if err != nil {
				return "", err
			}
			defer conn.Close()
			deadline, _ := ctx.Deadline()
			_ = conn.SetReadDeadline(deadline)
			answer, err := io.ReadAll(conn)
			return string(answer), err
		}},
	}
}

func grpcCall(t testing.TB, egress string) func(ctx context.Context, service, shard string) (string, error) {
	t.Helper()
	conn, err := grpc.NewClient(egress, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return func(ctx context.Context, service, shard string) (string, error) {
		var header metadata.MD
		ctx = metadata.AppendToOutgoingContext(ctx, "x-pentad-shard", shard)
		_, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Header(&header), grpc.CallAuthority(service+":9002"))
		if err != nil {
			return "", err
		}
		return header.Get(instanceHeader)[0], nil
	}
}

func httpCall(t testing.TB, egress, host string, http2 bool) func(context.Context) (string, error) {
	transport := &http.Transport{Protocols: &http.Protocols{}}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetUnencryptedHTTP2(http2)
	t.Cleanup(transport.CloseIdleConnections)
	return func(ctx context.Context) (string, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+egress, nil)
		if err != nil {
			return "", err
		}
		request.Host = host
		response, err := transport.RoundTrip(request)
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", response.Status, body)
		}
		return string(body), err
	}
}

// run calls until ctx ends.
func (c *caller) run(ctx context.Context) {
	for ctx.Err() == nil {
		c.once(ctx)
		time.Sleep(pause)
	}
}

func (c *caller) once(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	begun := time.Now()
	instance, err := c.call(limited)
	if err == nil && instance == "" {
		err = errors.New("an empty answer")
	}
	if ctx.Err() != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
	c.slowest = max(c.slowest, time.Since(begun))
	if err != nil {
		c.failed = append(c.failed, fmt.Errorf("%s: %w", begun.Format("15:04:05.000"), err))
		return
	}
	copy(c.recent[1:], c.recent[:])
	c.recent[0] = instance
}

// take returns what happened since it was called last.
func (c *caller) take() (count int, failed []error, slowest time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	count, failed, slowest = c.count, c.failed, c.slowest
	c.count, c.failed, c.slowest = 0, nil, 0
	return count, failed, slowest
}

// answeredBy returns the instance that answered last.
func (c *caller) answeredBy() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.recent[0]
}

// uses reports whether an instance has answered one of the last calls. Data planes take their few endpoints in turn.
func (c *caller) uses(in *instance) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.recent[:], in.name)
}

// made returns the number of calls since take was called last.
func (c *caller) made() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.count
}
