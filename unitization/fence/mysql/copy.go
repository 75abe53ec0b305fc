package mysql

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// newFolder gets a new copy. It is inside the data folder, which may be a mount point.
func (d *Driver) newFolder() string { return filepath.Join(d.config.DataDir, ownFolder, "new") }

// copy replaces the member's data by a copy of the primary's. The old data stays until the new data is whole (rule 29 of stores). The member
// serves no clients meanwhile.
func (r *run) copy(ctx context.Context, own view, primary peer) error {
	variables, err := r.db.named(ctx, "SHOW GLOBAL VARIABLES")
	if err != nil {
		return err
	}
	if err := r.note(func(n *notes) { n.Copy = &copyNote{Phase: loading} }); err != nil {
		return err
	}
	obstacle := r.copyObstacle(ctx, variables, primary)
	if obstacle != nil && variables["skip_networking"] == "ON" {
		return obstacle
	} else if obstacle != nil {
		return errors.Join(obstacle, r.restart(ctx, shutdown))
	}
	r.Doing("stop", "")
	r.disconnect()
	if err := r.site.Server.Stop(ctx, shutdown); err != nil {
		return err
	}
	return r.replace(ctx, primary, own.binlogIndex)
}

// replace makes a copy while the server doesn't run, and starts the server with it.
func (r *run) replace(ctx context.Context, primary peer, binlogIndex string) error {
	state, err := r.load(ctx, primary)
	if err != nil {
		return errors.Join(err, os.RemoveAll(r.newFolder()))
	}
	if err := r.note(func(n *notes) { n.Copy = &copyNote{Phase: clearing, State: state, BinlogIndex: binlogIndex} }); err != nil {
		return err
	}
	return r.connect(ctx) // Prepare places the copy
}

// copyObstacle returns the reason why a copy would fail, if that is known before it begins.
func (r *run) copyObstacle(ctx context.Context, variables row, primary peer) error {
	source, err := r.remote(ctx, primary.Member)
	if err != nil {
		return err
	}
	defer source.close()
	if len(r.config.CopyCommand) > 0 && source.stalled(ctx) {
		all, _ := source.rows(ctx, "SHOW PROCESSLIST")
		if slices.ContainsFunc(all, func(p row) bool { return strings.HasPrefix(p["State"], leading) }) {
			return fmt.Errorf("commits at member %s wait for a replica, and mariadb-backup would wait for them: "+
				"bring another replica back, or go on without a standby (docs/guides/connect/stores/pairs.md)", primary.Name)
		}
	}
	// The copy has the source's accounts and its enabled events, which must not run at its first start.
	if _, err := r.noteGrants(ctx, source); err != nil {
		return err
	}
	tables, err := source.otherEngines(ctx)
	if obstacles := r.copyObstacles(variables, tables); err == nil && len(obstacles) > 0 {
		err = errors.New(strings.Join(obstacles, "; "))
	}
	return err
}

// otherEngines returns the name and the engine of each application's table that is not InnoDB's.
func (s *session) otherEngines(ctx context.Context) ([]row, error) {
	return s.rows(ctx, `SELECT CONCAT(table_schema, '.', table_name) AS name, engine AS engine FROM information_schema.tables
		WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND engine <> 'InnoDB' ORDER BY 1`)
}

// copyObstacles lists what prevents a copy to a server with these variables. others are the source's tables from otherEngines.
func (d *Driver) copyObstacles(variables row, others []row) (obstacles []string) {
	for _, name := range []string{"innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory", "aria_log_dir_path"} {
		if !sameFile(inFolder(d.config.DataDir, variables[name]), d.config.DataDir) {
			obstacles = append(obstacles, fmt.Sprintf("%s is %q, but a copy replaces only the data folder: move those files into it", name, variables[name]))
		}
	}
	if strings.Contains(variables["innodb_data_file_path"], "/") {
		obstacles = append(obstacles, "innodb_data_file_path names a folder, but a copy replaces only the data folder: move those files into it")
	}
	if len(d.config.CopyCommand) > 0 {
		return append(obstacles, missingPrograms(d.config.CopyCommand[0], "mbstream", "mariadb-backup")...)
	}
	var tables []string
	for _, table := range others {
		tables = append(tables, table["name"])
	}
	if len(tables) > 0 {
		obstacles = append(obstacles, "a logical copy is consistent only for InnoDB: set copyCommand, or convert the tables "+some(tables))
	}
	return append(obstacles, missingPrograms("mariadb-dump", "mariadb-install-db", "mariadb")...)
}

