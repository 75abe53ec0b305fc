//go:build e2e

package mysql_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
)

// expectCheck waits until one check has a light and a text, such as "Red sync_binlog".
func (g *group) expectCheck(name string, order fence.Order, check, want string) {
	g.t.Helper()
	light, text, _ := strings.Cut(want, " ")
	g.Eventually("inspect "+name, func(ctx context.Context) error {
		checks := g.Node(name).Database.Inspect(ctx, g.Task(name, order)).Checks
		for _, c := range checks {
			if c.Name == check && string(c.Light) == light && strings.Contains(c.Finding, text) {
				return nil
			}
		}
		return fmt.Errorf("got %+v, want %s: %s", checks, check, want)
	})
}

// planned returns a step of a planned move.
func (g *group) planned(name string, order fence.Order) fence.Step {
	step := fence.Step{Task: g.Task(name, order), MayDiscard: true}
	step.Planned = true
	return step
}

// startWith is start with more options for some members' servers.
func startWith(t *testing.T, members, acknowledgements int, options map[string]string) *group {
	t.Parallel()
	g := &group{t: t}
	described := g.describe(members, acknowledgements)
	for name, more := range options {
		file := filepath.Join(g.member(name).Folder, "my.cnf")
		text, err := os.ReadFile(file)
		if err == nil {
			err = os.WriteFile(file, append(text, more+"\n"...), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	g.Store = conformance.Start(t, described)
	return g
}

func (g *group) expectNothingLost(name string) {
	g.t.Helper()
	if loss := g.lastLoss(name); loss.Transactions != 0 || loss.Uncounted != "" {
		g.t.Errorf("%s reports %+v, want a proof that nothing is lost", name, loss)
	}
}

func (g *group) expectUnknownLoss(name, reason string) {
	g.t.Helper()
	if loss := g.lastLoss(name); !strings.Contains(loss.Uncounted, reason) {
		g.t.Errorf("%s reports %+v, want an unknown loss with the reason %q", name, loss, reason)
	}
}

func (g *group) expectAllWrites(name string) {
	g.t.Helper()
	if missing := g.missing(name); missing != 0 {
		g.t.Errorf("%s lacks %d acknowledged writes", name, missing)
	}
}

func TestAnErrantReplicaSkipsNothingAndTakesNoPlannedMoveUntilItIsCopied(t *testing.T) {
	g := start(t, 2, 1)
	g.write("a", 2)
	g.AwaitCopies("a")
	g.sql("b", "FLUSH PRIVILEGES")
	g.write("a", 1)

	t.Log("the move stops before its commit, although no check has seen the transaction")
	at := g.Fence(10)
	g.expectAllWrites("b")
	err := g.Node("b").Database.CatchUp(t.Context(), g.planned("b", fence.Order{Action: fence.CatchUp, Member: "b", Token: 10, Step: 1, Position: at}))
	if err == nil || !strings.Contains(err.Error(), "0-2-3, which originated") {
		t.Fatalf("got %v, want a refusal that names the transaction", err)
	}
	abort := fence.Order{Action: fence.Unfence, Member: "a", Token: 11, Step: 2}
	g.Give(abort)
	g.write("a", 2)
	g.AwaitCopies("a")
	g.expectChecks("a", abort, nil)

	t.Log("neither RESET MASTER nor a restart makes it green")
	g.sql("b", "STOP SLAVE; RESET MASTER")
	g.Must(g.Node("b").Restart(t.Context()))
	g.Give(abort, "b")
	g.expectChecks("b", abort, map[string]string{"errant": "Red 0-2-3"})

	t.Log("a new copy does")
	g.empty("b")
	g.Give(abort, "b")
	g.expectChecks("b", abort, nil)
	g.Move(20, "b")
	g.expectAllWrites("b")
	g.expectNothingLost("a")
	g.expectChecks("a", open("b", 20), nil)
}

func TestEachKindOfErrantTransactionIsRedAndNeverCounts(t *testing.T) {
	for name, c := range map[string]struct{ statements, want string }{
		"several":          {"FLUSH PRIVILEGES; ANALYZE TABLE app.ids; CREATE TABLE app.mine (id INT)", "0-2-4"},
		"another domain":   {"SET gtid_domain_id = 7; FLUSH PRIVILEGES; FLUSH PRIVILEGES", "7-2-2"},
		"another server":   {"SET server_id = 99; FLUSH PRIVILEGES; FLUSH PRIVILEGES", "0-99-3"},
		"not strict":       {"SET GLOBAL gtid_strict_mode = 0; FLUSH PRIVILEGES", "0-2-2"},
		"a removed filter": {"STOP SLAVE; SET GLOBAL replicate_ignore_db = 'other'; START SLAVE", "replicate_ignore_db"},
	} {
		t.Run(name, func(t *testing.T) {
			g := start(t, 2, 0)
			g.write("a", 1)
			g.AwaitCopies("a")
			g.sql("b", c.statements)
			if primary, replica := g.Expect("a", true), g.Expect("b", false); primary != replica {
				t.Errorf("the primary has the position %s, and the replica %s", primary, replica)
			}
			g.write("a", 1)
			if primary, replica := g.Fence(10, "a"), g.Fence(10, "b"); primary.Compare(replica) < 0 {
				t.Errorf("the primary is fenced at %s, and the replica at %s", primary, replica)
			}
			g.sql("b", "STOP SLAVE; SET GLOBAL replicate_ignore_db = ''")
			abort := fence.Order{Action: fence.Unfence, Member: "a", Token: 11, Step: 1}
			g.Give(abort)
			g.write("a", 4)
			g.AwaitCopies("a")
			g.expectChecks("b", abort, map[string]string{"errant": "Red " + c.want})
		})
	}
}

func TestADisasterPromotesAnErrantMemberWithAllAcknowledgedWritesAndAnUnknownLoss(t *testing.T) {
	g := start(t, 3, 1)
	g.write("a", 1)
	g.AwaitCopies("a")
	g.Fence(10, "c")
	g.sql("b", "FLUSH PRIVILEGES; FLUSH PRIVILEGES; FLUSH PRIVILEGES")
	g.write("a", 2) // only b's relay log has them
	g.Must(g.Node("a").Server.Halt(t.Context()))
	g.Must(g.Node("b").Restart(t.Context()))
	at := g.Fence(10, "b", "c")
	err := g.Try(t.Context(), "c", fence.Order{Action: fence.CatchUp, Member: "c", Token: 10, Step: 1, Position: at}, nil)
	if err == nil || !strings.Contains(err.Error(), "start a Disaster with member b") {
		t.Fatalf("a CatchUp from an errant member: got %v", err)
	}
	g.Move(20, "b", "b", "c")
	g.write("b", 1)
	g.expectAllWrites("b")
	g.Give(open("b", 20), "a", "c")
	g.expectUnknownLoss("a", "an errant member was promoted")
	g.expectChecks("b", open("b", 20), nil)
	for _, name := range []string{"a", "c"} {
		g.Eventually("the keeper repeats Follow at "+name, func(ctx context.Context) error {
			if err := g.Try(ctx, name, open("b", 20), nil); err != nil || g.missing(name) == 0 {
				return err
			}
			return fmt.Errorf("%d writes are missing", g.missing(name))
		})
		g.expectCheck(name, open("b", 20), "errant", "Red ")
	}
	g.empty("c")
	g.Give(open("b", 20), "c")
	g.expectChecks("c", open("b", 20), nil)
}

func TestAnErrantMemberSuppliesWritesThatCameAfterItsErrantTransactions(t *testing.T) {
	g := start(t, 3, 1)
	g.sql("c", "FLUSH PRIVILEGES; SET gtid_domain_id = 7; FLUSH PRIVILEGES")
	g.write("a", 2)
	g.await("b", "SELECT COUNT(*) FROM app.ids", 2)
	g.expectCheck("c", open("a", 0), "role", "Red 1950")
	g.Give(open("a", 0), "c")
	g.Fence(10, "b")
	g.write("a", 2)
	g.Must(g.Node("a").Server.Halt(t.Context()))
	g.Move(10, "b", "b", "c")
	g.expectAllWrites("b")
	g.await("b", "SELECT @@gtid_binlog_state LIKE '%-3-%'", 0)
	g.Give(open("b", 10), "a")
	g.expectNothingLost("a")
	g.expectChecks("a", open("b", 10), nil)
	g.expectCheck("c", open("b", 10), "errant", "Red originated")
}

func TestAWriteAtAFencedPrimaryIsReportedAndDoesNotHoldUpItsSuccessor(t *testing.T) {
	g := start(t, 2, 1)
	g.write("a", 2)
	at := g.Fence(10)
	g.sql("a", "INSERT INTO app.ids VALUES (-1)")
	g.Finish(10, "b", at)
	g.write("b", 2)
	g.await("a", "SELECT COUNT(*) FROM app.ids", 5)
	if loss := g.lastLoss("a"); loss.Transactions != 1 || loss.Saved == "" {
		t.Errorf("the loss is %+v, want the one write", loss)
	}
	g.expectChecks("a", open("b", 10), map[string]string{"errant": "Red 0-1-3"})
}

// An earlier release has resumed such a replica after the primary's transaction with the same number.
func TestAReplicaThatWasErrantBeforeItsAdoptionIsRed(t *testing.T) {
	g := start(t, 2, 0)
	g.write("a", 1)
	g.AwaitCopies("a")
	g.sql("b", "STOP SLAVE; FLUSH PRIVILEGES; SET GLOBAL gtid_slave_pos = '0-1-2'")
	g.write("a", 2)
	g.sql("b", "START SLAVE")
	g.await("b", "SELECT @@gtid_slave_pos", "0-1-3")
	g.Must(g.Node("b").Server.Halt(t.Context()))
	g.Must(os.Remove(filepath.Join(g.member("b").Folder, "driver", "mysql.json")))
	g.Give(open("a", 0), "b")
	g.expectChecks("b", open("a", 0), map[string]string{"errant": "Red 0-2-2"})
	g.Move(10, "b")
	g.expectUnknownLoss("a", "an errant member was promoted")
}

func TestAReplicaIsErrantIfItSkipsAFailedTransactionButNotIfItAppliesIt(t *testing.T) {
	g := start(t, 2, 0)
	for i, c := range []struct{ repair, want string }{
		{"SET sql_log_bin = 0; DELETE FROM app.ids", "Green No"},
		{"SET GLOBAL sql_slave_skip_counter = 1", "Red failed to apply"},
	} {
		g.sql("b", fmt.Sprintf("SET sql_log_bin = 0; INSERT INTO app.ids VALUES (%d)", i))
		g.sql("a", fmt.Sprintf("INSERT INTO app.ids VALUES (%d)", i))
		g.expectCheck("b", open("a", 0), "role", "Red 1062")
		g.sql("b", "STOP SLAVE;"+c.repair+"; START SLAVE")
		g.await("b", "SELECT @@gtid_slave_pos", fmt.Sprint("0-1-", i+1))
		g.expectChecks("b", open("a", 0), map[string]string{"errant": c.want})
	}
}

func TestAReadOfAMemoryTableMakesARestartedReplicaErrant(t *testing.T) {
	g := start(t, 2, 0)
	g.sql("a", "CREATE TABLE app.cache (id INT) ENGINE = MEMORY; INSERT INTO app.cache VALUES (1)")
	g.await("b", "SELECT @@gtid_slave_pos", "0-1-2")
	g.expectCheck("b", open("a", 0), "unlogged", `Yellow "app.cache"`)
	g.Must(g.Node("b").Restart(t.Context()))
	g.Give(open("a", 0), "b")
	g.await("b", "SELECT COUNT(*) FROM app.cache", 0)
	g.expectCheck("b", open("a", 0), "errant", "Red 0-2-3")
}

func TestAResetBinlogAtThePrimaryIsRedUntilTheReplicasAreCopied(t *testing.T) {
	g := start(t, 2, 0)
	g.write("a", 3)
	g.AwaitCopies("a")
	g.sql("a", "FLUSH BINARY LOGS")
	g.Give(open("a", 0), "a")
	g.Fence(10, "b")
	g.Eventually("reset the binlog", func(ctx context.Context) error { // MariaDB refuses while it feeds a replica
		c := g.administrator("a")
		defer c.Close()
		_, err := c.conn.ExecContext(ctx, "RESET MASTER")
		return err
	})
	g.write("a", 3) // both members now have the position 0-1-3
	g.expectChecks("a", open("a", 0), map[string]string{"errant": "Red binlog reset"})
	err := g.Node("a").Database.Fence(t.Context(), g.planned("a", fence.Order{Action: fence.Fence, Token: 10}))
	if err == nil || !strings.Contains(err.Error(), "abort the switchover") {
		t.Fatalf("got %v, want a refusal", err)
	}
	abort := fence.Order{Action: fence.Unfence, Member: "a", Token: 11, Step: 1}
	g.Give(abort, "a")
	g.expectChecks("a", abort, nil)
	g.expectCheck("b", abort, "errant", "Red older than an errant primary")
	g.empty("b")
	g.Give(abort, "b")
	g.AwaitCopies("a")
	g.expectChecks("b", abort, nil)
}

func TestAnOldPrimaryWhoseBinlogProvesNothingReportsAnUnknownLoss(t *testing.T) {
	for name, c := range map[string]struct {
		options string
		stop    syscall.Signal
		want    string
	}{
		"a crash without sync_binlog":      {"sync-binlog = 0", syscall.SIGKILL, "without sync_binlog"},
		"a clean stop without sync_binlog": {"sync-binlog = 0", syscall.SIGTERM, ""},
		"a filter":                         {"binlog-ignore-db = other", syscall.SIGKILL, "binlog_ignore_db"},
	} {
		t.Run(name, func(t *testing.T) {
			g := startWith(t, 2, 0, map[string]string{"a": c.options})
			g.write("a", 2)
			g.AwaitCopies("a")
			if name == "a filter" {
				g.expectChecks("a", open("a", 0), map[string]string{"filters": "Red " + c.want})
			}
			g.Must(g.Node("a").Server.Stop(t.Context(), c.stop))
			g.Move(10, "b", "b")
			g.Give(open("b", 10), "a")
			if c.want == "" {
				g.expectNothingLost("a")
			} else {
				g.expectUnknownLoss("a", c.want)
			}
			g.expectCheck("a", open("b", 10), "errant", "Green No")
		})
	}
}

func TestAMoveKeepsPreparedTransactionsOtherEnginesAndParallelDomains(t *testing.T) {
	const parallel = "slave-parallel-threads = 4"
	g := startWith(t, 2, 1, map[string]string{"a": parallel, "b": parallel})
	g.sql("a", "CREATE TABLE app.plain (id INT) ENGINE = MyISAM; SET gtid_domain_id = 3; INSERT INTO app.plain VALUES (1)")
	g.sql("a", "CREATE TABLE app.xa (id INT); XA START 'x'; INSERT INTO app.xa VALUES (1); XA END 'x'; XA PREPARE 'x'")
	stop := g.Load()
	g.AwaitWrites("a")
	at := g.Fence(10)
	stop()
	commit := func(ctx context.Context, name string) error {
		c, err := dial(ctx, g.local.DSN(g.member(name).Address))
		if err == nil {
			defer c.Close()
			_, err = c.conn.ExecContext(ctx, "XA COMMIT 'x'")
		}
		return err
	}
	if err := commit(t.Context(), "a"); err == nil || !strings.Contains(err.Error(), "read-only") {
		t.Errorf("XA COMMIT at the fenced primary: got %v", err)
	}
	g.Finish(10, "b", at)
	g.Must(commit(t.Context(), "b"))
	g.expectAllWrites("b")
	g.expectNothingLost("a")
	for _, name := range []string{"a", "b"} {
		g.await(name, "SELECT COUNT(*) FROM app.xa JOIN app.plain USING (id)", 1)
		g.expectCheck(name, open("b", 10), "errant", "Green ")
	}
}

func TestReplicasWithOneServerIDAreRed(t *testing.T) {
	g := start(t, 3, 0)
	g.sql("c", "STOP SLAVE; SET GLOBAL server_id = 2; START SLAVE")
	g.expectCheck("a", open("a", 0), "replication", `Red "b", "c" have the same server_id`)
}
