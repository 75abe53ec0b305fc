package family

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"time"

	"pentad.dev/pentad/internal/foundation/system"
	"pentad.dev/pentad/unitization/fence"
)

// Command returns a command that ends with the context, together with its children. It inherits the step's lock, which may be nil.
func Command(ctx context.Context, lock *os.File, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.SysProcAttr, cmd.WaitDelay = childAttributes(), 5*time.Second
	cmd.Cancel = func() error { return system.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	if lock != nil {
		cmd.ExtraFiles = []*os.File{lock}
	}
	return cmd
}

// Foreign does the work of a fence.Lookout. isOpen asks the server at the member's address.
func Foreign(dataDir string, task fence.Task, isOpen func(fence.Member) (bool, error)) (server fence.ForeignServer, found bool) {
	if pid := LockHolder(dataDir); pid > 0 {
		server.PID, server.Halt, found = pid, func() error { return system.Kill(pid, syscall.SIGKILL) }, true
	}
	if own, known := task.Own(); known {
		if open, err := isOpen(own); err == nil {
			server.Open, found = open, true
		}
	}
	return server, found
}
