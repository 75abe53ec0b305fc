package mysql

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

const (
	// successorLimit is how long the start of an old primary waits for an answer of the other members.
	successorLimit = 500 * time.Millisecond
)

// Prepare implements fence.Database.
func (d *Driver) Prepare(ctx context.Context) (fence.Launch, error) {
	launch := fence.Launch{Halt: halt, Shutdown: shutdown}
	if err := d.checkUnused(); err != nil {
		return launch, err
	}
	if err := d.placeCopy(); err != nil {
		return launch, fmt.Errorf("replace the data folder by its new copy: %w", err)
	}
	if err := d.checkFolder(); err != nil {
		return launch, err
	}
	info, err := os.Stat(filepath.Join(d.config.DataDir, "master.info"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return launch, err
	}
	primary := err != nil || info.Size() == 0
	var now notes
	err = d.note(func(n *notes) {
		if n.WasPrimary == nil {
			if n.WasPrimary = &primary; primary {
				n.Primary = &primaryNote{}
			}
		}
		if was := n.Primary; was != nil && was.Unsynced && !n.Origin.Known && crashed(d.config.DataDir, was.BinlogIndex) {
			was.Torn = true
		}
		now = *n
	})
	if err != nil {
		return launch, err
	}
	d.keepReserve()
	launch.WasPrimary, launch.Args = *now.WasPrimary, []string{
		"--read-only=1", "--gtid-strict-mode=1",
		"--transaction-read-only=0", // it stops replication too
		"--log-slave-updates=1",     // each member can be the source of a CatchUp
		"--skip-slave-start=1",      // a fenced replica must not acknowledge for its old primary
		"--relay-log-recovery=0",    // that recovery deletes the relay log
		// Before 10.11.9, a start with the replica's half of semi-sync truncates the binlog (MDEV-33465).
		"--rpl-semi-sync-slave-enabled=0",
		"--rpl-semi-sync-slave-kill-conn-timeout=1", // a replica that disconnects waits so long for a primary that is cut off
		"--ignore-db-dirs=" + ownFolder,
	}
	role := "--init-rpl-role=MASTER"
	if d.mayTruncate(ctx, now.Primary) || d.faults.alwaysTruncate.Active() {
		role = "--init-rpl-role=SLAVE"
	}
	launch.Args = slices.Concat(launch.Args, []string{role}, d.startGuards(ctx))
	if now.phase() == loading { // the old data has writes that the store has lost (rule 12 of stores)
		launch.Args = append(launch.Args, "--skip-networking")
	}
	if d.faults.startOpen.Active() {
		launch.Args[0] = "--read-only=0"
	}
	d.startedClosed.Store(true)
	d.opened.Store(false)
	return launch, nil
}

// mayTruncate reports whether a crashed primary may roll back the commits that waited for a replica, which saves it a new copy. That may also
// remove acknowledged commits. So it is safe only if another member is open under a higher token (rule 11 of stores). mayTruncate counts and
// saves the loss first. It agrees only once, because the server refuses to start if it can't truncate.
func (d *Driver) mayTruncate(ctx context.Context, was *primaryNote) bool {
	if was == nil || !was.Synchronous || was.Loss != nil {
		return false
	}
	succeeds := func(p peer) bool {
		return p.err == nil && p.open && p.lineage == was.Lineage && p.token() > was.Token && p.find(was.Token) >= 0
	}
	peers := d.askAll(ctx, was.Others, successorLimit, succeeds)
	i := slices.IndexFunc(peers, succeeds)
	if i < 0 {
		return false
	}
	loss, err := d.countLoss(ctx, was.BinlogIndex, history{epochs: []epoch{{token: was.Token}}}, peers[i].history)
	if err == nil && loss.Uncounted == "" && loss.Transactions > 0 {
		if err = d.note(func(n *notes) { n.Primary.Loss = &loss }); err == nil {
			return true
		}
	}
	if err != nil {
		d.site.Log.Warn("starting with the whole binlog, because its lost transactions can't be saved", "error", err)
	}
	return false
}

func (d *Driver) checkFolder() error {
	dir := d.config.DataDir
	exists := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	switch entries, err := os.ReadDir(dir); {
	case err != nil:
		return fmt.Errorf("dataDir: %w: name the server's data folder, and run the keeper as its owner", err)
	case exists("mysql/global_priv.frm"):
		return nil
	case !exists("auto.cnf") && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !kept(e) }):
		return fmt.Errorf("dataDir: %q: %w: the member copies the primary when it gets its order; if it is the primary itself, correct dataDir "+
			"or mount its disk", dir, fence.ErrNoData)
	case exists("mysql.ibd") || exists("auto.cnf"):
		return fmt.Errorf("dataDir: %q belongs to Oracle's MySQL: %w", dir, errOracle)
	}
	return fmt.Errorf("dataDir: %q is not a data folder of MariaDB, because it has no file mysql/global_priv.frm: name the right folder, "+
		"or empty this one so that it gets a copy of the primary", dir)
}

// checkUnused returns an error if another server uses the data folder. Each server locks the file aria_log_control.
func (d *Driver) checkUnused() error {
	control, err := os.Open(filepath.Join(d.config.DataDir, "aria_log_control"))
	if err != nil {
		return nil // checkFolder explains this
	}
	defer control.Close()
	pid, locked := system.RecordLockHolder(control)
	if !locked {
		return nil
	}
	return fmt.Errorf("dataDir: %q is in use by process %d: stop and disable the service that starts MariaDB without the keeper, "+
		"or give each member its own folder", d.config.DataDir, pid)
}

func (d *Driver) releaseReserve() { family.ReleaseReserve(d.config.DataDir) }

// keepReserve creates the reserve, unless the server needs that space now.
func (d *Driver) keepReserve() {
	family.KeepReserve(d.config.DataDir, d.site.Log)
}
