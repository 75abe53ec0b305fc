//go:build e2e

package oracle_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// hang starts commits that wait for a replica, the last one as root. The returned function waits for them, and counts the acknowledged ones.
func (g *group) hang(name string, count int) (acknowledged func() int) {
	results, root := make(chan error, count), g.root(name)
	for range count - 1 {
		go func() { results <- g.Write(g.t.Context(), name, 1) }()
	}
	go func() { results <- g.Oracle.Write(g.t.Context(), name, root) }()
	g.await(name, fmt.Sprintf("SELECT COUNT(*) = %d FROM information_schema.processlist WHERE info LIKE 'INSERT%%' AND state RLIKE 'ACK|commit'", count))
	return func() (n int) {
		for range count {
			if <-results == nil {
				n++
			}
		}
		return n
	}
}

func TestWaitingCommitsAreNeverAcknowledged(t *testing.T) {
	g := start(t, 2, 1)
	g.halt("b")
	for how, end := range map[string]func(){
		"fence": func() { g.Fence(10, "a") },
		"KILL": func() {
			g.sql("a", "KILL "+g.value("a", "SELECT id FROM information_schema.processlist WHERE state LIKE '%ACK%'"))
			g.Fence(10, "a")
		},
		"clean stop": func() {
			g.Must(g.Node("a").Server.Stop(t.Context(), g.Node("a").Database.(fence.Stopper).PrepareStop(t.Context())))
			if family.Crashed(g.member("a").Config.DataDir, "binlog.index") {
				t.Error("the server has not stopped cleanly")
			}
		},
		"stop by the fuse": func() { g.Must(g.Node("a").Server.Stop(t.Context(), g.Node("a").Server.Launch().Shutdown)) },
	} {
		g.Give(open("a", 0), "a")
		acknowledged := g.hang("a", 6)
		if end(); acknowledged() > 0 {
			t.Errorf("%s: writes were acknowledged that no replica has", how)
		}
	}
}

func TestLocksAndLongStatementsDoNotHoldUpAMove(t *testing.T) {
	g := start(t, 2, 1)
	g.Must(g.root("b").Exec(t.Context(), "BEGIN; SELECT * FROM app.ids"))
	g.sql("a", "CREATE TABLE app.other (id INT); ALTER TABLE app.ids COMMENT 'new'")
	g.write("a", 1)
	g.shows("b", open("a", 0), fence.CheckConflicts, fence.Red, "waits for a lock")
	g.Must(g.root("a").Exec(t.Context(), "LOCK TABLES app.other WRITE, pentad.token WRITE"))
	slow, result := g.root("a"), make(chan error, 1)
	go func() { result <- slow.Exec(t.Context(), "INSERT INTO app.ids SELECT SLEEP(3600) - 5") }()
	g.await("a", "SELECT COUNT(*) FROM information_schema.processlist WHERE state = 'User sleep'")
	g.Move(10, "b")
	g.fails(<-result, "invalid connection")
	g.complete("b")
	g.fails(g.root("a").Write(t.Context(), -1), "super-read-only")

	t.Log("a delayed replica")
	g.sql("a", "STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600; START REPLICA")
	g.write("b", 2)
	g.shows("a", open("b", 10), fence.CheckConflicts, fence.Red, "delay")
	g.halt("b")
	g.Fence(20, "a")
	g.complete("a")
}

func TestMoveWhileAllConnectionsAreUsed(t *testing.T) {
	g := start(t, 2, 1)
	for _, name := range []string{"a", "b"} {
		g.sql(name, "SET GLOBAL max_connections = 15")
		for {
			c, err := dial(t.Context(), g.local.DSN(g.member(name).Address))
			if err != nil {
				g.fails(err, "Too many connections")
				break
			}
			t.Cleanup(c.Close)
		}
		g.root(name) // takes the connection that is reserved for administrators
		g.shows(name, open("a", 0), fence.CheckConnections, fence.Yellow, "of 15 connections")
	}
	g.Move(10, "b")
	g.write("b", 1)
	g.AwaitCopies("b")
}

