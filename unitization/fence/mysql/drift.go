package mysql

import (
	"context"

	"pentad.dev/pentad/unitization/fence"
)

// aloneSQL names the first setting with which a commit may be acknowledged without a replica.
const aloneSQL = `SELECT CASE
	WHEN NOT @@rpl_semi_sync_master_enabled THEN 'rpl_semi_sync_master_enabled'
	WHEN @@rpl_semi_sync_master_timeout < ? THEN 'rpl_semi_sync_master_timeout'
	WHEN NOT @@rpl_semi_sync_master_wait_no_slave THEN 'rpl_semi_sync_master_wait_no_slave'
	WHEN @@rpl_semi_sync_master_wait_point <> 'AFTER_SYNC' THEN 'rpl_semi_sync_master_wait_point'
	ELSE '' END`

var _ fence.Mender = (*Driver)(nil)

// Drift implements fence.Mender. No file of the driver closes MariaDB at a start by hand: see checkStart.
func (d *Driver) Drift(ctx context.Context, task fence.Task) (drift fence.Drift, _ error) {
	if task.Acknowledgements == 0 {
		return drift, nil
	}

	s, err := d.local(ctx, "")
	if err != nil {
		return drift, err
	}
	defer s.close()

	err = s.QueryRowContext(ctx, aloneSQL, int64(longTimeLimit)).Scan(&drift.Alone)
	return drift, err
}

// Mend implements fence.Mender.
func (d *Driver) Mend(ctx context.Context, task fence.Task) error {
	if task.Acknowledgements == 0 {
		return nil
	}

	s, err := d.local(ctx, stepSchema) // the next step ends a statement that outlives this call
	if err != nil {
		return err
	}
	defer s.close()

	// A primary that has given up waiting would begin again only when a replica has caught up. No commit waits then.
	status, err := s.named(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_master_status'")
	if err == nil && status["rpl_semi_sync_master_status"] == "OFF" {
		err = s.exec(ctx, "SET GLOBAL rpl_semi_sync_master_enabled = 0")
	}
	if err != nil {
		return err
	}
	return s.startWaiting(ctx)
}

// startWaiting makes each commit wait for a replica, without a time limit.
func (s *session) startWaiting(ctx context.Context) error {
	return s.exec(ctx, "SET GLOBAL rpl_semi_sync_master_timeout = ?, GLOBAL rpl_semi_sync_master_wait_point = AFTER_SYNC, "+
		"GLOBAL rpl_semi_sync_master_wait_no_slave = 1, GLOBAL rpl_semi_sync_master_enabled = 1", int64(noTimeLimit))
}
