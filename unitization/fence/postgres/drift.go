package postgres

import (
	"context"

	"pentad.dev/pentad/unitization/fence"
)

const syncCommit = "synchronous_commit"

// waitsSQL reads the names of the standbys, and whether a file lets commits return before a standby has them on disk.
// The driver can't outrank the value of a role or a database, so the check replication reports those.
const waitsSQL = `SELECT current_setting('` + syncNames + `'), source = 'configuration file' AND setting NOT IN ('on', 'remote_apply')
	FROM pg_settings WHERE name = '` + syncCommit + `'`

var _ fence.Mender = (*Driver)(nil)

// Drift implements fence.Mender. Under the token 0, the operator's own settings decide how commits wait.
func (d *Driver) Drift(ctx context.Context, task fence.Task) (fence.Drift, error) {
	drift := fence.Drift{StartsOpen: !d.data.has(standbySignal)}
	if task.Order.Token == 0 || task.Acknowledgements == 0 {
		return drift, nil
	}

	var names string
	var lowered bool
	err := d.ask(ctx, waitsSQL, &names, &lowered)

	switch {
	case err != nil:
	case names != d.standbyNames(task):
		drift.Alone = syncNames
	case lowered:
		drift.Alone = syncCommit
	}
	return drift, err
}

// Mend implements fence.Mender.
func (d *Driver) Mend(ctx context.Context, task fence.Task) error {
	if err := d.data.arm(); err != nil {
		return err
	}

	switch drift, err := d.Drift(ctx, task); drift.Alone {
	case syncNames:
		return d.set(ctx, syncNames, d.standbyNames(task))
	case syncCommit:
		return d.setInFile(ctx, syncCommit, "on")
	default:
		return err
	}
}