func TestEventsRunOnlyAtThePrimary(t *testing.T) {
	g := start(t, 2, 0)
	g.sql("a", "CREATE TABLE app.runs (server INT); SET sql_mode = 'ANSI_QUOTES', time_zone = '+08:00';"+
		"CREATE EVENT app.`it's ``on``?` ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.runs VALUES (@@server_id); SET NAMES latin1;"+
		"CREATE DEFINER = app EVENT app.`\xe4` ON SCHEDULE EVERY 1 SECOND ON COMPLETION PRESERVE DISABLE DO DO '\xe4'")
	const definitions = `SELECT CONCAT_WS(' ', event_name, definer, status, sql_mode, time_zone, character_set_client, collation_connection,
		on_completion, event_definition) FROM information_schema.events ORDER BY 1`
	want := g.value("a", definitions)
	for i, name := range []string{"b", "a"} {
		token := uint64(10 + i)
		if name == "a" {
			g.restart("a")
		}
		g.Move(token, name)
		if got := g.value(name, definitions); got != want {
			t.Fatalf("got the events\n%s, want\n%s", got, want)
		}
		g.sql(name, "DELETE FROM app.runs")
		g.await(name, "SELECT COUNT(*) > 1 AND MIN(server = @@server_id) FROM app.runs")
		g.allGreen(open(name, token))
	}
	t.Log("a Disaster uses what the replica has noted")
	g.sql("a", "CREATE EVENT app.late ON SCHEDULE EVERY 1 DAY DO DO 1")
	g.await("b", "SELECT COUNT(*) = 3 FROM information_schema.events")
	g.allGreen(open("a", 11))
	g.halt("a")
	g.Move(20, "b", "b")
	g.await("b", "SELECT status = 'ENABLED' FROM information_schema.events WHERE event_name = 'late'")
}

func TestChecks(t *testing.T) {
	g, order := start(t, 2, 1), open("a", 0)
	g.allGreen(order)
	for _, c := range []struct{ member, spoil, repair, check, text string }{
		{"a", "SET GLOBAL rpl_semi_sync_source_timeout = 10000", "DO 1", fence.CheckReplication, "timeout is 10000"},
		{"b", "SET GLOBAL sync_relay_log = 0", "SET GLOBAL sync_relay_log = 1", fence.CheckReplication, "sync_relay_log"},
		{"b", "SET GLOBAL server_id = 1", "SET GLOBAL server_id = 2", fence.CheckReplication, "same server_id"},
		{"b", "SET GLOBAL super_read_only = 0", "DO 1", fence.CheckRole, "super_read_only"},
		{"b", "STOP REPLICA", "DO 1", fence.CheckRole, "has stopped"},
		{"a", "REVOKE BACKUP_ADMIN ON *.* FROM pentad", "GRANT BACKUP_ADMIN ON *.* TO pentad", fence.CheckPrivileges, "lacks BACKUP_ADMIN on"},
	} {
		g.sql(c.member, c.spoil)
		g.shows(c.member, order, c.check, fence.Red, c.text)
		g.sql(c.member, c.repair)
		g.Give(order)
		g.allGreen(order)
	}
	g.sql("b", "SET GLOBAL time_zone = '+08:00'; STOP REPLICA; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (app); START REPLICA")
	g.shows("b", order, fence.CheckFilters, fence.Red, "replicate_ignore_db")
	g.sql("b", "STOP REPLICA; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (); START REPLICA")
	g.shows("b", order, fence.CheckErrant, fence.Red, "replicate_ignore_db")
	if got := g.inspect("b", order).Settings["time_zone"]; got != "+08:00" {
		t.Errorf("the compared time_zone is %q", got)
	}
	g.halt("b")
	g.Must(exec.Command("cp", filepath.Join(g.member("a").Config.DataDir, "auto.cnf"), g.member("b").Config.DataDir).Run())
	g.fails(g.Try(t.Context(), "b", order, nil), "server_uuid")
	g.shows("a", order, fence.CheckReplication, fence.Red, "server_uuid")
}

func TestHalfReceivedTransactionNeedsNoRestart(t *testing.T) {
	g := start(t, 2, 0)
	g.sql("b", "STOP REPLICA; SET GLOBAL replica_max_allowed_packet = 65536, GLOBAL max_allowed_packet = 65536; START REPLICA")
	g.sql("a", "CREATE TABLE app.big (b LONGBLOB); BEGIN; INSERT INTO app.ids VALUES (-1); INSERT INTO app.big VALUES (REPEAT('x', 4000000)); COMMIT")
	g.shows("b", open("a", 0), fence.CheckRole, fence.Red, "packet")
	g.await("b", "SET transaction_isolation = 'READ-UNCOMMITTED'; SELECT COUNT(*) FROM app.ids WHERE id = -1")
	g.sql("b", "SET GLOBAL replica_max_allowed_packet = DEFAULT, GLOBAL max_allowed_packet = DEFAULT")
	before := g.Node("b").Server.PID()
	if g.Move(10, "b"); g.Node("b").Server.PID() != before {
		t.Error("the move has restarted the target")
	}
	g.AwaitCopies("a")
	g.allGreen(open("b", 10))
}
