package oracle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"pentad.dev/pentad/process"
	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// plugins are loaded at each start. If the operator has installed one too, the server logs that and goes on.
const plugins = "--plugin-load-add=semisync_source.so;semisync_replica.so;mysql_clone.so"

// forced are the settings of each start.
var forced = []string{
	"read_only=ON", "super_read_only=ON",
	"transaction_read_only=OFF",        // it stops replication and the clone plugin too
	"offline_mode=ON",                  // the member may have writes that the store has lost
	"skip_replica_start=ON",            // a fenced replica must not acknowledge for its old primary
	"relay_log_recovery=OFF",           // it discards acknowledged transactions
	"log_replica_updates=ON",           // any member may be the source of a CatchUp
	"replica_preserve_commit_order=ON", // a member has no gaps, so the count of its transactions is a position
}

// Prepare implements fence.Database.
func (d *Driver) Prepare(ctx context.Context) (fence.Launch, error) {
	launch, dir := fence.Launch{Halt: halt, Shutdown: halt, Args: []string{plugins}}, d.config.DataDir
	for _, setting := range forced {
		launch.Args = append(launch.Args, "--"+setting)
	}
	if pid := family.LockHolder(dir); pid != 0 {
		return launch, fmt.Errorf("dataDir: %q is in use by process %d: stop and disable the service that starts MySQL without the keeper", dir, pid)
	}
	for _, part := range []func() error{d.placeCopy, d.checkFolder, d.tryPersistClosed} {
		if err := part(); err != nil {
			return launch, err
		}
	}
	n, err := d.notes()
	if err == nil && n.WasPrimary == nil {
		err = d.adopt(ctx, launch.Args)
	}
	if err != nil {
		return launch, err
	}
	// Without this, a former primary that was restored from a backup would silently ignore its own later transactions. It needs GTIDs.
	launch.Args = append(launch.Args, "--replicate-same-server-id")
	err = d.note(func(n *notes) {
		s := n.Server
		if (s.Unwritten || s.Unsynced && (s.Boot == "" || s.Boot != process.BootID())) && family.Crashed(dir, s.BinlogIndex) {
			n.Origin.Errant = cmp.Or(n.Origin.Errant, tornReason)
		}
		if launch.WasPrimary = *n.WasPrimary; n.Origin.Errant != "" {
			launch.Args = append(launch.Args, "--"+flagVariable+"="+flagValue)
		}
	})
	family.KeepReserve(dir, d.site.Log)
	d.startedClosed.Store(true)
	return launch, err
}

// adopt notes whether the member is a primary. MySQL keeps its source in a table, so only a running server can tell.
func (d *Driver) adopt(ctx context.Context, args []string) error {
	d.probing.Store(true)
	defer d.probing.Store(false)
	d.site.Log.Info("starting the server once without a network, to see whether it is a replica")
	// A large server may need longer than the keeper's time limit, at each attempt.
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if !errors.Is(context.Cause(ctx), fence.ErrTimeout) {
			cancel()
		}
	})()
	err := d.private(patient, nil, slices.Concat(d.site.Command, args), shutdown, d.login, func(s *session) error {
		v, err := look(patient, s)
		if err != nil || !v.logs {
			return cmp.Or(err, errNoGTIDs)
		}
		return d.note(func(n *notes) {
			if n.WasPrimary = new(v.link == nil && len(v.named) == 0); *n.WasPrimary {
				n.Primary = &primaryNote{}
			}
		})
	})
	if refused(err) {
		return fmt.Errorf("%w: check user and passwordFile, or start MySQL without the keeper and run the setup SQL of %s", err, guide)
	}
	return err
}

func hasData(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "mysql.ibd"))
	return err == nil
}

func (d *Driver) checkFolder() error {
	dir := d.config.DataDir
	entries, err := os.ReadDir(dir)
	switch {
	case err != nil:
		return fmt.Errorf("dataDir: %w: name the server's data directory, and run the keeper as its owner", err)
	case hasData(dir):
		return nil
	case len(slices.DeleteFunc(entries, family.Kept)) == 0:
		return fmt.Errorf("dataDir: %q: %w: a replica copies the primary when it gets its order; for a primary, correct dataDir or mount its disk",
			dir, fence.ErrNoData)
	}
	return fmt.Errorf("dataDir: %q has no file mysql.ibd, but the command starts MySQL: correct one of them, or empty the directory to get a copy", dir)
}
