//go:build e2e

package pairs

import (
	"context"
	"database/sql"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
)

// patience limits each wait. It is long, because the machine may be busy.
const patience = 3 * time.Minute

// pair is an estate with the store "pair", whose members are in hz-a and sh-a.
type pair struct {
	*testing.T
	site           *dev.Site
	client         *client.Client
	store          dev.BankStore
	binary, driver string
}

func start(t *testing.T, bank dev.BankConfig) *pair {
	bank.Pair = true
	p := &pair{T: t, binary: os.Getenv("PENTAD_BINARY"), driver: map[string]string{v1alpha1.DriverPostgres: "pgx", v1alpha1.DriverMySQL: "mysql"}[bank.Driver]}
	if p.binary == "" {
		t.Fatal("PENTAD_BINARY must name the executable of Pentad: run make e2e-stores")
	}
	data := filepath.Join(t.TempDir(), "data")
	var err error
	p.site, err = dev.Open(dev.Config{
		Estate: dev.BankEstate, Data: data, Binary: p.binary, Bank: &bank, ShareCores: true, Out: io.Discard, Log: slog.New(slog.DiscardHandler),
		ElectionTimeout: 3 * time.Second, StopGrace: 20 * time.Second,
	})
	p.must(err)
	t.Cleanup(p.site.Close)
	t.Cleanup(p.site.Down)
	p.store = p.site.Bank()[0]
	t.Cleanup(func() {
		for _, m := range p.store.Members {
			if log, _ := os.ReadFile(filepath.Join(data, "logs", m.Keeper+".log")); t.Failed() {
				t.Logf("the end of the log of %s:\n%s", m.Keeper, log[max(0, len(log)-6000):])
			}
		}
	})
	p.must(p.site.Up(t.Context()))
	p.client, err = p.site.Client(patience)
	p.must(err)
	t.Cleanup(func() { p.client.Close() })
	p.until("the first primary takes writes", func() bool {
		return p.exec("hz-a", patience, "CREATE TABLE IF NOT EXISTS notes (id int PRIMARY KEY)") == nil
	})
	p.shows("writes stop when any one fails", "store", "show", "pair")
	return p
}

func (p *pair) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *pair) until(what string, done func() bool) {
	p.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(deadline) {
			out, _ := p.run("store", "show", "pair")
			p.Fatalf("waited in vain until %s:\n%s", what, out)
		}
	}
}

func (p *pair) run(args ...string) (string, error) {
	out, err := exec.CommandContext(p.Context(), p.binary, append(args, "--kubeconfig", p.site.Kubeconfig())...).CombinedOutput()
	return string(out), err
}

// shows repeats a command until its output matches, and returns the last group of the match.
func (p *pair) shows(pattern string, args ...string) string {
	p.Helper()
	var out string
	defer func() { p.Logf("$ pentad %s\n%s", strings.Join(args, " "), out) }()
	var match []string
	p.until("the output has "+pattern, func() bool {
		out, _ = p.run(args...)
		match = regexp.MustCompile(pattern).FindStringSubmatch(out)
		return match != nil
	})
	return match[len(match)-1]
}

// plan runs a command that plans a switchover, and returns the arguments of its approval.
func (p *pair) plan(command string) []string {
	p.Helper()
	return strings.Fields(p.shows(`To begin it, run: pentad (.*)`, strings.Fields(command)...))
}

// moves plans a switchover, approves it when its precheck allows that, and returns its name when it is done.
func (p *pair) moves(command string) string {
	p.Helper()
	approval := p.plan(command)
	p.shows(`: (Approved|Frozen|Fencing)\n`, approval...)
	p.shows(`: \w+, Done\n`, "switchover", "explain", approval[2])
	return approval[2]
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

// powerOff stops the keeper of a member, and with it the database.
func (p *pair) powerOff(center string) { p.site.Supervisor().Stop(p.store.Member(center).Keeper) }

func (p *pair) powerOn(center string) {
	p.must(p.site.Supervisor().Start(p.store.Member(center).Keeper))
}

func (p *pair) object() *v1alpha1.Store {
	var s *v1alpha1.Store
	p.until("the API answers", func() bool {
		var err error
		s, err = p.client.Stores().Get(p.Context(), "pair", metav1.GetOptions{})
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
	for _, driver := range []string{v1alpha1.DriverPostgres, v1alpha1.DriverMySQL} {
		t.Run(driver, func(t *testing.T) {
			p := start(t, dev.BankConfig{Driver: driver, NoPermits: true})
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
