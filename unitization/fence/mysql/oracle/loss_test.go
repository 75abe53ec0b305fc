//go:build e2e

package oracle_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

func TestErrantReplica(t *testing.T) {
	g := start(t, 3, 1)
	g.sql("b", "FLUSH PRIVILEGES")
	g.write("a", 1)
	g.AwaitCopies("a")
	g.shows("b", open("a", 0), fence.CheckErrant, fence.Red, "originated")
	g.restart("b")
	at := g.Fence(10)
	if want := g.Expect("a", false); at != want {
		t.Fatalf("the highest position is %s, want the primary's %s", at, want)
	}
	planned := fence.Step{Task: g.Task("b", fence.Order{Action: fence.CatchUp, Member: "b", Token: 10, Position: at})}
	planned.Planned = true
	g.fails(g.Node("b").Database.CatchUp(t.Context(), planned), "originated")

	g.Finish(10, "b", at)
	g.complete("b")
	g.loss("a", "errant member was promoted")
	if pause, found, err := g.Node("b").Database.Pause(t.Context(), 10); found || err != nil {
		t.Errorf("got the pause %+v and the error %v, want neither", pause, err)
	}
	g.shows("c", open("b", 10), fence.CheckErrant, fence.Red, "older than an errant primary")
	g.empty("a")
	g.empty("c")
	g.Give(open("b", 10))
	g.allGreen(open("b", 10))
}

func TestDisasterFetchesWritesThatOnlyAnErrantMemberHas(t *testing.T) {
	g := start(t, 3, 1)
	g.Fence(10, "b")
	g.sql("c", "SET gtid_next = 'aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:fix:1'; BEGIN; COMMIT")
	g.write("a", 3)
	g.halt("a")
	g.Move(10, "b", "b", "c")
	g.complete("b")
	g.Give(open("b", 10), "a")
	g.loss("a", "errant member was promoted")
}

func TestFailedTransactionIsNeverSkipped(t *testing.T) {
	g := start(t, 2, 0)
	g.sql("b", "SET GLOBAL super_read_only = 0; SET sql_log_bin = 0; INSERT INTO app.ids VALUES (3); SET GLOBAL super_read_only = 1")
	g.write("a", 1)
	g.shows("b", open("a", 0), fence.CheckRole, fence.Red, "1062")
	g.fails(g.Try(t.Context(), "b", open("a", 0), nil), "skips none")
	g.fails(g.Try(t.Context(), "b", open("a", 0), nil), "only copy of acknowledged writes")
	g.shows("b", open("a", 0), fence.CheckRole, fence.Red, "Duplicate entry")
	g.sql("b", "SET gtid_next = ?; BEGIN; COMMIT", g.value("a", "SELECT @@server_uuid")+":3")
	g.Give(open("a", 0))
	g.shows("b", open("a", 0), fence.CheckErrant, fence.Red, "has skipped")
}

func TestLossIsUnknownWithoutProof(t *testing.T) {
	for reason, spoil := range map[string]func(*group){
		"reset": func(g *group) { // the new transactions get the GTIDs of those that the replica has
			g.sql("a", "DO SLEEP(1); RESET BINARY LOGS AND GTIDS")
			g.write("a", 2)
		},
		"purged": func(g *group) {
			g.write("a", 2)
			g.purge("a")
		},
		"tagged":   func(g *group) { g.sql("a", "SET gtid_next = 'AUTOMATIC:batch'; INSERT INTO app.ids VALUES (-1)") },
		"is empty": func(g *group) { g.empty("a") },
		"has crashed": func(g *group) {
			g.sql("a", "SET GLOBAL innodb_flush_log_at_trx_commit = 0")
			g.shows("a", open("a", 0), fence.CheckReplication, fence.Yellow, "not synced")
		},
		"binlog_ignore_db": func(g *group) {
			g.configure("a", "binlog-ignore-db = other")
			g.restart("a")
			g.Give(open("a", 0), "a")
		},
	} {
		t.Run(reason, func(t *testing.T) {
			g := start(t, 2, 0)
			g.Fence(10, "b")
			spoil(g)
			g.halt("a")
			g.Move(10, "b", "b")
			// The report must come before the copy.
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			t.Log(g.Try(ctx, "a", open("b", 10), func(part string) {
				if part == "copy" {
					cancel()
				}
			}))
			g.loss("a", reason)
		})
	}
}

// purge removes all of a member's transactions from its binlog. The server keeps a file while a replica's old session reads it.
func (g *group) purge(name string) {
	g.await(name, "FLUSH BINARY LOGS; DO SLEEP(1); PURGE BINARY LOGS BEFORE NOW(); SELECT @@gtid_purged = @@GLOBAL.gtid_executed")
}

func TestResetPrimaryOpensOnlyForNewCopies(t *testing.T) {
	g := start(t, 2, 1)
	g.halt("b")
	g.sql("a", "RESET BINARY LOGS AND GTIDS")
	g.shows("a", open("a", 0), fence.CheckErrant, fence.Red, "reset")
	g.restart("a")
	g.restart("b")
	g.Expect("b", false)
	g.fails(g.Try(t.Context(), "a", open("a", 0), nil), "has lost its transactions")
	g.Expect("a", false)
	g.empty("b")
	g.Give(open("a", 0))
	g.write("a", 1)
	g.AwaitCopies("a")
	g.allGreen(open("a", 0))
}

