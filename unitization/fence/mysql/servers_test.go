//go:build e2e

package mysql_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/conformance"
	"pentad.dev/pentad/unitization/fence/mysql"
)

func TestConformance(t *testing.T) {
	t.Parallel()
	conformance.Run(t, conformance.Subject{
		HaltInSteps: suite.Soak(),
		Create: func(t *testing.T, acknowledgements int) conformance.Group {
			return (&group{t: t}).describe(3, acknowledgements)
		},
	})
}

// loseRelayLog acknowledges writes that only b's relay log has. Then both servers crash, and b becomes the primary.
func loseRelayLog(g *group) (missing int) {
	g.write("a", 3)
	g.sql("b", "STOP SLAVE SQL_THREAD")
	g.write("a", 10)
	g.sql("b", "FLUSH LOCAL RELAY LOGS")
	g.write("a", 10)
	g.Must(g.Node("a").Server.Halt(g.t.Context()))
	g.Must(g.Node("b").Restart(g.t.Context()))
	g.Must(g.Try(g.t.Context(), "b", fence.Order{Action: fence.Fence, Token: 10}, nil))
	g.Give(fence.Order{Action: fence.Promote, Member: "b", Token: 10, Step: 2}, "b")
	return g.missing("b")
}

func TestAFenceAppliesTheRelayLogOfARestartedReplica(t *testing.T) {
	if missing := loseRelayLog(start(t, 2, 1)); missing != 0 {
		t.Errorf("%d acknowledged writes are missing", missing)
	}
}

func TestPlantedIgnoredRelayLog(t *testing.T) {
	suite.Planted(t)
	if missing := loseRelayLog(start(t, 2, 1, "ignoreRelayLog")); missing < 20 {
		t.Errorf("%d acknowledged writes are missing, want at least the 20 of the relay log", missing)
	}
}

// fenceWaitingCommits fences a primary whose commits wait for a replica, and returns how many of them it has acknowledged.
func fenceWaitingCommits(g *group) int {
	g.Fence(10, "b")
	g.await("a", "SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'rpl_semi_sync_master_clients'", 0)
	wait := g.hang("a", 5)
	g.Fence(10, "a")
	wait()
	return len(g.Oracle.Acknowledged())
}

func TestAFenceAcknowledgesNoCommitThatWaitsForAReplica(t *testing.T) {
	g := start(t, 2, 1)
	pid := g.Node("a").Server.PID()
	if acknowledged := fenceWaitingCommits(g); acknowledged != 0 {
		t.Errorf("%d writes were acknowledged without a replica", acknowledged)
	}
	if g.Node("a").Server.PID() != pid {
		t.Error("the fence has restarted the server")
	}
	g.Move(10, "b")
	if got := len(g.IDs("b")); got != 5 || g.copied("a") {
		t.Errorf("the new primary has %d of the 5 commits, or the old one needed a copy", got)
	}
}

func TestACleanStopAcknowledgesNoCommitThatWaitsForAReplica(t *testing.T) {
	g := start(t, 2, 1)
	stopper := g.Node("a").Database.(fence.Stopper)
	if got := stopper.PrepareStop(t.Context()); got != syscall.SIGTERM {
		t.Errorf("a healthy primary gets the signal %q, want a clean stop", got)
	}
	g.Expect("a", false)
	g.Give(open("a", 0))
	g.Fence(10, "b")
	wait := g.hang("a", 5)
	g.Must(g.Node("a").Server.Stop(t.Context(), stopper.PrepareStop(t.Context())))
	wait()
	if acknowledged := len(g.Oracle.Acknowledged()); acknowledged != 0 {
		t.Errorf("%d writes were acknowledged without a replica", acknowledged)
	}
}

func TestPlantedRule10(t *testing.T) {
	suite.Planted(t)
	g := start(t, 2, 1, "killLeaderSoon", "keepSemiSync")
	if fenceWaitingCommits(g) == 0 {
		t.Error("a fence that kills the leader first has acknowledged no write")
	}
	// The old primary keeps its half of semi-sync, so it waits for ever when it applies the new token.
	g.Move(10, "b")
	g.await("a", "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'system user' AND state LIKE '%semi-sync ACK%'", 1)
}

