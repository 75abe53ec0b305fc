//go:build linux && e2e

package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"pentad.dev/pentad/unitization/fence/postgres"
)

// settings apply to all systems. They are in postgresql.auto.conf, so they override the tuning of pg_auto_failover.
var settings = [][2]string{
	{"listen_addresses", "*"},
	{"unix_socket_directories", ""},
	{"dynamic_shared_memory_type", "mmap"},
	{"fsync", "on"},
	{"synchronous_commit", "on"},
	{"wal_log_hints", "on"},
	{"wal_keep_size", "128MB"},
	{"shared_buffers", "128MB"},
	{"shared_preload_libraries", ""},
	{"max_wal_senders", "10"},
	{"max_replication_slots", "10"},
	{"logging_collector", "off"},
	{"log_connections", "off"},
	{"log_disconnections", "off"},
}

// schema has no comments, because it is sent as one line. The writer's refused statements would fill a standby's log.
const schema = `CREATE ROLE writer LOGIN; ALTER ROLE writer SET log_min_messages = fatal;
CREATE TABLE writes (id bigint PRIMARY KEY); GRANT INSERT ON writes TO writer;`

// createDatabase creates the first primary's data directory. Each system adopts it.
func (l *lab) createDatabase() {
	_, err := l.run(database("a"), postgresBin+"initdb", "--pgdata", l.dataDir("a"), "--auth=trust", "--no-sync", "--no-locale", "-E", "UTF8")
	l.must(err)

	l.appendTo("a", "pg_hba.conf", "host all all samenet trust\nhost replication all samenet trust")
	for _, s := range settings {
		l.appendTo("a", "postgresql.auto.conf", fmt.Sprintf("%s = '%s'", s[0], s[1]))
	}

	cmd := l.command(l.Context(), database("a"), postgresBin+"postgres", "--single", "-D", "data", "-c", "exit_on_error=on", "postgres")
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(schema+postgres.SetupSQL, "\n", " ") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		l.Fatalf("create the schema: %v: %s", err, out)
	}
}

// appendTo adds a line to a file in a site's data directory.
func (l *lab) appendTo(site, file, line string) {
	path := filepath.Join(l.dataDir(site), file)
	text, _ := os.ReadFile(path) // it may be new
	l.must(os.WriteFile(path, append(text, line+"\n"...), 0o600))
}

// synchronous returns an error unless a site's database has the common settings, and waits for a standby that has caught up.
func (l *lab) synchronous(site string) error {
	sql := "SELECT EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming' AND sync_state IN ('sync', 'quorum'))"
	for _, s := range settings {
		sql += fmt.Sprintf(" AND current_setting('%s') = '%s'", s[0], s[1])
	}
	return l.holds(database(site), "postgres", sql)
}
