//go:build e2e

package stores

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/suite"
)

// sale is an estate whose store has an elastic member in the sixth center, with an application that writes all the time.
type sale struct {
	*estate
	store dev.BankStore
	db    *sql.DB

	mu           sync.Mutex
	acknowledged []int
	// port is the port of the server that has acknowledged the last write.
	port string
}

func startSale(t *testing.T) *sale {
	bank := dev.BankConfig{Driver: v1alpha1.DriverPostgres, Elastic: true}
	suite.Need(t, bank.Validate())
	s := &sale{estate: startEstate(t, "sync", &bank)}
	s.store = s.site.Bank()[0]
	_, err := s.client.ServicePolicies().Create(t.Context(), &v1alpha1.ServicePolicy{
		ObjectMeta: metav1.ObjectMeta{Name: dev.SaleService},
		Spec: v1alpha1.ServicePolicySpec{
			Service: dev.SaleService, Capacity: &v1alpha1.Capacity{CallsPerInstance: 1000, WarmUp: &metav1.Duration{Duration: time.Second}},
		},
	}, metav1.CreateOptions{})
	s.must(err)
	users := &v1alpha1.Unitization{
		ObjectMeta: metav1.ObjectMeta{Name: "users"},
		Spec: v1alpha1.UnitizationSpec{Shards: 10, Key: &v1alpha1.ShardingKey{Header: "x-user-id", Function: v1alpha1.KeyLastDigits}, Units: []v1alpha1.Unit{
			{Name: "rz01", Type: v1alpha1.UnitSharded, Store: s.name, Cells: []v1alpha1.Cell{{Center: "hz-a"}}, Shards: []v1alpha1.ShardRange{{From: 0, To: 9}}},
			{Name: "rz05", Type: v1alpha1.UnitSharded, Store: s.name, Cells: []v1alpha1.Cell{{Center: "cd-a"}}},
		}},
	}
	users.Spec.Permit.Duration = &metav1.Duration{Duration: 20 * time.Second} // it must outlast an election
	_, err = s.client.Unitizations().Create(t.Context(), users, metav1.CreateOptions{})
	s.must(err)

	dsn, err := s.site.ApplicationDSN(t.Context(), s.store)
	s.must(err)
	s.db, err = sql.Open("pgx", dsn)
	s.must(err)
	s.succeeds("the first primary takes writes", func() error { _, err := s.db.ExecContext(t.Context(), createNotes); return err })
	s.useSlots()
	var writer sync.WaitGroup
	writer.Go(func() { s.write(t.Context()) })
	t.Cleanup(func() { writer.Wait(); s.db.Close() })
	return s
}

