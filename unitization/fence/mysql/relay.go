package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// drain stops a replica's connection to its source, and applies its whole relay log. The primary may have acknowledged all of it (rule 9 of
// stores).
func (r *run) drain(ctx context.Context) error {
	l, named, err := r.db.links(ctx)
	if err != nil {
		return err
	}
	for _, name := range named {
		if err := r.db.exec(ctx, "STOP SLAVE ?", name); err != nil {
			return err
		}
	}
	if l == nil {
		return nil
	}
	if l.receives() {
		r.Doing("disconnect", "")
		if err := r.db.exec(ctx, "STOP SLAVE IO_THREAD"); err != nil {
			return err
		}
		if l, _, err = r.db.links(ctx); err != nil {
			return err
		}
	}
	if r.faults.ignoreRelayLog.Active() {
		return nil
	}
	r.Doing("apply", "")
	hurry := l.delay() > 0 && r.switching(ctx, r.db)
	if hurry {
		if err := r.note(func(n *notes) { n.Delay = l.delay() }); err != nil {
			r.site.Log.Warn("can't note master_delay, so set it again after the switchover", "seconds", l.delay(), "error", err)
		}
		l["SQL_Delay"] = "0"
	}
	if !l.applies() || !l.usesGTIDs() || hurry {
		return r.salvage(ctx, l)
	}
	received, err := parsePosition(l["Gtid_IO_Pos"])
	if err != nil {
		return err
	}
	if err = r.await(ctx, received, false); errors.Is(err, errNumberUsed) {
		return r.salvage(ctx, l)
	}
	return err
}

var errNumberUsed = errors.New("the member has used a sequence number of its source")

// salvage applies the relay log of a replica whose two threads are stopped, as after a restart. With GTIDs, START SLAVE would delete that
// log. So salvage finds the first transaction that is missing, and lets the server go on from there without GTIDs, and with the delay of l.
func (r *run) salvage(ctx context.Context, l link) error {
	if err := r.allowWrites(ctx); err != nil {
		return err
	}
	if err := r.db.exec(ctx, "STOP SLAVE"); err != nil {
		return err
	}
	own, origin, err := r.vet(ctx, nil)
	if err != nil {
		return err
	}
	var index string
	if err := r.db.QueryRowContext(ctx, "SELECT COALESCE(@@relay_log_index, '')").Scan(&index); err != nil {
		return err
	}
	if name := l["Relay_Log_File"]; index == "" {
		index = strings.TrimSuffix(name, filepath.Ext(name)) + ".index"
	}
	files, err := logFiles(r.config.DataDir, index)
	if errors.Is(err, fs.ErrNotExist) && l["Master_Log_File"] == "" { // RESET SLAVE has deleted the relay log with its index
		return nil
	} else if err != nil {
		return fmt.Errorf("read the relay log: %w", err)
	}
	var first *transaction
	at, end, empty, repeats := own.at(), position{}, true, false
	s := scanner{found: func(t transaction) {
		// Since the driver has attached the member, its binlog shows from which server it has a number.
		if empty = false; at.has(t.gtid) && (!origin.Known || t.server == own.serverID || knows(own.state, t.gtid)) {
			repeats = repeats || first != nil
			return
		}
		if end[t.domain] = t.gtid; first == nil {
			first = &t
		}
	}}
	for _, file := range files {
		if err := s.file(ctx, r.config.DataDir, file); err != nil {
			return fmt.Errorf("read the relay log: %w", err)
		}
	}
	if empty {
		return nil
	}
	if repeats {
		return errors.New("parallel replication has applied the domains of the relay log out of order, so the rest can't be applied from one place: " +
			"the member fetches it again when it follows an open primary")
	}
	if first != nil {
		err := r.db.exec(ctx, "CHANGE MASTER TO master_use_gtid = no, relay_log_file = ?, relay_log_pos = ?, master_delay = ?",
			filepath.Base(first.file), first.offset, l.delay())
		if err == nil {
			err = r.startReplication(ctx, "START SLAVE SQL_THREAD")
		}
		if err == nil {
			err = r.await(ctx, end, false)
		}
		if errors.Is(err, errNumberUsed) && origin.Errant == "" { // the errant transaction is in the source's binlog, or has just been written
			err = r.note(func(n *notes) { n.Origin.Errant = "has two transactions with the same sequence number" })
			if err == nil {
				return r.salvage(ctx, l)
			}
		}
		if err != nil {
			return err
		}
	}
	// This deletes the relay log, so that the next step needn't read it.
	return r.db.script(ctx, "STOP SLAVE", "CHANGE MASTER TO master_use_gtid = slave_pos")
}

// startReplication turns the primary's half of semi-sync off first. With it, a replica would wait for a replica of its own (rule 10 of stores).
func (r *run) startReplication(ctx context.Context, statement string) error {
	if err := r.stopWaiting(ctx); err != nil {
		return err
	}
	defer r.progress.Store(nil) // the driver skips nothing, and has just looked
	return r.db.exec(ctx, statement)
}

// stopWaiting releases all commits that wait for a replica. The member must be closed.
func (r *run) stopWaiting(ctx context.Context) error {
	if r.faults.keepSemiSync.Active() {
		return nil
	}
	return r.db.exec(ctx, "SET GLOBAL rpl_semi_sync_master_enabled = 0")
}

