package patroni

import (
	"context"
	"errors"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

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

// tailQuery returns a digest of the records just before a position of the log, with their positions, transactions and commit times. It reads
// up to 256 kB of one segment. A position at the end of a segment may follow an empty stretch, so the query then reads the whole segment.
const tailQuery = `
SELECT encode(sha256(convert_to(string_agg(r::text, '' ORDER BY start_lsn), 'UTF8')), 'hex')
FROM (SELECT $1::numeric AS stop, bytes_per_wal_segment AS size FROM pg_control_init()) s, pentad.pg_get_wal_records_info(
	'0/0'::pg_lsn + (stop - CASE stop % size WHEN 0 THEN size ELSE least(stop % size, 262144) END), '0/0'::pg_lsn + stop) r`

// loss returns the writes of a fenced cluster that the primary lacks. It returns nil if the positions show none, but the logs can't be compared.
//
// Positions alone prove nothing: after a failover inside the cluster, its log can differ from the primary's before the fork.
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
	case known && !moved && own.Index <= end:
		return nil, nil
	case !known || fork == nil:
		loss.Uncounted = "the primary doesn't know where its history has left this member's history"
		return loss, nil
	}
	same, unread := d.sameTail(ctx, v.leader, primary, min(own.Index, *fork))
	if own.Index > *fork {
		d.count(ctx, v.leader, *fork, own.Index, loss)
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case unread == nil && !same:
		loss.Uncounted = "this member's log differs from the primary's before the switchover's position, probably since a failover inside its Patroni cluster"
	case unread != nil && own.Index <= *fork:
		return nil, nil
	case unread != nil && loss.Uncounted == "":
		loss.Uncounted = "more may be lost, because the logs before the fork can't be compared: " + unread.Error()
	}
	return loss, nil
}

// sameTail reports whether two servers have the same records just before a position.
func (d *Driver) sameTail(ctx context.Context, own, primary server, end uint64) (bool, error) {
	var ours, theirs string
	args := []any{end}
	if err := errors.Join(d.db.query(ctx, own, tailQuery, args, &ours), d.db.query(ctx, primary, tailQuery, args, &theirs)); err != nil {
		return false, err
	}
	return ours == theirs, nil
}

// count adds the commits between two positions of a server's log to loss.
func (d *Driver) count(ctx context.Context, at server, from, to uint64, loss *fence.Loss) {
	loss.Bytes = to - from
	var first, last *time.Time
	switch err := d.db.query(ctx, at, countQuery, []any{from, to}, &loss.Transactions, &first, &last); {
	case refused(err):
		loss.Uncounted = "the schema pentad doesn't have the extension pg_walinspect, or the driver's role may not use it"
	case err != nil:
		loss.Uncounted = err.Error()
	case first != nil && last != nil:
		loss.First, loss.Last = *first, *last
	}
}
