package sim

import (
	"context"
	"math/rand/v2"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/agents/intent"
	"pentad.dev/pentad/agents/orders"
	"pentad.dev/pentad/agents/permits"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev/sample/ledger"
	"pentad.dev/pentad/federation/feed"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/unitization/guard"
	"pentad.dev/pentad/unitization/permit/stream"
)

// permitT is how long a permit is valid: longer than six election timeouts and the other delays of a renewal.
const permitT = 10 * time.Second

// users returns two units. rz01 has shards 0 to 4 and its data in the store db, and begins in hz-a. rz02 has the other shards and
// no store, and begins in sh-a.
func users() *v1alpha1.Unitization {
	u := &v1alpha1.Unitization{Spec: v1alpha1.UnitizationSpec{
		Shards: 10, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyLastDigits},
		Guard: true, Permit: v1alpha1.PermitTerms{Duration: &metav1.Duration{Duration: permitT}},
		Services: []v1alpha1.ServiceBinding{{Name: "orders"}},
		Units: []v1alpha1.Unit{
			{Name: "rz01", Store: "db", Shards: []v1alpha1.ShardRange{{From: 0, To: 4}}, Cells: []v1alpha1.Cell{
				{Center: "hz-a"}, {Center: "sh-a", Standby: true}, {Center: "sz-a", Standby: true},
			}},
			{Name: "rz02", Shards: []v1alpha1.ShardRange{{From: 5, To: 9}}, Cells: []v1alpha1.Cell{
				{Center: "sh-a"}, {Center: "hz-a", Standby: true},
			}},
		},
	}}
	u.Name = "users"
	return u
}

func storeOf(center string) string { return "store." + center }

// declare declares the centers and the clusters, and in estates with units also the store and the units.
func (e *estate) declare(ctx context.Context) {
	rnd := rand.New(rand.NewPCG(e.seed, 7))
	store := &v1alpha1.Store{Spec: v1alpha1.StoreSpec{
		Primary: "hz-a", Replication: v1alpha1.ReplicationSynchronous, HoldsPermit: true,
	}}
	store.Name = "db"
	estate := &v1alpha1.Estate{Spec: v1alpha1.EstateSpec{Withdrawals: v1alpha1.Withdrawals{MaxPercent: new(int32(70))}}}
	estate.Name = v1alpha1.EstateName
	objects := []v1alpha1.Object{estate}
	for _, name := range clusters {
		center := &v1alpha1.Center{Spec: v1alpha1.CenterSpec{Region: regions[name]}}
		center.Name = name
		cluster := &v1alpha1.Cluster{Spec: v1alpha1.ClusterSpec{
			Center: name, OnSilence: &v1alpha1.OnSilence{KeepFor: keepFor.String()},
		}}
		cluster.Name = clusterOf(name)
		objects = append(objects, center, cluster)
		store.Spec.Members = append(store.Spec.Members, v1alpha1.StoreMember{
			Center: name, Cluster: cluster.Name,
			Webhook: &v1alpha1.WebhookDriver{URL: "http://" + storeOf(name) + ":2/fence", Timeout: &metav1.Duration{Duration: time.Second}},
		})
	}
	if e.units {
		objects = append(objects, store, users())
	}
	operator := author{rnd, func() time.Duration { return 0 }}
	const level = 2 // the feature level for the Estate, and for clusters that can expire
	await(ctx, 100*time.Millisecond, func() bool {
		l := e.leader()
		return l != nil && l.core.Backend().State().View().Level() >= level
	})
	for _, object := range objects {
		declared := await(ctx, 100*time.Millisecond, func() bool {
			l := e.leader()
			if l == nil {
				return false
			}
			result, err := l.core.Backend().Propose(ctx, operator.create(object, l.core.Backend().State().View().Lookup()))
			if err == nil && len(result.Refused) > 0 {
				e.oracle.violated("%s %s is refused: %v", v1alpha1.KindOf(object), object.GetName(), result.Errors().ToAggregate())
			}
			return err == nil && (result.OK || result.LostRace() && result.Current != nil)
		})
		if !declared {
			return
		}
	}
}

