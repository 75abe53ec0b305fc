package postgres

import (
	"context"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
)

// OpenAmong implements fence.Witness.
func (d *Driver) OpenAmong(ctx context.Context, members []fence.Member) ([]string, error) {
	return d.openAmong(ctx, members), nil
}

// openAmong returns the names of the members whose servers answer and are not in recovery.
func (d *Driver) openAmong(ctx context.Context, members []fence.Member) []string {
	names := make([]string, len(members))

	var asked sync.WaitGroup
	for i, member := range members {
		asked.Go(func() {
			ctx, cancel := deadpeer.WithIdleTimeout(ctx, fence.WitnessPatience)
			defer cancel()

			var open bool
			err := d.with(ctx, member, func(conn *pgx.Conn) error {
				return conn.QueryRow(ctx, `SELECT NOT pg_is_in_recovery()`).Scan(&open)
			})
			if err == nil && open {
				names[i] = member.Name
			}
		})
	}
	asked.Wait()

	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
