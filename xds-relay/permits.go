package relay

import (
	"context"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

// cellPrefix begins the name in a workload's identity that says which cell the workload belongs to: cell/<unit>.<center>.
const cellPrefix = "cell/"

// permits is the relay's hop: it gets a permit from a server, and gives permits to the guards of its cluster.
type permits struct {
	hop     *permit.Hop
	client  *stream.Client
	server  *stream.Server
	stores  *storePermits
	guarded guardedCells
	// abilities has what guards report about load tests.
	abilities abilities
	// reported is the last revision that was reported to the servers as the one in the resources. held is the revision of the permit.
	reported atomic.Uint64
	held     atomic.Uint64
	// renewed is when the last valid permit arrived.
	renewed atomic.Pointer[time.Time]
	// granted has a value when there is a permit of a later revision, and rendered when there are resources of one. Each has room
	// for one value.
	granted  chan struct{}
	rendered <-chan struct{}
	pipeline *pipeline
}

// Open implements permit.Grantor.
func (p *permits) Open(ctx context.Context, open *permitpb.Open) (permit.Lease, error) {
	if open.GetHolder() == permitpb.Holder_HOLDER_STORE {
		return p.stores.Open(ctx, open)
	}
	lease, err := p.hop.Open(ctx, open)
	if err != nil {
		return nil, err
	}
	return guardLease{reservingLease{lease, p.pipeline}, p, open}, nil
}

// Granted implements permit.Holder.
func (p *permits) Granted(granted *permit.Permit) {
	later := p.held.Swap(granted.Revision) != granted.Revision
	p.hop.Granted(granted)
	if now := time.Now(); granted.Holds > 0 {
		p.renewed.Store(&now)
	}
	if later {
		poke(p.granted)
	}
}

// age returns the time since the last valid permit, which only servers with a quorum can grant.
func (p *permits) age() time.Duration {
	if at := p.renewed.Load(); at != nil {
		return time.Since(*at)
	}
	return math.MaxInt64
}

// Closed implements permit.Holder.
func (p *permits) Closed() []uint64 { return p.hop.Closed() }

// Rendered implements permit.Holder.
func (p *permits) Rendered() uint64 {
	rendered := p.hop.Rendered()
	p.reported.Store(rendered)
	return rendered
}

// Wakes implements permit.Waker.
func (p *permits) Wakes() <-chan struct{} { return p.hop.Wakes() }

// report sends a request when the resources have reached the revision of the permit. A switchover waits for this report (rule 19).
func (p *permits) report(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-p.granted:
		case <-p.rendered:
		}
		if held := p.held.Load(); p.reported.Load() < held && p.hop.Rendered() >= held {
			p.client.Ask()
		}
	}
}

func (r *Relay) openPermits(metrics process.Metrics) (err error) {
	p := &permits{granted: make(chan struct{}, 1), rendered: r.pipeline.later, pipeline: r.pipeline}
	clock := permit.SystemClock()
	if p.hop, err = permit.NewHop(permit.HopConfig{
		Holder: permitpb.Holder_HOLDER_RELAY, Center: r.config.Center, Clock: clock, Rendered: r.pipeline.rendered, Log: r.log,
	}); err != nil {
		return err
	}
	var peers []stream.Peer
	for _, s := range r.servers(process.Nearest) {
		peers = append(peers, stream.Peer{Name: s.Name, Address: s.Address, TLS: s.TLS})
	}
	if p.client, err = stream.NewClient(stream.ClientConfig{
		Peers: peers, Holder: p, Clock: clock, Dial: r.cut.Dialer(), Log: r.log, Metrics: metrics,
		Open: &permitpb.Open{
			Holder: permitpb.Holder_HOLDER_RELAY, Name: r.identity.ID().Name, Cluster: r.config.Cluster, Center: r.config.Center,
		},
	}); err != nil {
		return err
	}
	if p.stores, err = r.newStorePermits(peers); err != nil {
		return err
	}
	p.server, err = stream.NewServer(stream.ServerConfig{
		Grantor: p, Authorize: r.mayHold, Rules: r.pipeline.rules, Log: r.log, Metrics: metrics,
	})
	r.permits = p
	return err
}

// mayHold allows a workload to have permits only for the cell or the store in its certificate (OWN-8).
func (r *Relay) mayHold(ctx context.Context, open *permitpb.Open) error {
	caller, err := identity.Caller(ctx)
	if err != nil {
		return status.Error(codes.Unauthenticated, err.Error())
	}
	if open.GetHolder() == permitpb.Holder_HOLDER_STORE {
		return memberMayHold(caller, r.config.Center, open)
	}
	cell, ok := strings.CutPrefix(caller.Name, cellPrefix)
	if !ok || open.GetHolder() != permitpb.Holder_HOLDER_GUARD || len(open.GetCells()) != 1 || open.GetCells()[0] != cell {
		return status.Errorf(codes.PermissionDenied, "%s may not have permits as %s for cells %q: it may only be the guard of the cell that its "+
			"certificate names", caller, open.GetHolder(), open.GetCells())
	}
	return nil
}