func TestAnOldSynchronousPrimaryRollsBackWaitingCommitsAndNeedsNoCopy(t *testing.T) {
	g := start(t, 3, 1)
	g.write("a", 3)
	at := g.Fence(10, "b", "c")
	wait := g.hang("a", 1)
	g.Finish(10, "b", at, "b", "c")
	g.write("b", 3)
	g.Give(open("b", 10), "a")
	wait()
	g.AwaitCopies("b")
	if loss := g.lastLoss("a"); loss.Transactions != 1 || loss.Saved == "" || g.missing("b") != 0 || g.copied("a") {
		t.Errorf("the loss is %+v, want one unacknowledged transaction, and no copy", loss)
	}
}

// reopenWithLess reopens a primary that has lost the end of its data, as after a power cut without sync_binlog.
func reopenWithLess(g *group) (missing int) {
	restore := g.snapshot("a")
	g.Give(open("a", 0))
	g.write("a", 5)
	g.AwaitCopies("a")
	restore()
	g.reopenA()
	return g.missing("a")
}

func TestAReopenedPrimaryFetchesWhatOnlyItsReplicaHas(t *testing.T) {
	g := start(t, 2, 1)
	if missing := reopenWithLess(g); missing != 0 {
		t.Errorf("%d acknowledged writes are missing", missing)
	}
	g.Give(open("a", 0), "b")
	g.write("a", 2)
	g.AwaitCopies("a")
}

// fenceAfterCrash halts a primary that has sent a commit to its replica, but has no acknowledgement yet. It returns both fenced positions.
func fenceAfterCrash(g *group) (primary, replica fence.Position) {
	// With this switch, the replica stores what it gets, but doesn't acknowledge it.
	g.sql("b", "STOP SLAVE; SET GLOBAL rpl_semi_sync_slave_enabled = 0; START SLAVE")
	wait := g.hang("a", 1)
	g.await("b", "SELECT COUNT(*) FROM app.ids", 1)
	g.Must(g.Node("a").Restart(g.t.Context()))
	wait()
	return g.Fence(10, "a"), g.Fence(10, "b")
}

func TestACrashedPrimaryKeepsItsWholeBinlogWhileItHasNoSuccessor(t *testing.T) {
	if primary, replica := fenceAfterCrash(start(t, 2, 1)); primary != replica {
		t.Errorf("the primary reports %s, and its replica %s", primary, replica)
	}
}

func TestPlantedRule11(t *testing.T) {
	suite.Planted(t)
	t.Run("truncation without a successor", func(t *testing.T) {
		if primary, replica := fenceAfterCrash(start(t, 2, 1, "alwaysTruncate")); primary.Compare(replica) >= 0 {
			t.Errorf("the primary reports %s, want less than its replica's %s", primary, replica)
		}
	})
	t.Run("no catching up, and a start without read_only", func(t *testing.T) {
		g := start(t, 2, 0, "skipReclaim")
		if missing := reopenWithLess(g); missing != 5 {
			t.Errorf("%d acknowledged writes are missing, want 5", missing)
		}
		g.Fence(10)
		g.faults = []string{"startOpen"}
		g.Must(g.Node("a").Restart(t.Context()))
		g.Expect("a", true)
		g.sql("a", "SET GLOBAL init_connect = ''") // as an administrator does who admits readers
		g.write("a", 1)
	})
}

// diverge lets the old primary of an asynchronous store commit some writes after its replica was opened.
func (g *group) diverge(token uint64, old, target string, writes int) {
	g.AwaitCopies(old)
	g.Move(token, target, target)
	g.write(old, writes)
	g.write(target, 2)
}

