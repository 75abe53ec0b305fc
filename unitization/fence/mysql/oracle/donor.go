package oracle

import (
	"cmp"
	"context"
	"errors"

	"pentad.dev/pentad/process/backoff"
	"pentad.dev/pentad/unitization/fence"
)

// A clone waits for the commits that are under way at its donor. If those wait for the member that needs the clone, neither ever ends. So a
// synchronous primary without replicas closes while a member copies from it. It could acknowledge no write anyway.

// copyLock is the lock that a member holds at its donor.
const copyLock = "pentad.copy"

// blocksCopy reports whether a member copies from a primary that has too few replicas.
func blocksCopy(ctx context.Context, s *session, task fence.Task) (blocks bool, _ error) {
	if task.Acknowledgements == 0 || !opens(task) {
		return false, nil
	}
	err := s.QueryRowContext(ctx, `SELECT IS_USED_LOCK(?) IS NOT NULL AND variable_value < ? FROM performance_schema.global_status
		WHERE variable_name = 'Rpl_semi_sync_source_clients'`, copyLock, task.Acknowledgements).Scan(&blocks)
	return blocks, err
}

// pauseForCopy keeps the primary closed until the copy has ended, or a replica is back.
func (r *run) pauseForCopy(ctx context.Context) error {
	return until(ctx, func() (bool, error) {
		if blocks, err := blocksCopy(ctx, r.db, r.Task); err != nil || !blocks {
			return true, err
		}
		err := r.shut(ctx)
		r.Doing("donate", "no replica can acknowledge writes, so the primary is closed until a member has copied it")
		return false, err
	})
}

// commit runs a write of Open at the open primary. It gives up if that blocks a copy, so that the next attempt can pause.
func (r *run) commit(ctx context.Context, statement string, args ...any) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	_, stop := background(ctx, func(ctx context.Context) error {
		for backoff.Sleep(ctx, glanceLimit) {
			if s, err := r.local(ctx, ""); err == nil {
				if blocks, _ := blocksCopy(ctx, s, r.Task); blocks { // after an error, the next round asks again
					cancel(errors.New("the primary has no replica until a member has copied it"))
				}
				s.Close()
			}
		}
		return nil
	})
	defer stop()
	err := r.db.Exec(ctx, statement, args...)
	return cmp.Or(context.Cause(ctx), err)
}
