//go:build e2e

package stores

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/suite"
)

// pair is an estate with the store "pair", whose members are in hz-a and sh-a.
type pair struct {
	*estate
	store dev.BankStore
	// driver is the name of the driver for package sql.
	driver string
}

const createNotes = "CREATE TABLE IF NOT EXISTS notes (id int PRIMARY KEY)"

// start starts a synchronous pair.
func start(t *testing.T, bank dev.BankConfig, options ...func(*dev.Config)) *pair {
	p := startPair(t, bank, options...)
	p.shows("writes stop when any one fails", "store", "show", "pair")
	return p
}

func startPair(t *testing.T, bank dev.BankConfig, options ...func(*dev.Config)) *pair {
	bank.Pair = true
	return startStore(t, "pair", bank, options...)
}

// startStore is startPair for the first store of any bank.
func startStore(t *testing.T, name string, bank dev.BankConfig, options ...func(*dev.Config)) *pair {
	suite.Need(t, bank.Validate())
	p := &pair{estate: startEstate(t, name, &bank, options...)}
	p.driver = map[string]string{v1alpha1.DriverPostgres: "pgx", v1alpha1.DriverMySQL: "mysql"}[bank.Driver]
	p.store = p.site.Bank()[0]
	p.succeeds("the first primary takes writes", func() error { return p.exec("hz-a", patience, createNotes) })
	return p
}

func (p *pair) open(center string) *sql.DB {
	db, err := sql.Open(p.driver, p.store.Member(center).DSN)
	p.must(err)
	return db
}

// exec runs a statement at a member. It closes the connection when the time is over, because a cancelled commit would succeed.
func (p *pair) exec(center string, within time.Duration, statement string) error {
	db := p.open(center)
	defer db.Close()
	ctx, cancel := context.WithTimeout(p.Context(), within)
	defer cancel()
	_, err := db.ExecContext(ctx, statement)
	return err
}

func (p *pair) write(center, id string) {
	p.Helper()
	p.must(p.exec(center, patience, "INSERT INTO notes VALUES ("+id+")"))
}

func (p *pair) has(center, id string) bool {
	db := p.open(center)
	defer db.Close()
	n := 0
	p.until("member "+center+" answers", func() bool { return db.QueryRow("SELECT count(*) FROM notes WHERE id = "+id).Scan(&n) == nil })
	return n == 1
}

func (p *pair) object() *v1alpha1.Store {
	var s *v1alpha1.Store
	p.until("the API answers", func() bool {
		var err error
		s, err = p.client.Stores().Get(p.Context(), p.name, metav1.GetOptions{})
		return err == nil
	})
	return s
}

func (p *pair) awaitGuarantee() {
	p.Helper()
	p.until("the store is no longer degraded", func() bool { return p.object().Status.Degraded == "" })
}

func (p *pair) mustRunAlone(primary string) {
	p.Helper()
	if got := p.object().Status; got.Primary != primary || got.Degraded == "" || !got.WithoutStandby {
		p.Fatalf("got the status %+v, want the primary %s without a standby", got, primary)
	}
}

const wayOut = "to go on without a standby, run `pentad ([^`]*)`"

func TestAPairSurvivesTheLossOfEitherMember(t *testing.T) {
	for name, driver := range map[string]string{"PostgreSQL": v1alpha1.DriverPostgres, "MariaDB": v1alpha1.DriverMySQL, "MySQL": v1alpha1.DriverMySQL} {
		t.Run(name, func(t *testing.T) {
			p := start(t, dev.BankConfig{Driver: driver, MySQL: name == "MySQL", NoPermits: true})
			p.write("hz-a", "1")

			// The primary fails. A plain Disaster is refused. If it begins anyway, it waits and names the way out.
			p.powerOff("hz-a")
			p.shows(wayOut, "store", "show", "pair")
			approval := p.plan("store move pair --to sh-a --mode Disaster --old-primary PoweredOff")
			p.shows(wayOut, approval...)
			p.shows(`: (Approved|Frozen|Fencing)\n`, append(approval, "--ignore-precheck")...)
			disaster := p.moves(p.shows("(?i)"+wayOut, "switchover", "explain", approval[2]))
			p.mustRunAlone("sh-a")
			p.write("sh-a", "2")
			if !p.has("sh-a", "1") {
				t.Fatal("the survivor lacks an acknowledged write")
			}
			p.shows("lost: unknown until hz-a is back", "switchover", "explain", disaster)
			p.shows("spec.acceptDataLoss.*is degraded", strings.Fields("store move pair --to hz-a --mode Disaster --without-standby")...)

			// The old primary returns. The guarantee is reported only when it has what the survivor acknowledged alone.
			p.powerOn("hz-a")
			p.awaitGuarantee()
			p.shows("lost: nothing, as hz-a has checked", "switchover", "explain", disaster)
			p.until("the standby has applied the write", func() bool { return p.has("hz-a", "2") })
			p.write("sh-a", "3")

			// The standby fails. Commits wait again, until a Disaster reopens the same primary.
			p.powerOff("hz-a")
			if p.exec("sh-a", 3*time.Second, "INSERT INTO notes VALUES (4)") == nil {
				t.Fatal("a commit was acknowledged without a standby, although the store is not degraded")
			}
			p.moves(p.shows(wayOut, "store", "show", "pair"))
			p.mustRunAlone("sh-a")
			p.write("sh-a", "5")

			// A second Disaster before the standby has caught up loses that write, and says so.
			p.powerOff("sh-a")
			p.powerOn("hz-a")
			command := p.shows("run `pentad (store move pair --to hz-a [^`]*--accept-data-loss)`", "store", "show", "pair")
			second := p.moves(command + " --old-primary PoweredOff")
			if !p.has("hz-a", "3") || p.has("hz-a", "5") {
				t.Fatal("the survivor must have the write that it acknowledged, and can't have the later one")
			}
			p.shows("lost: unknown", "switchover", "explain", second)
			p.powerOn("sh-a")
			p.shows(`lost: [1-9]\d* transaction`, "switchover", "explain", second)
			p.awaitGuarantee()
		})
	}
}

