//go:build e2e

package mysql_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

// staysClosed returns the file that the refusal of an order tells the operator to delete.
func (g *group) staysClosed(order fence.Order) string {
	g.t.Helper()
	err := g.Try(g.t.Context(), order.Member, order, nil)
	if err == nil {
		g.t.Fatalf("%s has opened without %d acknowledged writes", order.Member, g.missing(order.Member))
	}
	found := regexp.MustCompile(`stays closed.* delete (\S+):`).FindStringSubmatch(err.Error())
	if found == nil {
		g.t.Fatalf("got %v, want a refusal with a remedy", err)
	}
	g.Expect(order.Member, false)
	return found[1]
}

func TestAPrimaryRestoredToBeforeItsPromotionWaitsForItsReplica(t *testing.T) {
	g := start(t, 2, 0)
	restore := g.snapshot("b")
	g.Give(open("a", 0), "b")
	g.write("a", 3)
	g.Move(10, "b")
	g.write("b", 3)
	g.AwaitCopies("b")
	g.Must(g.Node("a").Server.Halt(t.Context()))
	restore()
	g.staysClosed(open("b", 10))
	g.staysClosed(fence.Order{Action: fence.Unfence, Member: "b", Token: 20})
	g.Must(g.Node("a").Restart(t.Context()))
	g.Give(open("b", 20))
	g.expectAllWrites("b")
	g.write("b", 1)
	g.AwaitCopies("b")
}

func TestAPrimaryRestoredWithoutItsBinlogStaysClosedUntilTheOperatorGivesUp(t *testing.T) {
	g := start(t, 2, 0)
	g.write("a", 2)
	a := g.member("a")
	backup := filepath.Join(a.Folder, "backup")
	g.Must(exec.Command("sh", "-c", `mariadb-backup "$0" --socket="$1" --user="$(id -un)" --backup --target-dir="$2" &&
		mariadb-backup --no-defaults --prepare --target-dir="$2"`, a.Command[1], a.Config.Socket, backup).Run())
	g.write("a", 3)
	g.AwaitCopies("a")
	g.expectChecks("a", open("a", 0), nil)
	g.Must(errors.Join(g.Node("a").Server.Halt(t.Context()), os.RemoveAll(a.Config.DataDir), os.Rename(backup, a.Config.DataDir)))
	g.staysClosed(open("a", 0))
	g.empty("b")
	g.Must(os.Remove(g.staysClosed(open("a", 0))))
	g.Give(open("a", 0))
	g.AwaitCopies("a")
	g.expectChecks("b", open("a", 0), nil)
}

func TestAPrimaryRestoredBesideItsBinlogStaysClosedUntilADisaster(t *testing.T) {
	g := startWith(t, 2, 0, map[string]string{"a": "log-bin = ../binlog"})
	restore := g.snapshot("a")
	g.Give(open("a", 0))
	g.write("a", 20)
	g.AwaitCopies("a")
	g.expectChecks("a", open("a", 0), nil)
	restore()
	g.staysClosed(open("a", 0))
	g.Finish(10, "b", g.Fence(10), "b")
	g.Give(open("b", 10), "a")
	g.AwaitCopies("b")
	g.expectAllWrites("a")
}

func TestReadOnlySessionsAreRedAndStopNoDisaster(t *testing.T) {
	g := startWith(t, 2, 1, map[string]string{"b": "transaction-read-only = ON"})
	g.write("a", 1)
	g.AwaitCopies("a")
	g.sql("b", "SET GLOBAL tx_read_only = ON; STOP SLAVE SQL_THREAD")
	g.write("a", 2)
	g.expectCheck("b", open("a", 0), fence.CheckConnections, "Red tx_read_only is ON")
	if got := g.Node("b").Database.Inspect(t.Context(), g.Task("b", open("a", 0))).Admission; !got.Known || got.RefusesWrites == "" || got.RefusesReads != "" {
		t.Errorf("got %+v, want a member that serves only reads", got)
	}
	g.Must(g.Try(t.Context(), "b", fence.Order{Action: fence.Fence, Token: 10}, nil))
	g.Move(10, "b")
	g.expectAllWrites("b")
	g.write("b", 1)
	g.sql("a", "SET GLOBAL tx_read_only = ON")
	g.Move(20, "a")
	g.write("a", 1)
	g.sql("a", "SET GLOBAL init_connect = 'SET SESSION TRANSACTION READ ONLY'")
	g.expectCheck("a", open("a", 20), fence.CheckConnections, "Red init_connect")
}
