package relay

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/unitization/permit"
	"pentad.dev/pentad/unitization/permit/permitpb"
	"pentad.dev/pentad/unitization/permit/stream"
)

// storePrefix begins the name in the identity of a store's member: store/<store>.<center>.
const storePrefix = "store/"

// storePermits gives permits to the members of stores, so that a primary outlives its agent (STORE-49).
//
// It has a session of its own, of the kind that agents have. The relay's other permit can't serve here: it may last longer than a switchover
// waits for a store. Most relays have no store, so the session begins when the first member connects.
type storePermits struct {
	hop    *permit.Hop
	client *stream.Client
	// wanted has a value after a member has connected.
	wanted chan struct{}
}

func (r *Relay) newStorePermits(servers []stream.Peer) (_ *storePermits, err error) {
	p, log := &storePermits{wanted: make(chan struct{}, 1)}, r.log.With("permits", "stores")
	clock := permit.SystemClock()
	if p.hop, err = permit.NewHop(permit.HopConfig{Holder: permitpb.Holder_HOLDER_AGENT, Center: r.config.Center, Clock: clock, Log: log}); err != nil {
		return nil, err
	}
	p.client, err = stream.NewClient(stream.ClientConfig{
		Peers: servers, Holder: p.hop, Clock: clock, Dial: r.cut.Dialer(), Log: log,
		Open: &permitpb.Open{Holder: permitpb.Holder_HOLDER_AGENT, Name: r.identity.ID().Name, Cluster: r.config.Cluster, Center: r.config.Center},
	})
	return p, err
}

// Open implements permit.Grantor.
func (p *storePermits) Open(ctx context.Context, open *permitpb.Open) (permit.Lease, error) {
	poke(p.wanted)
	return p.hop.Open(ctx, open)
}

func (p *storePermits) run(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-p.wanted:
		return p.client.Run(ctx)
	}
}

// status returns nil until the session has had an answer or an error.
func (p *storePermits) status() *stream.ClientStatus {
	if s := p.client.Status(); s.Peer != "" || s.Error != "" {
		return &s
	}
	return nil
}

// memberMayHold allows the member of a store to have permits only for the store in its certificate, and only in the relay's center.
func memberMayHold(caller identity.ID, center string, open *permitpb.Open) error {
	if stores := open.GetStores(); len(stores) != 1 || caller.Name != link.Name(stores[0], center) {
		return status.Errorf(codes.PermissionDenied, "%s may not have permits for the stores %q: this relay grants a member of the center %s permits "+
			"for the store that its certificate names", caller, open.GetStores(), center)
	}
	return nil
}