func TestADivergedPrimaryReportsItsLossAndGetsANewCopy(t *testing.T) {
	suite.Need(t, suite.Command("mariadb-backup", "mariadb-backup"))
	t.Parallel()
	g := &group{t: t}
	described := g.describe(2, 0)
	g.useTLS()
	g.Store = conformance.Start(t, described)
	ctx := t.Context()
	const definer = "CREATE DEFINER = app@'%' "
	g.sql("a", "CREATE TABLE app.notes (text TEXT CHARACTER SET utf8mb4, data BLOB); INSERT INTO app.notes VALUES ('😀\\n''', 0x00ff5c27);"+
		definer+"FUNCTION app.two() RETURNS INT DETERMINISTIC RETURN 2;"+definer+"VIEW app.view AS SELECT app.two() AS two;"+
		definer+"TRIGGER app.stamp BEFORE INSERT ON app.notes FOR EACH ROW SET NEW.data = '';"+
		definer+"EVENT app.nightly ON SCHEDULE EVERY 1 DAY DO DO 1")
	g.write("a", 1)
	g.diverge(10, "a", "b", 4)
	g.sql("a", "FLUSH BINARY LOGS; CREATE TABLE app.lost (id INT) ENGINE = MyISAM; INSERT INTO app.lost VALUES (1)")

	t.Log("nothing is removed without a decision, or without a report")
	step := fence.Step{Task: g.Task("a", open("b", 10)), Lost: func(fence.Loss) error { return errors.New("the journal is full") }}
	for _, want := range []string{"no switchover has decided", "the journal is full"} {
		if err := g.Node("a").Database.Follow(ctx, step); err == nil || !strings.Contains(err.Error(), want) || len(g.IDs("a")) != 5 {
			t.Fatalf("got %v, want %q and all data", err, want)
		}
		step.MayDiscard = true
	}

	t.Log("a logical copy")
	g.Must(g.Try(ctx, "a", open("b", 10), nil))
	g.AwaitCopies("b")
	loss := g.lastLoss("a")
	saved, err := exec.Command("mariadb-binlog", "--no-defaults", "--verbose", loss.Saved).Output()
	if got := strings.Count(string(saved), "### INSERT INTO `app`.`ids`"); err != nil || got != 4 || loss.Transactions != 6 || loss.Uncounted != "" {
		t.Errorf("the loss is %+v, and its file has %d ids (%v): want 6 transactions with 4 ids", loss, got, err)
	}
	g.await("a", `SELECT CONCAT_WS(' ', HEX(text), HEX(data), (SELECT two FROM app.view), (SELECT COUNT(*) FROM mysql.event),
		(SELECT COUNT(*) FROM information_schema.triggers WHERE trigger_schema = 'app'),
		(SELECT COUNT(*) FROM information_schema.tables WHERE table_name = 'lost')) FROM app.notes`, "F09F98800A27 00FF5C27 2 1 1 0")

	t.Log("a table that a logical copy can't take")
	g.diverge(20, "b", "a", 3)
	g.sql("a", "CREATE TABLE app.plain (id INT) ENGINE = MyISAM")
	if err := g.Try(ctx, "b", open("a", 20), nil); err == nil || !strings.Contains(err.Error(), `"app.plain"`) {
		t.Fatalf("got %v, want the name of the table", err)
	}
	if c, err := g.connect(ctx, g.member("b").Address); err == nil {
		c.Close()
		t.Error("a member that waits for a copy serves its lost writes")
	}

	t.Log("a physical copy, which fails at first")
	for i, command := range [][]string{{"false"}, g.backupOf("a")} {
		g.configure = func(c *mysql.Config) { c.CopyCommand = command }
		g.Must(g.Node("b").Restart(ctx))
		g.await("b", "SELECT COUNT(*) FROM app.ids", 6)
		if err := g.Try(ctx, "b", open("a", 20), nil); (err == nil) != (i == 1) {
			t.Fatalf("%s: got %v", command, err)
		}
	}
	g.Node("b").Parts()
	g.write("a", 2)
	g.AwaitCopies("a")
	if loss := g.lastLoss("b"); loss.Transactions != 3 || loss.Token != 10 {
		t.Errorf("the loss is %+v, want 3 transactions of the token 10", loss)
	}

	// The other reasons for a copy cost the most time.
	if !suite.Soak() {
		return
	}
	t.Log("a replica whose source has purged the binlog that it needs")
	g.Fence(20, "b")
	g.write("a", 2)
	g.sql("a", "FLUSH BINARY LOGS")
	g.Eventually("purge", func(context.Context) error {
		g.sql("a", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
		if files, _ := filepath.Glob(filepath.Join(g.member("a").Config.DataDir, "binlog.0*")); len(files) != 1 {
			return fmt.Errorf("%d files are left", len(files))
		}
		return nil
	})
	reports := len(g.Node("b").Losses())
	g.Must(g.Try(ctx, "b", open("a", 20), nil))
	g.AwaitCopies("a")
	if !g.copied("b") || len(g.Node("b").Losses()) != reports {
		t.Error("want a copy, and no loss")
	}

	t.Log("an empty data folder")
	g.empty("b")
	g.Must(g.Try(ctx, "b", open("a", 20), nil))
	g.write("a", 2)
	g.AwaitCopies("a")
}

// BenchmarkCopy fills an empty member with 50 MB. The floor of the logical copy is the physical one.
func BenchmarkCopy(b *testing.B) {
	const rows, rowSize = 200_000, 250
	g := &group{t: b}
	g.Store = conformance.Start(b, g.describe(2, 0))
	g.sql("a", fmt.Sprintf("SET sql_log_bin = 0; CREATE TABLE app.big (id INT PRIMARY KEY) SELECT seq AS id, RPAD('', %d, MD5(seq)) AS text FROM app.seq_1_to_%d",
		rowSize, rows))
	var took [2]time.Duration
	for b.Loop() {
		for i, command := range [][]string{nil, g.backupOf("a")} {
			g.configure = func(c *mysql.Config) { c.CopyCommand = command }
			g.empty("b")
			began := time.Now()
			g.Must(g.Try(b.Context(), "b", open("a", 0), nil))
			took[i] += time.Since(began)
			g.await("b", "SELECT COUNT(*) FROM app.big", rows)
		}
	}
	b.ReportMetric(took[0].Seconds()/float64(b.N), "s/logical")
	b.ReportMetric(took[1].Seconds()/float64(b.N), "s/physical")
	b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "logical/physical")
}

