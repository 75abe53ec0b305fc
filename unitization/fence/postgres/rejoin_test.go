//go:build e2e

package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

var standing = fence.Order{Action: fence.Open, Member: "a"}

func TestAnEmptyFolderJoinsByACopyUnderTheTokenZero(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").idle(t)
	w.Must(os.RemoveAll(w.member("b").Config.DataDir))
	if err := w.Node("b").Server.Start(t.Context()); !errors.Is(err, fence.ErrNoData) {
		t.Fatalf("the start returned %v, want ErrNoData", err)
	}
	// A member without data must not count as fenced: it may have acknowledged writes that it no longer has.
	expectError(t, w.Try(t.Context(), "b", fence.Order{Action: fence.Fence}, nil), "empty")
	w.Must(w.Node("a").Server.Start(t.Context()))
	w.Expect("a", false)
	expectError(t, w.Try(t.Context(), "b", standing, nil), "not open")

	w.Give(standing, "a")
	w.write("a", 3)
	w.Interrupt, w.InterruptServer = true, true
	w.Give(standing, "b")
	w.AwaitCopies("a")
	if w.Node("b").Server.Launch().WasPrimary {
		t.Error("the copy counts as a primary")
	}
}

func TestAMemberThatMissedTooMuchIsCopiedAndKeepsItsOwnFiles(t *testing.T) {
	t.Parallel()
	g := create(t, 0, "a", "b")
	data, wal := g.Members[1].Config.DataDir, filepath.Join(g.Members[1].Dir, "wal")
	if err := errors.Join(os.Rename(filepath.Join(data, "pg_wal"), wal), os.Symlink(wal, filepath.Join(data, "pg_wal"))); err != nil {
		t.Fatal(err)
	}
	own := readFile(t, filepath.Join(data, "postgresql.conf")) + "cluster_name = 'own'\n"
	writeFile(t, filepath.Join(data, "postgresql.conf"), own)
	w := g.start(t)
	w.Fence(10, "b")
	w.alter("a", "wal_keep_size = 0")
	for range 3 {
		w.write("a", 1)
		w.sql("a", "SELECT pg_switch_wal()", "CHECKPOINT")
	}
	expectError(t, w.Try(t.Context(), "b", standing, nil), "may not replace its data")

	w.Give(fence.Order{Action: fence.Unfence, Member: "a", Token: 11})
	w.AwaitCopies("a")
	if link, _ := os.Readlink(filepath.Join(data, "pg_wal")); link != wal || readFile(t, filepath.Join(data, "postgresql.conf")) != own {
		t.Errorf("after the copy, pg_wal leads to %q, or postgresql.conf has changed", link)
	}
	if losses := w.Node("b").Losses(); len(losses) > 0 {
		t.Errorf("the member was only behind, but reports %+v", losses)
	}
}

func TestWritesOfAMemberThatWasPromotedByHandStayUntilAnOrderDiscardsThem(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.write("a", 1)
	w.AwaitCopies("a")
	w.sql("b", "SELECT pg_promote()")
	w.write("b", 2)
	// Neither statistics nor a rollback are a lost transaction. A prepared transaction is one.
	w.sql("b", "ANALYZE pg_class", "BEGIN; CREATE TABLE gone (); ROLLBACK", "BEGIN; CREATE TABLE late (); PREPARE TRANSACTION 'p'", "COMMIT PREPARED 'p'")
	w.expectCheck(w.Task("b", standing), fence.CheckRole, fence.Red, "is open")

	expectError(t, w.Try(t.Context(), "b", standing, nil), "may not replace its data")
	w.Expect("b", false)
	w.sql("a", "SELECT pg_logical_emit_message(true, 'a longer log', repeat('x', 2000000))")
	catchUp := fence.Order{Action: fence.CatchUp, Member: "b", Token: 10, Position: w.Fence(10, "a")}
	expectError(t, w.Try(t.Context(), "b", catchUp, nil), "promoted by hand")
	if ids := w.IDs("b"); len(ids) != 3 || len(w.Node("b").Losses()) > 0 {
		t.Fatalf("the member has the ids %v, want all 3", ids)
	}

	// Under a newer token, the source is right. So a diverged target can catch up from it, although it is closed.
	w.openAlone("a", 11)
	w.write("a", 2)
	w.Move(20, "b")
	w.AwaitCopies("b")
	if losses := w.Node("b").Losses(); len(losses) != 1 || losses[0].Transactions != 3 || len(w.IDs("b")) != 3 {
		t.Errorf("b reports %+v and has %v, want 3 lost transactions and the 3 ids of a", losses, w.IDs("b"))
	}
}

