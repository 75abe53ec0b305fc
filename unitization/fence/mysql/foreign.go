package mysql

import (
	"context"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// foreignLimit is how long Foreign waits for an answer at the member's address.
const foreignLimit = time.Second

var _ fence.Lookout = (*Driver)(nil)

// Foreign implements fence.Lookout. A server with --skip-networking doesn't count as open.
func (d *Driver) Foreign(ctx context.Context, task fence.Task) (server fence.ForeignServer, found bool) {
	return family.Foreign(d.config.DataDir, task, func(own fence.Member) (bool, error) {
		p := d.ask(ctx, own, foreignLimit)
		return p.open, p.err
	})
}
