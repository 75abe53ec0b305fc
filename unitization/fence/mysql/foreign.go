package mysql

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"pentad.dev/pentad/unitization/fence"
)

// foreignLimit is how long Foreign waits for an answer at the member's address.
const foreignLimit = time.Second

var _ fence.Lookout = (*Driver)(nil)

// Foreign implements fence.Lookout. A server with --skip-networking doesn't count as open.
func (d *Driver) Foreign(ctx context.Context, task fence.Task) (server fence.ForeignServer, found bool) {
	if pid := d.lockHolder(); pid > 0 {
		server.PID, server.Halt, found = pid, func() error { return syscall.Kill(pid, halt) }, true
	}
	if own, known := task.Own(); known {
		if p := d.ask(ctx, own, foreignLimit); p.err == nil {
			server.Open, found = p.open, true
		}
	}
	return server, found
}

// lockHolder returns the process of the server that uses the data directory, or 0. MariaDB locks aria_log_control, and MySQL locks ibdata1.
func (d *Driver) lockHolder() int {
	for _, name := range []string{"aria_log_control", "ibdata1"} {
		file, err := os.Open(filepath.Join(d.config.DataDir, name))
		if err != nil {
			continue
		}
		lock := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart}
		err = syscall.FcntlFlock(file.Fd(), syscall.F_GETLK, &lock)
		_ = file.Close()
		if err == nil && lock.Type != syscall.F_UNLCK {
			return int(lock.Pid)
		}
	}
	return 0
}
