package oracle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	gomysql "github.com/go-sql-driver/mysql"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// The phases in which a complete copy replaces the old data.
const clearing, moving = "clearing", "moving"

// scratch returns a path for the files of a copy. It is inside the data directory, which may be a mount point. InnoDB ignores hidden directories.
func (d *Driver) scratch(name string) string {
	return filepath.Join(d.config.DataDir, family.OwnFolder, "copy", name)
}

// copy replaces the member's data by a clone of the primary. The member's server keeps running with the old data until the clone is
// complete (STORE-29), so it can answer a Fence at once.
func (r *run) copy(ctx context.Context, primary peer) error {
	if err := r.clone(ctx, primary); err != nil {
		return errors.Join(fmt.Errorf("make a new copy of member %s: %w", primary.Name, err), os.RemoveAll(r.scratch("")))
	}
	r.Doing("replace", "")
	if err := r.site.Server.Stop(ctx, halt); err != nil {
		return err
	}
	if err := r.note(func(n *notes) { n.Copy = clearing }); err != nil {
		return err
	}
	return r.connect(ctx) // Prepare places the copy
}

// copyObstacles lists why a clone of a server, or into it, would be incomplete.
func copyObstacles(ctx context.Context, s *session) (obstacles []string, _ error) {
	for _, c := range []struct{ query, format string }{
		{tablesWhere + "engine NOT IN ('InnoDB', 'MEMORY', 'BLACKHOLE', 'FEDERATED')", "a clone would empty the tables %s: convert them to InnoDB"},
		{"SELECT name FROM information_schema.innodb_tablespaces WHERE encryption = 'Y'", "the tablespaces %s are encrypted: make the copy by hand"},
		{`SELECT variable_name FROM performance_schema.global_variables WHERE variable_name IN ('innodb_data_home_dir', 'innodb_log_group_home_dir',
			'innodb_undo_directory', 'innodb_directories', 'innodb_doublewrite_dir')
			AND TRIM(TRAILING '/' FROM variable_value) NOT IN ('', '.', TRIM(TRAILING '/' FROM @@datadir))
			OR variable_name = 'innodb_data_file_path' AND variable_value LIKE '%/%'`,
			"the settings %s name other directories: move those files into the data directory"},
	} {
		names, err := s.Column(ctx, c.query)
		if err != nil {
			return nil, err
		} else if len(names) > 0 {
			obstacles = append(obstacles, fmt.Sprintf(c.format, family.Some(names)))
		}
	}
	return obstacles, nil
}

const tablesWhere = `SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables
	WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND `

// clone fills the directory "new". The recipient is a private, empty server: the member may have no server, and none may clone into a
// part of its own data directory.
func (r *run) clone(ctx context.Context, primary peer) error {
	donor, err := r.remote(ctx, primary.Member)
	if err != nil {
		return err
	}
	defer donor.Close()
	for _, s := range []*session{donor, cmp.Or(r.db, donor)} {
		if obstacles, err := copyObstacles(ctx, s); err != nil || len(obstacles) > 0 {
			return cmp.Or(err, errors.New(strings.Join(obstacles, "; ")))
		}
	}
	// The recipient must have all of the donor's plugins.
	libraries, err := donor.Column(ctx, "SELECT DISTINCT plugin_library FROM information_schema.plugins WHERE plugin_library IS NOT NULL")
	if err != nil {
		return err
	}
	r.Doing("copy", "preparing")
	seed := r.scratch("seed")
	args, err := r.recipientCommand(ctx, donor, seed)
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(r.scratch("")), os.MkdirAll(seed, 0o700)); err != nil {
		return err
	}
	if err := r.runServer(ctx, r.Lock, halt, append(args, "--initialize-insecure")...); err != nil {
		return err
	}
	asRoot := func(ctx context.Context, c *gomysql.Config) (*session, error) {
		c.User, c.Params = "root", map[string]string{"wait_timeout": "31536000"}
		return family.Connect(ctx, c)
	}
	err = r.private(ctx, r.Lock, append(args, "--plugin-load-add="+strings.Join(libraries, ";")), halt, asRoot, func(recipient *session) error {
		return r.transfer(ctx, donor, recipient, primary.Member)
	})
	if err != nil {
		return err
	}
	if after, err := look(ctx, donor); err != nil || after.uuid != primary.uuid || after.token != primary.token {
		return cmp.Or(err, errors.New("the primary has changed during the copy"))
	}
	return filepath.WalkDir(r.scratch("new"), func(path string, _ fs.DirEntry, err error) error { return cmp.Or(err, family.SyncPath(path)) })
}

