//go:build e2e

package mysql_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

// hold runs statements in a session that stays connected.
func (g *group) hold(name, statements string) client {
	g.t.Helper()
	c := g.administrator(name)
	g.t.Cleanup(c.Close)
	_, err := c.conn.ExecContext(g.t.Context(), statements)
	g.Must(err)
	return c
}

func TestALockAtTheTargetIsRedAndEndsAfterTheFence(t *testing.T) {
	const slow = "innodb-lock-wait-timeout = 1000\n"
	g := startWith(t, 2, 1, map[string]string{"a": slow + "slave-parallel-threads = 2", "b": slow})
	g.sql("a", "CREATE TABLE app.t (n INT); INSERT INTO app.t VALUES (0)")
	const update = "UPDATE app.t SET n = n + 1"
	order, target := open("a", 0), "b"
	for _, c := range []struct{ lock, write, want string }{
		{"BEGIN; SELECT * FROM app.t", "ALTER TABLE app.t FORCE", "Red table metadata lock"},
		{"LOCK TABLES app.t READ", update, "Red table metadata lock"},
		{"BEGIN; SELECT * FROM app.t LOCK IN SHARE MODE", update, "Red row lock"},
		{"FLUSH TABLES WITH READ LOCK", update, "Red backup lock"},
		{"FLUSH TABLES WITH READ LOCK", "DO 1", "Red backup lock"},
		{"BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT", update, "Red backup lock"},
		{"BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT", "DO 1", "Green Nothing"}, // it blocks only the token
	} {
		for range 2 { // one member applies in parallel
			t.Logf("%s at %s, and %s", c.lock, target, c.write)
			primary := order.Member
			g.write(primary, 1)
			g.AwaitCopies(primary)
			holder := g.hold(target, c.lock)
			g.sql(primary, c.write)
			g.expectChecks(target, order, map[string]string{"conflicts": c.want})
			g.Give(order, target)
			g.Must(holder.conn.PingContext(t.Context()))
			order = open(target, order.Token+10)
			g.Move(order.Token, target)
			if holder.conn.PingContext(t.Context()) == nil {
				t.Fatal("the session with the lock is still connected")
			}
			g.expectNothingLost(primary)
			target = primary
		}
	}
	g.await(order.Member, "SELECT n FROM app.t", 8)

	t.Log("a reader that blocks nothing stays, and a lock at the primary ends")
	reader := g.hold(target, "BEGIN; SELECT * FROM app.t")
	g.hold(order.Member, "FLUSH TABLES WITH READ LOCK")
	g.Move(order.Token+10, target)
	g.Must(reader.conn.PingContext(t.Context()))
}

func TestASwitchoverSuspendsTheDelayOfReplicas(t *testing.T) {
	g := start(t, 3, 1)
	for _, name := range []string{"b", "c"} {
		g.sql(name, "STOP SLAVE; CHANGE MASTER TO master_delay = 3600; START SLAVE")
	}
	g.write("a", 3)
	g.expectChecks("b", open("a", 0), map[string]string{"conflicts": "Red 3600 seconds"})
	g.Fence(10, "b")
	g.write("a", 3)
	g.Move(10, "b")
	g.expectAllWrites("b")
	g.expectNothingLost("a")
	g.expectChecks("c", open("b", 10), map[string]string{"conflicts": "Red 3600 seconds"})
}

// crowd starts applications that take each connection that they can get.
func (g *group) crowd(name string, count int) (stop func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var clients sync.WaitGroup
	for range count {
		clients.Go(func() {
			for ; ctx.Err() == nil; backoff.Sleep(ctx, 100*time.Millisecond) {
				if c, err := dial(ctx, g.local.DSN(g.member(name).Address)); err == nil {
					_, _ = c.conn.ExecContext(ctx, "DO SLEEP(1000)")
					c.Close()
				}
			}
		})
	}
	return func() {
		cancel()
		clients.Wait()
	}
}

func TestAMoveWorksWhileApplicationsUseAllConnections(t *testing.T) {
	g := startWith(t, 2, 1, map[string]string{"a": "max-connections = 20", "b": "max-connections = 20"})
	g.write("a", 2)
	pids := map[string]int{}
	for _, name := range []string{"a", "b"} {
		pids[name] = g.Node(name).Server.PID()
		watcher := g.hold(name, "DO 1")
		defer g.crowd(name, 20)()
		g.Eventually("fill "+name, func(ctx context.Context) error {
			return watcher.conn.QueryRowContext(ctx, "SELECT 1 FROM information_schema.processlist WHERE user IN ('app', 'pentad') HAVING COUNT(*) >= 19").Scan(new(int))
		})
		g.hold(name, "DO 1") // the one connection that MariaDB reserves
		g.Expect(name, name == "a")
		g.expectCheck(name, open("a", 0), "connections", "Red Only 0 of 20")
	}
	g.Move(10, "b") // the token needs a's acknowledgement
	g.expectAllWrites("b")
	g.expectNothingLost("a")
	for name, pid := range pids {
		g.expectCheck(name, open("b", 10), "connections", "Red of 20")
		g.expectCheck(name, open("b", 10), "role", "Green ")
		if g.Node(name).Server.PID() != pid {
			t.Errorf("the move has restarted %s", name)
		}
	}
}

func TestAPreparedTransactionIsYellowMovesAndHoldsALogicalCopyBack(t *testing.T) {
	g := start(t, 2, 0)
	g.hold("a", "XA START 'x'; INSERT INTO app.ids VALUES (-1); XA END 'x'; XA PREPARE 'x'")
	g.expectChecks("a", open("a", 0), map[string]string{"sessions": "Yellow 1 prepared"})
	g.Move(10, "b")
	g.expectNothingLost("a")
	g.empty("a")
	if err := g.Try(t.Context(), "a", open("b", 10), nil); err == nil || !strings.Contains(err.Error(), "XA RECOVER") {
		t.Fatalf("got %v, want a refusal of the copy", err)
	}
	g.sql("b", "XA COMMIT 'x'")
	g.Give(open("b", 10), "a")
	g.await("a", "SELECT COUNT(*) FROM app.ids", 1)
}

func TestEvidenceHasTheSettingsThatMustAgree(t *testing.T) {
	g := startWith(t, 2, 0, map[string]string{"b": "max-allowed-packet = 1M"})
	a, b := g.expectEvidence("a", fence.Task{}, nil).Settings, g.expectEvidence("b", fence.Task{}, nil).Settings
	if b["max_allowed_packet"] != "1048576" {
		t.Errorf("got %v", b)
	}
	for name, value := range a {
		if value == "" || (value != b[name]) != (name == "max_allowed_packet") {
			t.Errorf("%s is %q and %q", name, value, b[name])
		}
	}
}
