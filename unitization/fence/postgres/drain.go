package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/fence"
)

// drainLimit is how long a fence waits for sessions to end, and for the WAL to reach the disk.
const drainLimit = 2 * time.Second

// The values of notes.Ending.
const (
	flushed = "flushed"
	crashed = "crashed"
)

// drain stops an open server after it has flushed each acknowledged commit (rule 32 of stores). Any session may turn synchronous_commit off.
// Its last commits are then only in memory, and SIGQUIT alone would lose them without a trace in the WAL.
func (d *Driver) drain(ctx context.Context, step fence.Step) error {
	step.Doing("flush", "")
	limited, cancel := context.WithTimeout(ctx, drainLimit)
	defer cancel()
	ending := ""
	err := d.with(limited, self, func(conn *pgx.Conn) error {
		var open bool
		if err := conn.QueryRow(limited, `SELECT NOT pg_is_in_recovery()`).Scan(&open); err != nil || !open {
			return err
		}
		ending = crashed
		if err := d.endSessions(limited, conn); err != nil {
			return err
		}
		// A commit flushes all WAL before it. It waits for that only if its transaction has written a record.
		_, err := conn.Exec(limited, `SET LOCAL synchronous_commit = local; UPDATE pentad.token SET opened = opened
			WHERE token = (SELECT max(token) FROM pentad.token) AND pg_current_wal_flush_lsn() < pg_current_wal_insert_lsn()`)
		if err != nil {
			return err
		}

		ending = flushed
		if step.Planned {
			sendLastWrites(limited, conn)
		}
		return nil
	})
	if err != nil {
		d.site.Log.Warn("can't flush the WAL before the fence, so commits without synchronous_commit may be lost", "error", err)
	}
	step.Doing("stop", "")
	if err := d.stop(ctx, syscall.SIGQUIT); err != nil {
		return err
	}
	d.noteEnding(ending)
	return nil
}

// endSessions makes the server refuse new sessions, and ends all others than conn. A session that waits for a standby acknowledges nothing
// when it gets SIGTERM.
func (d *Driver) endSessions(ctx context.Context, conn *pgx.Conn) error {
	lock, _ := d.data.lockFile()
	if !d.data.usedBy(lock.pid) {
		return errors.New("the server's processes are not visible in /proc")
	}
	// In a smart shutdown, the server works on until its last session ends: https://www.postgresql.org/docs/current/server-shutdown.html.
	if err := system.Kill(lock.pid, syscall.SIGTERM); err != nil {
		return err
	}
	if err := poll(ctx, func() (bool, error) { now, _ := d.data.lockFile(); return now.stopping, nil }); err != nil {
		return err
	}
	// pg_stat_activity lacks the sessions that still log in, and the logger. Some kernels lack this file.
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", lock.pid))
	var sessions, known []int
	err := conn.QueryRow(ctx, `SELECT array_agg(pid) FILTER (WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()), array_agg(pid)
		FROM pg_stat_activity`).Scan(&sessions, &known)
	if err != nil {
		return err
	}
	for child := range strings.FieldsSeq(string(children)) {
		title, _ := os.ReadFile("/proc/" + child + "/cmdline") // the process may have ended
		if pid, err := strconv.Atoi(child); err == nil && !slices.Contains(known, pid) && !strings.HasSuffix(strings.TrimRight(string(title), " \x00"), ": logger") {
			sessions = append(sessions, pid)
		}
	}
	ended := func(pid int) bool { return !d.data.usedBy(pid) }
	sessions = slices.DeleteFunc(sessions, func(pid int) bool {
		return ended(pid) || errors.Is(system.Kill(pid, syscall.SIGTERM), syscall.ESRCH)
	})
	return poll(ctx, func() (bool, error) {
		sessions = slices.DeleteFunc(sessions, ended)
		return len(sessions) == 0, nil
	})
}

// noteEnding records how the member has stopped writing, unless that is known. Without a note, it counts as crashed.
func (d *Driver) noteEnding(ending string) {
	err := d.notes.change(func(n *notes) {
		if n.Ending == "" {
			n.Ending = ending
		}
	})
	if err != nil {
		d.site.Log.Warn("can't record how the primary has ended", "error", err)
	}
}

// commitsUnflushed is an SQL condition: the server, a role or a database turns synchronous_commit off.
const commitsUnflushed = `(current_setting('synchronous_commit') = 'off' OR
	EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) s WHERE s ~* '^synchronous_commit=(off|false|no|0)$'))`