// await returns when the replica has applied a position. It fails if a thread that it needs has stopped.
func (r *run) await(ctx context.Context, goal position, fromSource bool) error {
	part := "apply"
	if fromSource {
		part = "fetch"
	}
	for shown := time.Now(); ; {
		var result int
		if err := r.db.QueryRowContext(ctx, "SELECT MASTER_GTID_WAIT(?, 0.1)", goal.String()).Scan(&result); err != nil {
			return fmt.Errorf("wait for the position %s: %w", goal, err)
		}
		if result == 0 {
			return nil
		}
		l, _, err := r.db.links(ctx)
		if err != nil {
			return err
		}
		if time.Since(shown) > time.Second {
			r.Doing(part, fmt.Sprintf("at %s of %s", l["Gtid_Slave_Pos"], goal))
			shown = time.Now()
		}
		if l.applyError() == errOutOfOrder {
			return fmt.Errorf("%w: %w", errNumberUsed, l.failure())
		}
		if l.applyError() != 0 && !fromSource {
			return fmt.Errorf("replication has stopped at %s, before %s: %s: %w", l["Gtid_Slave_Pos"], goal, family.KeepRelayLog, l.failure())
		}
		if !l.applies() || fromSource && l.failure() != nil || fromSource && !l.receives() && l["Until_Condition"] != "Gtid" {
			return errors.Join(fmt.Errorf("replication has stopped at %s, before %s", l["Gtid_Slave_Pos"], goal), l.failure())
		}
	}
}

// replicateFrom makes a member with an applied relay log copy from a source. acknowledge is for a follower: it turns the replica's half of
// semi-sync on, and restores a suspended delay. If until is not nil, replication stops there.
func (r *run) replicateFrom(ctx context.Context, source peer, acknowledge bool, until position) error {
	host, portText, err := net.SplitHostPort(source.Address)
	if err != nil {
		return err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return fmt.Errorf("member %s: the address %q has no valid port", source.Name, source.Address)
	}
	password, err := r.password()
	if err != nil {
		return err
	}
	if err := r.allowWrites(ctx); err != nil {
		return err
	}
	if err := r.db.exec(ctx, "STOP SLAVE"); err != nil {
		return err
	}
	own, origin, err := r.vet(ctx, &source.view)
	if err != nil {
		return err
	}
	if own.serverID == source.serverID {
		return fmt.Errorf("member %s has the same server_id, %d: give each member its own", source.Name, own.serverID)
	}
	if err := r.settle(own, origin, append(source.received().list(), source.state...)); err != nil {
		return err
	}
	if at := own.at(); !maps.Equal(own.applied, at) { // an old primary has its own writes only in its binlog
		if err := r.db.exec(ctx, "SET GLOBAL gtid_slave_pos = ?", at.String()); err != nil {
			return err
		}
	}
	// A replica skips transactions with its own server_id, unless it is semi-synchronous and strict. It needs them back after it has lost the
	// end of its binlog.
	needsOwn := !own.at().covers(from(own.serverID, source.received().list(), source.state))
	err = r.db.exec(ctx, "SET GLOBAL rpl_semi_sync_slave_enabled = ?, GLOBAL gtid_strict_mode = ?", acknowledge || needsOwn, origin.why(own) == "" || needsOwn)
	if err != nil {
		return err
	}
	change := "CHANGE MASTER TO master_host = ?, master_port = ?, master_user = ?, master_password = ?, master_use_gtid = slave_pos, " +
		"master_connect_retry = 1, master_heartbeat_period = 1, master_delay = ?"
	n, err := r.notes()
	if err != nil {
		return err
	}
	delay := 0
	if acknowledge {
		delay = cmp.Or(own.link.delay(), n.Delay)
	}
	args := []any{host, port, r.config.User, password, delay}
	if r.config.CAFile != "" {
		change, args = change+", master_ssl = 1, master_ssl_verify_server_cert = 1, master_ssl_ca = ?", append(args, r.config.CAFile)
	}
	if _, err := r.db.ExecContext(ctx, change, args...); err != nil {
		return fmt.Errorf("change the source to member %s: %w", source.Name, withoutStatement(err))
	}
	if acknowledge {
		if err := r.note(func(n *notes) { n.Delay = 0 }); err != nil {
			return err
		}
	}
	if until != nil {
		return r.startReplication(ctx, fmt.Sprintf("START SLAVE UNTIL master_gtid_pos = '%s'", until))
	}
	return r.startReplication(ctx, "START SLAVE")
}

// fetch copies from a closed member up to the end of its relay log, and disconnects again.
func (r *run) fetch(ctx context.Context, source peer) error {
	r.Doing("fetch", "from "+source.Name)
	var until position
	if source.loose || len(source.errant) > 0 { // its errant transactions in other domains must stay there
		until = source.received()
	}
	if err := r.replicateFrom(ctx, source, false, until); err != nil {
		return err
	}
	if err := r.await(ctx, source.received(), true); err != nil {
		return fmt.Errorf("copy from member %s: %w", source.Name, err)
	}
	return r.drain(ctx)
}

// follows reports whether the link leads to a member, as the driver would set it up.
func (l link) follows(m fence.Member) bool { return l.source() == m.Address && l.usesGTIDs() }

// staleLogin reports whether the replica would reconnect with another account, password or CA than the keeper's configuration has.
func (d *Driver) staleLogin(l link) bool {
	const passwordLine = 5                                                 // see flush_master_info in sql/rpl_mi.cc of MariaDB
	text, _ := os.ReadFile(filepath.Join(d.config.DataDir, "master.info")) // without it, only the link counts
	lines := strings.Split(string(text), "\n")
	password, err := d.password()
	return l["Master_User"] != d.config.User || d.config.CAFile != "" && l["Master_SSL_CA_File"] != d.config.CAFile ||
		err == nil && len(lines) > passwordLine && lines[passwordLine] != password
}
