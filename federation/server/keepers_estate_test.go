package server

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/federation/identity"
	"pentad.dev/pentad/federation/intent/intentpb"
	"pentad.dev/pentad/federation/level"
	"pentad.dev/pentad/federation/model"
	"pentad.dev/pentad/federation/model/modelpb"
	"pentad.dev/pentad/process"
	"pentad.dev/pentad/process/cut"
	"pentad.dev/pentad/process/loopback"
	"pentad.dev/pentad/process/peering"
	"pentad.dev/pentad/unitization/keeper/keeperpb"
	"pentad.dev/pentad/unitization/keeper/link"
	"pentad.dev/pentad/unitization/switchover"
)

// keepers is an estate with an agent in each of three centers, and stores whose members have model keepers behind the real protocol.
type keepers struct {
	*units
	stepTime time.Duration
	// of has the keepers by store and center.
	of map[string]map[string]*modelKeeper
}

// newKeepers starts the servers of an estate, and the agents.
func newKeepers(e *estate) *keepers {
	e.t.Helper()
	for i := range e.configs {
		e.start(i)
	}
	u := &units{estate: e, sites: map[string]*site{}, cutFile: filepath.Join(e.t.TempDir(), "cuts.json")}
	u.network = cut.File{Places: map[string]process.Place{}}
	u.saveCuts()
	u.api, u.permit = u.client(), scaled(shortestPermit).Round(10*time.Millisecond)
	comes(u.t, "level of keepers", func() error { // the leader would first wait for members that it doesn't know yet
		leader := u.servers[u.leader()]
		if leader.machine.Level() == level.Known {
			return nil
		}
		return authority{leader.backend}.decide(u.t.Context(), &intentpb.Command{
			Operation: &intentpb.Command_RaiseLevel{RaiseLevel: &intentpb.RaiseLevel{Level: level.Known}},
		})
	})
	for _, name := range centers() {
		create(u.t, u.api.Centers(), center(name, regions[name]))
		create(u.t, u.api.Clusters(), &v1alpha1.Cluster{ObjectMeta: named(cluster(name)), Spec: v1alpha1.ClusterSpec{Center: name}})
		ports := map[string]string{"agent": loopback.Address(u.t), "admin": loopback.Address(u.t)}
		u.sites[name] = &site{units: u, center: name, log: u.log.With("at", name), ports: ports}
		u.sites[name].startAgent()
	}
	return &keepers{units: u, of: map[string]map[string]*modelKeeper{}}
}

// startMembers starts the keepers of a store, and returns the members for its spec.
func (k *keepers) startMembers(store string) (members []v1alpha1.StoreMember) {
	k.of[store] = map[string]*modelKeeper{}
	for i, name := range centers() {
		address := loopback.Address(k.t)
		k.of[store][name] = &modelKeeper{stepTime: k.stepTime, address: address, changed: make(chan struct{})}
		k.serve(store, name)
		members = append(members, v1alpha1.StoreMember{
			Center: name, Cluster: cluster(name), Postgres: &v1alpha1.DatabaseDriver{Address: fmt.Sprintf("%s-%d.test:5432", store, i), Keeper: address},
		})
	}
	return members
}

// serve starts a keeper's process, which draws a new nonce.
func (k *keepers) serve(store, member string) {
	m := k.of[store][member]
	server, err := link.NewServer(link.ServerConfig{
		Store: store, Member: member, Agent: cluster(member), Identity: k.source(identity.RoleWorkload, link.Name(store, member)), Keeper: m,
		Log: k.log.With("keeper", member),
	})
	check(k.t, err)
	listener := loopback.Listen(k.t, m.address)
	m.stop = k.runs("keeper "+member, func(ctx context.Context) error { return server.Serve(ctx, listener) })
}

// restart restarts a keeper of store db with its database.
func (k *keepers) restart(member string) {
	k.of["db"][member].stop()
	k.of["db"][member].crash()
	k.serve("db", member)
}

func storeOf(name string, members []v1alpha1.StoreMember) *v1alpha1.Store {
	return &v1alpha1.Store{ObjectMeta: named(name), Spec: v1alpha1.StoreSpec{
		Primary: "hz-a", Replication: v1alpha1.ReplicationSynchronous, Members: members,
	}}
}

// withStore declares the store db and its units, and returns the keepers by center when hz-a is open.
func (k *keepers) withStore() map[string]*modelKeeper {
	create(k.t, k.api.Stores(), storeOf("db", k.startMembers("db")))
	create(k.t, k.api.Unitizations(), users(k.permit))
	k.ready("db", "hz-a")
	return k.of["db"]
}

// ready waits until every server has the findings of all members of a store, and only the primary is open.
func (k *keepers) ready(store, primary string) {
	k.t.Helper()
	for _, name := range centers() {
		for i := range k.servers {
			eventually(k.t, "findings of "+store+" in "+name, patient, func() bool {
				f := k.findings(i, store, name)
				return k.of[store][name].last().Self == name && f.GetVersion() == "15" && f.GetError() == "" && f.GetOpen() == (name == primary)
			})
		}
	}
}

