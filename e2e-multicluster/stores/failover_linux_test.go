//go:build e2e

package stores

import (
	"database/sql"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/cut"
	"pentad.dev/pentad/process/suite"
)

// outlastsFailover is longer than any fault needs to start a failover.
const outlastsFailover = 15 * time.Second

func withEachDatabase(t *testing.T, test func(*testing.T, dev.BankConfig)) {
	t.Run("PostgreSQL", func(t *testing.T) { test(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres}) })
	t.Run("MariaDB", func(t *testing.T) { test(t, dev.BankConfig{Driver: v1alpha1.DriverMySQL}) })
	t.Run("MySQL", func(t *testing.T) { test(t, dev.BankConfig{Driver: v1alpha1.DriverMySQL, MySQL: true}) })
}

// arm turns automatic failover on while clients write.
func (p *pair) arm() *ledger {
	l := p.startLedger()
	p.succeeds("the Store has spec.failover", func() error {
		s := p.object()
		s.Spec.Failover = &v1alpha1.StoreFailover{WithoutStandby: len(s.Spec.Members) == 2}

		_, err := p.client.Stores().Update(p.Context(), s, metav1.UpdateOptions{})
		return err
	})

	p.shows("failover is not armed", "status")
	p.shows("is armed", "store", "arm", p.name, "--plan-hash", p.object().Status.Failover.PlanHash)
	l.awaitProtection("hz-a")
	return l
}

// awaitProtection waits until a member takes writes, and another one could take over.
func (l *ledger) awaitProtection(primary string) {
	l.Helper()
	l.awaitWrite(primary, time.Now())
	l.until("a failover could run", func() bool { return l.object().Status.Failover.Target != "" })
	l.until("no check is red", func() bool {
		out, _ := l.run("store", "show", l.name)
		return strings.Contains(out, "takes over") && !strings.Contains(out, "Red")
	})
}

func (p *pair) kill(center string) { p.site.Supervisor().Kill(p.keeperOf(center)) }

// signalServer sends a signal to the database's main process, if it runs.
func (m machine) signalServer(signal syscall.Signal) {
	data, _ := filepath.EvalSymlinks(m.store.Member(m.center).DataDir)
	files, _ := filepath.Glob(data + "/*.pid")
	beside, _ := filepath.Glob(m.dir + "/*pid")

	for _, file := range append(files, beside...) {
		text, _ := os.ReadFile(file)
		line, _, _ := strings.Cut(string(text), "\n")
		if dir, _ := os.Readlink("/proc/" + line + "/cwd"); dir == data {
			pid, _ := strconv.Atoi(line)
			_ = syscall.Kill(pid, signal) // it may have ended
		}
	}
}

func TestFailoverAfterAHangOnlyIfTheServerKeepsFailing(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		l := startPair(t, bank).arm()
		hz := l.machine("hz-a")

		hz.signalServer(syscall.SIGSTOP)
		if l.exec("hz-a", time.Second, createNotes) == nil {
			t.Fatal("the server doesn't hang")
		}
		l.succeeds("the keeper has restarted the server", func() error { return l.exec("hz-a", time.Second, createNotes) })
		l.awaitProtection("hz-a")
		l.mustNotHaveMoved()

		l.until("the crash loop causes a failover", func() bool {
			hz.signalServer(syscall.SIGKILL)
			return l.object().Status.Primary == "sh-a"
		})
		l.awaitProtection("sh-a")
		l.verify("hz-a", "sh-a")
	})
}

func TestFailoverNoticesServersThatOnlySeemToWork(t *testing.T) {
	l := startPair(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres}).arm()

	// A smart shutdown refuses new connections, and waits for the ledger's.
	l.machine("hz-a").signalServer(syscall.SIGTERM)
	l.shows("is shutting down", "store", "show", "pair")
	l.succeeds("the keeper has restarted the server", func() error { return l.exec("hz-a", time.Second, createNotes) })
	l.awaitProtection("hz-a")
	l.mustNotHaveMoved()

	standby := l.open("sh-a")
	defer standby.Close()

	var receiver int
	l.must(standby.QueryRow("SELECT pid FROM pg_stat_wal_receiver").Scan(&receiver))
	l.must(syscall.Kill(receiver, syscall.SIGSTOP))
	l.awaitProtection("hz-a")
	l.verify("hz-a")
}

func TestFailoverRemembersThatThePrimaryRunsWithoutItsKeeper(t *testing.T) {
	l := startPair(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres}).arm()
	l.stop()
	l.must(l.exec("hz-a", patience, "DELETE FROM notes"))

	stop := l.machine("hz-a").restartByHand()
	l.until("the permit no longer counts", func() bool { return l.object().Status.Unproven == v1alpha1.UnprovenPermit })

	stop() // nobody can tell this from a cut
	l.shows(`a person must decide.*not known to hold a permit`, "store", "show", "pair")

	l.powerOn("hz-a")
	l.shows("sh-a takes over", "store", "show", "pair")
}

func TestFailoverFromAFullDisk(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		p := startPair(t, bank)
		hz := p.machine("hz-a")
		hz.moveToSmallDisk()
		l := p.arm()

		filler, err := os.Create(hz.dir + "/filler")
		l.must(err)
		defer filler.Close()

		l.until("the full disk causes a failover", func() bool {
			for err = nil; !errors.Is(err, syscall.ENOSPC); {
				_, err = filler.Write(make([]byte, 1<<20))
			}
			return l.object().Status.Primary == "sh-a"
		})
		l.awaitWrite("sh-a", time.Now())

		l.must(filler.Truncate(0))
		l.awaitProtection("sh-a")
		l.verify("hz-a", "sh-a")
	})
}