func (s *sale) write(ctx context.Context) {
	for id := 0; ctx.Err() == nil; id++ {
		var port string
		if s.db.QueryRowContext(ctx, "INSERT INTO notes VALUES ($1) RETURNING current_setting('port')", id).Scan(&port) == nil {
			s.mu.Lock()
			s.acknowledged, s.port = append(s.acknowledged, id), port
			s.mu.Unlock()
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// writesIn waits until a member acknowledges new writes. It must have all earlier ones, and wait for the given quorum of standbys.
func (s *sale) writesIn(center, quorum string) (standbys string) {
	s.Helper()
	s.mu.Lock()
	ids, goal := s.acknowledged, len(s.acknowledged)+20
	s.mu.Unlock()
	s.until(center+" acknowledges writes", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		ids = s.acknowledged
		return len(ids) >= goal && s.port == s.store.Member(center).Port
	})
	var found int
	s.succeeds("the primary answers", func() error {
		const query = "SELECT count(*), current_setting('synchronous_standby_names') FROM notes WHERE id = ANY($1)"
		return s.db.QueryRowContext(s.Context(), query, ids).Scan(&found, &standbys)
	})
	s.Logf("%s has %d of %d acknowledged writes, and waits for %s", center, found, len(ids), standbys)
	if found != len(ids) || !strings.HasPrefix(standbys, quorum) {
		s.Fatalf("want all writes, and %s", quorum)
	}
	return standbys
}

func (s *sale) writesWithoutElasticMember(center string) {
	s.Helper()
	if strings.Contains(s.writesIn(center, "ANY 1"), "cd-a") {
		s.Fatal("the elastic member may acknowledge commits")
	}
	s.until("no slot waits for the elastic member", func() bool {
		var slots string
		err := s.db.QueryRowContext(s.Context(), `SELECT concat(current_setting('synchronized_standby_slots', true), ' unused: ',
			ARRAY(SELECT slot_name FROM pg_replication_slots WHERE NOT active))`).Scan(&slots)
		s.Log("awaited slots:", slots)
		return err == nil && !strings.Contains(slots, "cd_a")
	})
}

// useSlots makes the members synchronize slots, if their version can. The driver then keeps a slot for each standby.
func (s *sale) useSlots() {
	for _, m := range s.store.Members {
		conn, err := pgx.Connect(s.Context(), m.AdminDSN)
		s.must(err)
		var able bool
		if s.must(conn.QueryRow(s.Context(), "SELECT current_setting('sync_replication_slots', true) IS NOT NULL").Scan(&able)); able {
			for _, statement := range []string{"ALTER SYSTEM SET sync_replication_slots = on", "SELECT pg_reload_conf()"} {
				_, err := conn.Exec(s.Context(), statement)
				s.must(err)
			}
		}
		s.must(conn.Close(s.Context()))
	}
}

// holdCopies takes the lock that a member holds while it copies the first primary.
func (s *sale) holdCopies() (release func()) {
	primary := s.store.Members[0]
	password, err := os.ReadFile(filepath.Join(filepath.Dir(primary.DataDir), "password"))
	s.must(err)
	conn, err := pgx.Connect(s.Context(), "host=127.0.0.1 sslmode=disable dbname=postgres user=pentad port="+primary.Port+" password="+string(password))
	s.must(err)
	_, err = conn.Exec(s.Context(), "SELECT pg_advisory_lock(x'70656e74'::int)")
	s.must(err)
	return func() { s.must(conn.Close(s.Context())) }
}

func (s *sale) approveShift(name string) {
	o, err := s.client.TrafficShifts().Create(s.Context(), &v1alpha1.TrafficShift{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: v1alpha1.TrafficShiftSpec{
			End: time.Now().Add(time.Hour).Format(time.RFC3339), Services: []v1alpha1.ShiftService{{Name: dev.SaleService, Peak: 100}},
			Ramp: v1alpha1.Ramp{Hold: &metav1.Duration{Duration: time.Second}},
			Moves: []v1alpha1.Move{{
				Unitization: "users", Unit: "rz01", Shards: []v1alpha1.ShardRange{{From: 3, To: 9}}, ToUnit: "rz05", ToCenters: []string{"cd-a"}, ToPrimary: "cd-a",
			}},
		},
	}, metav1.CreateOptions{})
	s.must(err)
	s.shows("the primary of store sync: from hz-a to cd-a", "shift", "explain", name)
	s.shows("Scheduled|Preparing", "shift", "approve", name, "--plan-hash", o.Status.PlanHash)
}

func TestAStoreGoesToASixthCenterAndBackUnderWrites(t *testing.T) {
	s := startSale(t)
	// The elastic member is a new machine whose copy doesn't finish at first. The shift waits for it, and commits don't.
	s.powerOff("cd-a")
	s.must(os.RemoveAll(s.store.Member("cd-a").DataDir))
	s.must(os.RemoveAll(s.store.Member("cd-a").KeeperDir))
	s.shows("elastic +the state of cd-a is unknown", "store", "show", s.name)
	s.approveShift("sale")
	release := s.holdCopies()
	s.powerOn("cd-a")
	s.shows("waits +store sync can't move to cd-a: .*wait to copy", "shift", "explain", "sale")
	s.writesWithoutElasticMember("hz-a")
	release()
	s.shows("sale: InForce", "shift", "explain", "sale")
	s.writesIn("cd-a", "ANY 2")

	// The old primary dies. Writes go on, and the way back waits for it.
	s.powerOff("hz-a")
	s.shows("WARNING +store sync lacks a member: the state of hz-a", "shift", "explain", "sale")
	s.shows("Returning", "shift", "end", "sale")
	s.shows("waits +store sync can't move back to hz-a", "shift", "explain", "sale")
	s.writesIn("cd-a", "ANY 2")
	s.powerOn("hz-a")
	s.shows("(?s)sale: Done.*everything is", "shift", "explain", "sale")
	s.writesWithoutElasticMember("hz-a")
	s.shows("lost: nothing, as cd-a has checked", "switchover", "explain", "sale-2-back")

	// A second sale runs in a change freeze, and the elastic member dies as the primary. The Disaster needs no acceptDataLoss.
	s.powerOff("cd-a")
	s.shows("elastic +the state of cd-a is unknown", "store", "show", s.name)
	s.approveShift("second")
	_, err := s.client.ChangeFreezes().Create(t.Context(), &v1alpha1.ChangeFreeze{
		ObjectMeta: metav1.ObjectMeta{Name: "sale"},
		Spec:       v1alpha1.ChangeFreezeSpec{Environments: []string{v1alpha1.Production}, End: time.Now().Add(time.Hour).Format(time.RFC3339)},
	}, metav1.CreateOptions{})
	s.must(err)
	s.powerOn("cd-a")
	s.shows("second: InForce", "shift", "explain", "second")
	s.writesIn("cd-a", "ANY 2")
	s.site.Supervisor().Kill(s.keeperOf("cd-a"))
	s.moves("store move sync --to sh-a --mode Disaster")
	s.writesIn("sh-a", "ANY 2")
	s.shows("Returning|Done", "shift", "end", "second")
	s.shows("(?s)second: Done.*the primary of store sync stays in sh-a", "shift", "explain", "second")
	s.powerOff("sz-a")
	s.writesWithoutElasticMember("sh-a")
}