func TestRelayLogSurvivesRestartAndPersistedSettings(t *testing.T) {
	g := start(t, 2, 1)
	g.sql("b", `STOP REPLICA SQL_THREAD; SET PERSIST max_connections = 77; SET PERSIST_ONLY relay_log_recovery = ON;
		SET PERSIST_ONLY skip_slave_start = OFF; SET PERSIST_ONLY super_read_only = OFF; SET PERSIST_ONLY read_only = OFF; SET PERSIST_ONLY offline_mode = OFF`)
	g.write("a", 20)
	want := g.Expect("a", true)
	g.halt("a")
	g.restart("b")
	if got := g.value("b", "SELECT CONCAT_WS(' ', @@super_read_only, @@offline_mode, @@skip_replica_start, @@max_connections)"); got != "1 1 1 77" {
		t.Fatalf("the server has started with %s", got)
	}
	if got := g.Fence(10, "b"); got != want {
		t.Fatalf("got the position %s, want %s", got, want)
	}
	g.complete("b")
}

func TestRelayLogThatEndsInsideATransaction(t *testing.T) {
	g := start(t, 2, 0)
	g.sql("b", "STOP REPLICA SQL_THREAD")
	g.write("a", 5)
	want := g.Expect("a", true)
	g.sql("a", "INSERT INTO app.ids VALUES (-1)")
	g.await("b", "SELECT received_transaction_set LIKE '%-8' FROM performance_schema.replication_connection_status")
	g.halt("b")
	dir := g.member("b").Config.DataDir
	files, err := family.LogFiles(dir, "relay.index")
	g.Must(err)
	last := family.InFolder(dir, files[len(files)-1])
	info, err := os.Stat(last)
	g.Must(err)
	g.Must(os.Truncate(last, info.Size()-10))
	if got := g.Fence(10, "b"); got != want {
		t.Fatalf("got the position %s, want %s", got, want)
	}
	g.Move(10, "b")
	g.AwaitCopies("a")
	g.loss("a", "")
}

func TestCopyWaitsItsTurnAndKeepsTheOldData(t *testing.T) {
	g := start(t, 2, 0)
	g.Fence(10, "b")
	g.write("a", 2)
	g.sql("a", "FLUSH BINARY LOGS")
	g.write("a", 1)
	g.Move(10, "b", "b")
	g.sql("b", "CREATE TABLE app.old (id INT) ENGINE=MyISAM")
	g.fails(g.Try(t.Context(), "a", open("b", 10), nil), "would empty the tables")
	other := g.root("b")
	g.Must(other.Exec(t.Context(), "DROP TABLE app.old; DO GET_LOCK('pentad.copy', 0)"))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	g.fails(g.Try(ctx, "a", open("b", 10), func(part string) {
		if part == "queue" {
			cancel()
		}
	}), "canceled")
	g.complete("a")
	_, err := g.Read(t.Context(), "a")
	g.fails(err, "offline mode")
	other.Close()
	g.Give(open("b", 10))
	g.AwaitCopies("b")
	loss := g.loss("a", "")
	if shown := g.program(nil, "mysqlbinlog", "--verbose", loss.Saved); loss.Transactions != 3 || bytes.Count(shown, []byte("### INSERT")) != 3 {
		t.Errorf("got %+v, want 3 transactions:\n%s", loss, shown)
	}

	t.Log("a member whose binlogs were purged gets a copy too")
	g.halt("a")
	g.write("b", 1)
	g.purge("b")
	g.Give(open("b", 10))
	g.AwaitCopies("b")
	g.allGreen(open("b", 10))
}

func TestOnlyReplicaGetsACopyWhileCommitsWaitForIt(t *testing.T) {
	g := start(t, 2, 1)
	g.empty("b")
	acknowledged := g.hang("a", 3)
	copied := make(chan error, 1)
	go func() { copied <- g.Do("b", open("a", 0)) }()
	g.shows("a", open("a", 0), fence.CheckCopy, fence.Yellow, "primary closes")
	g.Give(open("a", 0), "a") // as the keeper does for that check
	if got := acknowledged(); got != 0 {
		t.Errorf("%d writes were acknowledged without a replica", got)
	}
	g.Must(<-copied)
	g.write("a", 1)
	g.AwaitCopies("a")
}

func TestPrimaryThatWasRestoredFromABackup(t *testing.T) {
	g := start(t, 2, 1)
	dir := g.member("a").Config.DataDir
	g.sql("a", "CLONE LOCAL DATA DIRECTORY = ?", dir+".backup")
	g.write("a", 3)
	g.allGreen(open("a", 0))
	g.halt("a")
	g.Must(errors.Join(os.RemoveAll(dir), os.Rename(dir+".backup", dir)))
	g.fails(g.Try(t.Context(), "a", open("a", 0), nil), "has lost its transactions")
	g.Move(10, "b")
	g.loss("a", "was replaced")
	g.AwaitCopies("b")
	g.complete("a")
}
