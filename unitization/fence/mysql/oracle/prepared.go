package oracle

import (
	"context"
	"slices"
	"strings"
)

// super_read_only doesn't stop XA COMMIT. So a former primary refuses applications until the transactions that they have prepared there are
// finished at the new primary (STORE-56).

// preparedIDs returns the ids of the prepared XA transactions.
func preparedIDs(ctx context.Context, s *session) (ids []string, _ error) {
	all, err := s.Rows(ctx, "XA RECOVER CONVERT XID")
	for _, r := range all {
		ids = append(ids, strings.Join([]string{r["formatID"], r["gtrid_length"], r["data"]}, ":"))
	}
	return ids, err
}

// unfinished returns the transactions from the member's time as the primary that are still prepared.
func (d *Driver) unfinished(ctx context.Context, s *session) ([]string, error) {
	n, err := d.notes()
	if err != nil || len(n.Prepared) == 0 {
		return nil, err
	}
	ids, err := preparedIDs(ctx, s)
	return slices.DeleteFunc(ids, func(id string) bool { return !slices.Contains(n.Prepared, id) }), err
}

// notePrepared remembers the prepared transactions of a former primary. A missing privilege must not stop a Disaster.
func (r *run) notePrepared(ctx context.Context) {
	ids, err := preparedIDs(ctx, r.db)
	if err != nil {
		r.site.Log.Warn("can't list the prepared XA transactions", "error", err)
		return
	}
	r.tryNote(func(n *notes) { n.Prepared = ids })
}

// admitReaders admits applications at a follower, unless they could commit there.
func (r *run) admitReaders(ctx context.Context) error {
	ids, err := r.unfinished(ctx, r.db)
	if err != nil {
		return err
	}
	if err := r.hide(ctx, len(ids) > 0); err != nil {
		return err
	}
	return r.note(func(n *notes) { n.Prepared = ids })
}
