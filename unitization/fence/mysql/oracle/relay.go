package oracle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	// stopWaiting turns the primary's half of semi-sync off. With it, a replica would wait for a replica of its own.
	stopWaiting = "SET GLOBAL rpl_semi_sync_source_enabled = 0"
	// readWrite removes a default that stops the writes of applications, and of an applier that starts.
	readWrite = "SET GLOBAL transaction_read_only = 0"
	// stallLimit is how long the applier may stand still in a switchover before the driver ends the sessions whose locks may hold it up.
	stallLimit = time.Second
)

// stop runs a form of STOP REPLICA. The server refuses that during LOCK INSTANCE FOR BACKUP, so stop then ends the clients' sessions.
func (r *run) stop(ctx context.Context, threads string) error {
	var refusal error
	err := r.orHalt(ctx, func(ctx context.Context) error {
		return until(ctx, func() (bool, error) {
			if err := r.db.Exec(ctx, "STOP REPLICA "+threads); !family.IsError(err, errBackupLock) {
				refusal = err
				return true, ctx.Err()
			}
			_, err := r.kill(ctx, r.isClient)
			return false, err
		})
	})
	if err == nil && !errors.Is(refusal, context.DeadlineExceeded) {
		return refusal
	}
	return err
}

// stopDrained stops the applier after drain. If the relay log ends inside a transaction, STOP REPLICA waits a minute for the rest. KILL rolls
// that transaction back at once, but logs an error, so it is used only if the applier is not known to be at the end.
func (r *run) stopDrained(ctx context.Context) error {
	err := r.orHalt(ctx, func(ctx context.Context) error {
		return until(ctx, func() (bool, error) {
			l, _, err := links(ctx, r.db)
			if err != nil || !l.applies() || l["Relay_Source_Log_File"] == l["Source_Log_File"] && l["Exec_Source_Log_Pos"] == l["Read_Source_Log_Pos"] {
				return true, err
			}
			_, err = r.kill(ctx, func(p row) bool {
				return p["User"] == "system user" && strings.Contains(p["State"], "has read all relay log")
			})
			return false, err
		})
	})
	if err != nil {
		return err
	}
	return r.stop(ctx, "")
}

// drain disconnects the member from its source, and applies the relay log, whose transactions semi-sync has acknowledged.
func (r *run) drain(ctx context.Context) error {
	l, named, err := links(ctx, r.db)
	if err != nil {
		return err
	}
	if len(named) > 0 {
		if err := r.stop(ctx, ""); err != nil {
			return err
		}
	}
	if l == nil {
		return nil
	}
	r.Doing("apply", "")
	if l.delayed() {
		if err := r.endDelay(ctx); err != nil {
			return err
		}
	}
	if err := r.stop(ctx, "IO_THREAD"); err != nil {
		return err
	}
	own, _, err := r.vet(ctx, nil) // a start of the applier clears its last error
	if err != nil || own.executed.covers(own.retrieved) {
		return err
	}
	if err := r.db.Script(ctx, stopWaiting, readWrite, "START REPLICA SQL_THREAD FOR CHANNEL ''"); err != nil {
		return err
	}
	return r.await(ctx, "apply", own.retrieved)
}

// endDelay removes SOURCE_DELAY if the receiver runs. With both threads stopped, the statement would delete the relay log.
func (r *run) endDelay(ctx context.Context) error {
	if err := r.stop(ctx, "SQL_THREAD"); err != nil {
		return err
	}
	if l, _, err := links(ctx, r.db); err != nil || !l.receives() {
		return err
	}
	return r.db.Exec(ctx, "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0 FOR CHANNEL ''")
}

// await returns when the member has applied a set.
func (r *run) await(ctx context.Context, part string, goal set) error {
	var before uint64
	moved := time.Now()
	return until(ctx, func() (bool, error) {
		own, err := look(ctx, r.db)
		left, l := goal.minus(own.executed), own.link
		switch {
		case err != nil || len(left) == 0:
			return true, err
		case !l.applies():
			return true, fmt.Errorf("%d transactions can't be applied, and the driver skips none: %s: %w",
				left.count(), family.KeepRelayLog, cmp.Or(l.failure("SQL"), errStopped))
		case !own.retrieved.covers(left) && (!l.receives() || l.failure("IO") != nil):
			return true, cmp.Or(l.failure("IO"), errStopped)
		case left.count() != before:
			before, moved = left.count(), time.Now()
			r.Doing(part, fmt.Sprintf("%d transactions left", before))
		case l["SQL_Remaining_Delay"] != "":
			r.Doing(part, fmt.Sprintf("%d transactions left, SOURCE_DELAY holds the next one for %s s", before, l["SQL_Remaining_Delay"]))
		case time.Since(moved) > stallLimit:
			moved = time.Now()
			_, err = r.kill(ctx, r.isClient)
		}
		return false, err
	})
}

var errStopped = errors.New("a thread of replication was stopped")

// replicateFrom makes a member whose relay log is applied replicate from a source.
func (r *run) replicateFrom(ctx context.Context, source peer) error {
	host, port, err1 := net.SplitHostPort(source.Address)
	password, err2 := r.password()
	if err := errors.Join(err1, err2, r.stopDrained(ctx)); err != nil {
		return err
	}
	own, o, err := r.vet(ctx, &source.view)
	switch {
	case err != nil:
		return err
	case own.uuid == source.uuid || own.serverID == source.serverID:
		return fmt.Errorf("member %s has the same server_id or server_uuid as this member. %s", source.Name, twinRemedy)
	}
	o = o.settled(own)
	o.Good, o.Source = o.Good.plus(source.executed), source.uuid
	if err := r.note(func(n *notes) { n.Origin = o }); err != nil {
		return err
	}
	if own.link != nil {
		if err := r.db.Exec(ctx, "RESET REPLICA FOR CHANNEL ''"); err != nil {
			return err
		}
	}
	// Without TLS, caching_sha2_password needs the source's public key. By default, a replica gives up after ten attempts to connect.
	secure := r.config.CAFile != ""
	err = r.db.Exec(ctx, `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?, SOURCE_PASSWORD = ?, `+
		`SOURCE_AUTO_POSITION = 1, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 1000000000, SOURCE_HEARTBEAT_PERIOD = 1, `+
		`SOURCE_SSL = ?, SOURCE_SSL_CA = ?, SOURCE_SSL_VERIFY_SERVER_CERT = ?, GET_SOURCE_PUBLIC_KEY = ? FOR CHANNEL ''`,
		host, number(port), r.config.User, password, secure, r.config.CAFile, secure, !secure)
	if err != nil {
		return family.WithoutStatement(err)
	}
	if err := r.stopWaiting(ctx); err != nil {
		return err
	}
	return r.db.Script(ctx, "SET GLOBAL rpl_semi_sync_replica_enabled = 1", readWrite, "START REPLICA FOR CHANNEL ''")
}

// staleLogin reports whether the replica would reconnect with another account, password or CA than the keeper's configuration has.
func (d *Driver) staleLogin(ctx context.Context, s *session, l link) bool {
	stored, _ := s.Column(ctx, "SELECT user_password FROM mysql.slave_master_info WHERE channel_name = ''") // without it, only the link counts
	password, err := d.password()
	return l["Source_User"] != d.config.User || l["Source_SSL_CA_File"] != d.config.CAFile || err == nil && len(stored) > 0 && stored[0] != password
}
