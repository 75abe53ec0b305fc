package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/fence"
)

// replay describes what holds up the startup process of a standby. It is the result of replaySQL.
type replay struct {
	Paused bool
	// Event is the wait event of the startup process.
	Event string
	// Blockers are the sessions that it waits for.
	Blockers []int
}

// replaySQL is an SQL expression. PostgreSQL names the blockers only for a lock. For the other conflicts, each session that could be one
// counts: https://www.postgresql.org/docs/current/hot-standby.html#HOT-STANDBY-CONFLICT. pg_blocking_pids returns nothing for the startup process.
const replaySQL = `(SELECT json_build_object('Paused', CASE WHEN pg_is_in_recovery() THEN pg_is_wal_replay_paused() END, 'Event', s.wait_event,
	'Blockers', ARRAY(SELECT a.pid FROM pg_stat_activity a WHERE a.backend_type = 'client backend' AND a.usename <> current_user AND CASE
		WHEN s.wait_event_type = 'Lock' THEN a.pid IN (SELECT held.pid FROM pg_locks held JOIN pg_locks wanted USING (database, relation)
			WHERE held.granted AND NOT wanted.granted AND wanted.pid = s.pid)
		WHEN s.wait_event = 'RecoveryConflictSnapshot' THEN a.backend_xmin IS NOT NULL
		WHEN s.wait_event IN ('BufferPin', 'BufferCleanup', 'RecoveryConflictTablespace') THEN a.xact_start IS NOT NULL END))
	FROM pg_stat_activity s WHERE s.backend_type = 'startup')`

// unblock removes what holds up replay, if the member doesn't have the step's token yet (rule 34 of stores). So it leaves a standby alone
// between switchovers.
func (d *Driver) unblock(ctx context.Context, step fence.Step) error {
	var behind bool
	var r replay
	err := d.ask(ctx, fmt.Sprintf(`SELECT (SELECT coalesce(max(token), 0) FROM pentad.token) < %d, coalesce(%s, '{}')`, step.Order.Token, replaySQL), &behind, &r)
	switch {
	case err != nil || !behind:
		return err
	case r.Paused:
		// A restart needs no grant, and also ends a pause for limits that are too low. pg_wal_replay_resume would end the server then.
		d.site.Log.Warn("replay is paused, so the driver restarts the standby")
		step.Doing("resume replay", "")
		if err := d.stop(ctx, syscall.SIGINT); err != nil {
			return err
		}
		return d.shut(ctx, step)
	case r.Event == "RecoveryApplyDelay":
		d.site.Log.Warn("the driver suspends recovery_min_apply_delay until the switchover has ended")
		if err := d.override(noDelay); err != nil {
			return err
		}
		return d.reload(ctx, "recovery_min_apply_delay", hasValue("recovery_min_apply_delay", "0"))
	}
	// A lower max_standby_streaming_delay would not help: the startup process doesn't reload its settings while it waits for a session.
	for _, pid := range r.Blockers {
		// SIGTERM is what pg_terminate_backend sends. It needs no grant, and also ends a superuser's session.
		if d.data.usedBy(pid) && system.Kill(pid, syscall.SIGTERM) == nil {
			d.site.Log.Warn("the driver has ended a session that held up replay", "pid", pid, "wait", r.Event)
		}
	}
	return nil
}

// awaitToken waits until a follower has replayed the token of an open primary, and removes what holds that up. A member that can't cross to the
// new timeline acknowledges no commit. It stops waiting when replay makes no progress: the primary may not have opened.
func (d *Driver) awaitToken(ctx context.Context, step fence.Step) error {
	var last fence.Position
	moved := time.Now()
	return poll(ctx, func() (bool, error) {
		_, at, err := d.Status(ctx)
		if err != nil || at.Epoch >= step.Order.Token {
			return true, err
		}
		if at != last {
			last, moved = at, time.Now()
			step.Doing("replay", "at "+lsn(at.Index).String())
		}
		return time.Since(moved) > streamLimit, d.unblock(ctx, step)
	})
}

// awaitPosition waits until a member that streams has replayed the order's position.
func (d *Driver) awaitPosition(ctx context.Context, step fence.Step, source fence.Member) error {
	want := step.Order.Position
	err := poll(ctx, func() (bool, error) {
		_, at, err := d.Status(ctx)
		if err != nil || at.Compare(want) >= 0 {
			return true, err
		}
		step.Doing("catch up", size(want.Index-min(at.Index, want.Index))+" left from "+source.Name)
		return false, d.unblock(ctx, step)
	})
	if err != nil {
		return fmt.Errorf("catch up from %s to position %s: %w", source.Name, want, err)
	}
	return nil
}

func checkConflicts(f facts) fence.Check {
	var v verdict
	if f.Replay.Paused {
		v.red("the replay of WAL is paused, and a switchover would restart the standby", "run SELECT pg_wal_replay_resume() at this member; "+
			"if its log names insufficient parameter settings, raise them and restart it instead")
	}
	if delay := f.Settings["recovery_min_apply_delay"]; delay != "0" {
		v.red("recovery_min_apply_delay is "+delay+" ms, and a switchover would first replay all delayed WAL", "remove the delay, or take this standby out of the Store")
	}
	if blockers := f.Replay.Blockers; len(blockers) > 0 {
		var pids []string
		for _, pid := range blockers[:min(len(blockers), 5)] {
			pids = append(pids, strconv.Itoa(pid))
		}
		v.red(fmt.Sprintf("replay waits (%s) for %d sessions, which a switchover would end: process %s", f.Replay.Event, len(blockers), strings.Join(pids, ", ")),
			"wait for their queries, or end them with pg_terminate_backend; max_standby_streaming_delay limits such waits")
	}
	return v.check(fence.CheckConflicts, "nothing holds up the replay of WAL")
}
