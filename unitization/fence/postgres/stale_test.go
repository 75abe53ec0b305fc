//go:build e2e

package postgres_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/postgres/local"
)

// olderCopy returns a base backup with its WAL. Without its label, it looks like a snapshot of the disk.
func (w world) olderCopy(member string, label bool) string {
	w.t.Helper()
	dir := w.backUp(member, "--wal-method=fetch")
	if !label {
		w.Must(os.Remove(filepath.Join(dir, "backup_label")))
	}
	return dir
}

// refill replaces a member's data directory, and starts it.
func (w world) refill(member, from string) {
	w.t.Helper()
	w.halt(member)
	data := w.member(member).Config.DataDir
	w.Must(os.RemoveAll(data))
	w.Must(os.Rename(from, data))
	w.Must(w.Node(member).Restart(w.t.Context()))
}

// expectRefusal tries an order once. An Open that isn't refused may wait for ever for a standby.
func (w world) expectRefusal(member string, order fence.Order, words string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	expectError(w.t, w.Try(ctx, member, order, nil), words)
}

func TestAPrimaryWithAnOlderCopyStaysClosedAndASwitchoverKeepsAllWrites(t *testing.T) {
	for kind, alone := range map[string]string{"backup": "a backup has", "snapshot": "has written up to", "earlier timeline": "on timeline", "no note": ""} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			w := create(t, 1, "b", "a").start(t)
			w.Move(10, "a")
			order, older := opened("a", 10), w.olderCopy("a", kind == "backup")
			if kind == "earlier timeline" {
				w.restartCleanly("a", order)
			}
			w.write("a", 3)
			w.AwaitCopies("a")
			if kind == "snapshot" {
				// After a switch, the flushed WAL ends with a page.
				w.sql("a", "SELECT pg_switch_wal()")
				w.await("a", "SELECT bool_and(replay_lsn = pg_current_wal_flush_lsn()) FROM pg_stat_replication")
				w.Node("a").Database.Inspect(t.Context(), fence.Task{})
			}
			w.refill("a", older)
			w.expectRefusal("a", order, "b has the most")
			w.Fence(15)
			w.expectRefusal("b", order, "keep this member's data")
			abort := fence.Order{Action: fence.Unfence, Member: "a", Token: 16}
			w.expectRefusal("a", abort, "b has the most")
			if alone != "" {
				w.halt("b")
				w.expectRefusal("a", order, alone)
				w.expectRefusal("a", abort, alone)
			}
			w.Expect("a", false)
			w.Move(20, "b")
			w.AwaitCopies("b")
			if missing := w.Oracle.Missing(w.IDs("b")); len(missing) > 0 {
				t.Errorf("the acknowledged writes %v are lost", missing)
			}
			w.Move(30, "a")
		})
	}
}

func TestAPrimaryOpensAloneAfterARestartOrAsTheTargetOfADisaster(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	older := w.olderCopy("a", true)
	w.halt("b")
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGQUIT} {
		w.write("a", 1)
		w.Node("a").Database.Inspect(t.Context(), fence.Task{})
		w.Must(w.Node("a").Server.Stop(t.Context(), signal))
		w.Must(w.Node("a").Restart(t.Context()))
		w.Must(w.Try(t.Context(), "a", standing, nil))
	}
	w.refill("a", older)
	w.Move(10, "a", "a")
	w.restartCleanly("a", opened("a", 10))
}

// The test follows docs/guides/connect/stores/postgres-backups.md.
func TestAPromotedMemberOpensUnderALaterTokenWithoutAskingTheOthers(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.halt("a")
	w.Fence(10, "b")
	w.Give(fence.Order{Action: fence.Promote, Member: "b", Token: 11, Step: 2}, "b")
	w.Give(opened("b", 12), "b")
	if parts := w.Node("b").Parts(); slices.ContainsFunc(parts, func(p fence.Part) bool { return p.Action == fence.Open && p.Name == "compare" }) {
		t.Errorf("Open has waited for the lost primary: %v", parts)
	}
}

func TestAStoreGoesBackInTimeOnPurpose(t *testing.T) {
	t.Parallel()
	w := createWith(t, local.Options{Members: []string{"b", "a"}, Acknowledgements: 1, Archive: true}).start(t)
	w.Move(10, "a")
	order, backup := opened("a", 10), w.backUp("a")
	restored := w.expectRestore(backup, "a")
	want := w.IDs("a")
	w.Must(restored.Stop(t.Context(), syscall.SIGINT))
	w.Must(os.RemoveAll(w.member("b").Config.DataDir))
	w.refill("a", backup)
	accept := filepath.Join(w.member("a").Dir, "driver", "accept-older-data")
	w.expectRefusal("a", order, accept)
	writeFile(t, accept, "")
	w.Give(order)
	if _, err := os.Stat(accept); err == nil {
		t.Error("the file would accept the next older copy too")
	}
	w.Move(20, "b")
	if got := w.IDs("b"); !slices.Equal(got, want) {
		t.Errorf("the store has the ids %v, want %v", got, want)
	}
}

func TestAFenceEndsAWALReceiverThatStays(t *testing.T) {
	t.Run("it idles beyond the fork", func(t *testing.T) {
		t.Parallel()
		w := create(t, 0, "a", "b").start(t)
		older := w.olderCopy("a", true)
		w.write("a", 3)
		w.AwaitCopies("a")
		w.refill("a", older)
		w.openAlone("a", 10)
		w.await("b", "SELECT count(*) > 0 FROM pg_ls_waldir() WHERE name = '00000003.history'")
		w.Fence(20, "b")
		w.await("b", "SELECT count(*) = 0 FROM pg_stat_wal_receiver")
	})
	t.Run("it hangs", func(t *testing.T) {
		t.Parallel()
		w := create(t, 0, "a", "b").start(t)
		w.write("a", 1)
		w.AwaitCopies("a")
		var receiver int
		w.Must(w.admin("b").QueryRow(t.Context(), "SELECT pid FROM pg_stat_wal_receiver").Scan(&receiver))
		w.Must(syscall.Kill(receiver, syscall.SIGSTOP))
		w.Move(10, "b")
		w.expectLoss("a", 0, "")
	})
}

func TestAStandbyWithAnOlderCopyIsRedUntilItHasCaughtUp(t *testing.T) {
	t.Parallel()
	w := create(t, 1, "a", "b").start(t)
	b := w.Task("b", standing)
	for _, label := range []bool{true, false} {
		older := w.olderCopy("a", label)
		w.write("a", 3)
		if w.AwaitCopies("a"); !label {
			w.expectCheck(b, fence.CheckReplication, fence.Green)
		}
		w.halt("a")
		writeFile(t, filepath.Join(older, "postgresql.conf"), readFile(t, filepath.Join(w.member("b").Config.DataDir, "postgresql.conf")))
		w.refill("b", older)
		w.expectCheck(b, fence.CheckReplication, fence.Red, "a Disaster may lose")
		w.Must(w.Node("a").Restart(t.Context()))
		w.Give(standing)
		w.expectCheck(b, fence.CheckReplication, fence.Green)
	}
}
