package patroni

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// Follow makes the cluster a standby cluster of the order's target. Patroni rewinds as soon as it sees an open source that has diverged. So
// the cluster gets its source only after the target is open and the loss is stored.
func (d *Driver) Follow(ctx context.Context, step fence.Step) error {
	target, ok := step.Target()
	if !ok {
		return fmt.Errorf("the order names %q, which is no member", step.Order.Member)
	}
	if err := d.closeIfOpen(ctx, step); err != nil || step.Order.Action == fence.Promote {
		return err
	}
	c, err := d.api.read(ctx)
	if err != nil {
		return err
	}
	source := standbyOf(target.Address)
	if c.settings.Standby.Host != source.Host || c.settings.Standby.Port != source.Port {
		if err := d.leave(ctx, step, target); err != nil {
			return err
		}
	} else {
		source = c.settings.Standby // this keeps the operator's restore_command
	}
	return d.await(ctx, step, "follow", func(v view) error {
		if err := d.ask(ctx, v, source); err != nil {
			return err
		}
		// Only the token proves that the copying works. A cluster that has diverged on the same timeline may stream, but never gets it.
		if v.state.streaming && v.state.position.Epoch >= step.Order.Token {
			return nil
		}
		return errors.Join(v.unknown, fmt.Errorf("the cluster doesn't follow %s yet: if Patroni's log shows no rewind, the cluster "+
			"needs a new copy from %s (docs/guides/connect/stores/patroni.md)", target.Name, target.Address))
	})
}

// leave waits until the target is open, stops the copying from the old source, and stores what the cluster will lose.
func (d *Driver) leave(ctx context.Context, step fence.Step, target fence.Member) error {
	err := d.await(ctx, step, "wait for the primary", func(view) error {
		s, err := d.db.state(ctx, serverAt(target))
		if err == nil && (!s.open || s.position.Epoch != step.Order.Token) {
			return fmt.Errorf("%s is not open under the token %d", target.Name, step.Order.Token)
		}
		return err
	})
	if err == nil {
		err = d.Fence(ctx, step)
	}
	if err != nil {
		return err
	}
	step.Doing("count the loss", "")
	v, err := d.look(ctx)
	if err = errors.Join(err, v.unknown); err != nil {
		return err
	}
	loss, err := d.loss(ctx, v, serverAt(target))
	switch {
	case err != nil || loss == nil:
		return err
	case !step.MayDiscard:
		return fmt.Errorf("this cluster has writes that %s lacks, and no switchover has decided to discard them: check spec.primary of the Store", target.Name)
	}
	return step.Lost(*loss)
}

// forkQuery finds where the primary's history has left the history of a token. It also says whether the primary knows that token.
const forkQuery = `
SELECT $1::numeric = 0 OR EXISTS (SELECT FROM pentad.patroni WHERE token = $1),
	EXISTS (SELECT FROM pentad.patroni WHERE token > $1),
	(SELECT forked - '0/0' FROM pentad.patroni WHERE token > $1 ORDER BY token LIMIT 1),
	pg_current_wal_lsn() - '0/0'`

// countQuery counts the commits between two positions of the log. It needs the extension pg_walinspect in the schema pentad.
const countQuery = `
SELECT count(*), min(at), max(at) FROM (
	SELECT substring(description FROM '\d{4}-\d\d-\d\d [^;]+')::timestamptz AS at
	FROM pentad.pg_get_wal_records_info('0/0'::pg_lsn + $1::numeric, '0/0'::pg_lsn + $2::numeric)
	WHERE resource_manager = 'Transaction' AND record_type IN ('COMMIT', 'COMMIT_PREPARED')) commits`

// loss returns the writes of a fenced cluster that the primary lacks, or nil if there are none.
func (d *Driver) loss(ctx context.Context, v view, primary server) (*fence.Loss, error) {
	var known, moved bool
	var fork *uint64
	var end uint64
	own := v.state.position
	if err := d.db.query(ctx, primary, forkQuery, []any{own.Epoch}, &known, &moved, &fork, &end); err != nil {
		return nil, err
	}
	loss := &fence.Loss{Token: own.Epoch}
	switch {
	case known && !moved && own.Index <= end, known && fork != nil && own.Index <= *fork:
		return nil, nil
	case !known || fork == nil:
		loss.Uncounted = "the primary doesn't know where its history has left this member's history"
		return loss, nil
	}
	loss.Bytes = own.Index - *fork
	var first, last *time.Time
	switch err := d.db.query(ctx, v.leader, countQuery, []any{*fork, own.Index}, &loss.Transactions, &first, &last); {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case refused(err):
		loss.Uncounted = "the schema pentad doesn't have the extension pg_walinspect, or the driver's role may not use it"
	case err != nil:
		loss.Uncounted = err.Error()
	case first != nil && last != nil:
		loss.First, loss.Last = *first, *last
	}
	return loss, nil
}
