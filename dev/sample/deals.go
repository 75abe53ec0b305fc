package sample

import (
	"context"
	"log/slog"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"pentad.dev/pentad/dev/sample/ledger/ledgerpb"
	"pentad.dev/pentad/dev/sample/record"
	"pentad.dev/pentad/dev/sample/samplepb"
	"pentad.dev/pentad/unitization/loadtest"
	"pentad.dev/pentad/unitization/shed"
)

const (
	// Deal is the special offer of a sale. An order for it makes one call to catalog, and earns a coupon.
	Deal = "deal"
	// couponSuffix follows the id of an order in the id of its coupon.
	couponSuffix = "-coupon"

	maxCoupons = 1000
)

// coupon is a message in a queue. Like the messages of many applications, it has no field for the mark of a load test. So only the
// consumer's guard keeps the coupons of test users out of the real store.
type coupon struct{ order, user string }

// deals takes the orders for Deal at one instance.
type deals struct {
	host    host
	guarded *guarded
	catalog *grpc.ClientConn
	coupons chan coupon
}

func newDeals(h host, g *guarded) (*deals, error) {
	catalog, err := grpc.NewClient(scheme+"catalog", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(window), grpc.WithUnaryInterceptor(shed.UnaryClientInterceptor()))
	return &deals{host: h, guarded: g, catalog: catalog, coupons: make(chan coupon, maxCoupons)}, err
}

func (d *deals) order(ctx context.Context, id, user, item string) error {
	if _, err := samplepb.NewCatalogClient(d.catalog).GetItem(ctx, &samplepb.GetItemRequest{Item: item}); err != nil {
		return err
	}
	if err := d.host.append(ctx, id, user, item); err != nil {
		return err
	}
	select {
	case d.coupons <- coupon{id, user}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// run consumes the queue until ctx ends.
func (d *deals) run(ctx context.Context, log *slog.Logger) error {
	d.catalog.Connect() // the load of catalog is unknown from the arrival of a data plane until its first report
	for {
		select {
		case <-ctx.Done():
			return d.catalog.Close()
		case c := <-d.coupons:
			if err := d.grant(ctx, c); err != nil {
				log.Warn("can't write a coupon", "order", c.order, "error", err)
			}
		}
	}
}

// grant writes a coupon, or records why the guard refused it.
func (d *deals) grant(ctx context.Context, c coupon) error {
	g, id := d.guarded, c.order+couponSuffix
	ctx, decision := g.guard.AdmitMessage(ctx, c.user, "")
	defer decision.Release()
	if decision.Refusal() != nil {
		g.journal.Add(record.Entry{What: record.Refused, At: record.Now(), Guard: g.instance.Name, WriteID: id, Reason: string(decision.Reason)})
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	return d.host.storeFor(ctx).Append(ctx, &ledgerpb.Write{Id: id, Shard: uint32(decision.Shard), Key: c.user, Since: decision.Since})
}

// storeFor chooses the store by the mark.
func (h host) storeFor(ctx context.Context) Store { return loadtest.Choose(ctx, h.store, h.shadow) }

// shadowStore takes the writes of load tests. A ledger has only one database, so they go into the process's journal.
type shadowStore struct{ journal *record.Journal }

// Append implements Store.
func (s shadowStore) Append(_ context.Context, w *ledgerpb.Write) error {
	s.journal.Add(record.Entry{What: record.Shadowed, At: record.Now(), WriteID: w.GetId(), Shard: int(w.GetShard())})
	return nil
}

// Find implements Store. Test users can't read their orders back.
func (shadowStore) Find(context.Context, *ledgerpb.FindRequest) ([]*ledgerpb.Write, error) {
	return nil, nil
}
