//go:build e2e

package postgres_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/postgres/local"
)

// archiving returns an asynchronous group with a shared archive.
func archiving(t *testing.T, names ...string) *group {
	t.Parallel()
	return createWith(t, local.Options{Members: names, Archive: true})
}

// fill writes one id into each of some segments.
func (w world) fill(member string, segments int) {
	w.t.Helper()
	for range segments {
		w.write(member, 1)
		w.sql(member, "SELECT pg_switch_wal()")
	}
}

// awaitArchiver waits until a primary has archived all whole segments. It inspects the member meanwhile, as a keeper does.
func (w world) awaitArchiver(member string) {
	w.t.Helper()
	w.Eventually("archive the WAL of "+member, func(ctx context.Context) error {
		w.Node(member).Database.Inspect(ctx, fence.Task{})
		if left, err := filepath.Glob(filepath.Join(w.member(member).Config.DataDir, "pg_wal/archive_status/*.ready")); err != nil || len(left) > 0 {
			return fmt.Errorf("%v wait (%v)", left, err)
		}
		return nil
	})
}

// cutOff fences some standbys after they have all that a has written.
func (w world) cutOff(members ...string) fence.Position {
	w.t.Helper()
	w.fill("a", 1)
	w.awaitArchiver("a")
	w.write("a", 1)
	w.AwaitCopies("a")
	return w.Fence(10, members...)
}

// failOver halts a, opens b, and lets b archive its first segments.
func (w world) failOver() fence.Order {
	w.t.Helper()
	w.halt("a")
	order := w.openAlone("b", 10)
	w.fill("b", 2)
	w.awaitArchiver("b")
	return order
}

func TestAnOldPrimaryIsComparedBeforeItReadsTheArchive(t *testing.T) {
	for name, c := range map[string]struct{ settings, after string }{
		"plain":                     {},
		"checkpoint after the fork": {after: "CHECKPOINT"},
		"lost segment archived":     {after: "SELECT pg_switch_wal()"},
		"archive_mode always":       {settings: "archive_mode = always", after: "SELECT pg_switch_wal()"},
		"delayed replay":            {settings: "recovery_min_apply_delay = 1h"},
	} {
		t.Run(name, func(t *testing.T) {
			w := archiving(t, "a", "b").configure(t, c.settings, "a").start(t)
			w.cutOff("b")
			w.write("a", 3)
			w.sql("a", c.after)
			w.awaitArchiver("a")
			order := w.failOver()
			for range 2 {
				w.Must(w.Node("a").Restart(t.Context()))
				if at := w.Expect("a", false); at.Epoch != 0 {
					t.Fatalf("the old primary has replayed the archive up to %s", at)
				}
			}
			w.Give(order, "a")
			w.expectLoss("a", 3, "")
			w.alter("a", "recovery_min_apply_delay = 0")
			w.AwaitCopies("b")
			if w.did("a", "copy") {
				t.Error("the old primary needed a whole copy")
			}
		})
	}
}

func TestAnOldPrimaryThatHasReadTheArchiveWithoutItsKeeperIsRepaired(t *testing.T) {
	for _, outcome := range []string{"stalls", "fails", "follows"} {
		t.Run("it "+outcome, func(t *testing.T) {
			w := archiving(t, "a", "b").start(t)
			w.sql("a", "CHECKPOINT")
			if outcome == "follows" {
				w.Give(fence.Order{Action: fence.CatchUp, Member: "b", Token: 10, Position: w.Fence(10)})
			} else {
				w.cutOff("b")
				w.write("a", 3)
			}
			if outcome == "fails" {
				w.sql("a", "CHECKPOINT")
			}
			order := w.failOver()
			server := w.startByHand(w.Node("a").Server.Log, w.member("a").Command...)
			switch outcome {
			case "stalls":
				w.await("a", "SELECT count(*) > 0 FROM pg_ls_waldir() WHERE name LIKE '000000030%'")
			case "fails":
				w.Must(server.Stop(t.Context(), syscall.Signal(0))) // only waits
			case "follows":
				w.await("a", "SELECT max(token) = 10 FROM pentad.token")
			}
			w.Must(server.Halt(t.Context()))
			if w.Give(order, "a"); outcome == "follows" {
				w.expectLoss("a", 0, "a later primary")
			} else {
				w.expectLoss("a", 3, "")
			}
			w.AwaitCopies("b")
		})
	}
}

