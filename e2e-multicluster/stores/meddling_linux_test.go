//go:build e2e

package stores

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/crds/v1alpha1"
	"pentad.dev/pentad/dev"
	"pentad.dev/pentad/process/cut"
)

func quickElections(c *dev.Config) { c.ElectionTimeout = 600 * time.Millisecond }

// admin returns a session of the database's administrator, which ends with the test.
func (m machine) admin() *sql.DB {
	db, err := sql.Open(m.driver, m.store.Member(m.center).AdminDSN)
	m.must(err)

	db.SetMaxOpenConns(1)
	m.Cleanup(func() { _ = db.Close() })
	return db
}

func (m machine) runAll(db *sql.DB, statements ...string) {
	m.Helper()
	for _, statement := range statements {
		_, err := db.Exec(statement)
		m.must(err)
	}
}

// stopWaiting returns the statements after which commits wait for no standby.
func stopWaiting(bank dev.BankConfig) []string {
	switch {
	case bank.Driver == v1alpha1.DriverPostgres:
		return []string{"ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()"}
	case bank.MySQL:
		return []string{"SET GLOBAL rpl_semi_sync_source_enabled = 0"}
	}
	return []string{"SET GLOBAL rpl_semi_sync_master_enabled = 0"}
}

// removeClosedStart removes what closes the primary at a start by hand, and returns when that is in place again.
func (m machine) removeClosedStart(bank dev.BankConfig) {
	has := func(path, text string) func() bool {
		return func() bool {
			content, err := os.ReadFile(path)
			return err == nil && bytes.Contains(content, []byte(text))
		}
	}

	switch {
	case m.postgres:
		m.must(os.Remove(m.dir + "/data/standby.signal"))
		m.until("the keeper has put standby.signal back", has(m.dir+"/data/standby.signal", ""))

	case bank.MySQL:
		m.runAll(m.admin(), "RESET PERSIST", "SET PERSIST max_connections = 77")
		m.until("the keeper has persisted super_read_only again", has(m.dir+"/data/mysqld-auto.cnf", "super_read_only"))

	default: // the keeper can't write MariaDB's option files, so no failover may rely on the permit
		options, err := os.ReadFile(m.dir + "/my.cnf")
		m.must(err)
		m.must(os.WriteFile(m.dir+"/my.cnf", bytes.Replace(options, []byte("read-only\n"), nil, 1), 0o644))
		m.shows("Red +hz-a +start", "store", "show", "pair")
		m.shows("no automatic failover can run now: the primary is not known to hold a permit", "store", "show", "pair")
		m.must(os.WriteFile(m.dir+"/my.cnf", options, 0o644))
	}
}

func TestFailoverOpensNoSecondWriterBesideAPrimaryThatWasStartedByHand(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		l := startPair(t, bank, quickElections).arm()
		hz := l.machine("hz-a")
		hz.removeClosedStart(bank)
		l.awaitProtection("hz-a")

		// The cut comes first, so nobody can see the server that is started by hand.
		l.must(l.site.Cut(cut.Between{From: cut.Selector{Region: "hangzhou"}}))
		l.kill("hz-a")

		admin := hz.admin()
		defer admin.Close() // PostgreSQL's shutdown waits for it

		l.until("the server has ended", func() bool { return admin.Ping() != nil })
		ended := l.startIn(hz.dir, hz.command...)
		l.until("the server runs by hand", func() bool {
			if ended() { // the children of the old server were still there
				ended = l.startIn(hz.dir, hz.command...)
			}
			return admin.Ping() == nil
		})

		l.awaitWrite("sh-a", time.Now())
		err := l.exec("hz-a", 10*time.Second, "INSERT INTO notes VALUES (0)")
		if err == nil || !strings.Contains(err.Error(), "read-only") && !strings.Contains(err.Error(), "hot standby") {
			t.Fatalf("the server that was started by hand must be closed, but a write got %v", err)
		}

		l.shows(`former\s+primary\s+in\s+hz-a\s+has\s+not\s+been\s+seen`, "status")
		l.verify("hz-a", "sh-a")
	})
}

func TestFailoverAfterSomebodyTurnsTheWaitForStandbysOff(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		l := startPair(t, bank, quickElections).arm()
		hz := l.machine("hz-a")
		admin := hz.admin()

		// The store is degraded, until a new token proves that the standby has the writes of that moment.
		token := l.object().Status.Token
		hz.runAll(admin, stopWaiting(bank)...)
		l.until("the store has a new token", func() bool { return l.object().Status.Token != token })
		l.awaitProtection("hz-a")
		l.mustNotHaveMoved()
		l.verify("hz-a")

		// Behind a cut, the servers learn nothing. Only the writes before the keeper's next look can be lost.
		l.must(l.site.Cut(cut.Between{From: cut.Selector{Region: "hangzhou"}}))
		id := 0
		acknowledged := func() bool {
			id--
			return l.exec("hz-a", time.Second, fmt.Sprintf("INSERT INTO notes VALUES (%d)", id)) == nil
		}
		l.until("the cut holds commits up", func() bool { return !acknowledged() })

		hz.runAll(admin, stopWaiting(bank)...)
		began, last := time.Now(), time.Duration(0)
		for acknowledged() {
			last = time.Since(began)
		}
		t.Logf("the last write was acknowledged %s after the change", last)

		l.kill("hz-a")
		l.until("the standby takes over", func() bool { return l.object().Status.Primary == "sh-a" })
		failover := l.object().Status.Failover.Switchover
		l.shows("lost: unknown until hz-a is back", "switchover", "explain", failover)

		l.must(l.site.Heal())
		l.powerOn("hz-a")
		l.shows(`lost: (unknown, at least )?[1-9]\d* transaction`, "switchover", "explain", failover)

		if log, _ := os.ReadFile(l.data + "/logs/" + l.keeperOf("hz-a") + ".log"); bytes.Count(log, []byte("has put them back")) < 2 {
			t.Error("the keeper must put the setting back behind the cut, too")
		}
	})
}

