package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pentad.dev/pentad/internal/foundation/deadpeer"
	"pentad.dev/pentad/unitization/fence"
)

var errShutsDown = errors.New("the server is shutting down, and refuses new connections")

// shutsDown reports whether the server has begun to stop. A smart shutdown waits for the driver's own sessions for ever.
func (d *Driver) shutsDown() bool {
	lock, _ := d.data.lockFile()
	return lock.stopping
}

// Ping implements fence.Prober.
func (d *Driver) Ping(ctx context.Context, member fence.Member) error {
	if member == self && d.shutsDown() {
		return errShutsDown
	}

	err := d.ping(ctx, member)
	if err != nil && !deadpeer.NoAnswer(err) && !errors.Is(err, errWALHangs) {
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

	var stuck uint64
	if err := conn.QueryRow(ctx, "SELECT ("+stuckSQL+")::bigint").Scan(&stuck); err != nil {
		return err
	}
	if d.flushes.observe(time.Now(), stuck) > 0 {
		return errWALHangs
	}
	return nil
}

// Directories implements fence.Prober.
func (d *Driver) Directories() []string { return []string{string(d.data), d.data.path(walFolder)} }