// moveToSmallDisk puts the database and the keeper's files on a file system of their own.
func (m machine) moveToSmallDisk() {
	m.powerOff(m.center)
	m.must(errors.Join(os.Rename(m.dir, m.dir+".old"), os.Mkdir(m.dir, 0o755)))

	suite.Need(m.T, syscall.Mount("tmpfs", m.dir, "tmpfs", 0, "size=768m"))
	m.Cleanup(func() { _ = syscall.Unmount(m.dir, syscall.MNT_DETACH) })

	m.must(exec.Command("cp", "-a", m.dir+".old/.", m.dir).Run())
	m.powerOn(m.center)
}

func TestFailoverOfThreeMembersTakesTheUnitOutOfALostRegion(t *testing.T) {
	fitsPermits := func(c *dev.Config) { c.ElectionTimeout = 600 * time.Millisecond }
	l := startStore(t, "sync", dev.BankConfig{Driver: v1alpha1.DriverPostgres}, fitsPermits).arm()

	l.must(l.site.Cut(cut.Between{From: cut.Selector{Region: "hangzhou"}}))
	l.awaitWrite("sh-a", time.Now())
	l.must(l.site.Heal())
	l.awaitProtection("sh-a")

	l.shows(`(?s)rz01\.sh-a.*cause: the keeper`, "switchover", "explain", l.object().Status.Failover.Switchover)
	l.verify("hz-a", "sh-a")
}

func TestFailoverIgnoresRestartsMaintenanceAndExhaustedConnections(t *testing.T) {
	l := startPair(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres}).arm()
	processes := l.site.Supervisor()

	for _, role := range []dev.Role{dev.RoleServer, dev.RoleAgent, dev.RoleRelay} {
		processes.Kill(processes.Names(role)...)
		l.awaitWrite("hz-a", time.Now().Add(outlastsFailover))

		for _, name := range processes.NotRunning() {
			l.must(processes.Start(name))
		}
		l.awaitProtection("hz-a")
	}

	for _, center := range []string{"hz-a", "sh-a"} {
		l.powerOff(center)
		l.powerOn(center)
		l.awaitProtection("hz-a")
	}

	for range 5 {
		l.must(l.site.Cut(cut.Between{From: cut.Selector{Region: "hangzhou"}}))
		l.mustStall(1500 * time.Millisecond)
		l.must(l.site.Heal())
		l.awaitWrite("hz-a", time.Now().Add(time.Second))
	}

	release := l.exhaustConnections("hz-a")
	l.awaitWrite("hz-a", time.Now().Add(outlastsFailover))
	release()

	l.maintenance("have confirmed", "begin pair --member hz-a --reason upgrade")
	l.kill("hz-a")
	l.shows(`sh-a +unreachable .* (1[5-9]|[2-5]\d)s`, "store", "show", "pair")
	l.powerOn("hz-a")
	l.maintenance("is in charge", "end pair")
	l.awaitProtection("hz-a")

	l.mustNotHaveMoved()
	l.verify("hz-a")
}

func TestFailoverIgnoresTheDeathOfALeaderAndNewKeepers(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		l := startPair(t, bank, defaultElections).arm()
		processes := l.site.Supervisor()

		// outlives fails if the primary restarts or closes, because a session never connects again.
		db := l.open("hz-a")
		defer db.Close()
		session, err := db.Conn(t.Context())
		l.must(err)
		defer session.Close()

		outlives := func(event string) {
			l.awaitWrite("hz-a", time.Now().Add(outlastsFailover))
			if _, err := session.ExecContext(t.Context(), "INSERT INTO notes SELECT -count(*) FROM notes"); err != nil {
				t.Fatalf("after %s: %v", event, err)
			}
			l.mustNotHaveMoved()
		}

		// The worst leader to lose is the server that the primary's agent and relay use.
		l.succeeds("the nearest server leads", func() error { return l.client.TransferLeadership(t.Context(), "hz-a") })
		processes.Kill(dev.ServerName("hz-a"))
		outlives("SIGKILL of the leader")
		l.must(processes.Start(dev.ServerName("hz-a")))
		l.awaitProtection("hz-a")

		primary := l.machine("hz-a")
		keeper := primary.nextKeeper(0)
		l.must(syscall.Kill(keeper, syscall.SIGKILL))
		keeper = primary.nextKeeper(keeper)
		outlives("SIGKILL of the keeper")

		processes.Signal(l.keeperOf("hz-a"), syscall.SIGHUP)
		primary.nextKeeper(keeper)
		outlives("a reload of the keeper")

		l.awaitProtection("hz-a")
		l.verify("hz-a")
	})
}

// defaultElections gives the servers the election timeout of a real estate.
func defaultElections(c *dev.Config) { c.ElectionTimeout = 0 }

func (p *pair) exhaustConnections(center string) (release func()) {
	db := p.open(center)
	var held []*sql.Conn
	for conn, err := db.Conn(p.Context()); err == nil; conn, err = db.Conn(p.Context()) {
		held = append(held, conn)
	}

	return func() {
		for _, conn := range held {
			p.must(errors.Join(conn.PingContext(p.Context()), conn.Close())) // a restart would have ended it
		}
		p.must(db.Close())
	}
}

func (p *pair) mustNotHaveMoved() {
	p.Helper()
	all, err := p.client.Switchovers().List(p.Context(), metav1.ListOptions{})
	p.must(err)

	for _, o := range all.Items {
		p.Errorf("got the switchover %s with %v, want none", o.Name, o.Annotations)
	}
}
