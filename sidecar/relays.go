package sidecar

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/internal/control/joblease/leasepb"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/xds-relay/serve"
)

const (
	// answerWithin is how long a relay may take for the answer to a small request. After that, the next one is tried.
	answerWithin = 2 * time.Second
	// retryAfter is the pause before all relays are tried again.
	retryAfter = time.Second
	// checkEvery is how often a relay is asked although no data plane opens a stream, so that the status is right.
	checkEvery = 10 * time.Second
	// maxAnswer is the size of a relay's largest answer, in bytes. Envoy gets all clusters in one.
	maxAnswer = 64 << 20
)

// relay is a relay with the connection that all streams share.
type relay struct {
	address string
	conn    *grpc.ClientConn
}

// relays finds a relay for each new stream.
type relays struct {
	log *slog.Logger
	all []relay
	// every is checkEvery, except in tests.
	every time.Duration
	// lost has a value when no relay answers, so that run tries them until one does.
	lost chan struct{}

	// leasing is the index of the relay that gets the next call about a lease.
	leasing atomic.Int32

	mu sync.Mutex
	// last is the index of the relay that answered last, and answered says that one ever did.
	last     int
	answered bool
	// back is nil while a relay answers. Otherwise it is closed when one answers again, and why says what is wrong with each.
	back chan struct{}
	why  error
}

func dialRelays(addresses []string, own *identity.Source, log *slog.Logger) (*relays, error) {
	r := &relays{log: log, every: checkEvery, lost: make(chan struct{}, 1)}
	for _, address := range addresses {
		conn, err := peering.Dial(address, own.Client(identity.RoleRelay), nil, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)))
		if err != nil {
			r.close()
			return nil, err
		}
		r.all = append(r.all, relay{address, conn})
	}
	return r, nil
}

func (r *relays) close() {
	for _, one := range r.all {
		_ = one.conn.Close()
	}
}

// find returns the connection to a relay that answers. If there is none, it returns a channel that is closed when a relay answers again.
func (r *relays) find(ctx context.Context) (conn *grpc.ClientConn, back <-chan struct{}) {
	r.mu.Lock()
	back = r.back
	r.mu.Unlock()
	if back != nil {
		return nil, back
	}
	conn, err := r.ask(ctx)
	if err == nil || ctx.Err() != nil {
		return conn, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.back == nil {
		r.log.Warn("no relay answers: data planes that start now get the last resources from disk", "error", err)
		r.back, r.why = make(chan struct{}), err
		r.lost <- struct{}{}
	}
	return nil, r.back
}

// ask tries all relays, beginning with the one that answered last.
func (r *relays) ask(ctx context.Context) (*grpc.ClientConn, error) {
	r.mu.Lock()
	last := r.last
	r.mu.Unlock()
	var errs []error
	for i := range r.all {
		at := (last + i) % len(r.all)
		one := r.all[at]
		if err := answers(ctx, one.conn); err != nil {
			errs = append(errs, fmt.Errorf("relay %s: %w", one.address, err))
			continue
		}
		if at != last {
			r.log.Info("using another relay", "relay", one.address, "error", errors.Join(errs...))
		}
		r.mu.Lock()
		r.last, r.answered = at, true
		r.mu.Unlock()
		return one.conn, nil
	}
	return nil, errors.Join(errs...)
}

// answers asks a relay for endpoints that don't exist, which it answers only if its resources are complete. Streams can't show that: a
// relay is silent if it has nothing new for its client.
func answers(ctx context.Context, conn *grpc.ClientConn) error {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(ctx)
	if err != nil {
		return err
	}
	err = stream.Send(&discovery.DiscoveryRequest{
		Node: &corev3.Node{Id: serve.ProbeNode}, TypeUrl: serve.EndpointType, ResourceNames: []string{"pentad-sidecar"},
	})
	if err != nil && !errors.Is(err, io.EOF) { // after EOF, Recv returns the reason
		return err
	}
	_, err = stream.Recv()
	return err
}

// run finds out whether a relay answers, and tries them all while none does, until ctx ends.
func (r *relays) run(ctx context.Context) error {
	r.find(ctx)
	check := time.NewTicker(r.every)
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-check.C:
			r.find(ctx)
			continue
		case <-r.lost:
		}
		for {
			_, err := r.ask(ctx)
			if err == nil {
				break
			}
			r.mu.Lock()
			r.why = err
			r.mu.Unlock()
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(retryAfter):
			}
		}
		r.mu.Lock()
		close(r.back)
		r.back, r.why = nil, nil
		r.log.Info("a relay answers again", "relay", r.all[r.last].address)
		r.mu.Unlock()
	}
}

// lastConn returns the connection to the relay that answered last, without asking whether it still does.
func (r *relays) lastConn() grpc.ClientConnInterface {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all[r.last].conn
}

// callLeases makes one call about a lease. After a failure, the next call goes to the next relay, which may reach other servers.
func (r *relays) callLeases(ctx context.Context, request *leasepb.Request) (*leasepb.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()

	at := r.leasing.Load()
	answer, err := leasepb.NewLeasesClient(r.all[at].conn).Call(ctx, request)
	if err != nil {
		r.leasing.Store((at + 1) % int32(len(r.all)))
		return nil, fmt.Errorf("relay %s: %s", r.all[at].address, status.Convert(err).Message())
	}
	return answer, nil
}

// state returns the address of the relay in use, or why none answers.
func (r *relays) state() (address string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.back != nil:
		return "", r.why
	case !r.answered:
		return "", errors.New("no relay has answered yet")
	}
	return r.all[r.last].address, nil
}
