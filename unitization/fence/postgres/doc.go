// Package postgres drives one member of a PostgreSQL store with streaming replication, from version 15 on. It runs in the keeper, as the
// server's user. A member is open exactly if its server is not in recovery, so a fence restarts the primary as a standby. DESIGN.md has the
// steps and the reasons for them.
package postgres

// SetupSQL creates the role pentad with the privileges that the driver needs, and the table of tokens. A superuser runs it once at the
// primary, in the database postgres. It sets no password.
const SetupSQL = `CREATE ROLE pentad LOGIN REPLICATION IN ROLE pg_monitor, pg_checkpoint;
GRANT ALTER SYSTEM ON PARAMETER primary_conninfo, synchronous_standby_names TO pentad;
GRANT EXECUTE ON FUNCTION pg_promote, pg_reload_conf, pg_switch_wal, pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),
  pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean), pg_hba_file_rules, pg_show_all_file_settings TO pentad;
GRANT SELECT ON pg_hba_file_rules, pg_file_settings TO pentad;
CREATE SCHEMA pentad;
CREATE TABLE pentad.token (token numeric(20), timeline bigint, opened pg_lsn, PRIMARY KEY (token, timeline));
GRANT USAGE ON SCHEMA pentad TO pentad;
GRANT SELECT, INSERT, UPDATE ON pentad.token TO pentad;
`
