package machine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/unitization/fence/postgres"
	"pentad.dev/pentad/unitization/keeper"
)

// postgresServer is the engine for PostgreSQL.
type postgresServer struct{ *database }

// postgresFacts is what setup needs to know about a running server.
type postgresFacts struct {
	Version                        int
	ConfigFile, HBAFile, IdentFile string
	Listen, WALLevel               string
	Senders                        int
	// KeptWAL is wal_keep_size in megabytes.
	KeptWAL          int
	Standby, HasData bool
	HasRole          bool
}

const postgresFactsSQL = `SELECT json_build_object(
  'Version', current_setting('server_version_num')::int / 10000,
  'ConfigFile', current_setting('config_file'), 'HBAFile', current_setting('hba_file'), 'IdentFile', current_setting('ident_file'),
  'Listen', current_setting('listen_addresses'), 'WALLevel', current_setting('wal_level'),
  'Senders', current_setting('max_wal_senders')::int,
  'KeptWAL', (SELECT setting::int FROM pg_settings WHERE name = 'wal_keep_size'),
  'Standby', pg_is_in_recovery(),
  'HasData', EXISTS (SELECT FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1'))
    OR EXISTS (SELECT FROM pg_stat_user_tables),
  'HasRole', EXISTS (SELECT FROM pg_roles WHERE rolname = 'pentad'))`

// standbySettingsSQL prints the settings of all configuration files as one file, without those that name this machine's own files.
const standbySettingsSQL = `SELECT DISTINCT ON (lower(name)) format('%s = ''%s''', name, replace(replace(setting, '\', '\\'), '''', ''''''))
FROM pg_file_settings WHERE name IS NOT NULL AND sourcefile NOT LIKE '%/postgresql.auto.conf'
  AND lower(name) NOT IN ('data_directory', 'hba_file', 'ident_file', 'external_pid_file', 'cluster_name', 'listen_addresses')
ORDER BY lower(name), seqno DESC`

const (
	// fewestSenders has room for two standbys, a copy, and the keepers' own connections.
	fewestSenders = 6
	// keptWAL is the wal_keep_size that a database gets, in megabytes. A standby that has missed more needs a new copy.
	keptWAL = 1024
)

// driverSetting matches the lines that the keeper writes into postgresql.auto.conf. Those in capitals are temporary.
var driverSetting = regexp.MustCompile(
	`^(primary_conninfo|primary_slot_name|synchronous_standby_names|synchronized_standby_slots|[A-Z_]+)\s*=`)

func (p postgresServer) psql(ctx context.Context, host, role, password, sql string) (string, error) {
	return command{
		args: []string{
			filepath.Join(filepath.Dir(p.Command[0]), "psql"), "--no-psqlrc", "--no-password", "--quiet", "--tuples-only", "--no-align",
			"--set", "ON_ERROR_STOP=1", "--host", host, "--port", strconv.Itoa(p.Port), "--username", role, "--dbname", "postgres",
		},
		input: sql,
		env:   []string{"PGPASSWORD=" + password, "PGCONNECT_TIMEOUT=10"},
		user:  p.User,
	}.run(ctx)
}

// asAdmin runs SQL as a superuser.
func (p postgresServer) asAdmin(ctx context.Context, sql string) (string, error) {
	return p.psql(ctx, p.Socket, cmp.Or(p.login.User, "postgres"), p.login.Password, sql)
}

func (p postgresServer) asKeeper(ctx context.Context, sql string) (string, error) {
	password, err := os.ReadFile(setup.PasswordFile(p.Database))
	if err != nil {
		return "", err
	}
	return p.psql(ctx, "127.0.0.1", "pentad", string(password), sql)
}

func (p postgresServer) facts(ctx context.Context) (f postgresFacts, err error) {
	out, err := p.asAdmin(ctx, postgresFactsSQL)
	if err != nil {
		return f, loginError(err)
	}
	return f, json.Unmarshal([]byte(out), &f)
}

