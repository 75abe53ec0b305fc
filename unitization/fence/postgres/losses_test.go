//go:build e2e

package postgres_test

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/unitization/fence/postgres"
)

func TestAPlannedMoveKeepsCommitsWithoutSynchronousCommit(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").configure(t, "wal_writer_delay = 10s\nlogging_collector = on").start(t)
	w.sql("a", "ALTER ROLE app SET synchronous_commit = off")
	stop := w.Load()
	w.AwaitWrites("a")
	position := w.Fence(10)
	stop()
	w.Finish(10, "b", position)
	if missing := w.Oracle.Missing(w.IDs("b")); len(missing) > 0 {
		t.Errorf("the acknowledged writes %v are lost", missing)
	}
	w.expectLoss("a", 0, "")

	// After a crash, no log shows such commits.
	w.halt("b")
	w.Move(20, "a", "a")
	w.Give(opened("a", 20))
	w.expectLoss("b", 0, "synchronous_commit is off")
}

func TestTheLossAfterARebootWithoutFsyncIsUnknown(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	w.halt("a")
	w.Must(w.Node("a").Database.(*postgres.Driver).NoteAnotherBoot())
	w.Move(10, "b", "b")
	w.Give(opened("b", 10))
	w.expectLoss("a", 0, "fsync is off")
}

func TestLostHalvesOfTwoPhaseCommitsAreCounted(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b").start(t)
	prepare := func(name string) string {
		return "BEGIN; CREATE TABLE " + name + " (); PREPARE TRANSACTION '" + name + "'"
	}
	w.sql("a", prepare("revived"), prepare("kept"))
	w.cutOff("b")
	w.sql("a", prepare("lost"), "ROLLBACK PREPARED 'revived'", prepare("harmless"), "ROLLBACK PREPARED 'harmless'")
	w.Give(w.failOver())
	w.expectLoss("a", 2, "")
	w.sql("b", "COMMIT PREPARED 'kept'")
}

func TestTheLossOfAFormerPrimaryWithOtherDataIsUnknown(t *testing.T) {
	for _, reason := range []string{"emptied", "older copy"} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			w := create(t, 0, "a", "b").start(t)
			data, snapshot := w.member("a").Config.DataDir, filepath.Join(t.TempDir(), "snapshot")
			w.Must(os.Mkdir(snapshot, 0o700))
			if reason == "older copy" {
				w.Must(w.Node("a").Server.Stop(t.Context(), syscall.SIGINT))
				w.Must(os.CopyFS(snapshot, os.DirFS(data)))
				w.restartCleanly("a", standing)
			}
			w.cutOff("b")
			w.write("a", 2)
			order := w.failOver()
			w.Must(os.RemoveAll(data))
			w.Must(os.Rename(snapshot, data))
			w.Give(order, "a")
			w.expectLoss("a", 0, reason)
			w.AwaitCopies("b")
		})
	}
}

func TestAReturningMemberServesNoReadsUntilItFollows(t *testing.T) {
	t.Parallel()
	w := create(t, 0, "a", "b", "c").start(t)
	read := func(dsn string) error {
		conn, err := pgx.Connect(t.Context(), dsn)
		if err == nil {
			defer conn.Close(context.Background())
			_, err = conn.Exec(t.Context(), "TABLE writes")
		}
		return err
	}
	w.cutOff("b")
	w.sql("a", "CREATE TABLE lost ()")
	w.await("c", "SELECT to_regclass('lost') IS NOT NULL")
	order := w.failOver()
	for _, name := range []string{"c", "a"} {
		address := w.member(name).Address
		w.Must(w.Node(name).Restart(t.Context()))
		w.Expect(name, false)
		expectError(t, read(w.DSN(address)), "serializable")
		both := w.DSN(address, w.member("b").Address) + "&target_session_attrs=read-write"
		w.Must(read(both))
		w.run("TABLE writes", "psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--dbname", both)
		w.Give(order, name)
		w.Must(read(w.DSN(address)))
		w.expectLoss(name, 1, "")
	}
	w.Fence(20)
	w.Must(read(w.DSN(w.member("b").Address)))
}
