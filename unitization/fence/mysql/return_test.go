//go:build e2e

package mysql_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/process/suite"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql"
)

func (g *group) expectNoReads(name string) {
	g.t.Helper()
	g.Expect(name, false)
	_, err := g.Read(g.t.Context(), name)
	if g.t.Logf("a read at %s: %v", name, err); err == nil {
		g.t.Fatalf("%s serves reads", name)
	}
}

func TestAReturningMemberServesNoReadsUntilItFollows(t *testing.T) {
	g := startWith(t, 2, 0, map[string]string{"b": `init-connect = "SET @a = 'x y';\nSET @b = 2"`})
	g.Must(g.Node("b").Restart(t.Context()))
	g.expectNoReads("b")
	g.expectCheck("b", open("a", 0), "connections", "Yellow refuses applications")
	g.Must(g.Node("b").Reload())
	g.Give(open("a", 0), "b")
	_, err := g.Read(t.Context(), "b")
	g.Must(err)
	g.await("b", "SELECT @@init_connect", "SET @a = 'x y';\nSET @b = 2")

	t.Log("a primary that has missed its fence, and can't reach its successor")
	g.diverge(10, "a", "b", 1)
	g.Must(g.Node("b").Server.Halt(t.Context()))
	if g.Try(t.Context(), "a", open("b", 10), nil) == nil {
		t.Fatal("a follows a server that doesn't run")
	}
	g.expectNoReads("a")

	t.Log("an administrator admits readers")
	g.sql("a", "SET GLOBAL init_connect = ''")
	_, err = g.Read(t.Context(), "a")
	g.Must(err)
}

func TestANewDriverTakesOverARunningServer(t *testing.T) {
	g := start(t, 2, 1)
	restore := g.snapshot("a")
	g.Give(open("a", 0))
	sessions := []client{g.hold("a", "DO 1"), g.hold("b", "DO 1")}
	g.Must(errors.Join(g.Node("a").Reload(), g.Node("b").Reload()))
	g.Give(open("a", 0))
	for _, c := range sessions {
		g.Must(c.conn.PingContext(t.Context()))
	}

	t.Log("the previous driver has started a primary that lacks writes")
	g.write("a", 5)
	g.AwaitCopies("a")
	restore()
	g.Must(errors.Join(g.Node("a").Restart(t.Context()), g.Node("a").Reload()))
	g.reopenA()
	g.expectAllWrites("a")
}

// reopenA opens member a, which lacks writes. Member b connects just before a fetches them, so MariaDB stops its replication with
// error 1236. Then b repeats its step while its role is red, as it does under a keeper.
func (g *group) reopenA() {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), 2*time.Minute)
	var keeper sync.WaitGroup
	defer keeper.Wait()
	defer cancel()
	keeper.Go(func() {
		astray := func(c fence.Check) bool { return c.Name == fence.CheckRole && c.Light == fence.Red }
		for backoff.Sleep(ctx, time.Second) {
			if slices.ContainsFunc(g.Node("b").Database.Inspect(ctx, g.Task("b", open("a", 0))).Checks, astray) {
				g.t.Logf("b connects again: %v", g.Try(g.t.Context(), "b", open("a", 0), nil))
			}
		}
	})
	_ = g.Try(ctx, "a", open("a", 0), func(part string) { // Give repeats the step if it fails
		if part == "fetch" {
			g.sql("b", "STOP SLAVE; START SLAVE")
			g.await("a", "SELECT COUNT(*) FROM information_schema.processlist WHERE command = 'Binlog Dump'", 1)
		}
	})
	g.Give(open("a", 0), "a")
}

func TestMembersCopyOneAtATime(t *testing.T) {
	suite.Need(t, suite.Command("mariadb-backup", "mariadb-backup"))
	const limit = 6 * time.Second
	g := start(t, 3, 0)
	g.write("a", 2)
	proceed, backup := filepath.Join(g.member("b").Folder, "proceed"), g.backupOf("a")
	backup[2] = "until test -e " + proceed + "; do sleep 0.2; done; " + backup[2]
	g.configure = func(c *mysql.Config) { c.CopyCommand = backup }
	for _, name := range []string{"b", "c"} {
		g.empty(name)
		mysql.ShortenTurn(g.Node(name).Database, limit)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	ended := make(chan error, 2)
	follow := func(name string) (next func() string) {
		doing := make(chan string, 1000)
		step := fence.Step{Task: g.Task(name, open("a", 0)), Doing: func(part, detail string) { doing <- part + ": " + detail }}
		go func() { ended <- g.Node(name).Database.Follow(ctx, step) }()
		return func() (text string) {
			select {
			case text = <-doing:
			case err := <-ended:
				t.Fatalf("a step has ended early: %v", err)
			}
			return text
		}
	}

	t.Log("a member that is cut off loses its turn")
	disconnect, err := mysql.TakeTurn(ctx, g.Node("c").Database, g.member("a").Member)
	g.Must(err)
	defer disconnect()
	for next, text := follow("b"), ""; text != "copy: "; {
		text = next()
	}

	t.Log("a member that copies keeps it beyond the limit, and the other one shows progress")
	for next, seen := follow("c"), map[string]bool{}; len(seen) < int(limit.Seconds())+2; {
		if text := next(); strings.HasPrefix(text, "queue: another member copies from a") {
			seen[text] = true
		} else if strings.HasPrefix(text, "copy") {
			t.Fatal("two members copy at once")
		}
	}
	g.Must(os.WriteFile(proceed, nil, 0o600))
	g.Must(errors.Join(<-ended, <-ended))
	g.AwaitCopies("a")
}

func TestTheOnlyReplicaGetsACopyWhileCommitsWaitForIt(t *testing.T) {
	g := start(t, 2, 1)
	g.write("a", 2)
	g.empty("b")
	wait := g.hang("a", 3)
	g.expectChecks("a", open("a", 0), map[string]string{"replication": "Red No replica is connected"})

	t.Log("a physical copy would wait for these commits, so it names the way out")
	g.configure = func(c *mysql.Config) { c.CopyCommand = g.backupOf("a") }
	g.Must(g.Node("b").Reload())
	ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
	defer cancel()
	if err := g.Try(ctx, "b", open("a", 0), nil); err == nil || !strings.Contains(err.Error(), "without a standby") {
		t.Fatalf("got %v, want a refusal", err)
	}
	g.configure = nil
	g.Must(g.Node("b").Reload())
	g.Give(open("a", 0), "b")
	wait()
	g.AwaitCopies("a")
	g.expectChecks("b", open("a", 0), nil)
}
