//go:build e2e

package mysql_test

import "testing"

func TestASkipBetweenTwoChecksMakesTheLossUnknown(t *testing.T) {
	for name, skip := range map[string]string{
		"the counter": "SET GLOBAL sql_slave_skip_counter = 1", "the position": "SET GLOBAL gtid_slave_pos = '0-1-2'", "no skip": "FLUSH BINARY LOGS",
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, 2, 0)
			g.write("a", 1)
			g.AwaitCopies("a")
			g.sql("b", "STOP SLAVE")
			g.write("a", 3)
			g.sql("b", skip+"; START SLAVE")
			g.await("b", "SELECT @@gtid_slave_pos", "0-1-4")
			at := g.Fence(10)
			if name == "no skip" {
				g.Finish(10, "b", at)
				g.expectNothingLost("a")
				return
			}
			g.expectCheck("b", open("a", 0), "errant", "Red binlog lacks 1 between")
			g.Finish(10, "b", at)
			g.expectUnknownLoss("a", "an errant member was promoted")
		})
	}
}

func TestStatementsThatChangeNothingAreNoSkip(t *testing.T) {
	for _, format := range []string{"MIXED", "ROW"} {
		t.Run(format, func(t *testing.T) {
			g := startWith(t, 2, 0, map[string]string{"a": "binlog-format = " + format, "b": "binlog-format = " + format})
			g.sql("b", "STOP SLAVE")
			g.sql("a", `USE app; DELETE FROM ids; CREATE TEMPORARY TABLE t (n INT); INSERT INTO t VALUES (1); DROP TEMPORARY TABLE t; DROP TABLE IF EXISTS u;
				CREATE TABLE IF NOT EXISTS ids (n INT); CREATE DATABASE IF NOT EXISTS app; CREATE TABLE v SELECT 1 AS n; UPDATE v SET n = 1; ANALYZE TABLE v;
				FLUSH TABLES; FLUSH PRIVILEGES; XA START 'x'; DELETE FROM v; XA END 'x'; XA PREPARE 'x'; XA ROLLBACK 'x'; CREATE SEQUENCE s; DO NEXTVAL(s)`)
			g.write("a", 1)
			g.sql("b", "START SLAVE")
			g.AwaitCopies("a")
			g.Fence(10, "b")
			// A replica in the format ROW doesn't log this. That is no alarm if the driver starts the applying thread.
			g.sql("a", "SET binlog_format = STATEMENT; UPDATE app.v SET n = 1")
			g.write("a", 1)
			g.Move(10, "b")
			g.expectNothingLost("a")
		})
	}
}

func TestAReplicaThatSkipsErrorsMakesTheLossUnknown(t *testing.T) {
	g := startWith(t, 2, 0, map[string]string{"b": "slave-skip-errors = 1062"})
	g.expectChecks("b", open("a", 0), map[string]string{"errant": "Red slave_skip_errors", "filters": "Red slave_skip_errors"})
	g.Move(10, "b")
	g.expectUnknownLoss("a", "an errant member was promoted")
}

func TestLostWritesCountInEachDomain(t *testing.T) {
	g := start(t, 2, 0)
	g.Move(10, "b", "b")
	g.sql("a", "SET gtid_domain_id = 5; INSERT INTO app.ids VALUES (-1); SET gtid_domain_id = 6; INSERT INTO app.ids VALUES (-2)")
	g.sql("b", "SET gtid_domain_id = 5; INSERT INTO app.ids VALUES (-3); INSERT INTO app.ids VALUES (-4)")
	g.Give(open("b", 10), "a")
	g.AwaitCopies("b")
	if loss := g.lastLoss("a"); loss.Transactions != 2 || loss.Uncounted != "" {
		t.Errorf("the loss is %+v, want 2 transactions", loss)
	}
}

func TestAReplicaWhoseCrashTookCommitsFromItsTablesIsErrant(t *testing.T) {
	g := startWith(t, 2, 0, map[string]string{"b": "innodb-flush-log-at-trx-commit = 2\nlog-bin = ../binlog"})
	restore := g.snapshot("b")
	g.Give(open("a", 0), "b")
	g.write("a", 5)
	g.AwaitCopies("a")
	restore() // like a power cut, this takes the tables back, but not the binlog
	g.Give(open("a", 0), "b")
	g.expectChecks("b", open("a", 0), map[string]string{"errant": "Red tables may lack", "replication": "Yellow innodb_flush_log_at_trx_commit"})
	g.Move(10, "b")
	g.expectUnknownLoss("a", "an errant member was promoted")
}

func TestAPrimaryThatWentOnAfterACrashWithoutSyncsReportsAnUnknownLoss(t *testing.T) {
	g := startWith(t, 2, 0, map[string]string{"a": "sync-binlog = 0"})
	g.Must(g.Node("a").Restart(t.Context()))
	g.Give(open("a", 0))
	g.Move(10, "b")
	g.expectUnknownLoss("a", "without sync_binlog")
}
