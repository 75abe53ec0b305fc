-- The script initialize runs this file with psql. A statement with a password must not reach the log.
SET log_min_error_statement = panic;

CREATE ROLE pentad LOGIN REPLICATION IN ROLE pg_monitor, pg_checkpoint;
GRANT ALTER SYSTEM ON PARAMETER primary_conninfo, synchronous_standby_names TO pentad;
GRANT EXECUTE ON FUNCTION pg_promote, pg_reload_conf, pg_switch_wal, pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean),
  pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean), pg_hba_file_rules, pg_show_all_file_settings TO pentad;
GRANT SELECT ON pg_hba_file_rules, pg_file_settings TO pentad;
CREATE SCHEMA pentad;
CREATE TABLE pentad.token (token numeric(20), timeline bigint, opened pg_lsn, PRIMARY KEY (token, timeline));
GRANT USAGE ON SCHEMA pentad TO pentad;
GRANT SELECT, INSERT, UPDATE ON pentad.token TO pentad;

\set password `cat /passwords/keeper`
ALTER ROLE pentad PASSWORD :'password';

SELECT :'database' <> '' AS has_database \gset
\if :has_database
  \set password `cat /passwords/owner`
  CREATE ROLE :"database" LOGIN PASSWORD :'password';
  CREATE DATABASE :"database" OWNER :"database";
\endif

ALTER SYSTEM SET synchronous_standby_names = :'standbys';
