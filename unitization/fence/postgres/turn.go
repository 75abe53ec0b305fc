package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

const (
	// copyLock is the key of the advisory lock that a member holds at its source during a copy. It is "pent" in ASCII.
	copyLock = 0x70656e74
	// The holder sends a heartbeat each turnBeat. After turnLease without one, the source ends its session.
	turnBeat  = time.Second
	turnLease = 15 * time.Second
)

// awaitTurn waits until no other member copies from a source, and keeps the others waiting until release is called.
//
// The lock only spares the source's disk and network. So the target of a switchover doesn't wait, a copy goes on if it loses the lock, and a
// lock of another role counts for nothing.
func (d *Driver) awaitTurn(ctx context.Context, step fence.Step, from fence.Member) (release func(), err error) {
	conn, err := d.connect(ctx, from)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; backoff.Sleep(ctx, turnBeat) {
		busy, err := tryTurn(ctx, conn)
		if err != nil {
			hangUp(conn)
			return nil, fmt.Errorf("wait for the copies of other members: %w", err)
		} else if !busy || step.Action() == fence.CatchUp {
			break
		}
		// A new detail counts as progress. If the other copy makes none, its own keeper ends it.
		step.Doing("wait to copy", fmt.Sprintf("another member copies from %s; waited %s", from.Name, time.Since(began).Truncate(5*time.Second)))
	}
	var heartbeat background
	heartbeat.start(ctx, func(ctx context.Context) {
		defer hangUp(conn)
		for err := error(nil); err == nil; _, err = tryTurn(ctx, conn) {
			backoff.Sleep(ctx, turnBeat)
		}
	})
	return heartbeat.stop, nil
}

// tryTurn takes or keeps the lock. It reports whether the member must wait, because neither it nor another role has the lock.
func tryTurn(ctx context.Context, conn *pgx.Conn) (busy bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, turnLease)
	defer cancel()
	err = conn.QueryRow(ctx, fmt.Sprintf(`SELECT set_config('idle_session_timeout', '%d', false), CASE WHEN pg_try_advisory_lock(%d) THEN false ELSE NOT EXISTS (
		SELECT FROM pg_locks JOIN pg_database d ON d.oid = database LEFT JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory' AND granted
		AND (classid, objid, objsubid) = (0, %[2]d, 1) AND d.datname = current_database() AND (pid IS NULL OR usename <> current_user)) END`,
		turnLease.Milliseconds(), copyLock)).Scan(nil, &busy)
	return busy, err
}
