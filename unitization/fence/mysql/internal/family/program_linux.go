package family

import "syscall"

// childAttributes give a program its own process group, and end it when the keeper dies.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