func (p postgresServer) inspect(ctx context.Context, running *listener) (empty bool, err error) {
	if filepath.Base(running.executable) != "postgres" {
		return false, fmt.Errorf("port %d belongs to %s, which is not PostgreSQL: stop that, or correct port or type", p.Port, running)
	}

	// The server works in its data directory. The fifth line of postmaster.pid is its first directory of sockets.
	p.DataDir, _ = os.Readlink(running.dir + "/cwd")
	pidFile, _ := os.ReadFile(p.DataDir + "/postmaster.pid")
	p.Socket = "localhost"
	if lines := strings.Split(string(pidFile), "\n"); len(lines) > 4 && lines[4] != "" {
		p.Socket = lines[4]
	}

	p.Command = []string{running.executable, "-D", p.DataDir, "-c", "port=" + strconv.Itoa(p.Port)}
	for args := running.args[1:]; len(args) > 0; args = args[1:] {
		if args[0] == "-D" && len(args) > 1 {
			args = args[1:]
		} else {
			p.Command = append(p.Command, args[0])
		}
	}

	f, err := p.facts(ctx)
	p.Rules = f.HBAFile
	if err != nil || p.Number > 0 {
		return !f.HasData && !f.Standby, err
	}
	return false, p.usable(f)
}

// usable returns why an existing database can't get a keeper.
func (p postgresServer) usable(f postgresFacts) error {
	switch {
	case f.Version < setup.OldestPostgres:
		return fmt.Errorf("it is PostgreSQL %d, and Pentad needs %d or later: upgrade it first", f.Version, setup.OldestPostgres)
	case p.Version != 0 && p.Version != f.Version:
		return fmt.Errorf("it is PostgreSQL %d, and the setup file says version: %d", f.Version, p.Version)
	case f.Standby:
		return errors.New("it is a standby: name its primary's machine as primary in the setup file")
	case f.HasRole:
		return errors.New("it has a role pentad already: if no other estate uses it, drop that role and the schema pentad")
	case f.WALLevel == "minimal" || f.Senders < fewestSenders:
		return fmt.Errorf("it has wal_level = %s and max_wal_senders = %d: set them to replica and 10, and restart it", f.WALLevel, f.Senders)
	}
	return nil
}

func (p postgresServer) describeStandby() error {
	version := "*"
	if p.Version != 0 {
		version = strconv.Itoa(p.Version)
	}
	debian, _ := filepath.Glob("/usr/lib/postgresql/" + version + "/bin/postgres")
	others, _ := filepath.Glob("/usr/pgsql-" + version + "/bin/postgres")

	found := slices.Concat(debian, others)
	if len(found) == 0 && exists("/usr/bin/postgres") {
		found = []string{"/usr/bin/postgres"}
	}
	if len(found) == 0 {
		return errors.New("the standby needs PostgreSQL's server: install the primary's version from its packages")
	}
	if len(found) > 1 {
		return fmt.Errorf("this machine has several versions, %v: name the primary's as version in the setup file", found)
	}

	// The copy brings the primary's configuration.
	p.User, p.DataDir = cmp.Or(p.User, "postgres"), filepath.Join(standbyDir, p.Database)
	p.Rules = p.DataDir + "/pg_hba.conf"
	p.Command = []string{found[0], "-D", p.DataDir, "-c", "port=" + strconv.Itoa(p.Port), "-c", "listen_addresses=127.0.0.1," + p.address}
	return nil
}

func (p postgresServer) drivers() keeper.Drivers {
	return keeper.Drivers{Postgres: &postgres.Config{DataDir: p.DataDir, PasswordFile: setup.PasswordFile(p.Database)}}
}

// reloadUnit keeps `systemctl reload postgresql` working, which Debian's tools and renewals of certificates use. It is a unit of its own,
// because a reload of the keeper's unit replaces the keeper.
const reloadUnit = setup.Heading + `[Unit]
Description=Pentad: pass reloads on to the PostgreSQL under %[1]s
PartOf=%[1]s
ReloadPropagatedFrom=postgresql.service

[Service]
Type=oneshot
RemainAfterExit=yes
User=%[2]s
ExecStart=/bin/true
ExecReload=%[3]s/pg_ctl reload --silent --pgdata %[4]s
`