// The keeper would take a loss under an order that the member has already carried out for a promotion by hand.
func TestAnOutdatedOrderNeitherReportsNorRemovesWrites(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b", "c").start(t)
	w.Move(10, "b")

	// Member a gets no further order. It has two writes that a Disaster gives up, and then b is the primary again.
	position := w.Fence(20, "c")
	w.write("b", 2)
	w.Eventually("copy the writes to a", func(context.Context) error {
		if ids := w.IDs("a"); len(ids) != 2 {
			return fmt.Errorf("it has %v", ids)
		}
		return nil
	})
	w.Fence(20, "b")
	w.Finish(20, "c", position, "c")
	w.Give(fence.Order{Action: fence.Open, Member: "c", Token: 20, Step: 3}, "b")
	w.Move(30, "b", "b", "c")

	var err error
	w.Eventually("notice that a doesn't stream", func(ctx context.Context) error {
		err = w.Try(ctx, "a", fence.Order{Action: fence.Open, Member: "b", Token: 10, Step: 3}, nil)
		if err == nil && len(w.Node("a").Losses()) < 2 {
			return errors.New("its receiver is still connected")
		}
		return nil
	})
	if ids, losses := w.IDs("a"), w.Node("a").Losses(); len(ids) != 2 || len(losses) != 1 || losses[0].Transactions != 0 {
		t.Fatalf("a has %v and reports %+v, want both ids, and only the empty loss of the first move", ids, losses)
	}
	expectError(t, err, "newer token 30")

	w.Give(fence.Order{Action: fence.Open, Member: "b", Token: 30, Step: 3}, "a")
	if losses := w.Node("a").Losses(); len(losses) != 2 || losses[1].Transactions != 2 {
		t.Errorf("a reports %+v under the newest order, want 2 lost transactions", losses)
	}
}

func TestAFenceEndsATransactionWithManySubtransactions(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.write("a", 2)
	var sql strings.Builder
	sql.WriteString("BEGIN; CREATE TABLE parts (n int);")
	for i := range 70 {
		fmt.Fprintf(&sql, "SAVEPOINT s; INSERT INTO parts VALUES (%d);", i)
	}
	_, err := w.admin("a").Exec(t.Context(), sql.String())
	w.Must(err)
	w.sql("a", "CHECKPOINT")
	w.Move(10, "b")
	if !w.did("a", "recover") {
		t.Error("the old primary started as a standby without help, so this test shows nothing")
	}
	w.write("b", 1)
	w.AwaitCopies("b")
	if missing := w.Oracle.Missing(w.IDs("b")); len(missing) > 0 {
		t.Errorf("the writes %v are lost", missing)
	}
}

func TestPrepareRefusesByName(t *testing.T) {
	t.Parallel()
	g := create(t, 0, "a", "b", "c")
	a, b := g.Members[0], g.Members[1]
	g.Members[2].Config.DataDir = a.Config.DataDir
	w := g.idle(t)
	prepare := func(member string) error {
		_, err := w.Node(member).Database.Prepare(context.Background())
		return err
	}
	expectError(t, prepare("c"), "the server's command uses")
	if _, err := os.Stat(filepath.Join(a.Config.DataDir, "standby.signal")); err == nil {
		t.Error("Prepare has armed a folder that it refuses")
	}

	version := filepath.Join(b.Config.DataDir, "PG_VERSION")
	right := readFile(t, version)
	for wrong, want := range map[string]string{"14\n": "upgrade it", "99\n": "has data of version 99"} {
		writeFile(t, version, wrong)
		expectError(t, prepare("b"), want)
	}
	w.expectCheck(w.Task("b", standing), fence.CheckFolder, fence.Red, "version")
	w.Must(os.Remove(version))
	expectError(t, prepare("b"), "is no data folder")
	writeFile(t, version, right)

	// This process has the server's user, so the server would take the lock for a live one (rule 26).
	writeFile(t, filepath.Join(a.Config.DataDir, "postmaster.pid"), fmt.Sprintf("%d\n%s\n", os.Getpid(), a.Config.DataDir))
	w.Must(prepare("a"))
	w.Must(w.Node("a").Restart(t.Context()))
	w.Expect("a", false)
	if !w.Node("a").Server.Launch().WasPrimary {
		t.Error("a crash between Prepare and the start has lost WasPrimary")
	}

	twin := *g
	twin.Group = new(*g.Group)
	twin.Members = slices.Clone(g.Members[:1])
	twin.Members[0].Dir = t.TempDir()
	expectError(t, twin.idle(t).Node("a").Server.Start(t.Context()), "already runs a server")
}
