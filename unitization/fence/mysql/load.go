package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// loadDump makes a logical copy in the new folder, and returns its position. It loads one snapshot of the primary into a second server, which
// only this process can reach.
func (r *run) loadDump(ctx context.Context, primary fence.Member) (position, error) {
	host, port, err := net.SplitHostPort(primary.Address)
	if err != nil {
		return nil, err
	}
	password, err := r.password()
	if err != nil {
		return nil, err
	}
	if err := r.checkPrepared(ctx, primary); err != nil {
		return nil, err
	}
	private, err := os.MkdirTemp("", "pentad-copy")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(private)
	socket := filepath.Join(private, "socket")
	stop, err := r.startLoader(ctx, private, socket)
	if err != nil {
		return nil, err
	}
	dump := r.program(ctx, "mariadb-dump", "--no-defaults", "--protocol=tcp", "--host="+host, "--port="+port, "--user="+r.config.User,
		"--all-databases", "--events", "--flush-privileges", "--single-transaction", "--master-data=2", "--gtid", "--hex-blob", "--max-allowed-packet=1G",
		"--default-character-set=utf8mb4")
	dump.Env = append(os.Environ(), "MYSQL_PWD="+password)
	if r.config.CAFile != "" {
		dump.Args = append(dump.Args, "--ssl-ca="+r.config.CAFile, "--ssl-verify-server-cert")
	}
	// The options keep the dump from running programs or reading files through the client.
	client := r.program(ctx, "mariadb", "--no-defaults", "--socket="+socket, "--user=root", "--password=", "--binary-mode", "--local-infile=0",
		"--comments", "--max-allowed-packet=1G", "--skip-print-query-on-error", "--init-command=SET max_statement_time = 0, autocommit = 1")
	before, err := r.definitionChanges(ctx, primary)
	var seen *ends
	if err == nil {
		seen, err = r.pipe(dump, client)
	}
	if err = errors.Join(err, stop(err == nil)); err != nil {
		return nil, err
	}
	if after, err := r.definitionChanges(ctx, primary); err != nil || !maps.Equal(before, after) {
		return nil, cmp.Or(err, errors.New("tables or accounts were defined at the primary during the copy, which a snapshot doesn't cover"))
	}
	// The line is at the end of a dump, or in older versions at its start.
	for _, text := range [][]byte{seen.tail, seen.head} {
		if found := dumpPosition.FindAllSubmatch(text, -1); found != nil {
			return parsePosition(string(found[len(found)-1][1]))
		}
	}
	return nil, errors.New("the output of mariadb-dump has no position")
}

var dumpPosition = regexp.MustCompile(`(?m)^-- SET GLOBAL gtid_slave_pos='([0-9,-]*)';$`)

// checkPrepared returns an error if the primary has prepared XA transactions. A dump lacks their changes, but its position is behind them.
func (r *run) checkPrepared(ctx context.Context, primary fence.Member) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	source, err := r.remote(ctx, primary)
	if err != nil {
		return err
	}
	defer source.close()
	prepared, err := source.rows(ctx, "XA RECOVER")
	if len(prepared) > 0 {
		return fmt.Errorf("member %s has %d prepared XA transactions, which a logical copy would lack: list them with XA RECOVER, and finish them",
			primary.Name, len(prepared))
	}
	return err
}

// definitionChanges returns the primary's counters of the statements that a snapshot doesn't isolate.
func (r *run) definitionChanges(ctx context.Context, primary fence.Member) (row, error) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	source, err := r.remote(ctx, primary)
	if err != nil {
		return nil, err
	}
	defer source.close()
	return source.named(ctx, `SHOW GLOBAL STATUS WHERE Variable_name RLIKE '^Com_(create|alter|drop|rename|truncate|grant|revoke)'
		AND Variable_name NOT LIKE '%temporary%'`)
}

// startLoader starts an empty server in the new folder, with the operator's settings. stop ends it, cleanly if its data is needed.
func (r *run) startLoader(ctx context.Context, private, socket string) (stop func(cleanly bool) error, _ error) {
	folder, log := r.newFolder(), filepath.Join(r.site.Folder, "copy.log")
	_ = os.Remove(log)
	apart := []string{"--datadir=" + folder, "--innodb-data-home-dir=" + folder, "--innodb-log-group-home-dir=" + folder,
		"--innodb-undo-directory=" + folder, "--aria-log-dir-path=" + folder, "--log-error=" + log, "--skip-log-bin", "--transaction-read-only=0"}
	install := r.program(ctx, "mariadb-install-db", slices.Concat(r.site.Command[1:], apart,
		[]string{"--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve"})...)
	if err := install.explain(install.Run()); err != nil {
		return nil, fmt.Errorf("%w (see %s)", err, log)
	}
	server := r.program(ctx, r.site.Command[0], slices.Concat(r.site.Command[1:], apart, []string{
		"--socket=" + socket, "--pid-file=" + filepath.Join(private, "pid"), "--secure-file-priv=" + private, "--skip-networking",
		"--skip-slave-start", "--event-scheduler=OFF", "--rpl-semi-sync-master-enabled=0", "--general-log=0", "--slow-query-log=0",
		"--innodb-flush-log-at-trx-commit=0", "--max-allowed-packet=1G", "--read-only=0",
	})...)
	if err := server.Start(); err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- server.explain(server.Wait()) }()
	for {
		if conn, err := net.Dial("unix", socket); err == nil {
			// The server greets a client when it is ready.
			_, err = conn.Read(make([]byte, 1))
			if _ = conn.Close(); err == nil {
				break
			}
		}
		select {
		case err := <-ended:
			return nil, errors.Join(fmt.Errorf("the server for the new copy didn't start: see %s", log), err)
		case <-time.After(5 * tick):
		}
	}
	return func(cleanly bool) error {
		if cleanly {
			_ = server.Process.Signal(shutdown)
			return <-ended
		}
		_ = server.Process.Signal(halt)
		<-ended
		return nil
	}, nil
}

// loadBackup unpacks the output of the operator's copyCommand in the new folder, and returns its position.
func (r *run) loadBackup(ctx context.Context, primary fence.Member) (position, error) {
	host, port, err := net.SplitHostPort(primary.Address)
	if err != nil {
		return nil, err
	}
	backup := r.program(ctx, r.config.CopyCommand[0], r.config.CopyCommand[1:]...)
	backup.Env = append(os.Environ(), "PENTAD_SOURCE_MEMBER="+primary.Name, "PENTAD_SOURCE_HOST="+host, "PENTAD_SOURCE_PORT="+port)
	if _, err := r.pipe(backup, r.program(ctx, "mbstream", "-x", "-C", r.newFolder())); err != nil {
		return nil, err
	}
	r.Doing("prepare", "")
	prepare := r.program(ctx, "mariadb-backup", "--no-defaults", "--prepare", "--target-dir="+r.newFolder())
	if err := prepare.explain(prepare.Run()); err != nil {
		return nil, err
	}
	// The file has the binlog's name, the place in it, and the position. MariaDB 11 has renamed it.
	for _, name := range []string{"xtrabackup_binlog_info", "mariadb_backup_binlog_info"} {
		text, err := os.ReadFile(filepath.Join(r.newFolder(), name))
		if words := strings.Fields(string(text)); err == nil && len(words) >= 2 {
			return parsePosition(strings.Join(words[2:], ""))
		}
	}
	return nil, errors.New("the backup has no position in xtrabackup_binlog_info: copyCommand must run mariadb-backup at the primary")
}
