package oracle

import (
	"context"

	"pentad.dev/pentad/unitization/fence"
)

// aloneSQL names the first setting with which a commit may be acknowledged by too few replicas.
const aloneSQL = `SELECT CASE
	WHEN NOT @@rpl_semi_sync_source_enabled THEN 'rpl_semi_sync_source_enabled'
	WHEN @@rpl_semi_sync_source_timeout < ? THEN 'rpl_semi_sync_source_timeout'
	WHEN @@rpl_semi_sync_source_wait_for_replica_count < ? THEN 'rpl_semi_sync_source_wait_for_replica_count'
	WHEN NOT @@rpl_semi_sync_source_wait_no_replica THEN 'rpl_semi_sync_source_wait_no_replica'
	WHEN @@rpl_semi_sync_source_wait_point <> 'AFTER_SYNC' THEN 'rpl_semi_sync_source_wait_point'
	ELSE '' END`

var _ fence.Mender = (*Driver)(nil)

// Drift implements fence.Mender.
func (d *Driver) Drift(ctx context.Context, task fence.Task) (fence.Drift, error) {
	drift := fence.Drift{StartsOpen: !d.persistsClosed()}
	if task.Acknowledgements == 0 {
		return drift, nil
	}

	s, err := d.local(ctx, "")
	if err != nil {
		return drift, err
	}
	defer s.Close()

	err = s.QueryRowContext(ctx, aloneSQL, noTimeLimit, task.Acknowledgements).Scan(&drift.Alone)
	return drift, err
}

// Mend implements fence.Mender.
func (d *Driver) Mend(ctx context.Context, task fence.Task) error {
	if task.Acknowledgements == 0 {
		return d.persistClosed()
	}

	s, err := d.local(ctx, stepSchema) // the next step ends a statement that outlives this call
	if err != nil {
		return err
	}
	defer s.Close()

	// A primary that has given up waiting would begin again only when a replica has caught up. No commit waits then.
	status, err := s.Named(ctx, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_status'")
	if err == nil && status["rpl_semi_sync_source_status"] == "OFF" {
		err = s.Exec(ctx, stopWaiting)
	}
	if err == nil {
		err = startWaiting(ctx, s, task.Acknowledgements)
	}
	if err != nil {
		return err
	}
	return d.persistClosed()
}

// startWaiting makes each commit wait for some replicas, without a time limit.
func startWaiting(ctx context.Context, s *session, replicas int) error {
	return s.Exec(ctx, "SET GLOBAL rpl_semi_sync_source_timeout = ?, GLOBAL rpl_semi_sync_source_wait_point = AFTER_SYNC, "+
		"GLOBAL rpl_semi_sync_source_wait_for_replica_count = ?, GLOBAL rpl_semi_sync_source_wait_no_replica = 1, "+
		"GLOBAL rpl_semi_sync_source_enabled = 1", noTimeLimit, replicas)
}
