package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pentad.dev/pentad/internal/tooling/setup"
	"pentad.dev/pentad/unitization/fence/mysql"
	"pentad.dev/pentad/unitization/keeper"
)

// mariaDBServer is the engine for MariaDB.
type mariaDBServer struct{ *database }

const (
	// firstServerID is the server_id from which the members count.
	firstServerID = 7400
	// standbySocket is where Debian's clients look for a server.
	standbySocket = "/run/mysqld/mysqld.sock"
	// optionFile sorts after the files of packages and of administrators.
	optionFile = "zz-pentad.cnf"
)

// mariaDBFacts is what setup needs to know about a running server.
type mariaDBFacts struct {
	version, dataDir, socket, port, relayLog string
	binlog, readOnly, hasData, hasAccount    bool
}

const mariaDBFactsSQL = `SELECT @@version, @@datadir, @@socket, @@port, IFNULL(@@relay_log, ''), @@log_bin + 0,
  @@read_only NOT IN ('0', 'OFF'),
  EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')),
  EXISTS (SELECT 1 FROM mysql.user WHERE user = 'pentad')`

// query returns rows with tabs between their columns.
func (m mariaDBServer) query(ctx context.Context, user, password, sql string) (string, error) {
	args := []string{"mariadb", "--batch", "--raw", "--skip-column-names", "--connect-timeout=10", "--protocol=socket", "--user=" + user}
	if user == "pentad" {
		args = slices.Insert(args, 1, "--no-defaults") // root's option file may have root's password
	}
	if m.Socket != "" {
		args = append(args, "--socket="+m.Socket)
	}
	return command{args: args, input: sql, env: []string{"MYSQL_PWD=" + password}}.run(ctx)
}

func (m mariaDBServer) asAdmin(ctx context.Context, sql string) (string, error) {
	return m.query(ctx, cmp.Or(m.login.User, "root"), m.login.Password, sql)
}

func (m mariaDBServer) asKeeper(ctx context.Context, sql string) (string, error) {
	password, err := os.ReadFile(setup.PasswordFile(m.Database))
	if err != nil {
		return "", err
	}
	return m.query(ctx, "pentad", string(password), sql)
}

func (m mariaDBServer) facts(ctx context.Context) (mariaDBFacts, error) {
	out, err := m.asAdmin(ctx, mariaDBFactsSQL)
	if err != nil {
		return mariaDBFacts{}, loginError(err)
	}

	c := strings.Split(out, "\t")
	if len(c) != 9 {
		return mariaDBFacts{}, fmt.Errorf("unexpected answer of the server: %.200q", out)
	}
	return mariaDBFacts{c[0], filepath.Clean(c[1]), c[2], c[3], c[4], c[5] == "1", c[6] == "1", c[7] == "1", c[8] == "1"}, nil
}

func (m mariaDBServer) inspect(ctx context.Context, running *listener) (empty bool, err error) {
	if name := filepath.Base(running.executable); name != "mariadbd" && name != "mysqld" {
		return false, fmt.Errorf("port %d belongs to %s, which is not MariaDB: stop that, or correct port or type", m.Port, running)
	}

	f, err := m.facts(ctx)
	if err != nil {
		return false, err
	}
	if f.port != strconv.Itoa(m.Port) {
		return false, fmt.Errorf("the client mariadb reaches another server, on port %s: name this one's socket in root's option file", f.port)
	}
	if m.Number > 0 {
		return !f.hasData, nil
	}

	m.Command, m.DataDir, m.Socket = append([]string{running.executable}, running.args[1:]...), f.dataDir, f.socket
	if err := m.describeOptions(f); err != nil {
		return false, err
	}
	return false, m.usable(ctx, f)
}

// usable returns why an existing database can't get a keeper.
func (m mariaDBServer) usable(ctx context.Context, f mariaDBFacts) error {
	var major, minor int
	_, _ = fmt.Sscanf(f.version, "%d.%d", &major, &minor)
	source, err := m.asAdmin(ctx, "SHOW SLAVE STATUS")

	switch {
	case !strings.Contains(f.version, "MariaDB"):
		return fmt.Errorf("it is version %s, which is not MariaDB: docs/guides/connect/stores/mysql.md has the steps for MySQL", f.version)
	case major*100+minor < 1011:
		return fmt.Errorf("it is MariaDB %d.%d, and Pentad needs 10.11 or later: upgrade it first", major, minor)
	case source != "" || f.readOnly:
		return errors.New("it is read-only or a replica: name its primary's machine as primary, or run RESET SLAVE ALL if it was promoted")
	case f.hasAccount:
		return errors.New("it has an account pentad already: if no other estate uses it, drop that account and the database pentad")
	}
	return err
}

