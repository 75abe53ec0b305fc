//go:build !portable

package dev

import (
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"pentad.dev/pentad/internal/foundation/system"
)

// timerSlack is how much later the kernel may end a child's sleep. After each wake-up, the monitor thread of Go's runtime polls every
// 20 µs. With the usual slack of 50 µs, thirty processes spend a fifth of their processor time on that.
const timerSlack = time.Millisecond

// relaxTimers sets the timer slack of the calling thread, which its children inherit. See prctl(2).
func relaxTimers() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0) }

// startChild starts a process in a new process group. The process ends with the calling thread. Call release after it has ended.
func startChild(cmd *exec.Cmd, spec Spec) (release func(), err error) {
	cmd.SysProcAttr = system.AsUser(spec.user)
	cmd.SysProcAttr.Setpgid = true
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	if spec.Role == RoleKeeper {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGTERM // the database then shuts down cleanly
	}
	return func() {}, cmd.Start()
}