// b and c are fenced. d stays with the old primary, which archives the writes that the store loses.
func TestStandbysKeepNoLostWritesFromTheArchive(t *testing.T) {
	w := archiving(t, "a", "b", "c", "d").start(t)
	position := w.cutOff("b", "c")
	w.fill("a", 2)
	w.awaitArchiver("a")
	w.await("d", fmt.Sprintf("SELECT pg_last_wal_replay_lsn() - '0/0' >= %d", w.Expect("a", true).Index))
	w.Must(w.Node("c").Restart(t.Context()))
	if got := w.Fence(10, "b", "c"); got != position {
		t.Fatalf("the fenced position has moved from %s to %s", position, got)
	}
	w.Give(fence.Order{Action: fence.CatchUp, Member: "b", Token: 10, Position: position}, "b")
	order := w.failOver()
	w.Must(w.Node("d").Restart(t.Context()))
	w.Give(order)
	w.AwaitCopies("b")
	w.expectLoss("a", 2, "")
	w.expectLoss("d", 2, "")
	if losses := w.Node("c").Losses(); len(losses) > 0 {
		t.Errorf("the fenced standby reports %+v", losses)
	}
}

func TestAMemberThatMissedMuchCatchesUpFromTheArchiveAcrossAFork(t *testing.T) {
	w := archiving(t, "a", "b", "c").configure(t, "wal_keep_size = 0").start(t)
	w.cutOff("c")
	w.Fence(10, "b")
	w.fill("a", 3)
	w.awaitArchiver("a")
	w.sql("a", "CHECKPOINT")
	order := w.failOver()
	w.sql("b", "CHECKPOINT")
	w.Give(order)
	w.AwaitCopies("b")
	if losses := w.Node("c").Losses(); len(losses) > 0 || w.did("c", "copy") {
		t.Errorf("the standby needed a copy, or reports %+v", losses)
	}
	// The old primary has recycled its WAL since the fork.
	w.expectLoss("a", 0, "wal_keep_size")
}

func TestAnAbandonedTimelineInTheArchiveIsNeitherFollowedNorReused(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	w.write("a", 1)
	// The trial of a restore leaves such a file, if it archives.
	writeFile(t, filepath.Join(w.Archive, "00000003.history"), readFile(t, filepath.Join(w.member("a").Config.DataDir, "pg_wal/00000002.history")))
	w.Must(w.Node("b").Restart(t.Context()))
	w.Give(standing)
	w.Move(10, "b")
	w.await("b", "SELECT timeline = 4 FROM pentad.token WHERE token = 10")
	w.Must(w.Node("a").Restart(t.Context()))
	w.Give(opened("b", 10))
	w.fill("b", 1)
	w.awaitArchiver("b")
	w.AwaitCopies("b")
}

func TestAnArchiveThatHangsDoesNotStopADisaster(t *testing.T) {
	w := archiving(t, "a", "b").start(t)
	called := filepath.Join(w.member("b").Dir, "called")
	w.AwaitCopies("a")
	w.alter("b", "restore_command = 'touch "+called+"; sleep 600'")
	w.halt("a")
	w.Eventually("the server calls the new command", func(ctx context.Context) error {
		w.Node("b").Database.Inspect(ctx, fence.Task{})
		_, err := os.Stat(called)
		return err
	})
	w.Move(10, "b", "b")
	w.write("b", 1)
	w.expectCheck(w.Task("b", opened("b", 10)), fence.CheckArchive, fence.Yellow, "still searches")
}