// newStore adds a member of the store.
func (e *estate) newStore(center string) {
	host := storeOf(center)
	id := e.issue(e.authority, identity.RoleWorkload, "store/db."+center)
	e.addProgram(host, regions[center], func(p *endpoint, dir string) (func(context.Context) error, error) {
		config := ledger.Config{
			Store: "db", Member: center, Dir: dir, Dial: p.dial, Log: e.log.With("store", center),
			Listener: p.listen(host + ":1"), WebhookListener: p.listen(host + ":2"),
			Agents: []stream.Peer{{Name: "agent", Address: "agent." + center + ":1", TLS: id.Client(identity.RoleAgent)}},
		}
		for _, other := range clusters {
			if other != center {
				config.Peers = append(config.Peers, ledger.Peer{Member: other, Address: storeOf(other) + ":1"})
			}
		}
		if e.plant.store != nil {
			e.plant.store(&config)
		}
		m, err := ledger.New(config)
		if err != nil {
			return nil, err
		}
		e.stores.set(center, dir)
		return m.Run, nil
	})
}

// drive is the part of an agent that carries out orders and grants permits to the store in its center.
func (w *writer) drive(p *endpoint, center string, reports *feed.Log) (func(context.Context) error, error) {
	hop, err := permits.New(permits.Config{
		Cluster: w.cluster, Center: center, Servers: w.streamPeers(center, w.id), Listener: p.listen(p.host + ":1"),
		Options: w.id.ServerOptions(identity.RoleWorkload), Dial: p.dial, Log: w.log, Clock: w.clockOf(),
	})
	if err != nil {
		return nil, err
	}
	followed, err := intent.New(intent.Config{Cluster: w.cluster, Servers: w.peers(center, w.id), Dial: p.dial, Log: w.log.With("agent", w.cluster)})
	if err != nil {
		return nil, err
	}
	config := orders.Config{
		Cluster: w.cluster, Intent: followed, Dial: p.dial, Log: w.log.With("agent", w.cluster), Grants: hop.Grants,
		Report: reporter[*modelpb.StoreReport](w, reports, model.KindStoreReport),
	}
	if w.keepers != nil {
		config.Identity, config.Servers, config.Dial = w.id, w.peers(center, w.id), w.keepers.dialer(p)
		config.ReportFindings = reporter[*modelpb.StoreFindings](w, reports, model.KindStoreFindings)
	}
	obeying, err := orders.New(config)
	return func(ctx context.Context) error {
		group, ctx := errgroup.WithContext(ctx)
		group.Go(func() error { return hop.Run(ctx) })
		group.Go(func() error { return followed.Run(ctx) })
		group.Go(func() error { return obeying.Run(ctx) })
		return group.Wait()
	}, err
}

// newGuards adds the workloads of a center: a guard in front of each cell.
func (e *estate) newGuards(center string) {
	host := "work." + center
	e.addProgram(host, regions[center], func(p *endpoint, _ string) (func(context.Context) error, error) {
		guards := map[string]*guard.Guard{}
		for _, unit := range []string{"rz01", "rz02"} {
			g, err := e.newGuard(unit, center, p)
			if err != nil {
				return nil, err
			}
			guards[unit] = g
		}
		db, err := e.newStoreClient(center, p)
		if err != nil {
			return nil, err
		}
		return func(ctx context.Context) error {
			defer db.Close()
			group, ctx := errgroup.WithContext(ctx)
			for _, g := range guards {
				group.Go(func() error { return g.Run(ctx) })
			}
			for _, shard := range shardsWritten {
				group.Go(func() error { e.stores.write(ctx, e, guards, db, center, shard); return nil })
			}
			return group.Wait()
		}, nil
	})
}

// newGuard returns the guard of a unit's cell in a center.
func (e *estate) newGuard(unit, center string, p *endpoint) (*guard.Guard, error) {
	cell := unit + "." + center
	id := e.issue(e.authority, identity.RoleWorkload, "cell/"+cell)
	config := guard.Config{
		Cells: []string{cell}, Service: "orders", Name: cell, Cluster: clusterOf(center), Center: center, Clock: e.clockOf(),
		Relays: []stream.Peer{{Name: "relay", Address: relayOf(center) + ":1", TLS: id.Client(identity.RoleRelay)}},
		Drain:  time.Millisecond, Dial: p.dial, Log: e.log,
	}
	if e.plant.guard != nil {
		e.plant.guard(&config)
	}
	return guard.New(config)
}

func (e *estate) newStoreClient(center string, p *endpoint) (*ledger.Client, error) {
	config := ledger.ClientConfig{Store: "db", Patience: 50 * time.Millisecond, Dial: p.dial}
	for _, name := range nearest(center) {
		for _, with := range clusters {
			if name == with {
				config.Members = append(config.Members, ledger.Peer{Member: name, Address: storeOf(name) + ":1"})
			}
		}
	}
	return ledger.NewClient(config)
}
