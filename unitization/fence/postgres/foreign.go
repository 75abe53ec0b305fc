package postgres

import (
	"context"
	"fmt"
	"syscall"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/fence"
)

// inProduction is the value of DBState in PostgreSQL's catalog/pg_control.h for a server that accepts writes.
const inProduction = 6

var _ fence.Lookout = (*Driver)(nil)

// Foreign implements fence.Lookout. It reads the files first, because a server that refuses the driver may still serve other sessions. The
// servers of pg_upgrade listen on no TCP address, so they don't count as open.
func (d *Driver) Foreign(ctx context.Context, task fence.Task) (fence.ForeignServer, bool) {
	if lock, found := d.data.lockFile(); found && sameFile(fmt.Sprintf("/proc/%d/cwd", lock.pid), string(d.data)) {
		state, err := d.data.control()
		return fence.ForeignServer{
			Open: err == nil && state.state == inProduction && lock.ready && lock.address != "",
			PID:  lock.pid, Halt: func() error { return system.Kill(lock.pid, syscall.SIGQUIT) },
		}, true
	}
	own, known := task.Own()
	if !known {
		return fence.ForeignServer{}, false
	}
	open, _, err := d.status(ctx, own)
	return fence.ForeignServer{Open: open}, err == nil
}