func TestAFenceEndsAServerThatHangs(t *testing.T) {
	g := start(t, 1, 0)
	reserve := filepath.Join(g.member("a").Config.DataDir, ".pentad", "reserve")
	if _, err := os.Stat(reserve); err != nil {
		t.Errorf("an open member has no reserve: %v", err)
	}
	g.Must(syscall.Kill(g.Node("a").Server.PID(), syscall.SIGSTOP))
	g.Must(g.Try(t.Context(), "a", fence.Order{Action: fence.Fence, Token: 10}, nil))
	g.Expect("a", false)
}

// fromManual returns the first block of code in a language.
func fromManual(language string) string {
	_, rest, _ := strings.Cut(manual, "```"+language+"\n")
	block, _, _ := strings.Cut(rest, "```")
	return block
}

func TestAnExistingDatabaseIsAdoptedAsTheManualSays(t *testing.T) {
	const password = `it's a "\ ?; -- secret`
	t.Parallel()
	g := &group{t: t}
	g.Store = conformance.New(t, g.describe(2, 1))
	ctx := t.Context()
	// The servers run without a keeper, and replicate by file and position with an account of their own.
	var plain []*conformance.Server
	for _, m := range g.local.Members {
		server := &conformance.Server{Command: m.Command, Log: filepath.Join(m.Folder, "server.log"), Prepare: func(context.Context) (fence.Launch, error) {
			return fence.Launch{Args: []string{"--skip-slave-start", "--read-only=0"}, Halt: syscall.SIGKILL}, nil
		}}
		g.Must(server.Start(ctx))
		t.Cleanup(func() { _ = server.Halt(context.Background()) })
		plain = append(plain, server)
		g.sql(m.Name, "SET sql_log_bin = 0; DROP USER pentad; DROP DATABASE pentad; GRANT REPLICATION SLAVE ON *.* TO old IDENTIFIED BY 'old'")
		g.Must(os.WriteFile(m.Config.PasswordFile, []byte(password+"\n"), 0o600))
	}
	g.sql("b", "CHANGE MASTER TO master_user = 'old', master_password = 'old', master_use_gtid = no; START SLAVE")
	g.write("a", 3)
	g.sql("a", strings.Replace(fromManual("sql"), "PASSWORD", strings.NewReplacer(`\`, `\\`, "'", "''").Replace(password), 1))
	g.await("b", "SELECT COUNT(*) FROM mysql.tables_priv WHERE user = 'pentad'", 1)
	if err := g.Node("a").Server.Start(ctx); err == nil || !strings.Contains(err.Error(), fmt.Sprint("in use by process ", plain[0].PID())) {
		t.Errorf("a second server for one data folder: got %v", err)
	}
	g.sql("b", "STOP SLAVE SQL_THREAD")
	g.write("a", 3)
	for _, server := range plain {
		g.Must(server.Stop(ctx, syscall.SIGTERM))
	}

	g.Give(open("a", 0))
	if !g.Node("a").Server.Launch().WasPrimary || g.Node("b").Server.Launch().WasPrimary {
		t.Error("only a was the primary")
	}
	g.write("a", 3)
	g.AwaitCopies("a")
	g.expectChecks("a", open("a", 0), nil)
	g.expectChecks("b", open("a", 0), nil)
	g.Move(10, "b")
	g.write("b", 3)
	g.AwaitCopies("b")
	if missing := g.missing("b"); missing != 0 || g.copied("a") || g.copied("b") {
		t.Errorf("%d writes are missing, or a member needed a copy", missing)
	}
}

// expectChecks waits until the wanted checks have a light and a text, such as "Red sync_binlog", and all others are green.
func (g *group) expectChecks(name string, order fence.Order, want map[string]string) fence.Evidence {
	g.t.Helper()
	return g.expectEvidence(name, g.Task(name, order), want)
}

func (g *group) expectEvidence(name string, task fence.Task, want map[string]string) (evidence fence.Evidence) {
	g.t.Helper()
	g.Eventually("inspect "+name, func(ctx context.Context) error {
		evidence = g.Node(name).Database.Inspect(ctx, task)
		found := 0
		for _, c := range evidence.Checks {
			light, text, wanted := strings.Cut(want[c.Name], " ")
			switch {
			case !wanted && (c.Light == fence.Green || c.Name == fence.CheckDisk): // the test doesn't control the disk
			case string(c.Light) != light || !strings.Contains(c.Finding, text) || (c.Remedy == "") != (c.Light == fence.Green):
				return fmt.Errorf("got %+v, want %q", c, want[c.Name])
			default:
				found++
			}
		}
		if found != len(want) {
			return fmt.Errorf("got %+v, want %v", evidence.Checks, want)
		}
		return nil
	})
	return evidence
}

func TestInspectNamesEachMistake(t *testing.T) {
	g := start(t, 2, 1)
	order := open("a", 0)
	a, b := g.expectChecks("a", order, nil), g.expectChecks("b", order, nil)
	if a.Version == "" || a.Version != b.Version || a.Lineage == "" || a.Lineage != b.Lineage || a.Instance == b.Instance {
		t.Errorf("got %+v and %+v", a, b)
	}
	g.expectEvidence("b", fence.Task{}, nil)
	asynchronous := g.Task("a", order)
	asynchronous.Acknowledgements = 0
	g.expectEvidence("a", asynchronous, map[string]string{"replication": "Red The Store is Asynchronous"})

	// Some mistakes show in a second check.
	also := map[string]map[string]string{
		`Red "boss@%"`: {"filters": "Yellow sql_log_bin"}, `Red "app.e"`: {"events": "Red lacks the privileges"}, `Yellow "app.plain"`: {"unlogged": "Yellow can't roll back"},
	}
	for _, c := range []struct{ member, do, undo, check, want string }{
		{"a", "REVOKE RELOAD, BINLOG ADMIN ON *.* FROM pentad", "GRANT RELOAD, BINLOG ADMIN ON *.* TO pentad", "privileges", "Red BINLOG ADMIN, RELOAD on *.*"},
		{"a", "REVOKE UPDATE ON pentad.token FROM pentad", "GRANT UPDATE ON pentad.token TO pentad", "privileges", "Red UPDATE on pentad.token"},
		{"a", "CREATE USER boss; GRANT SUPER ON *.* TO boss", "DROP USER boss", "filters", `Yellow "boss@%" can set sql_log_bin`},
		{"a", "CREATE USER boss; GRANT BINLOG ADMIN ON *.* TO boss", "DROP USER boss", "filters", `Yellow "boss@%" can set sql_log_bin`},
		{"a", "CREATE USER boss; GRANT ALL ON *.* TO boss", "DROP USER boss", "fence", `Red "boss@%"`},
		{"a", "CREATE USER boss ACCOUNT LOCK; GRANT ALL ON *.* TO boss", "DROP USER boss", "fence", "Green Only"},
		{"a", "CREATE USER boss@localhost; GRANT ALL ON *.* TO boss@localhost", "DROP USER boss@localhost", "fence", `Yellow "boss@localhost"`},
		{"a", "CREATE ROLE r, s; GRANT READ_ONLY ADMIN ON *.* TO r; GRANT r TO s; GRANT s TO app", "DROP ROLE r, s", "fence", `Red "app@%"`},
		{"a", "CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO DO 1", "DO 1", "fence", `Yellow "app.e"`},
		{"a", "SET GLOBAL event_scheduler = ON", "DROP EVENT app.e; SET GLOBAL event_scheduler = OFF", "fence", `Red "app.e"`},
		{"a", "CREATE PROCEDURE app.p() DELETE FROM app.ids", "DROP PROCEDURE app.p", "fence", `Yellow "app.p"`},
		{"a", "SET GLOBAL rpl_semi_sync_master_enabled = 0", "", "replication", "Red rpl_semi_sync_master_enabled is off"},
		{"a", "SET GLOBAL rpl_semi_sync_master_timeout = 10000", "", "replication", "Red 10000 ms"},
		{"a", "SET GLOBAL rpl_semi_sync_master_wait_point = AFTER_COMMIT", "", "replication", "Red AFTER_COMMIT"},
		{"a", "SET GLOBAL rpl_semi_sync_master_wait_no_slave = 0", "", "replication", "Red wait_no_slave"},
		{"b", "SET GLOBAL sync_relay_log = 10000", "SET GLOBAL sync_relay_log = 1", "replication", "Red sync_relay_log is 10000"},
		{"b", "SET GLOBAL rpl_semi_sync_master_enabled = 1", "", "replication", "Red a replica of its own"},
		{"b", "STOP SLAVE; SET GLOBAL rpl_semi_sync_slave_enabled = 0; START SLAVE", "", "replication", "Red acknowledges nothing"},
		{"b", "STOP SLAVE; CHANGE MASTER TO master_host = 'localhost'", "", "role", "Red follows localhost:"},
		{"b", "STOP SLAVE IO_THREAD", "", "role", "Red has stopped"},
		{"b", "SET GLOBAL read_only = 0", "", "role", "Red no order has opened it"},
		{"b", "SET GLOBAL gtid_strict_mode = 0", "SET GLOBAL gtid_strict_mode = 1", "errant", "Red gtid_strict_mode"},
		{"a", "SET GLOBAL replicate_do_db = 'app'", "SET GLOBAL replicate_do_db = ''", "filters", "Red replicate_do_db"},
		{"a", "SET GLOBAL slave_exec_mode = IDEMPOTENT", "SET GLOBAL slave_exec_mode = STRICT", "filters", "Red slave_exec_mode"},
		{"b", "STOP SLAVE; CHANGE MASTER TO master_delay = 60; START SLAVE", "STOP SLAVE; CHANGE MASTER TO master_delay = 0; START SLAVE", "conflicts", "Red 60 seconds"},
		{"a", "CREATE TABLE app.plain (id INT) ENGINE = MyISAM", "DROP TABLE app.plain", "settings", `Yellow "app.plain"`},
	} {
		g.sql(c.member, "SET sql_log_bin = 0;"+c.do)
		want := map[string]string{c.check: c.want}
		maps.Copy(want, also[c.want])
		g.expectChecks(c.member, order, want)
		if c.undo != "" {
			g.sql(c.member, "SET sql_log_bin = 0;"+c.undo)
		} else { // the order in force corrects it
			g.Give(order, c.member)
			g.expectChecks(c.member, order, nil)
		}
	}

	g.sql("a", "SET sql_log_bin = 0; RENAME TABLE pentad.token TO pentad.gone")
	g.expectChecks("a", order, map[string]string{"role": "Red pentad.token is missing", "errant": "Red pentad.token is missing"})
	g.sql("a", "SET sql_log_bin = 0; RENAME TABLE pentad.gone TO pentad.token")

	t.Log("lag and sessions")
	c, err := g.connect(t.Context(), g.member("a").Address)
	g.Must(err)
	defer c.Close()
	g.expectChecks("a", order, map[string]string{"sessions": "Green end 1 sessions"})
	g.sql("b", "STOP SLAVE SQL_THREAD")
	g.write("a", 4)
	behind := map[string]string{"role": "Red has stopped", "lag": "Green 4 transactions"}
	g.expectChecks("b", order, behind)
	seen := time.Now()
	time.Sleep(10 * time.Millisecond)
	least := time.Since(seen)
	if evidence := g.expectChecks("b", order, behind); evidence.Lag < least || evidence.LagBytes == 0 {
		t.Errorf("the lag is %s and %d bytes, want at least %s", evidence.Lag, evidence.LagBytes, least)
	}

	t.Log("a wrong data folder, and a wrong password")
	config := g.member("a").Config
	config.DataDir = g.member("b").Config.DataDir
	site := fence.Site{Command: g.member("a").Command, Server: g.Node("a").Server, Folder: g.member("a").Folder}
	g.Node("a").Database, err = mysql.New(config, site)
	g.Must(err)
	g.expectChecks("a", order, map[string]string{"folder": "Red " + config.DataDir})
	if err := g.Try(t.Context(), "a", order, nil); err == nil || !strings.Contains(err.Error(), "correct dataDir or socket") {
		t.Errorf("a step with a wrong data folder: got %v", err)
	}
	g.Must(os.WriteFile(config.PasswordFile, []byte("not-the-secret"), 0o600))
	if evidence := g.expectChecks("a", order, map[string]string{"server": "Red Access denied"}); strings.Contains(fmt.Sprint(evidence), "not-the-secret") {
		t.Errorf("the evidence has the password: %v", evidence)
	}
}