// recipientCommand returns the command of a server that can receive the donor's data. It has none of the operator's options, because those
// may name the member's files, or plugins that a new server lacks. See "Remote Cloning Prerequisites" in MySQL's manual.
func (r *run) recipientCommand(ctx context.Context, donor *session, dataDir string) ([]string, error) {
	variables, err := donor.Named(ctx, "SHOW GLOBAL VARIABLES")
	var options []string
	for _, name := range []string{"innodb_page_size", "innodb_data_file_path", "character_set_server", "collation_server", "character_set_filesystem"} {
		options = append(options, "--"+name+"="+variables[name])
	}
	// A program such as numactl may come before the server's.
	program := max(0, slices.IndexFunc(r.site.Command, func(word string) bool { return filepath.Base(word) == "mysqld" && word[0] != '-' }))
	return slices.Concat(r.site.Command[:program+1], []string{
		"--no-defaults", "--datadir=" + dataDir, "--skip-log-bin", "--secure-file-priv=NULL", "--performance-schema=OFF", "--auto-generate-certs=OFF",
		"--innodb-redo-log-capacity=32M", "--innodb-use-native-aio=OFF", "--loose-mysql-native-password=ON", "--loose-federated=ON",
	}, options), err
}

// transfer waits until no other member copies from the donor, and runs the clone. The donor frees the lock of a member that is silent for a minute.
func (r *run) transfer(ctx context.Context, donor, recipient *session, from fence.Member) error {
	host, port, err1 := net.SplitHostPort(from.Address)
	password, err2 := r.password()
	err := errors.Join(err1, err2, donor.Exec(ctx, "SET wait_timeout = 60"),
		recipient.Exec(ctx, "SET GLOBAL clone_valid_donor_list = ?, GLOBAL clone_ssl_ca = ?", from.Address, r.config.CAFile))
	for locked := false; err == nil && !locked; {
		if err = donor.QueryRowContext(ctx, "SELECT GET_LOCK(?, 1)", copyLock).Scan(&locked); err == nil && !locked {
			r.Doing("queue", "another member is copying from "+from.Name)
		}
	}
	// Without TLS, the plugin can log in only while the donor has the password in its cache. This login puts it there.
	if err = cmp.Or(err, r.ask(ctx, from, answerLimit).err); err != nil {
		return err
	}
	statement := "CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? DATA DIRECTORY = ?"
	if r.config.CAFile != "" {
		statement += " REQUIRE SSL"
	}
	ended, stop := background(ctx, func(ctx context.Context) error {
		return family.WithoutStatement(recipient.Exec(ctx, statement, r.config.User, host, number(port), password, r.scratch("new")))
	})
	defer stop()
	var shown time.Time
	return until(ctx, func() (bool, error) {
		if time.Since(shown) < time.Second {
			return ended()
		}
		r.Doing("copy", fmt.Sprintf("%d MB", sizeOf(r.scratch("new"))/1e6))
		err := donor.PingContext(ctx)
		shown = time.Now()
		return false, err
	})
}

// sizeOf returns the size of the files below a directory that is still changing.
func sizeOf(dir string) (size int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			size += info.Size()
		}
		return nil
	})
	return size
}

// placeCopy replaces the old data by a complete copy, and removes an incomplete one. It can be repeated after a crash at any point.
func (d *Driver) placeCopy() error {
	n, err := d.notes()
	if err != nil {
		return err
	}
	dir := d.config.DataDir
	if n.Copy == clearing {
		if !hasData(d.scratch("new")) { // the operator has removed it
			return d.note(func(n *notes) { n.Copy = "" })
		}
		// Without auto.cnf, the server gets a new UUID. So it never gives the GTID of a lost transaction to another one.
		if err := family.Clear(dir, []string{n.Server.BinlogIndex, n.Server.RelayIndex}, "auto.cnf"); err != nil {
			return fmt.Errorf("remove the old data: %w", err)
		}
		if err := d.note(func(n *notes) { n.Copy = moving }); err != nil {
			return err
		}
	}
	if n.Copy != "" {
		if err := family.MoveIn(dir, d.scratch("new")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("move the new copy into the data directory: %w", err)
		}
		if err := d.note(func(n *notes) { *n = notes{WasPrimary: cmp.Or(n.WasPrimary, new(false))} }); err != nil {
			return err
		}
	}
	return os.RemoveAll(d.scratch(""))
}
