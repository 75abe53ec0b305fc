//go:build e2e

package oracle_test

import (
	"errors"
	"os"
	"regexp"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

// snapshot stops a member, and returns a function that stops it again and takes its data directory back to now.
func (g *group) snapshot(name string) (restore func()) {
	dir := g.member(name).Config.DataDir
	g.halt(name)
	g.Must(os.CopyFS(dir+".saved", os.DirFS(dir)))
	return func() {
		g.halt(name)
		g.Must(errors.Join(os.RemoveAll(dir), os.Rename(dir+".saved", dir)))
	}
}

func TestPrimaryRestoredToBeforeItsPromotion(t *testing.T) {
	g := start(t, 2, 0)
	restore := g.snapshot("b")
	g.Move(10, "b")
	g.write("b", 3)
	g.AwaitCopies("b")
	restore()
	g.fails(g.Try(t.Context(), "b", open("b", 10), nil), "member a has")
	g.fails(g.Try(t.Context(), "b", fence.Order{Action: fence.Unfence, Member: "b", Token: 20}, nil), "member a has")
	g.empty("a")
	err := g.Try(t.Context(), "b", open("b", 20), nil)
	g.fails(err, "data is older")
	g.Expect("b", false)
	g.Must(os.Remove(regexp.MustCompile(`delete (\S+):`).FindStringSubmatch(err.Error())[1]))
	g.Give(open("b", 20))
	g.AwaitCopies("b")
	g.allGreen(open("b", 20))
}

func TestPrimaryRestoredBesideItsBinlog(t *testing.T) {
	g := start(t, 2, 0)
	g.sql("a", "FLUSH BINARY LOGS") // the table of GTIDs then has those of the old binlog
	g.configure("a", "log-bin = "+g.member("a").Folder+"/binlog")
	restore := g.snapshot("a")
	g.Give(open("a", 0))
	g.sql("a", "CREATE TABLE app.big (b LONGBLOB); INSERT INTO app.big VALUES (REPEAT('x', 1000000))")
	g.write("a", 3)
	g.AwaitCopies("a")
	g.shows("a", open("a", 0), fence.CheckRole, fence.Green, "open")
	restore()
	g.fails(g.Try(t.Context(), "a", open("a", 0), nil), "data is older")
	g.Finish(10, "b", g.Fence(10), "b")
	g.Give(open("b", 10), "a")
	g.AwaitCopies("b")
	g.complete("a")
}

func TestReadOnlySessionsAreRedAndStopNoDisaster(t *testing.T) {
	g := start(t, 2, 1)
	g.configure("b", "transaction-read-only = ON")
	g.restart("b")
	g.Must(g.Try(t.Context(), "b", open("a", 0), nil))
	g.write("a", 1)
	g.AwaitCopies("a")
	g.sql("b", "SET GLOBAL transaction_read_only = ON; STOP REPLICA SQL_THREAD")
	g.write("a", 2)
	g.shows("b", open("a", 0), fence.CheckConnections, fence.Red, "transaction_read_only is ON")
	if got := g.inspect("b", open("a", 0)).Admission; !got.Known || got.RefusesWrites == "" || got.RefusesReads != "" {
		t.Errorf("got %+v, want a member that serves only reads", got)
	}
	g.Must(g.Try(t.Context(), "b", fence.Order{Action: fence.Fence, Token: 10}, nil))
	g.Move(10, "b")
	g.complete("b")
	g.write("b", 1)
	g.sql("a", "SET GLOBAL transaction_read_only = ON")
	g.Move(20, "a")
	g.write("a", 1)
}

func TestRestoredReplicaIsRedWhileThePrimaryIsDown(t *testing.T) {
	g := start(t, 2, 1)
	restore := g.snapshot("b")
	g.Give(open("a", 0), "b")
	g.write("a", 3)
	g.allGreen(open("a", 0))
	g.halt("a")
	restore()
	g.restart("b")
	g.shows("b", open("a", 0), fence.CheckReplication, fence.Red, "received transactions are gone")
}
