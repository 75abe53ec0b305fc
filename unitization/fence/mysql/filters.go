package mysql

import (
	"context"
	"maps"
	"slices"
)

// harmless has the settings by which a replica leaves changes out, each with the value that leaves nothing out.
var harmless = map[string]string{
	"replicate_do_db": "", "replicate_ignore_db": "", "replicate_do_table": "", "replicate_ignore_table": "", "replicate_wild_do_table": "",
	"replicate_wild_ignore_table": "", "replicate_rewrite_db": "", "replicate_events_marked_for_skip": "REPLICATE",
	"slave_skip_errors": "OFF", "slave_exec_mode": "STRICT", "sql_slave_skip_counter": "0",
}

// replicaFilters returns the settings by which the server would leave out changes of its source. l may be nil.
func (s *session) replicaFilters(ctx context.Context, l link) (names []string, _ error) {
	set, err := s.named(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name RLIKE '^(replicate_|slave_skip_errors|slave_exec_mode|sql_slave_skip)'")
	for _, name := range slices.Sorted(maps.Keys(harmless)) {
		if value, ok := set[name]; ok && value != harmless[name] {
			names = append(names, name)
		}
	}
	for _, name := range []string{"Replicate_Ignore_Server_Ids", "Replicate_Do_Domain_Ids", "Replicate_Ignore_Domain_Ids"} {
		if l[name] != "" {
			names = append(names, name)
		}
	}
	return names, err
}

// knownBinlogFilters is binlogFilters, but it doesn't ask a primary whose commits may wait for a replica.
func (d *Driver) knownBinlogFilters(ctx context.Context, s *session) ([]string, error) {
	var waits bool
	if err := s.QueryRowContext(ctx, "SELECT @@rpl_semi_sync_master_enabled AND NOT @@read_only").Scan(&waits); err != nil {
		return nil, err
	}
	if n, _ := d.notes(); waits && n.Primary != nil {
		return n.Primary.Filters, nil
	}
	return s.binlogFilters(ctx)
}

// binlogFilters returns the options that keep changes out of the binlog. MariaDB 10.11 has no variables for them. The statement hangs while the
// server is stalled.
func (s *session) binlogFilters(ctx context.Context) (names []string, _ error) {
	status, err := s.rows(ctx, "SHOW MASTER STATUS")
	for _, r := range status {
		if r["Binlog_Do_DB"] != "" {
			names = append(names, "binlog_do_db")
		}
		if r["Binlog_Ignore_DB"] != "" {
			names = append(names, "binlog_ignore_db")
		}
	}
	return names, err
}
