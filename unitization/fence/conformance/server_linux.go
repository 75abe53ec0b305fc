package conformance

import "syscall"

// endsWithParent makes sure that no server is left if the test's process dies.
func endsWithParent(signal syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: signal}
}
