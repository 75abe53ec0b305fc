//go:build e2e

package postgres_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pentad.dev/pentad/unitization/fence"
)

func TestInspectNamesEachProblem(t *testing.T) {
	t.Parallel()
	g := create(t, 1, "a", "b", "c")
	g.Members[0].Command = append(g.Members[0].Command, "-c", "wal_level=logical")
	w := g.start(t)
	a, b, c := w.Task("a", standing), w.Task("b", standing), w.Task("c", standing)
	w.write("a", 1)
	w.AwaitCopies("a")
	instances, lineages := map[string]bool{}, map[string]bool{}
	for _, task := range []fence.Task{a, b, c} {
		w.Eventually("all checks at "+task.Self+" are green", func(ctx context.Context) error {
			evidence := w.Node(task.Self).Database.Inspect(ctx, task)
			instances[evidence.Instance], lineages[evidence.Version+" "+evidence.Lineage] = true, true
			for _, check := range evidence.Checks {
				if check.Light != fence.Green && check.Name != fence.CheckDisk { // the disk is the machine's
					return fmt.Errorf("%+v", check)
				}
			}
			return nil
		})
	}
	if len(instances) != 3 || len(lineages) != 1 {
		t.Errorf("the instances are %v and the lineages %v, want 3 and 1", instances, lineages)
	}
	if checks := w.Node("b").Database.Inspect(t.Context(), fence.Task{}).Checks; len(checks) < 5 {
		t.Errorf("without a Task, the checks are %+v", checks)
	}

	t.Log("the Store and the server disagree")
	other := a
	other.Acknowledgements = 0
	w.expectCheck(other, fence.CheckReplication, fence.Red, "the Store is Asynchronous")
	other.Acknowledgements = 2
	w.expectCheck(other, fence.CheckReplication, fence.Red, "the Store is Synchronous", "ANY 2")
	w.alter("a", "synchronous_standby_names = ''")
	w.expectCheck(a, fence.CheckReplication, fence.Red, "commits wait for 0 standbys")
	w.alter("b", "synchronous_commit = local", "wal_keep_size = 0")
	w.expectCheck(b, fence.CheckReplication, fence.Red, "synchronous_commit is local")
	w.expectCheck(b, fence.CheckSettings, fence.Yellow, "wal_keep_size is 0")

	t.Log("sessions and slots")
	w.sql("a", "SELECT pg_create_logical_replication_slot('search', 'pgoutput')", "SELECT pg_create_physical_replication_slot('old', true)",
		"BEGIN; CREATE TABLE t (); PREPARE TRANSACTION 'p'")
	w.expectCheck(a, "slots", fence.Yellow, "logical slots search", "unused slots old")
	w.expectCheck(a, fence.CheckSessions, fence.Yellow, "1 prepared")
	w.sql("a", "ROLLBACK PREPARED 'p'")
	_, err := w.admin("a").Exec(t.Context(), "BEGIN")
	w.Must(err)
	w.expectCheck(a, fence.CheckSessions, fence.Green, "1 sessions, 1 of them")

	t.Log("a standby that is behind")
	w.sql("b", "SELECT pg_wal_replay_pause()")
	w.await("b", "SELECT pg_get_wal_replay_pause_state() = 'paused'")
	w.write("a", 1)
	w.expectCheck(b, fence.CheckConflicts, fence.Red, "paused")
	if evidence := w.Node("b").Database.Inspect(t.Context(), b); evidence.Lag <= 0 || evidence.LagBytes == 0 {
		t.Errorf("the lag is %s and %d bytes, want more", evidence.Lag, evidence.LagBytes)
	}
	w.sql("b", "SELECT pg_wal_replay_resume()")

	t.Log("a standby that follows somebody else")
	w.Must(w.Do("c", fence.Order{Action: fence.Promote, Member: "b"}))
	w.expectCheck(c, fence.CheckRole, fence.Red, "streams from "+w.member("b").Address)
	w.Give(standing, "c")
	w.expectCheck(c, fence.CheckRole, fence.Green, "streams from a")

	t.Log("missing privileges: the remedy must bring them back")
	w.sql("a", "REVOKE pg_checkpoint, pg_monitor FROM pentad", "REVOKE EXECUTE ON FUNCTION pg_promote FROM pentad", "REVOKE INSERT ON pentad.token FROM pentad",
		"REVOKE ALTER SYSTEM ON PARAMETER primary_conninfo FROM pentad", "ALTER ROLE pentad NOREPLICATION")
	w.expectCheck(a, fence.CheckPrivileges, fence.Red, "pg_checkpoint", "pg_monitor", "pg_promote", "INSERT ON pentad.token", "primary_conninfo", "REPLICATION")
	for _, check := range w.Node("a").Database.Inspect(t.Context(), a).Checks {
		if check.Name == fence.CheckPrivileges {
			w.sql("a", strings.TrimPrefix(check.Remedy, "run at the primary: "))
		}
	}
	w.expectCheck(a, fence.CheckPrivileges, fence.Green)

	t.Log("a member that refuses replication, and a primary that is gone")
	writeFile(t, filepath.Join(w.member("b").Config.DataDir, "pg_hba.conf"), "host all all 127.0.0.1/32 scram-sha-256\n")
	w.sql("b", "SELECT pg_reload_conf()")
	w.Must(w.Node("c").Restart(t.Context()))
	w.expectCheck(c, "members", fence.Red, "b refuses", "pg_hba.conf")
	w.Must(w.Node("a").Server.Halt(t.Context()))
	w.expectCheck(a, fence.CheckServer, fence.Red, "doesn't run")
	w.expectCheck(c, fence.CheckLag, fence.Yellow, "unknown")
	w.expectCheck(c, fence.CheckRole, fence.Yellow, "doesn't answer")
}

func TestInspectNoticesProcessesThatHang(t *testing.T) {
	t.Parallel()
	w := create(t, 1, "a", "b").start(t)
	a := w.Task("a", standing)
	w.write("a", 1)
	freeze := func(member, query string) (thaw func()) {
		var pid int
		w.Must(w.admin(member).QueryRow(t.Context(), query).Scan(&pid))
		w.Must(syscall.Kill(pid, syscall.SIGSTOP))
		thaw = func() { _ = syscall.Kill(pid, syscall.SIGCONT) }
		t.Cleanup(thaw)
		return thaw
	}

	thaw := freeze("b", "SELECT pid FROM pg_stat_wal_receiver")
	w.sql("a", "SET synchronous_commit = local", "CREATE TABLE t ()")
	w.expectCheck(a, fence.CheckCommits, fence.Yellow, "commits hang")
	thaw()

	thaw = freeze("a", `SELECT split_part(pg_read_file('postmaster.pid'), E'\n', 1)::int`)
	w.expectCheck(a, fence.CheckConnections, fence.Red, "doesn't answer new connections")
	thaw()
	w.expectCheck(a, fence.CheckConnections, fence.Green)
}