// reported returns a server's copy of a record in the reports of a center's agent.
func (k *keepers) reported(server int, kind, store, center string) []byte {
	if log, ok := k.servers[server].feeds.Get(model.ReportsFeed(cluster(center))); ok {
		if record, ok := log.Get(kind, store); ok {
			return record.Value
		}
	}
	return nil
}

// findings and report return nil if the server doesn't have the record.
func (k *keepers) findings(server int, store, center string) *modelpb.StoreFindings {
	f, _ := model.DecodeStoreFindings(store, k.reported(server, model.KindStoreFindings, store, center))
	return f
}

func (k *keepers) report(server int, center string) *modelpb.StoreReport {
	r, _ := model.DecodeStoreReport("db", k.reported(server, model.KindStoreReport, "db", center))
	return r
}

// moves runs a switchover to its end, and returns the time from its approval. It repeats the approval until the precheck has seen the findings.
func (k *keepers) moves(name string, spec v1alpha1.SwitchoverSpec) time.Duration {
	k.t.Helper()
	s := k.plan(name, spec)
	var began time.Time
	comes(k.t, "approval of "+name, func() error {
		began = time.Now()
		_, err := k.api.Switchovers().Approve(k.t.Context(), name, s.Status.PlanHash)
		if k.phase(name) > switchover.PhasePlanned {
			return nil
		}
		return err
	})
	k.reaches(name, switchover.PhaseDone, patient)
	took := time.Since(began)
	if got := k.phase(name); got != switchover.PhaseDone {
		k.t.Fatalf("switchover %s is %s, want Done", name, got)
	}
	return took
}

// signAs asks a server for the task of a member of store db.
func (k *keepers) signAs(caller *identity.Source, server int, member string, nonce []byte, revision uint64) (*keeperpb.SignedTask, error) {
	conn, err := peering.Dial(k.configs[server].Listen.GRPC, caller.Client(identity.RoleServer), nil)
	check(k.t, err)
	defer conn.Close()
	return keeperpb.NewTasksClient(conn).Sign(k.t.Context(), &keeperpb.SignRequest{Store: "db", Member: member, Nonce: nonce, Revision: revision})
}

// BenchmarkManyStoresInOneSwitchover compares a planned switchover of 100 stores with a switchover of one store. Servers, agents and the protocol
// are real. Each of the four steps of a database takes 200 ms.
func BenchmarkManyStoresInOneSwitchover(b *testing.B) {
	const stepTime, steps, many = 200 * time.Millisecond, 4, 100
	k := newKeepers(layEstate(b, 3))
	k.stepTime = stepTime
	// add declares a Unitization with a store for each unit, and returns a function that moves all of them.
	add := func(name string, stores int) func(round int) time.Duration {
		u := users(k.permit)
		u.Name, u.Spec.Shards, u.Spec.Services, u.Spec.Units = name, many, []v1alpha1.ServiceBinding{{Name: name}}, nil
		for i := range stores {
			unit, each := fmt.Sprintf("%s-%d", name, i), many/stores
			create(b, k.api.Stores(), storeOf(unit, k.startMembers(unit)))
			u.Spec.Units = append(u.Spec.Units, v1alpha1.Unit{
				Name: unit, Store: unit, Shards: []v1alpha1.ShardRange{{From: int32(i * each), To: int32((i+1)*each - 1)}},
				Cells: []v1alpha1.Cell{{Center: "hz-a"}, {Center: "sh-a", Standby: true}},
			})
		}
		create(b, k.api.Unitizations(), u)
		return func(round int) time.Duration {
			from, to := centers()[round%2], centers()[(round+1)%2]
			spec := v1alpha1.SwitchoverSpec{Mode: v1alpha1.SwitchoverPlanned}
			for _, unit := range u.Spec.Units {
				k.ready(unit.Store, from)
				spec.Moves = append(spec.Moves, v1alpha1.Move{Unitization: name, Unit: unit.Name, ToCenters: []string{to}, ToPrimary: to})
			}
			switchover := fmt.Sprintf("%s-%d", name, round)
			took := k.moves(switchover, spec)
			b.Logf("%s: %s", switchover, timeline(k.read(switchover)))
			return took
		}
	}
	moveOne, moveMany := add("one", 1), add("many", many)
	var one, all time.Duration
	for round := 0; b.Loop(); round++ {
		one += moveOne(round)
		all += moveMany(round)
	}
	b.ReportMetric(float64(all)/float64(one), "x-one-store")
	b.ReportMetric(float64((one/time.Duration(b.N) - steps*stepTime).Milliseconds()), "own-ms/one-store")
	b.ReportMetric(float64((all/time.Duration(b.N) - steps*stepTime).Milliseconds()), "own-ms/100-stores")
}
