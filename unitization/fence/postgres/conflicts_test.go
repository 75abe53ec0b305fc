//go:build e2e

package postgres_test

import (
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestNothingAtAStandbyHoldsUpASwitchover(t *testing.T) {
	for name, c := range map[string]struct{ standby, primary, finding string }{
		"lock":       {"BEGIN; TABLE report", "ALTER TABLE report ADD more int", "replay waits"},
		"snapshot":   {"BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE report", "DELETE FROM report", "replay waits"},
		"buffer pin": {"BEGIN; DECLARE c CURSOR FOR TABLE report; FETCH c", "BEGIN; INSERT INTO report VALUES (0); ROLLBACK", "replay waits"},
		"pause":      {"SELECT pg_wal_replay_pause()", "", "paused"},
		"delay":      {"ALTER SYSTEM SET recovery_min_apply_delay = '1h'", "", "recovery_min_apply_delay"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := create(t, 0, "a", "b").configure(t, "max_standby_streaming_delay = 10min\nmax_standby_archive_delay = 10min").start(t)
			w.sql("a", "CREATE TABLE report AS SELECT generate_series(1, 10)")
			w.await("b", "SELECT to_regclass('report') IS NOT NULL")
			w.expectCheck(w.Task("b", standing), fence.CheckConflicts, fence.Green)
			bystander := w.admin("b")
			_, err := w.admin("b").Exec(t.Context(), c.standby)
			w.Must(err)
			w.alter("b")
			w.sql("a", c.primary, "VACUUM FREEZE report")
			w.expectCheck(w.Task("b", standing), fence.CheckConflicts, fence.Red, c.finding)
			w.write("a", 2)
			w.Move(10, "b")
			w.write("b", 1)
			if missing := w.Oracle.Missing(w.IDs("b")); len(missing) > 0 {
				t.Errorf("the writes %v are lost", missing)
			}
			if err := bystander.Ping(t.Context()); err != nil && name != "pause" {
				t.Errorf("a session that held up nothing was ended: %v", err)
			}
		})
	}
}
