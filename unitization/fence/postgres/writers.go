package postgres

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
)

// Observe implements fence.Witness.
func (d *Driver) Observe(ctx context.Context, members []fence.Member, patience time.Duration) (fence.Sightings, error) {
	return d.sightings(ctx, members, patience), nil
}

// sightings asks members at once. A server accepts writes if it is not in recovery.
func (d *Driver) sightings(ctx context.Context, members []fence.Member, patience time.Duration) fence.Sightings {
	open := make([]bool, len(members))
	errs := make([]error, len(members))

	var asked sync.WaitGroup
	for i, member := range members {
		asked.Go(func() {
			ctx, cancel := deadpeer.WithIdleTimeout(ctx, patience)
			defer cancel()

			errs[i] = d.with(ctx, member, func(conn *pgx.Conn) error {
				return conn.QueryRow(ctx, `SELECT NOT pg_is_in_recovery()`).Scan(&open[i])
			})
		})
	}
	asked.Wait()

	seen := fence.Sightings{}
	for i, member := range members {
		seen.Add(member.Name, open[i], errs[i])
	}
	return seen
}
