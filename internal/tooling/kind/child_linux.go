//go:build !portable

package kind

import "syscall"

// childAttributes ends a program with its caller. A kind that survived would disturb the next Up of its cluster.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
