package mysql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

var errNoSetup = errors.New("the table pentad.token is missing or empty: run the setup SQL of docs/guides/connect/stores/mariadb.md at the primary")

// view is the state of a server at one time.
type view struct {
	history
	open bool
	// logged is gtid_binlog_state. errant has those of its transactions that don't belong to the store, and the state lacks them.
	logged, errant []gtid
	// loose says that gtid_strict_mode is off, as it is at an errant member.
	loose bool
	// marks counts how often an errant member was opened.
	marks int
	// applied is gtid_slave_pos, from which a replica asks its source to go on.
	applied     position
	binlogIndex string
	link        link
	// named are the names of further connections to sources, which the driver never creates.
	named []string
}

// link is a replica's row of SHOW SLAVE STATUS. It is nil if the server has no source.
type link row

func (l link) source() string { return net.JoinHostPort(l["Master_Host"], l["Master_Port"]) }

// receives reports whether the thread that fills the relay log runs. It may be trying to connect.
func (l link) receives() bool { return l != nil && l["Slave_IO_Running"] != "No" }

func (l link) applies() bool { return l["Slave_SQL_Running"] == "Yes" }

func (l link) usesGTIDs() bool { return l["Using_Gtid"] == "Slave_Pos" }

// streams reports whether the source has accepted the replica's position. It then sends the name of a binlog.
func (l link) streams() bool {
	return l["Slave_IO_Running"] == "Yes" && l.applies() && l["Master_Log_File"] != ""
}

// applyError returns the number of the error that has stopped the applying thread, or 0.
func (l link) applyError() int {
	if l.applies() {
		return 0
	}
	number, _ := strconv.Atoi(l["Last_SQL_Errno"])
	return number
}

// failure returns the last error of one of the two threads.
func (l link) failure() error {
	if l["Last_SQL_Error"] != "" && !l.applies() {
		return fmt.Errorf("the replica can't apply a transaction: error %s: %.300s", l["Last_SQL_Errno"], l["Last_SQL_Error"])
	}
	if l["Last_IO_Error"] == "" || l["Slave_IO_Running"] == "Yes" {
		return nil
	}
	err := fmt.Errorf("the replica can't read from %s: error %s: %.300s", l.source(), l["Last_IO_Errno"], l["Last_IO_Error"])
	if l["Last_IO_Errno"] == strconv.Itoa(errSourceLog) {
		err = fmt.Errorf("%w: %w", errGap, err)
	}
	return err
}

var errGap = errors.New("the source's binlog doesn't continue the member's data")

// received returns the position that the member reaches when it has applied its relay log.
func (v view) received() position {
	list, _ := parseGTIDs(v.link["Gtid_IO_Pos"])
	return latest(append(list, v.state...))
}

func (s *session) links(ctx context.Context) (main link, named []string, _ error) {
	all, err := s.rows(ctx, "SHOW ALL SLAVES STATUS")
	for _, r := range all {
		if name := r["Connection_name"]; name != "" {
			named = append(named, name)
		} else {
			main = link(r)
		}
	}
	return main, named, err
}

func (s *session) look(ctx context.Context) (v view, err error) {
	var logged, applied string
	err = s.QueryRowContext(ctx, `SELECT NOT @@read_only, NOT @@gtid_strict_mode, @@global.server_id, @@gtid_binlog_state, @@gtid_slave_pos,
		COALESCE(@@log_bin_index, '')`).Scan(&v.open, &v.loose, &v.serverID, &logged, &applied, &v.binlogIndex)
	if err != nil {
		return v, err
	}
	if v.logged, err = parseGTIDs(logged); err != nil {
		return v, err
	}
	if v.applied, err = parsePosition(applied); err != nil {
		return v, err
	}
	if v.link, v.named, err = s.links(ctx); err != nil {
		return v, err
	}
	v = v.without(slices.DeleteFunc(slices.Clone(v.logged), func(g gtid) bool { return !v.unreplicated(g) }))
	tokens, err := s.rows(ctx, "SELECT token, fork, opened FROM pentad.token ORDER BY token")
	if isError(err, errNoSuchTable) || err == nil && len(tokens) == 0 {
		return v, errNoSetup
	} else if err != nil {
		return v, err
	}
	v.lineage = strings.Replace(tokens[0]["opened"], " ", "T", 1)
	for _, r := range tokens {
		token, err1 := strconv.ParseUint(r["token"], 10, 64)
		fork, err2 := parsePosition(r["fork"])
		if err := errors.Join(err1, err2); err != nil {
			return v, fmt.Errorf("the table pentad.token has a damaged row: %w", err)
		}
		v.epochs = append(v.epochs, epoch{token, fork})
		v.marks += strings.Count(","+r["fork"], ","+mark)
	}
	return v, nil
}

// stalled reports whether the server's commits wait for a replica, and none is connected. The second waiting commit holds the binlog's
// mutex. SHOW MASTER STATUS and SHOW BINARY LOGS then hang, and keep their connection after the client has left.
func (s *session) stalled(ctx context.Context) bool {
	status, _ := s.named(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master%'")
	return status["rpl_semi_sync_master_status"] == "ON" && status["rpl_semi_sync_master_clients"] == "0"
}
