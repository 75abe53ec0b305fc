package postgres

import (
	"context"
	"fmt"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
)

// Ping implements fence.Prober.
func (d *Driver) Ping(ctx context.Context, member fence.Member) error {
	err := d.ping(ctx, member)
	if err != nil && !deadpeer.NoAnswer(err) {
		return fmt.Errorf("%w: %w", err, fence.ErrInconclusive)
	}
	return err
}

func (d *Driver) ping(ctx context.Context, member fence.Member) error {
	if member != self {
		ctx, cancel := deadpeer.WithIdleTimeout(ctx, inspectLimit)
		defer cancel()
		return d.exec(ctx, member, "SELECT")
	}

	conn, err := d.connect(ctx, self)
	if err != nil {
		return err
	}
	defer hangUp(conn)

	_, err = conn.Exec(ctx, "SELECT")
	return err
}

// Directories implements fence.Prober.
func (d *Driver) Directories() []string { return []string{string(d.data), d.data.path(walFolder)} }