func (p postgresServer) keeperUnit() (string, files) {
	unit := fmt.Appendf(nil, reloadUnit, p.keeperService(), p.User, filepath.Dir(p.Command[0]), p.DataDir)
	return "\n[Unit]\nWants=" + p.reloadService() + "\n", files{"/etc/systemd/system/" + p.reloadService(): unit}
}

func (p postgresServer) admitClients(_ context.Context, in *installation) {
	old, err := os.ReadFile(p.Rules)
	if err != nil {
		if p.Number == 0 {
			in.refuse("database %s: %v", p.Database, err)
		}
		return // a standby gets the file with its copy
	}

	rules, admits := withLogins(string(old), loginsOf(p.database))
	if !admits && len(p.Clients) > 0 {
		in.note("No rule in %s is known to admit the applications' machines, %s. Add one for all of them, and run this command again.",
			p.Rules, strings.Join(p.Clients, " and "))
	}

	wanted := files{p.Rules: []byte(rules)}
	if inside := p.DataDir + "/pg_hba.conf"; !sameFile(inside, p.Rules) {
		wanted[inside] = []byte(rules) // for the copies of standbys
	}
	done := mark("rules-" + p.Database)
	if !wanted.differ() && (done.is(wanted.digest()) || p.Number > 0) {
		return
	}

	in.add("admit the keepers and the applications' machines in "+p.Rules, func(context.Context) error {
		if err := p.writeOwn(wanted); err != nil {
			return err
		}
		p.reload()
		return done.set(wanted.digest())
	})
}

func sameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// writeOwn writes files that belong to the server.
func (p postgresServer) writeOwn(all files) error {
	owner, err := accountOf(p.User)
	if err != nil {
		return err
	}

	for path, content := range all {
		if exists(path) {
			err = errors.Join(err, rewrite(path, content, owner))
		} else {
			err = errors.Join(err, writeAs(path, content, 0o600, owner))
		}
	}
	return err
}

// reload makes a running server read its configuration again.
func (p postgresServer) reload() {
	if running := listenerOn(p.Port); running != nil && filepath.Base(running.executable) == "postgres" {
		if pid, err := strconv.Atoi(filepath.Base(running.dir)); err == nil {
			_ = system.Kill(pid, syscall.SIGHUP) // it fails only if the server has stopped
		}
	}
}

func (p postgresServer) prepareOrigin(ctx context.Context, in *installation) {
	f, err := p.facts(ctx)
	if err != nil {
		in.refuse("database %s: %v", p.Database, err)
		return
	}

	if copied, err := p.standbyFiles(ctx, f); err != nil {
		in.refuse("database %s: %v", p.Database, err)
	} else if copied.differ() {
		in.add("put a copy of its configuration into "+p.DataDir+", for the standbys", func(context.Context) error { return p.writeOwn(copied) })
	}

	if !p.reachable(ctx) {
		in.addInterrupting(fmt.Sprintf("let it listen on %s too, and restart %s now", p.address, p.Unit), func(ctx context.Context) error {
			addresses := strings.Trim(strings.ReplaceAll(f.Listen, ","+p.address, "")+","+p.address, ",")
			if _, err := p.asAdmin(ctx, "ALTER SYSTEM SET listen_addresses = '"+strings.ReplaceAll(addresses, "'", "''")+"'"); err != nil {
				return err
			}
			return p.restartOwnUnit(ctx)
		})
	}

	password, done := in.bundle.Files[setup.PasswordFile(p.Database)], mark("role-"+p.Database)
	if !done.is(digestOf(password)) || !f.HasRole {
		in.add("create the role pentad, and set wal_log_hints and wal_keep_size", func(ctx context.Context) error {
			if err := p.createRole(ctx, f, string(password)); err != nil {
				return err
			}
			return done.set(digestOf(password))
		})
	}
}

