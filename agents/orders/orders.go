package orders

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/internal/storehooks"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
)

// Config is what Orders need.
type Config struct {
	// Cluster is the agent's cluster. Orders drives only members in this cluster.
	Cluster string
	// Intent has the Stores and their orders.
	Intent *intent.Follower
	// Report writes the report of a member under the name of its Store. Nil deletes the report. If Report fails, it is soon called
	// again.
	Report func(store string, report *modelpb.StoreReport) error
	// ReportFindings does the same with the findings of a member's keeper, or the measurements of its webhook.
	ReportFindings func(store string, findings *modelpb.StoreFindings) error
	// Grants reports whether the member of a Store holds a permit from this agent. With nil, no webhook is known to hold one.
	Grants func(store string) bool
	// Identity is the agent's identity at keepers. Servers sign the tasks for keepers; the preferred ones come first. If these fields or
	// ReportFindings are missing, Orders drives only webhooks.
	Identity *identity.Source
	Servers  []feed.Peer
	// StoresFile names the file with the credentials for webhooks. It may be empty.
	StoresFile string
	// ReportWebhook writes the encoded report on who may call a member's webhook. If it is nil, no webhook is probed.
	ReportWebhook func(store string, report []byte) error
	// Driver creates the driver of a member without a keeper. Nil: use the driver webhook.
	Driver func(member v1alpha1.StoreMember) (fence.Driver, error)
	// Dial opens connections to webhooks, keepers and servers; nil: TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	Log  *slog.Logger
}

// Validate returns an error that lists every wrong field.
func (c Config) Validate() error {
	errs := []error{process.Required("cluster", c.Cluster)}
	if c.Intent == nil {
		errs = append(errs, errors.New("intent: must not be nil"))
	}
	if c.Report == nil {
		errs = append(errs, errors.New("report: must not be nil"))
	}
	if c.Log == nil {
		errs = append(errs, errors.New("log: must not be nil"))
	}
	return errors.Join(errs...)
}

// Orders carries out the StoreOrders of one cluster.
type Orders struct {
	cfg    Config
	signer *signer
	file   storehooks.File

	mu      sync.Mutex
	stores  map[string]*v1alpha1.Store
	orders  map[string]*modelpb.StoreOrder
	members map[string]*member
	// problems are the errors of records that can't be used, by kind and name.
	problems map[string]string
	// level is the encoded level of the estate.
	level string
}

// New returns an error if the configuration is wrong.
func New(cfg Config) (*Orders, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	o := &Orders{
		cfg: cfg, stores: map[string]*v1alpha1.Store{}, orders: map[string]*modelpb.StoreOrder{},
		members: map[string]*member{}, problems: map[string]string{},
	}
	var err error
	if o.signer, err = newSigner(cfg.Servers, cfg.Dial); err != nil {
		return nil, err
	}
	o.file.Path = cfg.StoresFile
	return o, nil
}

// Run carries out orders until ctx ends. When it returns, all calls have ended.
func (o *Orders) Run(ctx context.Context) error {
	defer o.stop()
	o.cfg.Intent.Read(ctx, func(batch feed.Batch) { o.take(ctx, batch) })
	return nil
}

// take applies a batch of the intent, and updates each member that it affects.
func (o *Orders) take(ctx context.Context, batch feed.Batch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	concerned := map[string]bool{}
	if batch.Reset {
		for name := range o.members {
			concerned[name] = true
		}
		clear(o.stores)
		clear(o.orders)
		clear(o.problems)
	}
	for _, r := range batch.Records {
		if r.Kind == model.KindLevel {
			o.level = string(r.Value)
			for name := range o.members {
				concerned[name] = true
			}
		}
		if r.Kind != v1alpha1.KindStore && r.Kind != model.KindStoreOrder {
			continue
		}
		concerned[r.Key] = true
		delete(o.problems, r.Kind+" "+r.Key)
		if err := o.record(r); err != nil {
			o.problems[r.Kind+" "+r.Key] = err.Error()
			o.cfg.Log.Error("can't use a record of the intent; the last good one stays in force", "kind", r.Kind, "key", r.Key, "error", err)
		}
	}
	for name := range concerned {
		o.update(ctx, name, batch.To)
	}
}

// record applies one record. If the record can't be read, the last known Store or order stays in force. That is safe: if the
// order is outdated, the member refuses it by its token.
func (o *Orders) record(r *feed.Record) (err error) {
	switch {
	case r.Kind == v1alpha1.KindStore && r.Value == nil:
		delete(o.stores, r.Key)
	case r.Kind == v1alpha1.KindStore:
		var s *v1alpha1.Store
		if s, err = intent.DecodeStore(r); err == nil {
			o.stores[r.Key] = s
		}
	case r.Value == nil:
		delete(o.orders, r.Key)
	default:
		var order *modelpb.StoreOrder
		if order, err = model.DecodeStoreOrder(r.Key, r.Value); err == nil {
			o.orders[r.Key] = order
		}
	}
	return err
}

// update starts, changes or stops the driver of this cluster's member of a store. at is the position of the intent.
func (o *Orders) update(ctx context.Context, store string, at feed.Position) {
	var wanted *v1alpha1.StoreMember
	if s := o.stores[store]; s != nil {
		members := s.Spec.AllMembers()
		i := slices.IndexFunc(members, func(m v1alpha1.StoreMember) bool { return m.Cluster == o.cfg.Cluster })
		if i >= 0 {
			wanted = &members[i]
		}
	}
	running := o.members[store]
	if running != nil && (wanted == nil || !running.drives(*wanted)) {
		running.end()
		delete(o.members, store)
		if running.driver == nil && o.cfg.ReportFindings != nil {
			if err := o.cfg.ReportFindings(store, nil); err != nil {
				o.cfg.Log.Warn("can't delete the findings of a store's member", "store", store, "error", err)
			}
		}
		if wanted == nil {
			if err := o.cfg.Report(store, nil); err != nil {
				o.cfg.Log.Warn("can't delete the report of a store's member", "store", store, "error", err)
			}
			return
		}
		running = nil
	}
	if wanted == nil {
		return
	}
	if running == nil {
		var err error
		if running, err = o.begin(ctx, store, *wanted); err != nil {
			o.problems[v1alpha1.KindStore+" "+store] = err.Error()
			o.cfg.Log.Error("can't start the driver of a store's member", "store", store, "member", wanted.Center, "error", err)
			return
		}
		o.members[store] = running
	}
	running.see(storeIntent{store: o.stores[store], order: orderOf(o.orders[store]), at: at, level: o.level})
}

// stop stops all members.
func (o *Orders) stop() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, m := range o.members {
		m.end()
	}
	o.signer.close()
}
