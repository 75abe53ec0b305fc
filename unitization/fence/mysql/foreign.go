package mysql

import (
	"context"
	"syscall"
	"time"

	"pentad.dev/pentad/unitization/fence"
	"pentad.dev/pentad/unitization/fence/mysql/internal/family"
)

// foreignLimit is how long Foreign waits for an answer at the member's address.
const foreignLimit = time.Second

var _ fence.Lookout = (*Driver)(nil)

// Foreign implements fence.Lookout. A server with --skip-networking doesn't count as open.
func (d *Driver) Foreign(ctx context.Context, task fence.Task) (server fence.ForeignServer, found bool) {
	if pid := family.LockHolder(d.config.DataDir); pid > 0 {
		server.PID, server.Halt, found = pid, func() error { return syscall.Kill(pid, halt) }, true
	}
	if own, known := task.Own(); known {
		if p := d.ask(ctx, own, foreignLimit); p.err == nil {
			server.Open, found = p.open, true
		}
	}
	return server, found
}