// standbyFiles returns the configuration that a copy of the data directory would lack, as it does with Debian's layout.
func (p postgresServer) standbyFiles(ctx context.Context, f postgresFacts) (files, error) {
	copied := files{}
	if path := p.DataDir + "/pg_ident.conf"; !sameFile(path, f.IdentFile) {
		copied[path], _ = os.ReadFile(f.IdentFile) // the server needs none
	}

	path := p.DataDir + "/postgresql.conf"
	if sameFile(path, f.ConfigFile) {
		return copied, nil
	}
	settings, err := p.asAdmin(ctx, standbySettingsSQL)
	copied[path] = fmt.Appendf(nil, "# pentad setup has copied these settings from %s, for the standbys.\n%s\n", f.ConfigFile, settings)
	return copied, err
}

func (p postgresServer) createRole(ctx context.Context, f postgresFacts, password string) error {
	sql := "ALTER SYSTEM SET wal_log_hints = on;\n"
	if f.KeptWAL < keptWAL {
		sql += fmt.Sprintf("ALTER SYSTEM SET wal_keep_size = '%dMB';\n", keptWAL)
	}

	// The statement with the password must not reach the server's log.
	sql += "SELECT pg_reload_conf(); SET log_statement = none; SET log_min_duration_statement = -1; SET log_min_error_statement = panic;\n"
	sql += "SET password_encryption = 'scram-sha-256'; BEGIN;\n"
	if !f.HasRole {
		sql += postgres.SetupSQL
	}
	sql += "ALTER ROLE pentad PASSWORD '" + strings.ReplaceAll(password, "'", "''") + "'; COMMIT;\n"
	if _, err := p.asAdmin(ctx, sql); err != nil {
		return err
	}

	_, err := p.asKeeper(ctx, "TABLE pentad.token")
	return err
}

func (p postgresServer) followers(ctx context.Context) (int, error) {
	out, err := p.asKeeper(ctx, "SELECT count(*) FROM pg_stat_replication "+
		"WHERE usename = 'pentad' AND state = 'streaming' AND pg_current_wal_lsn() - replay_lsn < 16 * 1024 * 1024")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(out)
}

// beforeKeeper shortens the checkpoint of the shutdown, during which nobody can write.
func (p postgresServer) beforeKeeper(ctx context.Context) error {
	if p.Number == 0 {
		_, _ = p.asKeeper(ctx, "CHECKPOINT") // the server may have stopped already
	}
	return nil
}

func (p postgresServer) afterKeeper() error {
	path := p.DataDir + "/postgresql.auto.conf"
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}

	own := slices.DeleteFunc(withoutLines(string(text)), driverSetting.MatchString)
	return errors.Join(p.writeOwn(files{path: []byte(strings.Join(own, "\n") + "\n")}),
		os.RemoveAll(p.DataDir+"/standby.signal"), os.RemoveAll(p.DataDir+"/pgsql_tmp.pentad-reserve"))
}

// forget keeps the rules for the applications' machines, and the settings for WAL. They do no harm, and the application may need them.
func (p postgresServer) forget(ctx context.Context) error {
	f, err := p.facts(ctx)
	if err != nil {
		return err
	}

	text, err := os.ReadFile(p.Rules)
	if err == nil {
		err = p.writeOwn(files{p.Rules: []byte(strings.Join(withoutLines(string(text), keeperRuleMark), "\n") + "\n")})
	}
	for name, used := range map[string]string{"postgresql.conf": f.ConfigFile, "pg_hba.conf": f.HBAFile, "pg_ident.conf": f.IdentFile} {
		if copied := filepath.Join(p.DataDir, name); !sameFile(copied, used) {
			err = errors.Join(err, os.RemoveAll(copied))
		}
	}
	if p.reload(); err != nil || !f.HasRole {
		return err
	}

	_, err = p.asAdmin(ctx, `SET synchronous_commit = local; ALTER ROLE pentad NOLOGIN;
SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = 'pentad';
SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name LIKE 'pentad\_%';
BEGIN; DROP SCHEMA IF EXISTS pentad CASCADE; DROP OWNED BY pentad; DROP ROLE pentad; COMMIT;`)
	return err
}
