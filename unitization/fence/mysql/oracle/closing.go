package oracle

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// spareConnections is how many connections the other members may need at once.
const spareConnections = 8

// kill ends the chosen sessions, except the step's own, and returns them. KILL closes a session's socket before it returns.
func (r *run) kill(ctx context.Context, chosen func(row) bool) ([]row, error) {
	all, err := r.db.Rows(ctx, "SHOW PROCESSLIST")
	all = slices.DeleteFunc(all, func(p row) bool { return p["Id"] == r.id || !chosen(p) })
	for _, p := range all {
		if err := r.db.Exec(ctx, "KILL ?", number(p["Id"])); err != nil && !family.IsError(err, errNoSuchThread) {
			return nil, err
		}
	}
	return all, err
}

func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64)
	return n
}

// isClient reports whether a row of the process list is an application, an administrator or a running event.
func (d *Driver) isClient(p row) bool {
	return !slices.Contains([]string{d.config.User, "system user", "unauthenticated user"}, p["User"]) && p["Command"] != "Daemon" && !isReplica(p)
}

func isReplica(p row) bool { return strings.HasPrefix(p["Command"], "Binlog Dump") }

// endEarlierSteps ends statements that have outlived their step (STORE-24). It waits for those that change a setting. A write of the token
// may wait for a replica in spite of KILL, but opens nothing.
func (r *run) endEarlierSteps(ctx context.Context) error {
	return until(ctx, func() (bool, error) {
		left, err := r.kill(ctx, func(p row) bool { return p["User"] == r.config.User && p["db"] == stepSchema })
		return !slices.ContainsFunc(left, func(p row) bool {
			return !strings.Contains(p["Info"], "pentad.token") && !strings.HasPrefix(p["Info"], "STOP")
		}), err
	})
}

// hide turns all accounts without CONNECTION_ADMIN away, or admits them again.
func (r *run) hide(ctx context.Context, hidden bool) error {
	return r.db.Exec(ctx, "SET GLOBAL offline_mode = ?", hidden)
}

// shut closes the member. One that was closed already keeps its readers, unless they leave no connections for the other members.
func (r *run) shut(ctx context.Context) error { return r.orHalt(ctx, r.close) }

func (r *run) close(ctx context.Context) error {
	var closed, hidden, crowded bool
	err := r.db.QueryRowContext(ctx, `SELECT @@super_read_only, @@offline_mode, variable_value + ? > @@max_connections
			FROM performance_schema.global_status WHERE variable_name = 'Threads_connected'`, spareConnections).Scan(&closed, &hidden, &crowded)
	if err != nil || closed && (!crowded || r.Action() == fence.Follow) {
		return err
	}
	r.Doing("close", "")
	r.crowded.Store(crowded)
	if err := r.hide(ctx, true); err != nil || closed {
		return err
	}
	if err := r.refuseWrites(ctx); err != nil {
		return err
	}
	ids, err := preparedIDs(ctx, r.db)
	return r.hide(ctx, hidden || crowded || err != nil || len(ids) > 0 || r.Action() == fence.Follow)
}

// PrepareStop implements fence.Stopper. In a clean stop, MySQL acknowledges the commits that wait for a replica. So only a closed server gets one.
func (d *Driver) PrepareStop(ctx context.Context) syscall.Signal {
	if d.startedClosed.Load() {
		return shutdown
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if err := d.step(ctx, fence.Step{}, (*run).enter, (*run).close); err != nil {
		d.site.Log.Warn("halting the server, because the driver can't close it for a clean stop", "error", err)
		return halt
	}
	return shutdown
}

// refuseWrites sets super_read_only. That holds new writes back, and waits for running ones. A commit that waits for a replica ignores KILL,
// and ends only when semi-sync is turned off. Its client must be disconnected by then, or it would get an acknowledgement.
func (r *run) refuseWrites(ctx context.Context) error {
	second, err := r.local(ctx, stepSchema)
	if err != nil {
		return err
	}
	defer second.Close()
	const request = "SET GLOBAL super_read_only = 1"
	ended, stop := background(ctx, func(ctx context.Context) error { return second.Exec(ctx, request) })
	defer stop()
	err = until(ctx, func() (bool, error) {
		if done, err := ended(); done {
			return true, err
		}
		all, err := r.db.Rows(ctx, "SHOW PROCESSLIST")
		return slices.ContainsFunc(all, func(p row) bool { return p["Info"] == request && waitsForLock(p) }), err
	})
	if err == nil {
		_, err = r.kill(ctx, r.isClient)
	}
	if done, _ := ended(); err == nil && !done {
		err = r.stopWaiting(ctx)
	}
	if err != nil {
		return err
	}
	return until(ctx, ended)
}

// stopWaiting turns the primary's half of semi-sync off. The server takes a second for that while a replica is connected and silent.
func (r *run) stopWaiting(ctx context.Context) error {
	var waits bool
	if err := r.db.QueryRowContext(ctx, "SELECT @@rpl_semi_sync_source_enabled").Scan(&waits); err != nil || !waits {
		return err
	}
	if _, err := r.kill(ctx, func(p row) bool { return isReplica(p) && p["User"] == r.config.User }); err != nil {
		return err
	}
	return r.db.Exec(ctx, stopWaiting)
}

func waitsForLock(p row) bool {
	return strings.HasPrefix(p["State"], "Waiting for") && strings.HasSuffix(p["State"], " lock") || p["State"] == "Waiting for table flush"
}

// background runs do in a goroutine. ended returns its result once it has one, and stop cancels it and waits.
func background(ctx context.Context, do func(context.Context) error) (ended func() (bool, error), stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		err = do(ctx)
	}()
	ended = func() (bool, error) {
		select {
		case <-done:
			return true, err
		default:
			return false, nil
		}
	}
	return ended, func() { cancel(); <-done }
}