// load fills the new folder, and returns the value of gtid_binlog_state for it.
func (r *run) load(ctx context.Context, primary peer) (string, error) {
	if err := errors.Join(os.RemoveAll(r.newFolder()), os.MkdirAll(r.newFolder(), 0o700)); err != nil {
		return "", err
	}
	load := r.loadDump
	if len(r.config.CopyCommand) > 0 {
		load = r.loadBackup
	}
	end, err := r.inTurn(ctx, primary.Member, load)
	if err != nil {
		return "", err
	}
	after := r.ask(ctx, primary.Member, answerLimit)
	if after.err != nil {
		return "", after.err
	}
	// The copy must lie in the primary's current epoch, after the token's row.
	copied := history{epochs: primary.epochs, state: end.list()}
	if fork := primary.epochs[len(primary.epochs)-1].fork; primary.token() != 0 && fork.covers(end) || !end.covers(fork) ||
		!copied.within(after.history) {
		return "", fmt.Errorf("the copy ends at %q, but the primary was opened at %q and is now at %q: the copy must be a new one of the primary",
			end, fork, after.at())
	}
	return formatGTIDs(after.stateAt(end)), filepath.WalkDir(r.newFolder(), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return syncPath(path)
	})
}

// placeCopy replaces the content of the data folder by a whole new copy, if there is one. The server must not run. Each phase can be repeated.
func (d *Driver) placeCopy() error {
	n, err := d.notes()
	if err != nil {
		return err
	}
	advance := func(phase string) error {
		return d.note(func(n *notes) { n.Copy.Phase = phase })
	}
	switch n.phase() {
	case loading:
		return os.RemoveAll(d.newFolder())
	case clearing:
		if _, err := os.Stat(filepath.Join(d.newFolder(), "mysql")); err != nil {
			return err
		}
		if err := d.clearFolder(n.Copy.BinlogIndex); err != nil {
			return err
		}
		if err := advance(moving); err != nil {
			return err
		}
		fallthrough
	case moving:
		if err := family.MoveIn(d.config.DataDir, d.newFolder()); err != nil {
			return err
		}
		if err := advance(placed); err != nil {
			return err
		}
		fallthrough
	case placed:
		return os.RemoveAll(d.newFolder())
	}
	return nil
}

func (d *Driver) clearFolder(binlogIndex string) error {
	return family.Clear(d.config.DataDir, []string{binlogIndex}, strings.TrimSuffix(binlogIndex, ".index")+".state")
}

// finishCopy tells the server the position of a copy that was just placed. The copy has brought its source's old gtid_slave_pos along.
func (r *run) finishCopy(ctx context.Context) error {
	n, err := r.notes()
	if err != nil || n.phase() != placed {
		return err
	}
	at, err := parsePosition(n.Copy.State)
	if err != nil {
		return err
	}
	if err := r.db.exec(ctx, "RESET MASTER"); err != nil {
		return err
	}
	if err := r.db.exec(ctx, "SET GLOBAL gtid_binlog_state = ?", n.Copy.State); err != nil {
		return err
	}
	if err := r.db.exec(ctx, "SET GLOBAL gtid_slave_pos = ?", at.String()); err != nil {
		return err
	}
	return r.note(func(n *notes) { n.Copy, n.Origin = nil, originNote{} })
}

// abandonCopy makes a member reachable again that was waiting for a new copy.
func (r *run) abandonCopy(ctx context.Context) error {
	n, err := r.notes()
	if err != nil {
		return err
	}
	if n.phase() == loading {
		if err := r.note(func(n *notes) { n.Copy = nil }); err != nil {
			return err
		}
	}
	var hidden bool
	if err := r.db.QueryRowContext(ctx, "SELECT @@skip_networking").Scan(&hidden); err != nil || !hidden {
		return err
	}
	if err := r.restart(ctx, shutdown); err != nil {
		return err
	}
	if err := r.db.QueryRowContext(ctx, "SELECT @@skip_networking").Scan(&hidden); err != nil || !hidden {
		return err
	}
	return errors.New("the server accepts no TCP connections: remove skip_networking from its configuration")
}
