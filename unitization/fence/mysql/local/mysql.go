package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"pentad.dev/pentad/unitization/fence/mysql"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
	"pentad.dev/pentad/unitization/fence/mysql/oracle"
)

const mySQLSettings = `admin-address = 127.0.0.1
admin-port = %d
gtid-mode = ON
enforce-gtid-consistency = ON
character-set-server = utf8mb4
collation-server = utf8mb4_0900_ai_ci
loose-mysqlx = OFF
performance-schema = OFF
auto-generate-certs = OFF
replica-parallel-workers = 2
innodb-flush-method = nosync
innodb-doublewrite = OFF
innodb-redo-log-capacity = 16M
innodb-log-writer-threads = OFF
innodb-read-io-threads = 1
innodb-write-io-threads = 1
`

// FindMySQL is Find for Oracle's MySQL. It looks in the directory that PENTAD_MYSQL_BIN names, or else in PATH and /usr/sbin.
func FindMySQL() (server string, err error) {
	candidates := []string{"mysqld", "/usr/sbin/mysqld"}
	if dir := os.Getenv("PENTAD_MYSQL_BIN"); dir != "" {
		candidates = []string{filepath.Join(dir, "mysqld")}
	}
	for _, name := range candidates {
		if server, err = exec.LookPath(name); err == nil && oracle.Serves(mysql.Config{}, []string{server, "--no-defaults"}) {
			return filepath.Abs(server)
		}
	}
	return "", fmt.Errorf("%s is missing, or is MariaDB's: install MySQL 8.4, and set PENTAD_MYSQL_BIN to the directory of its mysqld", candidates[0])
}

// installMySQL creates the primary's data directory. The administrator is root, through the Unix socket, with the driver's password.
func installMySQL(ctx context.Context, m Member, password, applicationPassword, more string) error {
	script := fmt.Sprintf("ALTER USER root@localhost IDENTIFIED BY '%s';\n", password) + accounts(oracle.Setup, password, applicationPassword)
	return runMySQL(ctx, m, script+more, "--initialize-insecure", "--skip-log-bin")
}

// replicateMySQL copies the primary's data directory, and names the primary as the source. The driver adds the account.
func replicateMySQL(ctx context.Context, m, primary Member) error {
	host, number, err := net.SplitHostPort(primary.Address)
	if err = errors.Join(err, os.CopyFS(m.Config.DataDir, os.DirFS(primary.Config.DataDir))); err != nil {
		return err
	}
	return runMySQL(ctx, m, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %s;\nSHUTDOWN;\n", host, number))
}

// runMySQL runs a script in a server that then ends. It removes the server's UUID, so that the data directory can be copied.
func runMySQL(ctx context.Context, m Member, script string, args ...string) error {
	file := filepath.Join(m.Folder, "setup.sql")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		return err
	}
	defer os.Remove(file)
	if os.Geteuid() == 0 {
		args = append(args, "--user=root") // Create hands the files over afterwards
	}
	args = slices.Concat(m.Command[1:], args, []string{"--skip-networking", "--skip-log-error", "--init-file=" + file})
	if out, err := family.Command(ctx, nil, m.Command[0], args...).CombinedOutput(); err != nil {
		return fmt.Errorf("mysqld: %w: %s", err, out)
	}
	return os.Remove(filepath.Join(m.Config.DataDir, "auto.cnf"))
}
