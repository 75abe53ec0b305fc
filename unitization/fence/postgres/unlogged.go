package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// PostgreSQL deletes the files of each relation with an init fork when recovery begins, and creates them empty when it ends:
// https://www.postgresql.org/docs/current/storage-init.html. Each start under a keeper is a recovery. So after a clean shutdown, Prepare
// makes a second link to these files. Open puts them back, and hides the init forks during the promotion.
const (
	// keptPrefix begins the name of a second link. PostgreSQL's programs skip such names.
	keptPrefix = "pgsql_tmp.pentad-unlogged."
	initSuffix = "_init"
	// hiddenSuffix ends the name of a hidden init fork. It has no dot, which would begin the number of a segment.
	hiddenSuffix = "_init_hidden"
	// checkpointSize is at least the size of a checkpoint record that crosses into a new segment.
	checkpointSize = 192
	// gistPageID ends each page of a GiST index (access/gist.h).
	gistPageID = 0xFF81
)

// dataFork matches the files of a relation except its init fork.
var dataFork = regexp.MustCompile(`^(\d+)(?:_fsm|_vm)?(?:\.\d+)?$`)

// database is the directory of one database in one tablespace.
type database struct {
	path string
	// names are its files, sorted.
	names []string
}

func (db database) file(name string) string { return filepath.Join(db.path, name) }

func (db database) has(name string) bool {
	_, found := slices.BinarySearch(db.names, name)
	return found
}

