package oracle

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

var errNoSetup = errors.New("the table pentad.token is missing or empty: run the setup SQL of " + guide + " at the primary")

var errNoGTIDs = errors.New("the server logs no GTIDs: set log_bin, gtid_mode = ON and enforce_gtid_consistency = ON")

// view is what a server says about its data and its role.
type view struct {
	// open is the opposite of read_only, and logs says that the binlog and GTIDs are on. flagged says that the member's driver has found it errant.
	open, logs, flagged bool
	uuid                string
	serverID            uint32
	executed, purged    set
	// token is the newest row of pentad.token, and fork what its primary had before. marks counts the openings of errant members.
	token uint64
	fork  set
	marks int
	// lineage is the time of the setup.
	lineage string
	// link is the default channel, or nil, and retrieved has the complete transactions of its relay log. named are the other channels.
	link      link
	retrieved set
	named     []string
	server    serverNote
}

// look reads the token, the executed set and the relay log in this order, so that each accounts for the one before it.
func look(ctx context.Context, s *session) (v view, _ error) {
	var fork, executed, purged, adminHost, adminPort string
	err := s.QueryRowContext(ctx, `SELECT t.token, t.fork, (SELECT SUM(errant) FROM pentad.token), setup.opened
		FROM pentad.token t JOIN pentad.token setup ON setup.token = 0 ORDER BY t.token DESC LIMIT 1`).Scan(&v.token, &fork, &v.marks, &v.lineage)
	if errors.Is(err, sql.ErrNoRows) || family.IsError(err, errNoSuchTable) || family.IsError(err, errNoSuchDatabase) {
		return v, errNoSetup
	} else if err != nil {
		return v, err
	}
	err = s.QueryRowContext(ctx, `SELECT NOT @@read_only, @@log_bin AND @@gtid_mode = 'ON', @@server_uuid, @@server_id, @@GLOBAL.gtid_executed,
		@@gtid_purged, COALESCE(@@log_bin_index, ''), COALESCE(@@relay_log_index, ''), COALESCE(@@admin_address, ''), @@admin_port,
		@@sync_binlog <> 1 OR @@innodb_flush_log_at_trx_commit <> 1, @@innodb_flush_log_at_trx_commit = 0`).
		Scan(&v.open, &v.logs, &v.uuid, &v.serverID, &executed, &purged, &v.server.BinlogIndex, &v.server.RelayIndex, &adminHost, &adminPort,
			&v.server.Unsynced, &v.server.Unwritten)
	if err != nil {
		return v, err
	}
	err = s.QueryRowContext(ctx, "SELECT @@"+flagVariable+" <=> ?", flagValue).Scan(&v.flagged)
	if err != nil && !family.IsError(err, errNoSuchVariable) { // a server without a keeper may lack the plugin
		return v, err
	}
	if adminHost != "" {
		v.server.Admin = net.JoinHostPort(adminHost, adminPort)
	}
	v.link, v.named, err = links(ctx, s)
	return v, errors.Join(err, v.fork.UnmarshalText([]byte(fork)), v.executed.UnmarshalText([]byte(executed)),
		v.purged.UnmarshalText([]byte(purged)), v.retrieved.UnmarshalText([]byte(v.link["Retrieved_Gtid_Set"])))
}

// position counts the transactions, except the errant ones.
func (v view) position(stray set) fence.Position {
	return fence.Position{Epoch: v.token, Index: v.executed.minus(stray).count()}
}

// link is a row of SHOW REPLICA STATUS.
type link row

func links(ctx context.Context, s *session) (l link, named []string, _ error) {
	all, err := s.Rows(ctx, "SHOW REPLICA STATUS")
	for _, r := range all {
		if name := r["Channel_Name"]; name != "" {
			named = append(named, name)
		} else {
			l = link(r)
		}
	}
	if l.failure("SQL") != nil { // the coordinator's message only refers to this table
		causes, _ := s.Column(ctx, `SELECT REGEXP_REPLACE(last_error_message, '^Worker [0-9]+ failed executing | at source log [^;]*', '')
			FROM performance_schema.replication_applier_status_by_worker WHERE channel_name = '' AND last_error_number = ?`, l["Last_SQL_Errno"])
		if len(causes) > 0 {
			l["Last_SQL_Error"] = causes[0]
		}
	}
	return l, named, err
}

func (l link) source() string { return net.JoinHostPort(l["Source_Host"], l["Source_Port"]) }
func (l link) receives() bool { return l != nil && l["Replica_IO_Running"] != "No" }
func (l link) applies() bool  { return l["Replica_SQL_Running"] == "Yes" }
func (l link) delayed() bool  { return l != nil && l["SQL_Delay"] != "0" }

// streams reports whether the source has accepted the replica's GTID set. The receiver runs before that, but knows no file.
func (l link) streams() bool {
	return l["Replica_IO_Running"] == "Yes" && l["Source_Log_File"] != "" && l.applies()
}

// failure returns the last error of the threads "IO" or "SQL".
func (l link) failure(threads ...string) error {
	for _, thread := range threads {
		if number := l["Last_"+thread+"_Errno"]; number != "" && number != "0" {
			return fmt.Errorf("replication error %s: %.400s", number, l["Last_"+thread+"_Error"])
		}
	}
	return nil
}

// filters returns the settings by which a member leaves changes out when it applies them, and when it logs them.
func filters(ctx context.Context, s *session, l link) (applying, logging []string, _ error) {
	found := func(r row, prefix string) (names []string) {
		for _, name := range slices.Sorted(maps.Keys(r)) {
			if strings.HasPrefix(name, prefix) && r[name] != "" {
				names = append(names, strings.ToLower(name))
			}
		}
		return names
	}
	lenient, err1 := s.Column(ctx, `SELECT 'replica_skip_errors' WHERE @@replica_skip_errors NOT IN ('OFF', '')
		UNION SELECT 'replica_exec_mode' WHERE @@replica_exec_mode <> 'STRICT'
		UNION SELECT LOWER(filter_name) FROM performance_schema.replication_applier_global_filters WHERE filter_rule <> ''`)
	status, err2 := s.Rows(ctx, "SHOW BINARY LOG STATUS")
	if len(status) > 0 {
		logging = found(status[0], "Binlog_")
	}
	applying = append(found(row(l), "Replicate_"), lenient...)
	slices.Sort(applying)
	return slices.Compact(applying), logging, errors.Join(err1, err2)
}