func TestCommitsThatHangMakeACheckRed(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		l := startPair(t, bank).startLedger()
		hz, sh := l.machine("hz-a"), l.machine("sh-a")
		l.awaitWrite("hz-a", time.Now())
		l.awaitHealth()

		signalReceiver := sh.signalServer
		if sh.postgres {
			var receiver int
			l.must(sh.admin().QueryRow("SELECT pid FROM pg_stat_wal_receiver").Scan(&receiver))
			signalReceiver = func(signal syscall.Signal) { l.must(syscall.Kill(receiver, signal)) }
		}

		signalReceiver(syscall.SIGSTOP)
		l.shows(`(?s)Red +hz-a +commits.*--without-standby`, "store", "show", "pair")
		l.shows(`CAN'T WRITE since .*\n.*store pair: commits`, "status")

		signalReceiver(syscall.SIGCONT)
		l.awaitWrite("hz-a", time.Now())
		l.awaitHealth()

		release := hz.holdCommitsUp()
		l.shows(`Red +hz-a +stall`, "store", "show", "pair")
		l.shows(`commits hang at the primary in hz-a`, "status")
		release()
		l.awaitWrite("hz-a", time.Now())
		l.verify("hz-a")
	})
}

func TestFailoverRestartsAPrimaryThatFlushesNoWAL(t *testing.T) {
	l := startPair(t, dev.BankConfig{Driver: v1alpha1.DriverPostgres}).arm()

	l.machine("hz-a").holdCommitsUp()
	l.awaitWrite("hz-a", time.Now())
	l.awaitProtection("hz-a")

	l.mustNotHaveMoved()
	l.verify("hz-a")
}

// holdCommitsUp makes commits hang at a primary that still answers, and whose disk works.
func (m machine) holdCommitsUp() (release func()) {
	admin := m.admin()
	if !m.postgres {
		m.runAll(admin, "FLUSH TABLES WITH READ LOCK")
		return func() { m.runAll(admin, "UNLOCK TABLES") }
	}

	// With fsync, a commit sleeps for commit_delay while it holds the lock for writing WAL. The test stops it there.
	var pid int
	m.runAll(admin, "ALTER SYSTEM SET fsync = on", "SELECT pg_reload_conf()", "SET commit_siblings = 0", "SET commit_delay = 100000")
	m.must(admin.QueryRow("SELECT pg_backend_pid()").Scan(&pid))

	ctx, cancel := context.WithCancel(m.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			_, _ = admin.ExecContext(m.Context(), "UPDATE notes SET id = id WHERE id = (SELECT min(id) FROM notes)")
		}
	}()

	release = func() {
		cancel()
		_ = syscall.Kill(pid, syscall.SIGCONT) // a restart may have ended it
	}
	m.Cleanup(func() { cancel(); <-ended })

	m.until("commits hang", func() bool {
		_ = syscall.Kill(pid, syscall.SIGSTOP)
		if m.exec(m.center, 2*time.Second, "UPDATE notes SET id = id WHERE id = (SELECT max(id) FROM notes)") != nil {
			return true
		}
		_ = syscall.Kill(pid, syscall.SIGCONT)
		return false
	})
	cancel()
	return release
}

func TestFailoverReplacesAPrimaryThatRunsClosedWithoutItsKeeper(t *testing.T) {
	withEachDatabase(t, func(t *testing.T, bank dev.BankConfig) {
		l := startPair(t, bank).arm()
		hz := l.machine("hz-a")
		admin := hz.admin()
		defer admin.Close() // PostgreSQL's shutdown waits for it

		l.powerOff("hz-a")
		l.startIn(hz.dir, hz.command...)
		l.succeeds("the server runs by hand", admin.Ping)

		// MySQL lacks the keeper's plugin then, so its replica goes on without semi-sync, and a person must decide.
		if bank.MySQL {
			l.until("a failover is proposed", func() bool { return l.object().Status.Failover.Switchover != "" })
			l.shows("the check replication is red at sh-a", "status")

			proposal, err := l.client.Switchovers().Get(l.Context(), l.object().Status.Failover.Switchover, metav1.GetOptions{})
			l.must(err)
			l.shows(`: (Approved|Frozen|Fencing)\n`,
				"switchover", "approve", proposal.Name, "--plan-hash", proposal.Status.PlanHash, "--ignore-precheck")
		}

		l.awaitWrite("sh-a", time.Now())
		l.verify("hz-a", "sh-a")
	})
}