// eachDatabase calls do for each database directory. If do reports a change, it syncs the directory.
func (f dataFolder) eachDatabase(do func(database) (changed bool, err error)) error {
	for _, pattern := range []string{"base/[0-9]*", "pg_tblspc/*/PG_*/[0-9]*"} {
		paths, _ := fs.Glob(os.DirFS(string(f)), pattern) // the patterns are valid
		for _, path := range paths {
			db := database{path: f.path(path)}
			var changed bool
			var err error
			if db.names, err = contents(db.path); err == nil {
				changed, err = do(db)
			}
			if err == nil && changed {
				err = syncFolder(db.path)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// unlogged returns the data files of the unlogged relations, and whether one of them is a GiST index. Such an index depends on a counter
// in pg_control that each recovery resets, so it can't be kept. Only the catalog knows its table.
func (db database) unlogged() (files []string, gist bool) {
	if !slices.ContainsFunc(db.names, func(name string) bool { return strings.HasSuffix(name, initSuffix) }) {
		return nil, false
	}
	for _, name := range db.names {
		if strings.HasSuffix(name, initSuffix) {
			page, _ := os.ReadFile(db.file(name)) // the relation may have been dropped
			gist = gist || len(page) >= 2 && binary.NativeEndian.Uint16(page[len(page)-2:]) == gistPageID
		} else if match := dataFork.FindStringSubmatch(name); match != nil && db.has(match[1]+initSuffix) {
			files = append(files, name)
		}
	}
	return files, gist
}

// keepUnlogged links the files of a primary that was shut down cleanly. It reports whether there are any.
func (d *Driver) keepUnlogged() (kept bool, err error) {
	err = d.data.eachDatabase(func(db database) (bool, error) {
		files, gist := db.unlogged()
		if gist {
			d.site.Log.Warn("a database has an unlogged GiST index, so this start empties its unlogged tables", "directory", db.path)
			return false, nil
		}
		for _, name := range files {
			if err := os.Link(db.file(name), db.file(keptPrefix+name)); err != nil && !errors.Is(err, fs.ErrExist) {
				return false, err
			}
			kept = true
		}
		return len(files) > 0, nil
	})
	return kept, err
}

// prepareUnlogged runs before each start. The links of an earlier start stay valid while the member is a standby that has not begun to open.
func (d *Driver) prepareUnlogged(stoppedPrimary bool) error {
	found, err := d.data.control()
	if err != nil {
		return err
	}
	if noted := d.notes.read().Unlogged; noted.Restoring || noted.Checkpoint != found.checkpoint {
		if err := d.forgetUnlogged(); err != nil {
			return err
		}
	}
	if !stoppedPrimary || found.state != stopped {
		return nil
	}
	// The note comes first, so that no link is forgotten. Until the server starts, each Prepare adds the missing links.
	if err := d.notes.change(func(n *notes) { n.Unlogged = keptUnlogged{Checkpoint: found.checkpoint} }); err != nil {
		return err
	}
	if kept, err := d.keepUnlogged(); err != nil {
		return fmt.Errorf("keep the unlogged tables: %w", err)
	} else if kept {
		return nil
	}
	return d.notes.change(func(n *notes) { n.Unlogged = keptUnlogged{} })
}

// restoreUnlogged runs before a promotion. It does nothing if the member has replayed any WAL since its shutdown. forgetUnlogged must follow.
func (d *Driver) restoreUnlogged(ctx context.Context) error {
	noted := d.notes.read().Unlogged
	if noted.Checkpoint == 0 {
		return nil
	}
	if _, at, err := d.Status(ctx); err != nil || lsn(at.Index) > noted.Checkpoint+checkpointSize {
		return err
	}
	if err := d.notes.change(func(n *notes) { n.Unlogged.Restoring = true }); err != nil {
		return err
	}
	return d.data.eachDatabase(func(db database) (changed bool, err error) {
		for _, kept := range db.names {
			name, isKept := strings.CutPrefix(kept, keptPrefix)
			match := dataFork.FindStringSubmatch(name)
			if !isKept || match == nil {
				continue
			}
			if err := os.Rename(db.file(match[1]+initSuffix), db.file(match[1]+hiddenSuffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return false, err
			}
			if err := os.Rename(db.file(kept), db.file(name)); err != nil {
				return false, err
			}
			changed = true
		}
		return changed, nil
	})
}

// forgetUnlogged shows the hidden init forks again, and deletes the links that are left.
func (d *Driver) forgetUnlogged() error {
	if d.notes.read().Unlogged.Checkpoint == 0 {
		return nil
	}
	err := d.data.eachDatabase(func(db database) (changed bool, err error) {
		for _, name := range db.names {
			if relation, hidden := strings.CutSuffix(name, hiddenSuffix); hidden {
				changed, err = true, errors.Join(err, os.Rename(db.file(name), db.file(relation+initSuffix)))
			} else if strings.HasPrefix(name, keptPrefix) {
				changed, err = true, errors.Join(err, os.Remove(db.file(name)))
			}
		}
		return changed, err
	})
	if err != nil {
		return fmt.Errorf("restore the init forks of unlogged tables: %w", err)
	}
	return d.notes.change(func(n *notes) { n.Unlogged = keptUnlogged{} })
}

// unloggedUse is the size of the unlogged tables of one database, without their indexes.
type unloggedUse struct {
	bytes uint64
	gist  bool
}

// unloggedMeter finds the unlogged tables of all databases by their files, because the driver's role may connect to only one database.
type unloggedMeter struct {
	mu   sync.Mutex
	next time.Time
	uses map[string]unloggedUse
	err  error
}

// measure returns the databases whose unlogged tables have data, by their oid. A database can have a million files, so the meter spends at most
// a hundredth of the time on reading them, and returns the last result in between.
func (m *unloggedMeter) measure(f dataFolder) (map[string]unloggedUse, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	began := time.Now()
	if began.Before(m.next) {
		return m.uses, m.err
	}
	m.uses = map[string]unloggedUse{}
	m.err = f.eachDatabase(func(db database) (bool, error) {
		oid := filepath.Base(db.path)
		files, gist := db.unlogged()
		use := m.uses[oid]
		for _, name := range files {
			relation, _, _ := strings.Cut(name, ".")
			// Only a table has an empty init fork.
			fork, errFork := os.Stat(db.file(relation + initSuffix))
			if data, err := os.Stat(db.file(name)); err == nil && errFork == nil && fork.Size() == 0 {
				use.bytes += uint64(data.Size())
			}
		}
		use.gist = use.gist || gist
		m.uses[oid] = use
		return false, nil
	})
	maps.DeleteFunc(m.uses, func(_ string, use unloggedUse) bool { return use.bytes == 0 })
	m.next = began.Add(min(100*time.Since(began), time.Minute))
	return m.uses, m.err
}

func checkUnlogged(f facts, uses map[string]unloggedUse, err error) fence.Check {
	var v verdict
	if err != nil {
		v.yellow("the unlogged tables are unknown: "+err.Error(), "let the keeper's user read all directories of the server")
	}
	oids := slices.Sorted(maps.Keys(uses))
	for _, oid := range oids[:min(len(oids), 5)] {
		finding := fmt.Sprintf("a switchover would empty %s of unlogged tables in the database %s", size(uses[oid].bytes), f.Databases[oid])
		if uses[oid].gist {
			finding += ", and so would a clean restart, because one has a GiST index"
		}
		v.yellow(finding, "list them with SELECT oid::regclass FROM pg_class WHERE relpersistence = 'u', and run ALTER TABLE ... SET LOGGED for those that must survive")
	}
	return v.check(fence.CheckUnlogged, "no unlogged table has data at this member")
}