func TestAStoreMovesOnItsOwnAndAnEditIsProvedWithPermits(t *testing.T) {
	p := start(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres})
	p.write("hz-a", "1")
	p.shows("lost: nothing, as hz-a has checked", "switchover", "explain", p.moves("store move pair --to sh-a"))

	// Commits don't wait while the store is Asynchronous. It is degraded from the edit back until the standby has returned.
	declare := func(replication v1alpha1.StoreReplication) {
		p.until("the Store is "+string(replication), func() bool {
			s := p.object()
			s.Spec.Replication = replication
			_, err := p.client.Stores().Update(t.Context(), s, metav1.UpdateOptions{})
			return err == nil
		})
	}
	declare(v1alpha1.ReplicationAsynchronous)
	p.powerOff("hz-a")
	p.write("sh-a", "2")
	p.shows("Red +hz-a +findings", "store", "show", "pair")
	declare(v1alpha1.ReplicationSynchronous)
	p.shows("spec.acceptDataLoss.*spec.replication was changed", strings.Fields("store move pair --to hz-a --mode Disaster --without-standby")...)
	p.powerOn("hz-a")
	p.awaitGuarantee()

	// The end of the permit replaces the operator's confirmation.
	p.powerOff("sh-a")
	p.moves(p.shows("run `pentad (store move pair --to hz-a [^`]*)`", "store", "show", "pair"))
	p.mustRunAlone("hz-a")
	if !p.has("hz-a", "1") || !p.has("hz-a", "2") {
		t.Fatal("the survivor lacks an acknowledged write")
	}
}

func TestAPrimaryWithAPermitKeepsItsSessionsWithoutItsAgentOrItsRelay(t *testing.T) {
	const away = 15 * time.Second // more than twice the life of a permit
	p := start(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres})
	db := p.open("hz-a")
	defer db.Close()
	session, err := db.Conn(t.Context()) // it never connects again
	p.must(err)
	defer session.Close()
	id := 0
	for _, name := range []string{dev.RelayName("hz-a", 1), dev.AgentName("hz-a")} {
		p.shows("Green +hz-a +permit", "store", "show", "pair")
		p.site.Supervisor().Kill(name)
		for end := time.Now().Add(away); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
			id++
			if _, err := session.ExecContext(t.Context(), fmt.Sprintf("INSERT INTO notes VALUES (%d)", id)); err != nil {
				t.Fatalf("without %s: %v", name, err)
			}
		}
		p.shows("Yellow +hz-a +permit|Red +hz-a +findings", "store", "show", "pair")
		p.must(p.site.Supervisor().Start(name))
	}
}

func TestADisasterThatPromotesAnErrantMemberReportsAnUnknownLoss(t *testing.T) {
	p := start(t, dev.BankConfig{Driver: v1alpha1.DriverMySQL, NoPermits: true})
	p.has("sh-a", "0") // it waits for the table
	p.machine("sh-a").administer("FLUSH PRIVILEGES")
	p.shows("Red +sh-a +errant", "store", "show", "pair")
	p.shows("check errant of member sh-a", p.plan("store move pair --to sh-a")...)
	p.powerOff("hz-a")
	disaster := p.moves("store move pair --to sh-a --mode Disaster --without-standby --old-primary PoweredOff")
	p.powerOn("hz-a")
	p.shows("lost: unknown.*errant", "switchover", "explain", disaster)
}