// describeOptions chooses the options that the keeper needs. It keeps the names of logs that the server has already.
func (m mariaDBServer) describeOptions(f mariaDBFacts) error {
	directories := []string{"/etc/mysql/mariadb.conf.d", "/etc/my.cnf.d"}
	at := slices.IndexFunc(directories, exists)
	if at < 0 {
		return fmt.Errorf("this machine has none of the directories %v for an option file: install MariaDB from its packages", directories)
	}
	m.Rules = filepath.Join(directories[at], optionFile)

	m.Options = []string{
		fmt.Sprintf("server_id = %d", firstServerID+m.Number),
		"binlog_format = ROW",
		"sync_binlog = 1",
		"sync_relay_log = 1",
		"innodb_flush_log_at_trx_commit = 1",
	}
	if !m.reachable(context.Background()) || m.Number > 0 {
		m.Options = append(m.Options, "bind_address = 127.0.0.1,"+m.address)
	}
	if !f.binlog {
		m.Options = append(m.Options, "log_bin = binlog")
	}
	if f.relayLog == "" {
		m.Options = append(m.Options, "relay_log = relay")
	}
	return nil
}

func (m mariaDBServer) describeStandby() error {
	programs := []string{"/usr/sbin/mariadbd", "/usr/libexec/mariadbd"}
	at := slices.IndexFunc(programs, exists)
	if at < 0 {
		return errors.New("the standby needs MariaDB's server: install the primary's version from its packages")
	}

	m.User, m.Unit = cmp.Or(m.User, "mysql"), cmp.Or(m.Unit, "mariadb.service")
	m.DataDir, m.Socket = filepath.Join(standbyDir, m.Database), standbySocket
	m.Command = []string{programs[at], "--datadir=" + m.DataDir, "--socket=" + m.Socket, "--port=" + strconv.Itoa(m.Port)}
	return m.describeOptions(mariaDBFacts{})
}

func (m mariaDBServer) drivers() keeper.Drivers {
	return keeper.Drivers{MySQL: &mysql.Config{DataDir: m.DataDir, Socket: m.Socket, PasswordFile: setup.PasswordFile(m.Database)}}
}

func (mariaDBServer) keeperUnit() (string, files) {
	return "RuntimeDirectory=mysqld\nRuntimeDirectoryPreserve=yes\n", nil
}

// options returns the option file. With closed, a server that starts without its keeper refuses writes.
func (m mariaDBServer) options(closed bool) files {
	text := setup.Heading + "[mysqld]\n" + strings.Join(m.Options, "\n") + "\n"
	if closed {
		text += "read_only = ON\n"
	}
	return files{m.Rules: []byte(text)}
}

func (m mariaDBServer) prepareOrigin(ctx context.Context, in *installation) {
	f, err := m.facts(ctx)
	if err != nil {
		in.refuse("database %s: %v", m.Database, err)
		return
	}

	m.checkTables(ctx, in)
	m.checkOptions(ctx, in)

	if options := m.options(false); options.differ() {
		in.add("write "+m.Rules, func(context.Context) error { return options.write() })
	}
	if !f.binlog || !m.reachable(ctx) {
		in.addInterrupting("restart "+m.Unit+" now, with a binlog and listening on "+m.address, m.restartOwnUnit)
	}

	password, done := in.bundle.Files[setup.PasswordFile(m.Database)], mark("role-"+m.Database)
	if !done.is(digestOf(password)) || !f.hasAccount {
		in.add("create the account pentad", func(ctx context.Context) error {
			if err := m.createAccount(ctx, string(password)); err != nil {
				return err
			}
			return done.set(digestOf(password))
		})
	}
	m.admitEvents(ctx, in)
}

// createAccount may be repeated, because MariaDB has no transactions for these statements.
func (m mariaDBServer) createAccount(ctx context.Context, password string) error {
	repeatable := strings.NewReplacer(
		"CREATE DATABASE", "CREATE DATABASE IF NOT EXISTS",
		"CREATE TABLE", "CREATE TABLE IF NOT EXISTS",
		"INSERT INTO", "INSERT IGNORE INTO",
		"CREATE USER", "CREATE OR REPLACE USER",
		"'PASSWORD'", sqlText(password),
	)
	if _, err := m.asAdmin(ctx, repeatable.Replace(mysql.Setup)); err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), password, "PASSWORD")) // the client repeats a statement that fails
	}

	if _, err := m.asKeeper(ctx, "SELECT 1 FROM pentad.token"); err != nil {
		return fmt.Errorf("%w: if the server has an anonymous account for localhost, drop that", err)
	}
	return nil
}

func (m mariaDBServer) followers(ctx context.Context) (int, error) {
	out, err := m.asKeeper(ctx, "SELECT COUNT(*) FROM information_schema.processlist "+
		"WHERE user = 'pentad' AND command = 'Binlog Dump' AND state LIKE '%has sent all binlog%'")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(out)
}

func (m mariaDBServer) beforeKeeper(context.Context) error { return m.options(true).write() }

// afterKeeper also removes the driver's folder. The server would take it for a database, and mariadb-dump would then fail.
func (m mariaDBServer) afterKeeper() error {
	return errors.Join(os.RemoveAll(m.Rules), os.RemoveAll(filepath.Join(m.DataDir, ".pentad")))
}

// forget keeps the accounts for the applications' machines, because the application may need them.
func (m mariaDBServer) forget(ctx context.Context) error {
	_, err := m.asAdmin(ctx, "STOP SLAVE; RESET SLAVE ALL; DROP USER IF EXISTS pentad@'%'; DROP DATABASE IF EXISTS pentad;")
	return errors.Join(err, os.RemoveAll(m.Rules))
}
